//! Limits the memory of large messages that are being received, and shares it between their senders.
//!
//! A message takes memory as its bytes arrive, so a paused member occupies no more than it has sent.
//! It can take another MiB while more is free than it has already. So n messages take about 1/(n + 1)
//! of the limit each, and the next one finds as much.
//!
//! Messages that need more would wait for each other for ever if they shared only this memory. They
//! therefore reserve all that they still need elsewhere, in turn. The reserve is larger than the
//! largest message, so a turn never waits for a message that waits itself.

use std::future::poll_fn;
use std::pin::pin;
use std::task::Poll;

use tokio::sync::{Notify, Semaphore, SemaphorePermit};

use crate::sync::Mutex;

/// The memory for large messages, in MiB.
pub(crate) struct Room {
    free: Mutex<u32>,
    freed: Notify,
    /// Further memory, of which a message takes all that it still needs in one step.
    reserve: Semaphore,
}

/// The memory of one message. Dropping the share releases it.
pub(crate) struct Share<'a> {
    room: &'a Room,
    taken: u32,
    reserved: Option<SemaphorePermit<'a>>,
}

impl Room {
    pub(crate) const fn new(shared: u32, reserve: u32) -> Self {
        let reserve = Semaphore::const_new(reserve as usize);
        Self { free: Mutex::new(shared), freed: Notify::const_new(), reserve }
    }

    pub(crate) const fn share(&self) -> Share<'_> {
        Share { room: self, taken: 0, reserved: None }
    }
}

impl Share<'_> {
    /// Waits until the message can take another MiB. `rest` is what it needs until its end, in MiB.
    pub(crate) async fn grow(&mut self, rest: u32) {
        if self.is_reserved() || self.take() {
            return;
        }
        let mut turn = pin!(self.room.reserve.acquire_many(rest));
        loop {
            let mut freed = pin!(self.room.freed.notified());
            freed.as_mut().enable(); // before the check, so that nothing is missed
            if self.take() {
                return;
            }
            let reserved = poll_fn(|context| match turn.as_mut().poll(context) {
                Poll::Ready(reserved) => Poll::Ready(reserved.ok()),
                Poll::Pending => freed.as_mut().poll(context).map(|()| None),
            });
            self.reserved = reserved.await;
            if self.is_reserved() {
                return;
            }
        }
    }

    /// Returns whether this message holds a part of the reserve, for which other messages may be
    /// waiting.
    pub(crate) const fn is_reserved(&self) -> bool {
        self.reserved.is_some()
    }

    /// Takes one MiB of the shared memory, if more is free than this message has already.
    fn take(&mut self) -> bool {
        let mut free = self.room.free.lock();
        let has_room = *free > self.taken;
        if has_room {
            *free -= 1;
            self.taken += 1;
        }
        has_room
    }
}

impl Drop for Share<'_> {
    fn drop(&mut self) {
        if self.taken > 0 {
            *self.room.free.lock() += self.taken;
            self.room.freed.notify_waiters();
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::sync::atomic::{AtomicU32, Ordering};
    use std::task::{Context, Waker};

    use super::*;

    const LARGEST: u32 = 64;

    /// Grows by one part if that is possible immediately.
    fn grows(share: &mut Share<'_>, rest: u32) -> bool {
        pin!(share.grow(rest)).poll(&mut Context::from_waker(Waker::noop())).is_ready()
    }

    #[test]
    fn messages_that_stop_leave_room_for_others() {
        let room = Room::new(128, LARGEST);
        let mut stopped: Vec<_> = (0..20).map(|_| room.share()).collect();
        for rest in (0..LARGEST).rev() {
            for share in &mut stopped {
                let _grown = grows(share, rest);
            }
        }
        let mut next = room.share();
        assert!((0..3).all(|_| grows(&mut next, LARGEST)));
    }

    /// All messages together need several times the room, and each takes a part in turn.
    #[test]
    fn messages_never_wait_for_each_other_for_ever() {
        const COUNT: u32 = 50;
        let room = Arc::new(Room::new(128, LARGEST));
        let (held, most) = (Arc::new(AtomicU32::new(0)), Arc::new(AtomicU32::new(0)));
        let runtime = tokio::runtime::Builder::new_current_thread().build().expect("a runtime");
        runtime.block_on(async {
            let tasks = (0..COUNT).map(|number| {
                let (room, held, most) = (Arc::clone(&room), Arc::clone(&held), Arc::clone(&most));
                tokio::spawn(async move {
                    let length = LARGEST - number % 7;
                    let mut share = room.share();
                    for received in 0..length {
                        share.grow(length - received).await;
                        most.fetch_max(held.fetch_add(1, Ordering::Relaxed) + 1, Ordering::Relaxed);
                        tokio::task::yield_now().await;
                    }
                    held.fetch_sub(length, Ordering::Relaxed);
                })
            });
            for task in tasks.collect::<Vec<_>>() {
                task.await.expect("it ends");
            }
        });
        assert!((128..=128 + LARGEST).contains(&most.load(Ordering::Relaxed)), "{most:?}");
        assert_eq!(*room.free.lock(), 128);
    }
}

//! Limits of incoming TCP connections, in total and per address, so that a few hosts cannot block
//! all others.
//!
//! The connections of all nodes and admin endpoints in a process have one share of its file descriptors. Beyond that,
//! new ones wait in the kernel, where they take none. A connection that a group, a tunnel or a watch takes over
//! counts against the share of its kind.

use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

use seafoam_os::descriptor_limit;
use tokio::sync::{Notify, OwnedSemaphorePermit, Semaphore};
use tokio::task::yield_now;

use crate::limits;
use crate::sync::Mutex;
use crate::system::fork::ForkLocal;
use seafoam_proto::SortedMap;

/// Part of the file descriptors that accepted connections may take: 1/4.
const DESCRIPTOR_PART: usize = 4;

static ACCEPTED: ForkLocal<Accepted> = ForkLocal::new(Accepted::default);

/// The accepted connections of this process.
#[derive(Default)]
struct Accepted {
    count: AtomicUsize,
    released: Notify,
}

/// Counts one accepted connection against the share until it is dropped.
pub(crate) struct Counted(());

impl Counted {
    pub(crate) fn new() -> Self {
        ACCEPTED.get().count.fetch_add(1, Ordering::SeqCst);
        Self(())
    }
}

impl Drop for Counted {
    fn drop(&mut self) {
        let Accepted { count, released } = ACCEPTED.get();
        count.fetch_sub(1, Ordering::SeqCst);
        released.notify_waiters();
    }
}

/// Returns whether accepted connections have taken their whole share.
pub(crate) fn is_share_taken() -> bool {
    ACCEPTED.get().count.load(Ordering::SeqCst) >= descriptor_share()
}

/// Returns the number of file descriptors for accepted connections. An application can change its limit at any time.
pub(crate) fn descriptor_share() -> usize {
    descriptor_limit().unwrap_or(usize::MAX) / DESCRIPTOR_PART
}

/// Waits while accepted connections exceed their share.
pub(super) async fn wait_for_descriptor() {
    let Accepted { count, released } = ACCEPTED.get();
    loop {
        let released = released.notified(); // before the check, so that no release is missed
        if count.load(Ordering::SeqCst) <= descriptor_share() {
            return;
        }
        released.await;
    }
}

/// Returns whether half of the share is free. Otherwise idle connections close, and each host gets fewer slots.
pub(super) fn has_spare_descriptors() -> bool {
    ACCEPTED.get().count.load(Ordering::SeqCst) <= descriptor_share() / 2
}

/// Limits the number of connections, in total and per address.
pub(super) struct Slots {
    most: usize,
    max_per_address: usize,
    taken: Mutex<SortedMap<IpAddr, usize>>,
}

/// The slot of one connection. Dropping it releases the slot.
pub(super) struct Slot {
    slots: Arc<Slots>,
    ip: IpAddr,
    _counted: Counted,
}

impl Slots {
    pub(super) fn new(most: usize, max_per_address: usize) -> Arc<Self> {
        Arc::new(Self { most, max_per_address, taken: Mutex::default() })
    }

    /// Takes a slot for a connection from `ip`. Returns `None` if either limit is reached.
    pub(super) fn take(self: &Arc<Self>, ip: IpAddr) -> Option<Slot> {
        let available = if has_spare_descriptors() { usize::MAX } else { descriptor_share() };
        self.take_within(ip, available)
    }

    /// Like [`take`](Self::take), but if a limit is reached, lets the earlier connections run and
    /// tries again. After a pause of this process, most of them are closed already.
    ///
    /// It does not yield otherwise, because a busy seed would then accept only one newcomer each time
    /// that all other tasks have run.
    pub(super) async fn take_after_earlier(self: &Arc<Self>, ip: IpAddr) -> Option<Slot> {
        if let Some(slot) = self.take(ip) {
            return Some(slot);
        }
        yield_now().await;
        self.take(ip)
    }

    /// Takes a slot. If only `share` file descriptors are available, the limit per address shrinks
    /// in proportion, except for loopback, which many nodes of this machine can share.
    fn take_within(self: &Arc<Self>, ip: IpAddr, share: usize) -> Option<Slot> {
        let usable = if ip.is_loopback() { self.most } else { self.most.min(share) };
        let max_per_address = (self.max_per_address * usable).div_ceil(self.most);
        let mut taken = self.taken.lock();
        let all: usize = taken.values().sum();
        let from_this_address = taken.get(&ip).copied().unwrap_or(0);
        if all >= self.most || from_this_address >= max_per_address {
            return None;
        }
        taken.insert(ip, from_this_address + 1);
        Some(Slot { slots: Arc::clone(self), ip, _counted: Counted::new() })
    }
}

impl Drop for Slot {
    fn drop(&mut self) {
        let mut taken = self.slots.taken.lock();
        match taken.get_mut(&self.ip) {
            Some(count) if *count > 1 => *count -= 1,
            Some(_) | None => {
                taken.remove(&self.ip);
            }
        }
    }
}

/// Limits the number of connections that are authenticating. They wait in slots of their own for
/// one of a few places, which they may occupy only for a short time.
pub(super) struct Greetings {
    pub(super) waiting: Arc<Slots>,
    all: Arc<Semaphore>,
    /// For each address, its semaphore and the number of its [`AddressUse`]s.
    by_address: Mutex<SortedMap<IpAddr, (Arc<Semaphore>, usize)>>,
}

/// The place of one connection. Dropping it releases the place.
pub(super) struct Place {
    _all: OwnedSemaphorePermit,
    _of_address: OwnedSemaphorePermit,
    _user: AddressUse,
}

/// A connection that waits for a place or has one. When the last one of an address is dropped, the
/// address is removed.
struct AddressUse {
    greetings: Arc<Greetings>,
    ip: IpAddr,
}

impl Drop for AddressUse {
    fn drop(&mut self) {
        let mut by_address = self.greetings.by_address.lock();
        if let Some((_, users)) = by_address.get_mut(&self.ip) {
            *users -= 1;
            if *users == 0 {
                by_address.remove(&self.ip);
            }
        }
    }
}

impl Greetings {
    pub(super) fn new() -> Arc<Self> {
        let (all, per_address) = (limits::GREETINGS_WAITING, limits::GREETINGS_WAITING_PER_ADDRESS);
        Arc::new(Self {
            waiting: Slots::new(all, per_address),
            all: Arc::new(Semaphore::new(limits::GREETING_SLOTS)),
            by_address: Mutex::default(),
        })
    }

    /// Waits for a place for a connection from this address.
    pub(super) async fn place(self: &Arc<Self>, ip: IpAddr) -> Option<Place> {
        // Many nodes can run on this machine, so loopback has no limit of its own.
        let most = if ip.is_loopback() {
            limits::GREETING_SLOTS
        } else {
            limits::GREETING_SLOTS_PER_ADDRESS
        };
        let address_semaphore = {
            let mut by_address = self.by_address.lock();
            let (semaphore, connections) =
                by_address.get_or_insert_with(ip, || (Arc::new(Semaphore::new(most)), 0));
            *connections += 1;
            Arc::clone(semaphore)
        };
        // Created before the waits, so that a cancellation also lowers the count.
        let user = AddressUse { greetings: Arc::clone(self), ip };
        let address_permit = address_semaphore.acquire_owned().await.ok()?;
        let all = Arc::clone(&self.all).acquire_owned().await.ok()?;
        Some(Place { _all: all, _of_address: address_permit, _user: user })
    }
}

#[cfg(test)]
mod tests {
    use std::net::Ipv4Addr;
    use std::pin::pin;
    use std::task::{Context, Poll, Waker};

    use super::*;

    fn ip(last: u8) -> IpAddr {
        Ipv4Addr::new(10, 0, 0, last).into()
    }

    /// Returns the result of a future if it is ready immediately.
    fn at_once<T>(future: impl Future<Output = T>) -> Option<T> {
        match pin!(future).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(value) => Some(value),
            Poll::Pending => None,
        }
    }

    #[test]
    fn silent_connections_of_a_few_addresses_do_not_block_others() {
        for share in [64, 256, limits::GREETINGS_WAITING] {
            let greetings = Greetings::new();
            let mut held = Vec::new();
            for attacker in 1..=7 {
                while let Some(slot) = greetings.waiting.take_within(ip(attacker), share) {
                    held.push((slot, at_once(greetings.place(ip(attacker)))));
                }
            }
            assert_eq!(held.len(), share / 8 * 7);
            assert!(greetings.waiting.take_within(ip(100), share).is_some());
            assert!(at_once(greetings.place(ip(100))).flatten().is_some());
        }
    }

    #[tokio::test]
    async fn a_connection_waits_for_earlier_ones_only_if_the_slots_are_full() {
        let (slots, ip) = (Slots::new(1, 1), Ipv4Addr::LOCALHOST.into());
        let closed = at_once(slots.take_after_earlier(ip)).flatten().expect("a slot is free");
        tokio::spawn(async move { drop(closed) });
        let _open = slots.take_after_earlier(ip).await.expect("the earlier one has ended");
        assert!(slots.take_after_earlier(ip).await.is_none());
    }

    #[test]
    fn dropping_a_place_releases_it() {
        let greetings = Greetings::new();
        let held: Vec<_> =
            std::iter::from_fn(|| at_once(greetings.place(ip(1))).flatten()).collect();
        assert_eq!(held.len(), limits::GREETING_SLOTS_PER_ADDRESS);
        drop(held);
        assert!(at_once(greetings.place(ip(1))).flatten().is_some());
        assert!(greetings.by_address.lock().is_empty());
    }
}

//! Delayed acknowledgements. One for each message would double the packets and the wake-ups of a sender.
//!
//! While nothing waits for acknowledgements, a sender allows the receiver to delay them: it writes a frame of kind 7
//! with the number of a [`Delay`] to its connection. The receiver then acknowledges with each response, and otherwise
//! once per interval.

use std::time::Duration;

use crate::time::Time;

/// Far enough below the 40 ms after which a sender retransmits.
const INTERVAL: Duration = Duration::from_millis(20);
/// The same for a sender on this host, which retransmits after 400 ms.
const LOCAL_INTERVAL: Duration = Duration::from_millis(100);
/// The interval during a [`PostStream`]. Far enough below the 3 s after which a connection has stalled.
const STREAM_INTERVAL: Duration = Duration::from_millis(500);
/// Cost of received frames from which they are acknowledged immediately, so that the sender frees them.
const BYTES: usize = 256 << 10;
/// Number of consecutive frames without a waiting call after which delays are allowed.
const STREAK: u8 = 8;
/// Number of consecutive posts after which they are a stream.
const STREAM_POSTS: u8 = 32;
/// Maximum time between the posts of a stream: TCP's shortest timeout.
const STREAM_GAP: Duration = Duration::from_millis(200);
/// Time after a lost packet in which posts are no stream, because copies repair frequent losses faster than TCP.
const LOSSY_TIME: Duration = Duration::from_secs(60);

/// For how long a receiver may delay acknowledgements.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) enum Delay {
    #[default]
    None = 0,
    /// Since version 0.2.0.
    Short = 1,
    /// Since version 0.3.0: [`STREAM_INTERVAL`].
    Long = 2,
}

impl Delay {
    pub(super) fn of(number: u64) -> Option<Self> {
        [Self::None, Self::Short, Self::Long].into_iter().find(|delay| *delay as u64 == number)
    }
}

/// Detects a steady stream of posts. It needs no early copies as datagrams, and so no early acknowledgements: the
/// next post shows TCP that a packet was lost.
pub(super) struct PostStream {
    posts: u8,
    last: Time,
    lossy_until: Time,
}

impl PostStream {
    pub(super) const NONE: Self = Self { posts: 0, last: Time::ZERO, lossy_until: Time::ZERO };

    pub(super) const fn end(&mut self) {
        self.posts = 0;
    }

    pub(super) fn note_packet_loss(&mut self, now: Time) {
        self.lossy_until = now + LOSSY_TIME;
    }

    pub(super) fn note_frame(&mut self, now: Time, is_post: bool) {
        let before = if now <= self.last + STREAM_GAP { self.posts } else { 0 };
        self.posts = if is_post && self.lossy_until <= now { before.saturating_add(1) } else { 0 };
        self.last = now;
    }

    /// Returns for how much longer the receiver may delay the acknowledgement of the last post.
    pub(super) fn ack_delay(&self, now: Time) -> Duration {
        if self.is_steady() { (self.last + STREAM_INTERVAL).since(now) } else { Duration::ZERO }
    }

    pub(super) const fn is_steady(&self) -> bool {
        self.posts > STREAM_POSTS
    }
}

/// The sender's side.
pub(super) struct DelayPermit {
    streak: u8,
    /// What the current connection has allowed.
    given: Delay,
}

impl DelayPermit {
    pub(super) const NONE: Self = Self { streak: 0, given: Delay::None };

    /// Must be called before each frame is written. Returns the number of a frame of kind 7 that must precede it.
    pub(super) fn before(&mut self, is_awaited: bool, stream: &PostStream) -> Option<u64> {
        self.streak = if is_awaited { 0 } else { self.streak.saturating_add(1) };
        let delay = match self.streak {
            0..=STREAK => Delay::None,
            _ if stream.is_steady() => Delay::Long,
            _ => Delay::Short,
        };
        (std::mem::replace(&mut self.given, delay) != delay).then_some(delay as u64)
    }
}

/// The receiver's side.
#[derive(Default)]
pub(super) struct AckPace {
    /// Zero without a permit.
    interval: Duration,
    /// The earliest time of the next acknowledgement without a response.
    next: Time,
    /// Cost of the frames since the last acknowledgement.
    cost: usize,
}

impl AckPace {
    pub(super) const fn new(delay: Delay, is_local: bool) -> Self {
        let interval = match delay {
            Delay::None => Duration::ZERO,
            Delay::Short if is_local => LOCAL_INTERVAL,
            Delay::Short => INTERVAL,
            Delay::Long => STREAM_INTERVAL,
        };
        Self { interval, next: Time::ZERO, cost: 0 }
    }

    /// Makes the acknowledgement of the next frame due immediately.
    pub(super) const fn hurry(&mut self) {
        self.next = Time::ZERO;
    }

    /// Counts received frames. Returns until when their acknowledgement can wait, or `None` if it is due.
    pub(super) fn delay(&mut self, now: Time, cost: usize) -> Option<Time> {
        self.cost += cost;
        if now < self.next && self.cost < BYTES {
            return Some(self.next);
        }
        (self.next, self.cost) = (now + self.interval, 0);
        None
    }
}

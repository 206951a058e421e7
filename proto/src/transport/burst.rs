//! Holds messages to subjects back while the application posts them in a tight loop.
//!
//! Such a loop spreads its messages over many members. Written immediately, they would arrive a few at a time, and
//! each arrival would wake a receiver.

use std::time::Duration;

use crate::context::Context;
use crate::ids::PeerRef;
use crate::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;

/// A burst begins after this number of posts with at most [`GAP`] between them.
const POSTS: u32 = 8;
const GAP: Duration = Duration::from_micros(50);
/// Time without a post that ends a burst.
const PAUSE: Duration = Duration::from_micros(500);
/// Maximum time for which a message is held.
const LONGEST: Duration = Duration::from_millis(10);
/// Maximum cost of the held messages of one channel.
const BYTES: usize = 64 << 10;

#[derive(Default)]
pub(crate) struct Burst {
    posts: u32,
    last_post: Time,
    /// The cost of the held messages of each channel.
    held: SortedMap<PeerRef, usize>,
    held_since: Time,
}

impl Burst {
    pub(crate) fn note_post(&mut self, now: Time) {
        let continues = now <= self.last_post + if self.held.is_empty() { GAP } else { PAUSE };
        self.posts = if continues { self.posts.saturating_add(1) } else { 1 };
        self.last_post = now;
    }

    /// Returns whether a posted message waits for the [`timer`](Self::timer).
    pub(super) fn holds(&mut self, ctx: &mut Context, now: Time, id: PeerRef, cost: usize) -> bool {
        if self.posts <= POSTS {
            return false;
        }
        if self.held.is_empty() {
            self.held_since = now;
            ctx.timers.arm(now + PAUSE, Timer::GroupBurst);
        }
        let held = self.held.get_or_insert_with(id, || 0);
        *held = Some(*held + cost).filter(|sum| *sum < BYTES).unwrap_or(0);
        *held > 0
    }

    /// Returns the channels that must write now.
    pub(crate) fn timer(&mut self, ctx: &mut Context, now: Time) -> Vec<PeerRef> {
        let until = (self.last_post + PAUSE).min(self.held_since + LONGEST);
        if now < until {
            ctx.timers.arm(until, Timer::GroupBurst);
            return Vec::new();
        }
        std::mem::take(&mut self.held).keys().copied().collect()
    }
}

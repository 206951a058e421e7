//! Heartbeats: at rest, a node asks the next member on the ring to repeat its ACK, instead of
//! pinging it again and again. That takes half of the datagrams.
//!
//! The asking node watches the member: if an ACK is late, it starts a probe.
//!
//! A node at rest pings the shuffled round only in every fifth interval, so finding a one-way link
//! takes 2.5 times as long. Members with much longer probe intervals are pinged as usual.

use std::time::Duration;

use super::Membership;
use super::gossip::Attachments;
use super::layers::Layers;
use super::members::{Member, MemberId};
use super::probe::{Probe, ProbeKind};
use crate::time::{Time, from_millis};
use crate::timers::MembershipTimer;
use crate::wire::{Record, Status};

/// Interval of the heartbeats, in tenths of the probe interval. Without heartbeats, a member is pinged
/// once in two probe intervals by the previous one on the ring, and as often by others. With this
/// interval, a death is noticed as early in the median.
const INTERVAL_TENTHS: u32 = 14;
/// Longest interval of heartbeats that a node accepts, in tenths of its probe interval.
const MAX_INTERVAL_TENTHS: u64 = 20;
/// Number of heartbeats that follow one PING. The next PING measures the ping time again.
const HEARTBEATS_PER_PING: u8 = 64;
/// The next PING is due when no more than this number of promised heartbeats remain.
const RENEWED_AT: u32 = 3;
/// A heartbeat is late once the probe interval divided by this number has passed after its time.
const LATENESS_DIVISOR: u32 = 10;

/// A request for heartbeats, or the promise to send them.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Repeat {
    millis: u32,
    times: u8,
}

impl Repeat {
    fn interval(self) -> Duration {
        from_millis(self.millis)
    }
}

impl From<Repeat> for Record {
    fn from(Repeat { millis, times }: Repeat) -> Self {
        Self::Repeat { millis, times }
    }
}

/// The member that watches this node.
#[derive(Clone, Copy, Debug)]
struct Watcher {
    id: MemberId,
    short_id: u32,
    /// Sequence number of its PING, which all heartbeats repeat.
    sequence: u32,
    interval: Duration,
    /// Time by which the next heartbeat was promised.
    due: Time,
    /// Number of heartbeats still to be sent.
    remaining: u8,
}

/// The member that this node watches.
#[derive(Clone, Copy, Debug)]
struct Watched {
    id: MemberId,
    short_id: u32,
    /// Sequence number of this node's PING.
    sequence: u32,
    interval: Duration,
    /// Time of the last promised heartbeat.
    until: Time,
}

/// State of the heartbeats. A node has at most one watcher, and watches at most one member.
#[derive(Default)]
pub(super) struct Heartbeats {
    watcher: Option<Watcher>,
    watched: Option<Watched>,
    /// The record in the packet that is being handled.
    received: Option<Repeat>,
}

impl Heartbeats {
    /// Starts a packet: drops the record of the packet before.
    pub(super) fn begin_packet(&mut self) {
        self.received = None;
    }

    /// Stores a record of the packet that is being handled, for the methods that handle its
    /// message.
    pub(super) fn on_record(&mut self, millis: u32, times: u8) {
        self.received = Some(Repeat { millis, times });
    }

    /// Whether the packet that is being handled promises heartbeats.
    pub(super) const fn has_promise(&self) -> bool {
        self.received.is_some()
    }
}

/// The watching side.
impl Membership {
    /// Returns the request that goes with the PING of a probe, if its target is to be watched.
    pub(super) fn heartbeat_request(&self, layers: &impl Layers, probe: &Probe) -> Option<Repeat> {
        let successor = self.probing.successor.and_then(|(_, successor)| successor);
        let wants_heartbeats = probe.kind == ProbeKind::Periodic
            && probe.target == successor
            && self.is_at_rest(layers);
        wants_heartbeats
            .then_some(Repeat { millis: self.rest_interval_millis(), times: HEARTBEATS_PER_PING })
    }

    /// Whether heartbeats of this member are expected, so that it need not be pinged. Shortly
    /// before the promise runs out it returns false, so that a PING renews it.
    pub(super) fn is_watched(&self, now: Time, id: MemberId) -> bool {
        let watched = self.heartbeats.watched.filter(|watched| watched.id == id);
        watched.is_some_and(|watched| {
            self.ctx.members.instance(id, watched.short_id).is_some()
                && now + watched.interval * RENEWED_AT < watched.until
        })
    }

    /// Handles the ACK to a PING. If it promises heartbeats, this node expects them.
    pub(super) fn begin_watch(&mut self, now: Time, id: MemberId, sequence: u32, short_id: u32) {
        let Some(promise) = self.heartbeats.received.take() else { return };
        let interval = promise.interval();
        // With rarer heartbeats, the member would be watched less well than by pings.
        if promise.times == 0 || interval > self.probe_interval() * 2 {
            return;
        }
        let until = now + interval * u32::from(promise.times);
        self.heartbeats.watched = Some(Watched { id, short_id, sequence, interval, until });
        self.expect_heartbeat(now, interval);
    }

    /// Sets the timer that starts a probe if the next heartbeat is late.
    fn expect_heartbeat(&mut self, now: Time, interval: Duration) {
        self.ctx
            .timers
            .arm(now + interval + self.probe_interval() / LATENESS_DIVISOR, MembershipTimer::Watch);
    }

    /// Handles an ACK without an open probe. Returns the member if the ACK is a heartbeat.
    pub(super) fn on_heartbeat(
        &mut self,
        now: Time,
        sequence: u32,
        short_id: u32,
    ) -> Option<MemberId> {
        let watched = self
            .heartbeats
            .watched
            .filter(|watched| watched.sequence == sequence && watched.short_id == short_id)?;
        self.ctx.stats.acks_received += 1;
        self.expect_heartbeat(now, watched.interval);
        Some(watched.id)
    }

    /// Probes the watched member, because its heartbeat is late.
    pub(super) fn watch_timer(&mut self, layers: &mut impl Layers, now: Time) {
        let Some(watched) = self.heartbeats.watched.take() else { return };
        let member = self.ctx.members.instance(watched.id, watched.short_id);
        let is_alive = member.is_some_and(|member| member.status == Status::Alive);
        if is_alive && self.leaving.is_none() {
            self.probe_overdue(layers, now, watched.id, self.probe_interval() / LATENESS_DIVISOR);
        }
    }
}

/// The watched side.
impl Membership {
    /// The interval of the heartbeats that suit this node.
    fn rest_interval_millis(&self) -> u32 {
        self.ctx.settings.heartbeat_millis * INTERVAL_TENTHS / 10
    }

    /// Returns the time until the next probe interval starts. At rest it equals the interval of the
    /// heartbeats, because each wake-up costs processor time.
    pub(super) fn next_interval(&self, layers: &impl Layers) -> Duration {
        // A bridge probes another datacenter in each interval, so it keeps the configured one.
        let is_bridge = self.is_split() && self.datacenters.is_bridge();
        let is_calm = self.is_at_rest(layers) && self.heartbeats.watched.is_some() && !is_bridge;
        let millis = self.ctx.settings.heartbeat_millis;
        let millis = if is_calm { self.rest_interval_millis() } else { millis };
        from_millis(millis)
    }

    /// Handles a PING of a member. If it asks for heartbeats, this node sends them to that member
    /// from now on, and no longer to another one. Returns the promise that goes with the ACK.
    pub(super) fn begin_heartbeats(
        &mut self,
        now: Time,
        id: MemberId,
        sequence: u32,
    ) -> Option<Repeat> {
        let Repeat { millis, times } = self.heartbeats.received.take()?;
        let short_id = self.ctx.members.get_healthy(id)?.short_id;
        let own_millis = self.rest_interval_millis();
        // `millis` is `INTERVAL_TENTHS` tenths of the member's probe interval, and the member
        // ignores heartbeats that are more than two such intervals apart (`begin_watch`). It keeps
        // pinging then.
        let is_too_rare = u64::from(own_millis) * u64::from(INTERVAL_TENTHS)
            > u64::from(millis) * MAX_INTERVAL_TENTHS;
        if is_too_rare {
            return None;
        }
        let promise = Repeat { millis: millis.max(own_millis), times };
        let (interval, remaining) = (promise.interval(), times);
        let due = now + interval;
        self.heartbeats.watcher =
            Some(Watcher { id, short_id, sequence, interval, due, remaining });
        Some(promise)
    }

    /// Sends a heartbeat if it would be late at the start of the next probe interval.
    pub(super) fn send_heartbeat(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        next_interval: Duration,
    ) {
        let watcher = self.heartbeats.watcher;
        let Some(watcher) = watcher.filter(|watcher| now + next_interval > watcher.due) else {
            return;
        };
        let member = self.ctx.members.instance(watcher.id, watcher.short_id);
        let to = member
            .filter(|member| member.is_healthy() && watcher.remaining > 0)
            .map(Member::address);
        let Some(to) = to else {
            self.heartbeats.watcher = None;
            return;
        };
        self.send_ack(layers, now, to, watcher.sequence, Some(watcher.id), Attachments::default());
        self.heartbeats.watcher = Some(Watcher {
            remaining: watcher.remaining - 1,
            due: now + watcher.interval,
            ..watcher
        });
    }
}

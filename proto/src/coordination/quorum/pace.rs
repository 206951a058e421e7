//! Beacons of voters whose `heartbeat_millis` differs from that of this node.
//!
//! A beacon carries its interval, unless that is the shortest one and no member has asked for it.
//! Without it, a node assumes its own.

use std::net::SocketAddr;
use std::time::Duration;

use super::Quorum;
use super::beacon::{BeaconState, MIN_INTERVAL, beacon_interval, doublings, propagation_time};
use crate::context::Context;
use crate::membership::members::MemberId;
use crate::time::Time;
use crate::wire::{BEACON_INTERVAL_UNIT, PacketWriter, Record};

/// Interval at which a node checks the voters that are faster than its own probes.
const WATCH_INTERVAL: Duration = Duration::from_millis(250);
/// Number of probes with which a node asks one instance of a voter for its interval.
const QUESTIONS: u8 = 8;
/// Sequence number of a beacon that asks its receiver, a voter, to send its interval from now
/// on. Real beacons are numbered from 1.
pub(super) const QUESTION: u32 = 0;

/// Returns a beacon record, with the interval if there is one.
pub(super) fn record(voter: u32, sequence: u32, age: u32, interval: Option<Duration>) -> Record {
    let Some(interval) = interval else {
        return Record::Beacon { lighthouse: voter, sequence, age };
    };
    let units = interval.as_millis().div_ceil(BEACON_INTERVAL_UNIT.as_millis());
    let interval = u32::try_from(units).unwrap_or(u32::MAX);
    Record::TimedBeacon { lighthouse: voter, sequence, age, interval }
}

impl BeaconState {
    /// Returns the length of this number of the voter's beacon intervals, plus the time that
    /// its beacon takes to reach all members.
    pub(super) fn span(&self, ctx: &Context, intervals: u32) -> Duration {
        match self.interval {
            // A beacon interval has two probe intervals, so this corresponds to `propagation_time`.
            Some(interval) => interval * intervals + interval / 4 * doublings(ctx),
            None => beacon_interval(&ctx.settings) * intervals + propagation_time(ctx),
        }
    }

    /// Whether the voter may count its beacons faster than this node assumes.
    fn has_unknown_interval(&self, ctx: &Context) -> bool {
        self.interval.is_none() && beacon_interval(&ctx.settings) > MIN_INTERVAL
    }

    /// Whether the probe ticks of this node are too rare for this voter.
    pub(super) fn needs_watch(&self, ctx: &Context) -> bool {
        let is_faster =
            self.interval.is_some_and(|interval| interval < beacon_interval(&ctx.settings));
        // A voter behind a broken link never responds, so the questions must end.
        is_faster || (self.has_unknown_interval(ctx) && self.questions < QUESTIONS)
    }
}

impl Quorum {
    /// Returns the shortest beacon interval of this node and the voters.
    pub(super) fn shortest_interval(&self, ctx: &Context) -> Duration {
        let stated = self.voters.values().filter_map(|beacon| beacon.interval);
        stated.fold(beacon_interval(&ctx.settings), Duration::min)
    }

    /// Starts or stops the checks of [`watched_lighthouses`](Self::watched_lighthouses). Returns the
    /// time of the next one.
    pub(super) fn plan_watch(&mut self, now: Time, is_needed: bool) -> Time {
        self.next_watch = is_needed.then(|| self.next_watch.unwrap_or(now + WATCH_INTERVAL));
        self.next_watch.unwrap_or(Time::NEVER)
    }

    /// Selects the included voters that this node must probe between its probe ticks: to ask
    /// for their interval, or because their beacon would expire before the next tick. The caller
    /// then updates the quorum.
    pub(crate) fn watched_lighthouses(&mut self, ctx: &Context, now: Time) -> Vec<MemberId> {
        if self.next_watch.take_if(|at| *at <= now).is_none() {
            return Vec::new();
        }
        let mut ids = Vec::new();
        for (name, beacon) in self.voters.iter_mut() {
            if !beacon.needs_watch(ctx) || !self.validity.seen.contains(name) {
                continue;
            }
            let asks = beacon.has_unknown_interval(ctx);
            beacon.questions += u8::from(asks);
            if asks || beacon.is_silent(ctx, now) {
                ids.extend(ctx.members.by_short_id(beacon.short_id));
            }
        }
        ids
    }

    /// Asks the receiver of a datagram for its interval, if it is a voter that may be faster
    /// than this node assumes.
    pub(super) fn write_question(
        &self,
        ctx: &Context,
        to: SocketAddr,
        packet: &mut PacketWriter<'_>,
    ) {
        // No voter is faster than the shortest interval.
        if beacon_interval(&ctx.settings) == MIN_INTERVAL {
            return;
        }
        let Some(member) = ctx.members.by_address(to).and_then(|id| ctx.members.get(id)) else {
            return;
        };
        let beacon = self.voters.get(&member.identity.name);
        if beacon.is_some_and(|beacon| {
            beacon.short_id == member.short_id && beacon.has_unknown_interval(ctx)
        }) {
            packet.push(&record(member.short_id, QUESTION, 0, None));
        }
    }
}

//! Beacons: the gossiped heartbeats of the voters.
//!
//! Each voter counts its beacons, and every member passes on the newest beacon of each.

use std::sync::Arc;
use std::time::Duration;

use super::pace::{QUESTION, record};
use super::{Quorum, QuorumChange};
use crate::api::config::Settings;
use crate::api::validity::ValidityBasis;
use crate::context::Context;
use crate::membership::layers::Piggyback;
use crate::membership::members::{MemberId, SELF};
use crate::time::{Time, from_millis, short_millis};
use crate::wire::{PacketWriter, Status};

/// Minimum time between two beacons of a voter.
pub(crate) const MIN_INTERVAL: Duration = Duration::from_secs(1);
/// Minimum number of probe intervals between two beacons, because beacons travel on PINGs.
const MIN_PROBE_INTERVALS: u32 = 2;
/// Number of times that a member passes on one beacon. The next beacon follows soon.
const COPIES: u16 = 6;
/// Beacon intervals, plus the propagation time, after which a beacon is no longer passed on. Newer
/// beacons are under way by then.
const PASS_ON_INTERVALS: u32 = 3;
/// Beacon intervals, plus the propagation time, after which a node at rest pings members for a newer
/// beacon.
const OLD_INTERVALS: u32 = 2;
/// Unit of the age in a beacon record.
const AGE_UNIT: Duration = Duration::from_millis(10);
/// Beacon intervals, plus the propagation time, without a beacon after which members probe a
/// voter in each interval.
const SILENT_INTERVALS: u32 = 3;
/// Expected number of members on each side that probe a silent voter. Each of them passes on
/// the beacon that it receives with the response.
const SILENT_VOTER_PROBERS: u64 = 32;
/// Delay of the probe tick from which on the process counts as paused. The age of a beacon is then
/// unknown, because its datagram may have waited in the socket.
const MAX_TICK_DELAY: Duration = Duration::from_millis(500);

/// A received beacon.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Beacon {
    /// Short id of the voter that has sent it first.
    pub(crate) voter: u32,
    pub(crate) sequence: u32,
    /// Age in units of [`AGE_UNIT`].
    pub(crate) age: u32,
    pub(crate) interval: Option<Duration>,
}

/// The newest beacon of one voter.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct BeaconState {
    /// Short id of the instance that sent the beacon, or 0 if none was received. Each instance
    /// counts its beacons from 1.
    pub(super) short_id: u32,
    /// The highest sequence number received. A beacon that is not higher is a copy.
    sequence: u32,
    /// Time at which the voter counted the beacon, derived from the age in the record. `None`
    /// if no beacon of this instance has arrived, or only after a process pause.
    counted: Option<Time>,
    /// Whether `counted` belongs to `sequence`. After a process pause, it is that of an earlier beacon.
    is_timed: bool,
    /// Number of times that this node still passes on the beacon.
    copies_left: u16,
    /// The last interval that came with a beacon of this instance.
    pub(super) interval: Option<Duration>,
    /// Number of probes with which this node has asked the instance for its interval.
    pub(super) questions: u8,
}

impl BeaconState {
    /// Time of the newest beacon, if it was sent by this instance.
    pub(super) fn newest_of(&self, short_id: u32) -> Option<Time> {
        self.counted.filter(|_| self.short_id == short_id)
    }

    fn is_older(&self, now: Time, age: Duration) -> bool {
        self.counted.is_some_and(|at| now.since(at) > age)
    }

    /// Returns whether no beacon has arrived for [`SILENT_INTERVALS`], or none at all.
    pub(super) fn is_silent(&self, ctx: &Context, now: Time) -> bool {
        self.counted.is_none_or(|at| now.since(at) > self.span(ctx, SILENT_INTERVALS))
    }
}

/// Time between two beacons of a voter.
pub(crate) fn beacon_interval(settings: &Settings) -> Duration {
    MIN_INTERVAL.max(probe_interval(settings) * MIN_PROBE_INTERVALS)
}

/// Number of whole probe intervals in a beacon interval. Beacons are counted on a probe tick, which
/// wakes the process and sends a datagram anyway. If the beacon interval is no multiple of the
/// probe interval, beacons are a little more frequent.
pub(super) fn ticks_per_beacon(settings: &Settings) -> u32 {
    let interval = short_millis(beacon_interval(settings));
    (interval / settings.heartbeat_millis.max(1)).max(1)
}

/// Time that a beacon takes to reach all members: half a probe interval for each doubling of the
/// cluster.
pub(super) fn propagation_time(ctx: &Context) -> Duration {
    probe_interval(&ctx.settings) / 2 * doublings(ctx)
}

/// Returns the binary logarithm of the number of healthy members, rounded up.
pub(super) fn doublings(ctx: &Context) -> u32 {
    usize::BITS - ctx.members.healthy().saturating_sub(1).leading_zeros()
}

fn probe_interval(settings: &Settings) -> Duration {
    from_millis(settings.heartbeat_millis)
}

/// The age as a beacon record has it. Rounded up, so that a beacon never gets younger on its way.
fn encode_age(age: Duration) -> u32 {
    u32::try_from(age.as_micros().div_ceil(AGE_UNIT.as_micros())).unwrap_or(u32::MAX)
}

impl Quorum {
    /// Returns whether this node's own timer is so late that the process must have been paused.
    fn was_paused(&self, ctx: &Context, now: Time) -> bool {
        let next_start = self.interval_start + beacon_interval(&ctx.settings);
        now.since(self.next_watch.unwrap_or(next_start)) > MAX_TICK_DELAY
    }

    /// Handles a probe tick; the next one follows after `next_tick`. At the start of a beacon
    /// interval, counts a beacon if the local node is a voter, and updates the quorum. Returns
    /// `None` within an interval; otherwise the caller also probes the
    /// [`silent_voters`](Self::silent_voters).
    pub(crate) fn on_probe_tick(
        &mut self,
        ctx: &mut Context,
        now: Time,
        next_tick: Duration,
        leaving: bool,
    ) -> Option<QuorumChange> {
        if !self.enabled {
            return None;
        }
        // The setting `heartbeat_millis` can have changed.
        let ticks = ticks_per_beacon(&ctx.settings);
        self.ticks_left = self.ticks_left.min(ticks).saturating_sub(1);
        let interval = beacon_interval(&ctx.settings);
        // At rest the ticks are rarer, and an interval must not get longer by that.
        let is_last_tick = next_tick > probe_interval(&ctx.settings)
            && now + next_tick > self.interval_start + interval;
        // A changed interval begins immediately, with a beacon that can announce it.
        if self.ticks_left > 0 && interval == self.interval && !is_last_tick {
            return None;
        }
        self.interval = interval;
        self.sends_interval |= interval > MIN_INTERVAL;
        self.ticks_left = ticks;
        self.interval_start = now;
        if leaving {
            return None;
        }
        if self.is_voter {
            self.sequence = self.sequence.saturating_add(1);
            self.counted = now;
        }
        if self.basis == ValidityBasis::Learned {
            self.learn_from_members(ctx);
        }
        Some(self.update(ctx, now, leaving))
    }

    /// Returns whether there are beacons, and this node expects them at the shortest interval.
    pub(crate) fn has_default_beacons(&self, ctx: &Context) -> bool {
        self.enabled && self.len() > 0 && beacon_interval(&ctx.settings) == MIN_INTERVAL
    }

    /// Returns whether the beacon of an included voter is so old that this node must ask for a newer one.
    pub(crate) fn has_old_beacon(&self, ctx: &Context, now: Time) -> bool {
        self.included().any(|beacon| beacon.is_older(now, beacon.span(ctx, OLD_INTERVALS)))
    }

    /// Returns the included voters that must have counted a beacon since the one that this node has.
    pub(crate) fn voters_with_newer_beacons(&self, ctx: &Context, now: Time) -> Vec<MemberId> {
        let outdated = self
            .included()
            .filter(|beacon| beacon.is_older(now, beacon.interval.unwrap_or(MIN_INTERVAL)));
        outdated.filter_map(|beacon| ctx.members.by_short_id(beacon.short_id)).collect()
    }

    /// Returns the beacons of the voters that count towards the quorum.
    fn included(&self) -> impl Iterator<Item = &BeaconState> {
        self.validity.seen.iter().filter_map(|name| self.voters.get(name))
    }

    /// Returns the other voters that are ALIVE.
    pub(crate) fn alive_voters(&self, ctx: &Context) -> Vec<MemberId> {
        let ids = self.voters.keys().filter_map(|name| ctx.members.by_name(name));
        let is_alive = |id| ctx.members.status_of(id) == Some(Status::Alive);
        ids.filter(|id| self.enabled && *id != SELF && is_alive(*id)).collect()
    }

    /// Adds the members that declare themselves voters, and removes those that left.
    fn learn_from_members(&mut self, ctx: &mut Context) {
        let declared = ctx.members.lighthouses();
        let (left, present): (Vec<_>, Vec<_>) = declared
            .map(|member| (Arc::clone(&member.identity.name), member.status))
            .partition(|(_, status)| *status == Status::Left);
        for (name, _) in left {
            self.unlearn(&name);
        }
        for (name, _) in present {
            self.learn(ctx, &name);
        }
    }

    /// Selects voters without a recent beacon for this node to probe. They include DEAD ones,
    /// because the response to a probe carries a beacon. In a large cluster, each member selects a
    /// voter only with a certain probability.
    pub(crate) fn silent_voters(&self, ctx: &mut Context, now: Time) -> Vec<MemberId> {
        let silent = self.voters.iter().filter(|(_, beacon)| beacon.is_silent(ctx, now));
        let mut ids: Vec<_> = silent
            .filter_map(|(name, _)| ctx.members.by_name(name))
            .filter(|id| *id != SELF)
            .filter(|id| ctx.members.get(*id).is_some_and(|member| member.status != Status::Left))
            .collect();
        let members = ctx.members.healthy() as u64;
        ids.retain(|_| ctx.below(members) < SILENT_VOTER_PROBERS);
        ids
    }

    /// Writes beacons into a datagram to `to`. A voter always writes its own beacon, so that
    /// each of its responses carries one. With `all`, the number of copies has no limit. A node that leaves must not
    /// call this.
    pub(crate) fn write_beacons(
        &mut self,
        ctx: &Context,
        now: Time,
        Piggyback { to, member, .. }: Piggyback<'_>,
        all: bool,
        packet: &mut PacketWriter<'_>,
    ) {
        if !self.enabled {
            return;
        }
        if self.is_voter {
            let (voter, sequence) = (ctx.short_id(), self.sequence);
            let age = encode_age(now.since(self.counted));
            let interval = self.sends_interval.then_some(self.interval);
            packet.push(&record(voter, sequence, age, interval));
        }
        self.write_question(ctx, to, packet);
        // A copy to a DEAD member does not count, because nobody may receive it.
        let copies = u16::from(member.is_some());
        // A beacon that is not timed would go out with the age of an earlier one.
        let is_due = |beacon: &BeaconState| beacon.copies_left > 0 || (all && beacon.is_timed);
        for beacon in self.voters.values_mut().filter(|beacon| is_due(beacon)) {
            let BeaconState { short_id: voter, sequence, interval, .. } = *beacon;
            let max_age = beacon.span(ctx, PASS_ON_INTERVALS);
            let age = beacon.counted.map(|at| now.since(at)).filter(|age| *age <= max_age);
            let copy = age.map(|age| record(voter, sequence, encode_age(age), interval));
            if copy.is_some_and(|copy| packet.push(&copy)) {
                beacon.copies_left = beacon.copies_left.saturating_sub(copies);
            }
        }
    }

    /// Handles a beacon from its voter, or from a member that passed it on.
    pub(crate) fn on_beacon(
        &mut self,
        ctx: &mut Context,
        now: Time,
        leaving: bool,
        Beacon { voter: short_id, sequence, age, interval }: Beacon,
    ) -> QuorumChange {
        if !self.enabled {
            return QuorumChange::None;
        }
        if sequence == QUESTION {
            self.sends_interval |= short_id == ctx.short_id();
            return QuorumChange::None;
        }
        // A short id belongs to one instance, so beacons of earlier instances match no member.
        let id = ctx.members.other_by_short_id(short_id);
        let Some(member) = id.and_then(|id| ctx.members.get(id)) else {
            return QuorumChange::None;
        };
        let name = Arc::clone(&member.identity.name);
        if member.is_lighthouse && member.status != Status::Left {
            self.learn(ctx, &name);
        }
        let was_paused = self.was_paused(ctx, now);
        let Some(beacon) = self.voters.get_mut(&name) else { return QuorumChange::None };
        if beacon.short_id != short_id {
            *beacon = BeaconState::default();
        } else if sequence <= beacon.sequence {
            // A copy adds nothing, unless the first one came without the interval.
            if beacon.interval.is_some() || interval.is_none() {
                return QuorumChange::None;
            }
            beacon.interval = interval;
            return self.update(ctx, now, leaving);
        }
        // The time of a beacon never moves back, even if a later one arrives with a higher age.
        let before = beacon.newest_of(short_id);
        // After a pause, the beacon may be much older than its record states. It must neither
        // prolong the quorum here, nor be passed on as fresh.
        let (counted, copies_left) =
            if was_paused { (before, 0) } else { (before.max(Some(now - AGE_UNIT * age)), COPIES) };
        let interval = interval.or(beacon.interval);
        *beacon = BeaconState {
            short_id,
            sequence,
            counted,
            is_timed: !was_paused,
            copies_left,
            interval,
            ..*beacon
        };
        self.update(ctx, now, leaving)
    }
}

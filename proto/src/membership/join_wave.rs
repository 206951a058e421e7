//! Handles a *wave*: many joins within seconds.
//!
//! Gossip sends each join `2.5 ln n` times to each member, and each datagram of an unknown sender causes a
//! table exchange. During a wave of joins, a node in a large cluster or with little processor time does
//! neither. It requests the table of its seed instead, which all newcomers contact, until the wave has
//! passed. The comparison of digests repairs what is still missing then.
//!
//! If the seed fails, the next member in the table replaces it. The seed's table has given all its newcomers
//! the same order, so they choose the same member, which learns of them from their requests.
//!
//! A node that newcomers contact keeps gossiping, unless its timers are late. A node with late
//! timers waits for a silent seed, and returns to gossip if the seed is gone.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::layers::{Admission, Layers};
use super::members::{HeadStart, MemberId, SELF};
use super::probe::ProbeKind;
use crate::time::Time;
use crate::timers::MembershipTimer;

/// Minimum number of recent joins that are a wave; half of the table if that is more. Requests then
/// cost the seed about as much as the joins do.
const MIN_JOINS: usize = 128;
/// Time in which the joins of a whole wave stop counting as recent. A late timer counts for as
/// long.
const JOIN_WINDOW: Duration = Duration::from_secs(2);
/// Age up to which a process in the first table of a node counts as a join.
const RECENT_MILLIS: u64 = 5000;
/// Delay of a timer that shows a lack of processor time. The timers of Windows are up to 16 ms late.
const OVERLOAD_DELAY: Duration = Duration::from_millis(20);
/// Size of the table from which requests are faster than gossip.
const LARGE_TABLE: usize = 320;
/// Interval between two requests for the table, for each member in it.
const INTERVAL_PER_MEMBER: Duration = Duration::from_micros(500);
/// Lower bound of that interval.
const MIN_INTERVAL: Duration = Duration::from_millis(250);
/// Upper bound of that interval, and the interval of a node that is short of processor time.
const MAX_INTERVAL: Duration = Duration::from_secs(2);
/// Time without a new process after which the wave has passed.
const QUIET_MILLIS: u64 = 500;
/// Number of intervals after which a node stops to wait, even if joins go on or the seed does not respond.
const MAX_INTERVALS: u8 = 8;

/// The recent joins in this node's datacenter.
#[derive(Default)]
pub(super) struct JoinWave {
    /// Short id of the member that sent the first table, or of its replacement.
    seed: Option<u32>,
    /// Whether the seed is a replacement that has not responded yet. Its first table is incomplete.
    is_seed_new: bool,
    /// Until when this node counts as the seed of others, whom only it may know.
    is_seed_until: Time,
    /// When all joins so far stop counting as recent. There is a wave while this is more than
    /// [`JOIN_WINDOW`] ahead.
    drains_at: Time,
    /// Until when this node counts as short of processor time.
    overloaded_until: Time,
    /// The highest generation, which is a start time in milliseconds, among the members that have joined.
    latest_start_millis: u64,
    /// Wall clock time of the last request for the seed's table.
    requested_millis: u64,
    /// Number of further requests. It is 0 once the seed's table has shown that the wave has passed.
    requests_left: u8,
}

impl JoinWave {
    /// Marks this node as overloaded if timers that were due at `deadline` run late.
    pub(super) fn note_timers(&mut self, now: Time, deadline: Time) {
        if now.since(deadline) >= OVERLOAD_DELAY {
            self.overloaded_until = now + JOIN_WINDOW;
        }
    }

    /// Notes that an unknown node has requested the table.
    pub(super) fn note_newcomer(&mut self, now: Time) {
        self.is_seed_until = now + JOIN_WINDOW;
    }

    /// Returns whether this node is the seed of others, and has the processor time to announce them.
    fn gossips_own_newcomers(&self, now: Time) -> bool {
        self.overloaded_until <= now && now < self.is_seed_until
    }

    /// Handles a table that this node has requested from the member `from`. The sender of the first table becomes the
    /// seed. A later table of the seed ends the requests if it changed nothing, or if no process has started recently.
    pub(super) fn note_table(
        &mut self,
        now: Time,
        from: u32,
        is_first_table: bool,
        has_changed_table: bool,
    ) {
        let have_joins_stopped =
            self.latest_start_millis.saturating_add(QUIET_MILLIS) < self.requested_millis;
        if is_first_table {
            self.seed = Some(from);
        } else if self.seed == Some(from) {
            // The first table of a replacement lacks newcomers that have not contacted it yet.
            let was_seed_new = std::mem::take(&mut self.is_seed_new);
            let is_complete = !was_seed_new && !self.gossips_own_newcomers(now);
            if is_complete && (have_joins_stopped || !has_changed_table) {
                self.requests_left = 0;
            }
        }
    }

    /// Counts a join in a leaky bucket: each one postpones `drains_at` by its share of a wave.
    fn count_join(&mut self, now: Time, generation: u64, members: usize) {
        let joins_per_wave = MIN_JOINS.max(members / 2) as u32;
        self.drains_at =
            (self.drains_at.max(now) + JOIN_WINDOW / joins_per_wave).min(now + JOIN_WINDOW * 2);
        self.latest_start_millis = self.latest_start_millis.max(generation);
    }
}

impl Membership {
    /// Gossips the record of a new member, unless it came with this node's first table (`gossips`
    /// is false) or this node waits for the end of a wave. It also counts the join, by which a wave
    /// is detected.
    pub(super) fn spread_join(&mut self, now: Time, id: MemberId, gossips: bool) {
        let Some(member) = self.ctx.members.existing(id) else { return };
        let (generation, is_near) = (member.identity.generation, self.is_near(member));
        let age_millis = self.ctx.wall_millis(now).saturating_sub(generation);
        // Of the members in the first table, only those that have just started belong to a wave.
        if is_near && (gossips || age_millis <= RECENT_MILLIS) {
            self.join_wave.count_join(now, generation, self.ctx.members.healthy());
        }
        if gossips && is_near && self.waits_for_wave(now) {
            // The seed has known it since its start, so the broadcasts from then on are meant for it.
            let head_start = HeadStart::from_millis(age_millis);
            self.ctx.members.update(id, |member| member.head_start = head_start);
            self.enqueue_across(id);
        } else if gossips {
            self.enqueue_update(now, id);
        }
    }

    /// Returns whether this node waits for the end of a wave. It begins to wait if there is one.
    pub(super) fn waits_for_wave(&mut self, now: Time) -> bool {
        self.follow_wave(now);
        self.is_in_wave() && !self.join_wave.gossips_own_newcomers(now)
    }

    /// Begins to request the seed's table if there is a wave.
    pub(super) fn follow_wave(&mut self, now: Time) {
        let JoinWave { drains_at, overloaded_until, .. } = self.join_wave;
        let has_many_joins = drains_at > now + JOIN_WINDOW;
        let is_gossip_costly = now < overloaded_until || self.ctx.members.healthy() >= LARGE_TABLE;
        if has_many_joins && is_gossip_costly && !self.is_in_wave() && self.wave_seed().is_some() {
            self.join_wave.requests_left = MAX_INTERVALS;
            self.schedule_table_request(now);
        }
    }

    /// Returns whether this node currently polls its seed's table instead of gossiping joins.
    fn is_in_wave(&self) -> bool {
        self.ctx.timers.when(MembershipTimer::JoinWave).is_some()
    }

    /// Sets the timer for the next request of the seed's table. The interval grows with the size of the table.
    fn schedule_table_request(&mut self, now: Time) {
        let shortest =
            if now < self.join_wave.overloaded_until { MAX_INTERVAL } else { MIN_INTERVAL };
        let interval =
            (INTERVAL_PER_MEMBER * self.ctx.members.healthy() as u32).clamp(shortest, MAX_INTERVAL);
        self.ctx.timers.arm(now + interval, MembershipTimer::JoinWave);
    }

    /// Replaces a seed that is gone or has not responded for an interval, and requests the next table.
    pub(super) fn join_wave_timer(&mut self, layers: &mut impl Layers, now: Time) {
        let is_overloaded = now < self.join_wave.overloaded_until;
        // With late timers, a missing response may be this node's own fault.
        let is_silent = |(_, address)| !is_overloaded && self.syncs.is_under_way(address);
        if self.wave_seed().is_none_or(is_silent) {
            self.replace_seed(layers, now);
        }
        self.request_seed_table(layers.admission(), now);
    }

    /// Handles a table exchange whose connection was refused.
    pub(super) fn note_refused_exchange(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        to: SocketAddr,
    ) {
        if self.is_in_wave() && self.wave_seed().is_some_and(|(_, address)| address == to) {
            self.replace_seed(layers, now);
            self.request_seed_table(layers.admission(), now);
        }
    }

    /// Requests the table of the seed, or stops to wait if the wave has passed or there is no seed.
    fn request_seed_table(&mut self, admission: &mut dyn Admission, now: Time) {
        let keeps_waiting = self.join_wave.requests_left > 0 && self.leaving.is_none();
        let Some((_, seed)) = self.wave_seed().filter(|_| keeps_waiting) else {
            self.join_wave.drains_at = now;
            return self.ctx.timers.disarm(MembershipTimer::JoinWave);
        };
        self.join_wave.requests_left -= 1;
        // A node that is short of processor time runs one exchange at a time.
        if now >= self.join_wave.overloaded_until || !self.syncs.any_under_way() {
            self.join_wave.requested_millis = self.ctx.wall_millis(now);
            if self.join_wave.gossips_own_newcomers(now) {
                // Only this node may know its own newcomers, so it sends its whole table.
                self.sync_with(admission, now, seed);
            } else {
                self.request_table(admission, now, seed);
            }
        }
        self.schedule_table_request(now);
    }

    /// Chooses the next member as the seed. It also probes the failed one, because gossip about the failure
    /// does not reach a node that few know.
    fn replace_seed(&mut self, layers: &mut impl Layers, now: Time) {
        let failed = self.wave_seed().map(|(id, _)| id);
        if let Some(id) = failed.filter(|_| self.leaving.is_none()) {
            self.probe(layers, now, id, ProbeKind::Periodic);
        }
        let next = self.near_others().find(|(id, _)| Some(*id) > failed);
        // A replacement needs two requests. With the longest interval, gossip is faster.
        let next = next.filter(|_| now >= self.join_wave.overloaded_until);
        self.join_wave.seed = next.map(|(_, member)| member.short_id);
        self.join_wave.is_seed_new = true;
    }

    /// Returns the seed, if it is healthy.
    fn wave_seed(&self) -> Option<(MemberId, SocketAddr)> {
        let id = self.ctx.members.by_short_id(self.join_wave.seed?).filter(|id| *id != SELF)?;
        self.ctx.members.get_healthy(id).map(|seed| (id, seed.address()))
    }
}

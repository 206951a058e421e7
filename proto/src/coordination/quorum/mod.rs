//! Quorum: whether enough voters are alive for this side of a partition to act.
//!
//! A voter is *included* in the quorum while its gossiped heartbeats (beacons) arrive. The
//! status in the member table is not enough, because an isolated node lists the others as ALIVE
//! for several seconds.

mod beacon;
mod pace;

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use crate::api::config::Settings;
use crate::api::level::LogLevel;
use crate::api::lighthouses::{LighthouseEntry, ValidityRule};
use crate::api::validity::{Validity, ValidityBasis, ValidityState};
use crate::context::Context;
use crate::limits;
use crate::membership::members::SELF;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::Status;
pub(crate) use beacon::{Beacon, MIN_INTERVAL, beacon_interval};
use beacon::{BeaconState, ticks_per_beacon};

/// Beacon intervals for which a voter is included after its newest beacon. The propagation
/// time is added.
const FRESH_INTERVALS: u32 = 5;
/// Beacon intervals for which an INVALID node must include enough voters before it is VALID
/// again. An unstable link therefore does not make the state flap.
const RECOVERY_INTERVALS: u32 = 2;

/// What an update of the quorum changed. The engine passes it on immediately.
#[must_use]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum QuorumChange {
    /// Nothing.
    None,
    /// The included or the missing voters. The state is the same.
    Voters,
    /// The state. The election depends on it.
    State,
}

/// The voters, their newest beacons, and the resulting [`Validity`].
pub(crate) struct Quorum {
    /// False if the setting `fallback` is true. The node then neither sends nor counts beacons.
    enabled: bool,
    basis: ValidityBasis,
    /// Whether the local node is a voter.
    is_voter: bool,
    /// Sequence number of the local node's newest beacon.
    sequence: u32,
    /// Time of the local node's newest beacon.
    counted: Time,
    /// Interval with which the local node counted its newest beacon.
    interval: Duration,
    /// Whether its beacons carry the interval. This never ends, because receivers keep the last one.
    sends_interval: bool,
    /// Time of the next check of voters that are faster than this node, if there are any.
    next_watch: Option<Time>,
    /// Start of the current beacon interval.
    interval_start: Time,
    /// Probe ticks until the next beacon interval starts.
    ticks_left: u32,
    /// The voters by name, at most [`limits::LIGHTHOUSES`].
    voters: SortedMap<Arc<str>, BeaconState>,
    rule: ValidityRule,
    validity: Arc<Validity>,
    /// While the state is INVALID: the time from which enough voters were included.
    enough_since: Option<Time>,
    /// Time at which too few voters are included if no further beacon arrives.
    enough_until: Time,
    logged_learning: bool,
    logged_limit: bool,
}

/// The result of one check of all voters.
#[derive(Default)]
struct VoterCount {
    included: Vec<Arc<str>>,
    missing: Vec<Arc<str>>,
    /// The time at which each included voter expires, latest first.
    expiries: Vec<Time>,
    /// Whether the probe ticks of this node are too rare for an included voter.
    needs_watch: bool,
}

impl Quorum {
    /// Returns the quorum before its start. `own_name` is the name of the local node.
    pub(crate) fn new(settings: &Settings, own_name: &Arc<str>) -> Self {
        let entries = settings.lighthouse_entries();
        let is_listed = entries.iter().any(|entry| entry.name == **own_name);
        let is_voter = settings.is_lighthouse || is_listed;
        let basis = if entries.is_empty() { ValidityBasis::Learned } else { ValidityBasis::Listed };
        let names = entries.into_iter().map(|entry| Arc::from(entry.name));
        let mut voters: SortedMap<_, _> =
            names.map(|name| (name, BeaconState::default())).collect();
        if is_voter && basis == ValidityBasis::Learned {
            voters.insert(Arc::clone(own_name), BeaconState::default());
        }
        Self {
            enabled: !settings.fallback,
            basis,
            is_voter,
            sequence: 1,
            counted: Time::ZERO,
            interval: beacon_interval(settings),
            sends_interval: beacon_interval(settings) > MIN_INTERVAL,
            next_watch: None,
            interval_start: Time::ZERO,
            ticks_left: 1,
            voters,
            rule: settings.rule(),
            validity: Arc::new(Validity::fallback()),
            enough_since: None,
            enough_until: Time::ZERO,
            logged_learning: false,
            logged_limit: false,
        }
    }

    /// Starts the first beacon interval, which has a random length, so that nodes that start
    /// together do not send their beacons at the same time.
    pub(crate) fn start(&mut self, ctx: &mut Context, now: Time) -> QuorumChange {
        if !self.enabled {
            return QuorumChange::None;
        }
        (self.interval_start, self.counted) = (now, now);
        let (count, needed) = (self.len(), self.needed());
        let allows_two_quorums = needed * 2 <= count;
        if self.basis == ValidityBasis::Listed && allows_two_quorums {
            let rule = &ctx.settings.validity_rule;
            ctx.warn(format!(
                "validity_rule = {rule} needs {needed} of {count} lighthouses: if the network splits, \
                 both sides can be VALID. Require more than half of the lighthouses to prevent this"
            ));
        }
        self.log_learning(ctx);
        let ticks = u64::from(ticks_per_beacon(&ctx.settings));
        self.ticks_left = u32::try_from(1 + ctx.below(ticks)).unwrap_or(1);
        self.update(ctx, now, false)
    }

    /// Makes the quorum follow the arbiter instead of beacons.
    pub(crate) fn use_arbiter(&mut self) {
        (self.enabled, self.basis) = (false, ValidityBasis::Listed);
        self.validity = Arc::new(Validity::of_arbiter(ValidityState::Forming));
    }

    /// Sets until when this side has the holder of the arbiter's record. Returns whether the state has
    /// changed.
    pub(crate) fn follow_arbiter(&mut self, now: Time, until: Time) -> bool {
        self.enough_until = until;
        let state = if now < until { ValidityState::Valid } else { self.state_without_quorum() };
        let has_changed = state != self.validity.state;
        if has_changed {
            self.validity = Arc::new(Validity::of_arbiter(state));
        }
        has_changed
    }

    /// Whether the local node is a voter.
    pub(crate) const fn is_lighthouse(&self) -> bool {
        self.is_voter
    }

    /// Number of voters, included or not.
    pub(crate) fn len(&self) -> usize {
        self.voters.len()
    }

    pub(crate) const fn validity(&self) -> &Arc<Validity> {
        &self.validity
    }

    /// Whether the state is VALID by the configured list. Learned voters hold no elections.
    pub(crate) fn is_valid(&self) -> bool {
        self.validity.state == ValidityState::Valid && self.basis == ValidityBasis::Listed
    }

    /// The time at which the state stops being VALID if no further beacon arrives. [`Time::ZERO`]
    /// if the state is not VALID or not [reliable](Self::is_reliable).
    pub(crate) fn valid_until(&self) -> Time {
        if self.validity.state == ValidityState::Valid && self.is_reliable() {
            self.enough_until
        } else {
            Time::ZERO
        }
    }

    /// Whether a side can rely on its state VALID. It cannot if the voters are learned and the
    /// rule is a share of them: parts that started separately know only their own voters, so
    /// each of them has a majority.
    fn is_reliable(&self) -> bool {
        self.basis == ValidityBasis::Listed || matches!(self.rule, ValidityRule::Number(_))
    }

    /// Returns the state with too few voters: INVALID, or FORMING if the node has never been VALID.
    fn state_without_quorum(&self) -> ValidityState {
        match self.validity.state {
            ValidityState::Valid | ValidityState::Invalid => ValidityState::Invalid,
            ValidityState::Fallback | ValidityState::Forming => ValidityState::Forming,
        }
    }

    /// Returns the number of voters that make a quorum.
    fn needed(&self) -> usize {
        self.rule.needed(self.len())
    }

    /// Schedules an [`update`](Self::update) immediately. Called when a member changes, because it may
    /// be a voter.
    pub(crate) fn schedule_update(&self, ctx: &mut Context, now: Time) {
        if self.enabled && !self.voters.is_empty() {
            ctx.timers.arm(now, Timer::Validity);
        }
    }

    /// Counts the included voters, updates the state, and arms the timer for the next time at
    /// which the state can change without a beacon. `leaving`: the local node is leaving the
    /// cluster and includes no voter any more.
    pub(crate) fn update(&mut self, ctx: &mut Context, now: Time, leaving: bool) -> QuorumChange {
        if !self.enabled {
            return QuorumChange::None;
        }
        let count = self.count(ctx, now, leaving);
        let needed = self.needed();
        let is_enough = count.included.len() >= needed;
        // An INVALID node becomes VALID only after it has had enough voters for a while.
        let recovers_at = if is_enough {
            let since = *self.enough_since.get_or_insert(now);
            since + self.shortest_interval(ctx) * RECOVERY_INTERVALS
        } else {
            self.enough_since = None;
            Time::NEVER
        };
        let state = if self.voters.is_empty() {
            ValidityState::Fallback
        } else if !is_enough {
            self.state_without_quorum()
        } else if self.validity.state == ValidityState::Invalid && now < recovers_at {
            ValidityState::Invalid
        } else {
            ValidityState::Valid
        };
        // The expiries are sorted latest first, so the quorum ends with the one at rank `needed`.
        let last_needed = needed.checked_sub(1).and_then(|index| count.expiries.get(index));
        self.enough_until = last_needed.copied().unwrap_or(Time::ZERO);
        let next_expiry = count.expiries.last().copied().unwrap_or(Time::NEVER);
        let is_recovering = state == ValidityState::Invalid && is_enough;
        let next = if is_recovering { next_expiry.min(recovers_at) } else { next_expiry };
        let next = next.min(self.plan_watch(now, count.needs_watch));
        if next == Time::NEVER {
            ctx.timers.disarm(Timer::Validity);
        } else {
            ctx.timers.arm(next, Timer::Validity);
        }
        let change = self.set_validity(state, count, needed);
        // A node that leaves is INVALID, which is no reason for a warning.
        if change == QuorumChange::State && !leaving {
            self.log_state(ctx);
        }
        change
    }

    /// Checks which voters are healthy members with a fresh beacon. The local node always is.
    fn count(&self, ctx: &Context, now: Time, leaving: bool) -> VoterCount {
        let mut count = VoterCount::default();
        for (name, beacon) in self.voters.iter() {
            let id = ctx.members.by_name(name);
            let expiry = match id.and_then(|id| ctx.members.get(id)) {
                _ if leaving => None,
                Some(_) if id == Some(SELF) => Some(Time::NEVER),
                Some(member) if member.is_healthy() => beacon
                    .newest_of(member.short_id)
                    .map(|at| at + beacon.span(ctx, FRESH_INTERVALS)),
                Some(_) | None => None,
            };
            match expiry.filter(|expiry| *expiry > now) {
                Some(expiry) => {
                    count.included.push(Arc::clone(name));
                    count.expiries.push(expiry);
                    count.needs_watch |= id != Some(SELF) && beacon.needs_watch(ctx);
                }
                None => count.missing.push(Arc::clone(name)),
            }
        }
        count.expiries.sort_unstable_by_key(|expiry| Reverse(*expiry));
        count
    }

    /// Stores the new state of the quorum, and returns what has changed.
    fn set_validity(
        &mut self,
        state: ValidityState,
        count: VoterCount,
        needed: usize,
    ) -> QuorumChange {
        let validity = match state {
            ValidityState::Fallback => Validity::fallback(),
            ValidityState::Forming | ValidityState::Valid | ValidityState::Invalid => Validity {
                state,
                basis: self.basis,
                seen: count.included,
                needed: u32::try_from(needed).unwrap_or(u32::MAX),
                missing: count.missing,
            },
        };
        if validity == *self.validity {
            return QuorumChange::None;
        }
        let is_new_state = validity.state != self.validity.state;
        self.validity = Arc::new(validity);
        if is_new_state { QuorumChange::State } else { QuorumChange::Voters }
    }

    fn log_state(&self, ctx: &mut Context) {
        let Validity { state, seen, missing, .. } = &*self.validity;
        let level = if *state == ValidityState::Invalid { LogLevel::Warn } else { LogLevel::Info };
        if !self.is_reliable() && *state != ValidityState::Fallback {
            // The word "valid" would contradict `is_valid`.
            let (name, count) = (ctx.name(), seen.len() + missing.len());
            let mut text =
                format!("{name}: {} of {count} learned lighthouses are reachable", seen.len());
            if !missing.is_empty() {
                text = format!("{text}; missing: {}", missing.join(", "));
            }
            return ctx.log(level, text);
        }

        let mut text = format!("{}: {}", ctx.name(), self.validity);
        if *state == ValidityState::Invalid {
            let reasons: Vec<_> = missing.iter().map(|name| why_missing(ctx, name)).collect();
            text = format!("{text} ({})", reasons.join(", "));
        }
        ctx.log(level, text);
    }

    /// Replaces the voter list. Beacons of voters on both lists stay valid. Returns
    /// whether the local node is a voter, if that changed. The caller schedules an update.
    pub(crate) fn set_voters(
        &mut self,
        ctx: &Context,
        entries: &[LighthouseEntry],
    ) -> Option<bool> {
        let mut old = std::mem::take(&mut self.voters);
        let names = entries.iter().map(|entry| Arc::<str>::from(entry.name.as_str()));
        self.voters = names
            .map(|name| {
                let beacon = old.remove(&name).unwrap_or_default();
                (name, beacon)
            })
            .collect();
        let is_voter = self.voters.contains_key(&ctx.name());
        let changed = self.is_voter != is_voter;
        self.is_voter = is_voter;
        changed.then_some(is_voter)
    }
}

/// Returns why a voter is not included.
fn why_missing(ctx: &Context, name: &str) -> String {
    let member = ctx.members.with_name(name);
    match member.map(|member| member.status) {
        None | Some(Status::Unknown) => format!("{name} is not a member"),
        Some(Status::Dead) => format!("{name} is dead"),
        Some(Status::Left) => format!("{name} has left"),
        Some(Status::Alive | Status::Suspected) => format!("no recent heartbeat of {name}"),
    }
}

/// Without a configured list, the voters are learned from the members' records.
impl Quorum {
    /// Adds voters that an earlier instance of this node had learned. The caller updates the
    /// quorum.
    pub(crate) fn restore_learned(&mut self, ctx: &mut Context, names: &[Arc<str>]) {
        // The local node can have been a voter in an earlier instance only.
        let not_me = (!self.is_voter).then(|| ctx.name());
        for name in names.iter().filter(|name| Some(*name) != not_me.as_ref()) {
            self.learn(ctx, name);
        }
    }

    /// The learned voters. Empty if a list is configured.
    pub(crate) fn learned(&self) -> Vec<Arc<str>> {
        match self.basis {
            ValidityBasis::Learned if self.enabled => self.voters.keys().cloned().collect(),
            ValidityBasis::Learned | ValidityBasis::Listed => Vec::new(),
        }
    }

    /// Adds a voter, which then counts until it leaves or is removed. Does nothing if a list
    /// is configured.
    fn learn(&mut self, ctx: &mut Context, name: &Arc<str>) {
        if self.basis == ValidityBasis::Listed || self.voters.contains_key(name) {
            return;
        }
        if self.len() >= limits::LIGHTHOUSES {
            if !self.logged_limit {
                self.logged_limit = true;
                let most = limits::LIGHTHOUSES;
                let text = format!("{name} does not count as a lighthouse: the limit is {most}");
                ctx.warn(text);
            }
            return;
        }
        self.voters.insert(Arc::clone(name), BeaconState::default());
        self.log_learning(ctx);
    }

    /// Removes a learned voter.
    pub(crate) fn unlearn(&mut self, name: &str) {
        if self.basis == ValidityBasis::Learned {
            self.voters.remove(name);
        }
    }

    /// Explains the consequences of learned voters, once, when the first one is known.
    fn log_learning(&mut self, ctx: &mut Context) {
        let is_learning = self.basis == ValidityBasis::Learned && !self.voters.is_empty();
        if !is_learning || self.logged_learning {
            return;
        }
        self.logged_learning = true;
        let (level, effect) = if self.is_reliable() {
            (
                LogLevel::Info,
                "is_valid() follows them, because validity_rule is a number. The number must be more \
                 than half of all lighthouses",
            )
        } else {
            (
                LogLevel::Warn,
                "is_valid() stays false even while validity() has the state valid, because parts of \
                 the cluster that started separately know only their own lighthouses. List all of \
                 them in lighthouses (SEAFOAM_LIGHTHOUSES), or set validity_rule \
                 (SEAFOAM_VALIDITY_RULE) to more than half of their number",
            )
        };
        let text = format!(
            "no lighthouses are configured, so this node learns them from the members: {effect}. \
             Without a configured list there is no election"
        );
        ctx.log(level, text);
    }
}

#[cfg(test)]
mod tests;

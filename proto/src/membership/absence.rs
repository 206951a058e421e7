//! Reports to the program that it has missed broadcasts, because this node was cut off or paused for
//! longer than other members keep them for the repair.
//!
//! A node was absent if it has heard no member for that time. After a partition in which both sides
//! have several members, each node has heard its own side, but a member returns that was SUSPECTED or DEAD
//! together with others, or is reported to have left meanwhile. A single member that returns was probably absent
//! itself; if it has sent broadcasts meanwhile, their missing indexes show it. These rules
//! are quick, and need no origin that still runs. What they overlook, the origin's tally reports later.
//!
//! Groups have no repair through other members, so `departures` examines each cut in which a sender can have given up.

use std::time::Duration;

use super::Membership;
use super::layers::{Layers, MembershipEvent};
use super::members::{Member, MemberId};
use crate::limits;
use crate::time::Time;
use crate::wire::Evidence;

/// Duration of an absence after which broadcasts may be missing for good. Other members keep them for
/// [`limits::BROADCAST_KEPT`], and the repair takes up to two seconds.
const LONG: Duration = limits::BROADCAST_KEPT.saturating_sub(Duration::from_secs(2));
/// Duration of a cut after which messages of groups may be missing, even if no member was declared dead.
const SHORT: Duration = Duration::from_secs(3);
/// Time in which the members of a large cluster return after the same absence.
const RETURN_TIME: Duration = Duration::from_secs(30);

/// Time that a datacenter is silent before its members are declared dead.
const LOSS_TIME: Duration = Duration::from_secs(5);

/// Time within which a node notices the same cut for two members.
const TOGETHER: Duration = Duration::from_secs(5);

/// State of the reports.
#[derive(Default)]
pub(super) struct Absence {
    /// When the last absence was reported.
    reported: Option<Time>,
    /// Since when the last process was separated whose name another one has taken, unless its exit is known.
    pub(super) replaced: Option<Time>,
    /// Start and end of a long silence after which only new members were heard so far.
    silence: Option<(Time, Time)>,
    /// Start and end of the last silence of any length.
    last_silence: (Time, Time),
    /// When a member last became SUSPECTED or DEAD.
    pub(super) last_loss: Option<Time>,
}

impl Absence {
    fn is_reported(&self, now: Time, since: Time) -> bool {
        self.reported.is_some_and(|at| since < at && now.since(at) < RETURN_TIME)
    }
}

impl Membership {
    /// Handles the end of a time in which no member was heard. `since` is zero if none ever was.
    pub(super) fn end_silence(&mut self, now: Time, since: Time) {
        self.absence.last_silence = (since, now);
        if since > Time::ZERO && now.since(since) >= SHORT {
            // A short silence does not replace a long one that no member has explained yet.
            let open = self
                .absence
                .silence
                .filter(|(began, ended)| now.since(since) < LONG && ended.since(*began) >= LONG);
            self.absence.silence = open.or(Some((since, now)));
        }
    }

    /// Handles a member that has declared this node dead. A silence that has just ended shows when that cut began.
    pub(super) fn on_declared_dead(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        by: Option<MemberId>,
    ) {
        let (began, ended) = self.absence.last_silence;
        self.end_cut(layers, now, by, (now.since(ended) < TOGETHER).then_some(began));
    }

    /// Reports a long silence as an absence once a member is heard that was there before it. If the
    /// members were lost in it and only new ones are heard, the other side of a cut may have been replaced.
    pub(super) fn explain_silence(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some((since, ended)) = self.absence.silence else { return };
        let was_there = self.ctx.members.get(id).is_some_and(|member| member.joined() <= since);
        if was_there || now.since(ended) >= RETURN_TIME {
            self.absence.silence = None;
        }
        if was_there && !self.was_paused(id) {
            self.end_cut(layers, now, Some(id), Some(since));
            if ended.since(since) >= LONG {
                self.report_absence(layers, now, since);
            }
        } else if !was_there && self.absence.last_loss.take().is_some_and(|lost| lost > since) {
            self.report_departure(layers, now, now);
        }
    }

    /// Handles the return of a member that was SUSPECTED or DEAD. `separated` is the result of
    /// [`separated_since`](Self::separated_since) before its return.
    pub(super) fn note_return(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        id: MemberId,
        separated: Option<Time>,
    ) {
        let was_dead = self.ctx.members.get(id).is_some_and(|member| member.healthy_since == now);
        if separated.is_some_and(|since| was_dead || now.since(since) >= SHORT) {
            self.end_cut(layers, now, Some(id), separated);
        }
        let Some(since) = separated.filter(|since| now.since(*since) >= LONG) else { return };
        // The others of its side return later, or have exited there without a trace.
        let earliest = Some(since - TOGETHER);
        let is_lost_too = |(other, member): (MemberId, &Member)| {
            // A new suspicion can stem from the returning member, which took all others for dead.
            !member.has_exited()
                && (earliest..Some(now - SHORT)).contains(&self.separated_since(other))
        };
        if !self.absence.is_reported(now, since)
            && (self.absence.replaced >= earliest || self.ctx.members.iter().any(is_lost_too))
        {
            self.report_absence(layers, now, since);
        }
    }

    /// Returns since when a SUSPECTED or DEAD member has been separated from this node. Returns `None`
    /// for other members, and if its process was only paused.
    pub(super) fn separated_since(&self, id: MemberId) -> Option<Time> {
        let member = self
            .ctx
            .members
            .get(id)
            .filter(|it| it.status.is_accusation() && !self.was_paused(id))?;
        let since = if member.lost { member.since - LOSS_TIME } else { member.since };
        Some(member.suspicion().map_or(since, |held| held.since))
    }

    /// Whether a TCP probe found that the host of a member answers, but not its process. Others have
    /// missed nothing then.
    fn was_paused(&self, id: MemberId) -> bool {
        let held = self.ctx.members.get(id).and_then(Member::suspicion);
        held.is_some_and(|held| held.witnesses.count(Evidence::Hung) > 0)
    }

    /// Reports an absence once, if it was long enough to miss broadcasts for good.
    pub(super) fn report_absence(&mut self, layers: &mut impl Layers, now: Time, since: Time) {
        if now.since(since) >= LONG && !self.absence.is_reported(now, since) {
            self.absence.reported = Some(now);
            layers.on_event(self, now, MembershipEvent::Absent);
        }
    }
}

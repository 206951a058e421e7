//! Detects that this node has missed broadcasts, because it was cut off or paused for longer than
//! other members keep them for repair.
//!
//! A node was absent if it has received nothing from any member for that time. If both sides of a
//! partition have several members, each node still receives from its own side. It then notices the
//! absence when one of several members that it lost together returns, or is reported to have left.
//! A single member that returns was probably absent itself; the gaps in its indexes show what it
//! has broadcast meanwhile. These rules are quick, and need no origin that still runs. The origin's
//! tally later reports the losses that they overlook.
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
const LONG_ABSENCE: Duration = limits::BROADCAST_KEPT.saturating_sub(Duration::from_secs(2));
/// Duration of a cut after which messages of groups may be missing, even if no member was declared dead.
const SHORT_CUT: Duration = Duration::from_secs(3);
/// Time in which the members of a large cluster return after the same absence.
const RETURN_TIME: Duration = Duration::from_secs(30);

/// Time that a datacenter is silent before its members are declared dead.
const LOSS_TIME: Duration = Duration::from_secs(5);

/// Time within which a node notices the same cut for two members.
const SAME_CUT_WINDOW: Duration = Duration::from_secs(5);

/// State of the reports.
#[derive(Default)]
pub(super) struct Absence {
    /// When the last absence was reported.
    reported: Option<Time>,
    /// The latest start of a separation whose member was then replaced by a new instance, although
    /// its exit was not known.
    pub(super) replaced: Option<Time>,
    /// Start and end of a long silence after which only new members were heard so far.
    silence: Option<(Time, Time)>,
    /// Start and end of the last silence of any length.
    last_silence: (Time, Time),
    /// When a member last became SUSPECTED or DEAD.
    pub(super) last_loss: Option<Time>,
    /// The latest loss of a member that [may have been cut off](may_be_cut_off), and is no longer in the table.
    removed_loss: Time,
}

/// Returns whether a member was lost without a prompt proof of its exit. A later proof does not rule out a cut.
fn may_be_cut_off(member: &Member) -> bool {
    member.status.is_accusation()
        && !(member.has_exited() && member.since.since(member.heard) < SHORT_CUT)
}

impl Absence {
    /// Notes a member that is forgotten, or replaced by a new process.
    pub(super) fn note_removal(&mut self, member: &Member, now: Time) {
        if member.is_healthy() {
            self.removed_loss = now;
        } else if may_be_cut_off(member) {
            self.removed_loss = self.removed_loss.max(member.since);
        }
    }

    /// Returns whether a recent report already covers the absence that began at `since`.
    fn is_reported(&self, now: Time, since: Time) -> bool {
        self.reported.is_some_and(|at| since < at && now.since(at) < RETURN_TIME)
    }
}

impl Membership {
    /// Records the end of a time in which no member sent anything. `since` is zero if none ever
    /// has.
    pub(super) fn end_silence(&mut self, now: Time, since: Time) {
        self.absence.last_silence = (since, now);
        if since > Time::ZERO && now.since(since) >= SHORT_CUT {
            // A short silence does not replace a long one that no member has explained yet.
            let is_short = now.since(since) < LONG_ABSENCE;
            let is_long_pending = self
                .absence
                .silence
                .is_some_and(|(began, ended)| ended.since(began) >= LONG_ABSENCE);
            if !(is_short && is_long_pending) {
                self.absence.silence = Some((since, now));
            }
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
        let noticed = (now.since(ended) < SAME_CUT_WINDOW).then_some(began);
        self.end_cut(layers, now, by, noticed);
    }

    /// Decides what the last silence means, now that the member `id` has sent something.
    ///
    /// If that member was known before the silence, this node was cut off from it. If members were
    /// lost during the silence and `id` is new, the other side of a cut may have been replaced, and
    /// its senders may have departed unseen.
    pub(super) fn explain_silence(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let Some((since, ended)) = self.absence.silence else { return };
        let was_known_before =
            self.ctx.members.get(id).is_some_and(|member| member.joined() <= since);
        // After a new member, the silence stays open for a while, because a known one may follow.
        if was_known_before || now.since(ended) >= RETURN_TIME {
            self.absence.silence = None;
        }
        if was_known_before && !self.was_paused(id) {
            self.end_cut(layers, now, Some(id), Some(since));
            if ended.since(since) >= LONG_ABSENCE {
                self.report_absence(layers, now, since);
            }
        } else if !was_known_before
            && self.absence.last_loss.take().is_some_and(|lost_at| lost_at > since)
            && self.may_have_been_cut_off(since)
        {
            self.report_departure(layers, now, now);
        }
    }

    /// Returns false if all members that were lost after `since` have exited, so that the silence was no cut.
    fn may_have_been_cut_off(&self, since: Time) -> bool {
        self.absence.removed_loss > since
            || self
                .ctx
                .members
                .iter()
                .any(|(_, member)| member.since > since && may_be_cut_off(member))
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
        // Only a return from DEAD resets `healthy_since`.
        let was_dead = self.ctx.members.get(id).is_some_and(|member| member.healthy_since == now);
        if separated.is_some_and(|since| was_dead || now.since(since) >= SHORT_CUT) {
            self.end_cut(layers, now, Some(id), separated);
        }
        let Some(since) = separated.filter(|since| now.since(*since) >= LONG_ABSENCE) else {
            return;
        };
        // One member that returns was probably absent itself. This node was absent only if it lost
        // another member at about the same time, which returns later or has exited unseen.
        let earliest = since - SAME_CUT_WINDOW;
        let was_replaced = self.absence.replaced.is_some_and(|since| since >= earliest);
        let is_lost_too = |(other, member): (MemberId, &Member)| {
            // Recent suspicions do not count. They can come from the returning member, which
            // listed all others as dead.
            let is_same_cut = |since: Time| earliest <= since && since < now - SHORT_CUT;
            !member.has_exited() && self.separated_since(other).is_some_and(is_same_cut)
        };
        if !self.absence.is_reported(now, since)
            && (was_replaced || self.ctx.members.iter().any(is_lost_too))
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
            .filter(|member| member.status.is_accusation() && !self.was_paused(id))?;
        let since = if member.lost { member.since - LOSS_TIME } else { member.since };
        Some(member.suspicion().map_or(since, |suspicion| suspicion.since))
    }

    /// Returns whether a TCP probe has shown that the member's process was paused. Its silence was
    /// then no cut, and this node has missed nothing.
    fn was_paused(&self, id: MemberId) -> bool {
        let suspicion = self.ctx.members.get(id).and_then(Member::suspicion);
        suspicion.is_some_and(|suspicion| suspicion.witnesses.count(Evidence::Hung) > 0)
    }

    /// Reports an absence once, if it was long enough to miss broadcasts for good.
    pub(super) fn report_absence(&mut self, layers: &mut impl Layers, now: Time, since: Time) {
        if now.since(since) >= LONG_ABSENCE && !self.absence.is_reported(now, since) {
            self.absence.reported = Some(now);
            layers.on_event(self, now, MembershipEvent::Absent);
        }
    }
}

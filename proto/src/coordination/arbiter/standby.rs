//! This node while another one holds the record, or nobody: when it reads the record, and when it takes it.
//!
//! Safety does not depend on anything here. The aims are a quick handover, and a load on the store that
//! does not grow with the cluster.

use std::time::Duration;

use super::candidates::{STANDBYS, StoreCandidates};
use super::jobs::Interest;
use super::presence::CONTACT_PATIENCE;
use super::record::LeaderRecord;
use super::rules::Contender;
use super::store::RecordWrite;
use super::{Arbiter, ArbiterConditions, SUCCEEDS, announcement_of};
use crate::context::Context;
use crate::coordination::lead::{SUCCESSOR_TIMEOUT, clock_term};
use crate::coordination::work::assignment::TERM_STEP;
use crate::coordination::work::term_of_note;
use crate::limits::TERMS_PER_MILLI;
use crate::membership::members::SELF;
use crate::time::Time;
use crate::wire::Status;

/// Time by which the turns of two candidates differ if the earlier one may be dormant, and so let its turn pass.
const DORMANT_STEP: Duration = Duration::from_millis(15);

/// Interval at which a candidate reads the store of its machine while it knows no holder.
const MACHINE_POLL: Duration = Duration::from_millis(100);
/// Minimum number of turns per lease in which members ask the store about an announcement.
const MIN_CONFIRMATION_TURNS: u32 = 100;

/// The time for which this node leaves the record to its holder after a restart of the store, so that the holder can
/// continue its tenure. A successor would have to wait for a lease before it leads.
#[derive(Default)]
pub(super) struct HolderPrecedence {
    until: Option<Time>,
}

impl HolderPrecedence {
    /// Handles a request that has failed, or has found the record stale. `record` is the last reliable one.
    pub(super) fn begin(&mut self, ctx: &Context, sent: Time, record: Option<&LeaderRecord>) {
        if let Some(record) = record
            && record.entry.owner.is_some()
            && record.short_id != ctx.short_id()
        {
            self.until.get_or_insert(sent + record.entry.waits.authority);
        }
    }

    pub(super) const fn end(&mut self) {
        self.until = None;
    }
}

/// Returns whether a node may write its address into the record without leading.
fn may_list_itself(arbiter: &Arbiter, local: ArbiterConditions) -> bool {
    arbiter.machine.is_none()
        && !arbiter.policy.is_unlisted
        && !local.name_taken
        && !arbiter.watch.has_voters()
}

impl Arbiter {
    /// Returns the members that may lead.
    pub(crate) fn candidates<'a>(&'a self, ctx: &'a Context) -> StoreCandidates<'a> {
        let latest = self.announcements.latest().filter(|(latest, _)| latest.scope != SUCCEEDS);
        let own = self.contender.is_holding().then(|| ctx.short_id());
        let holder = own.or(latest.map(|(latest, _)| latest.leader));
        StoreCandidates {
            ctx,
            wills: &self.wills,
            foreign_leader: self.identity.foreign_leader(),
            holder,
        }
    }

    /// Reads or takes the record if that is due. Returns when to call this again.
    pub(super) fn stand_by(
        &mut self,
        ctx: &mut Context,
        now: Time,
        local: ArbiterConditions,
    ) -> Time {
        if local.is_leaving {
            self.is_standby = false;
            return Time::NEVER;
        }
        let may_list = may_list_itself(self, local);
        let is_contacting =
            local.is_exchanging || !self.contacts.is_empty() || !self.queries.is_empty();
        let adds_address_at =
            if may_list { self.add_address(ctx, now, is_contacting) } else { Time::NEVER };
        let lease = self.timing.lease;
        let may_lead = self.watch.obstacle(ctx, local).is_none();
        let rank = if may_lead { self.candidates(ctx).rank() } else { STANDBYS as u32 };
        // On one machine, the first candidates can be dormant, and all others can afford to watch the record.
        self.is_standby = rank < STANDBYS as u32 || (may_lead && self.machine.is_some());
        let must_list = !may_lead
            && may_list
            && self.presence.may_try(self.read_at)
            && self.presence.must_list_itself(ctx, now, lease, self.record.as_ref())
            && self.candidates(ctx).iter().all(|(id, _)| id == SELF);
        // The node may be about to meet the listed nodes, or to reach its seeds, after which it can lead.
        let postpones_listing = must_list && (is_contacting || self.watch.barrier().is_some());
        let (turn, pause) = self.turn(ctx, if must_list { 0 } else { rank });
        let turn = turn.max(self.precedence.until.unwrap_or(Time::ZERO));
        let read_at =
            self.read_at.filter(|_| !self.contender.must_read() && !self.lane.needs_read());
        // A node takes the record only after a read that follows its turn.
        let (next_read, next_take) = match read_at {
            None => (now, Time::NEVER),
            // A standby also reads once per lease before its turn.
            Some(at) if at < turn && self.is_standby => (turn.min(at + lease), Time::NEVER),
            Some(at) if at < turn => (turn, Time::NEVER),
            Some(at) if postpones_listing && now < at + CONTACT_PATIENCE => {
                (Time::NEVER, now + self.timing.step() / 8)
            }
            Some(at) if may_lead || must_list => {
                (Time::NEVER, takes_at(&self.contender, ctx, now, at).max(at + pause))
            }
            Some(at) => (at + lease, Time::NEVER),
        };
        let next_read = next_read.min(self.identity.next_read());
        let next_take = next_take.max(self.rivals.defers_until(lease));
        // Further reads look for the changes that no announcement reports.
        let poll = match self.read_at {
            _ if self.has_lost_contact => now,
            // Neither an announcement nor a suspicion reports the end of a holder that is no member.
            Some(at) if self.machine.is_some() && may_lead && self.assigner.is_none() => {
                at + MACHINE_POLL
            }
            // No announcement reports a release.
            Some(at) if self.policy.lacks_peers && ctx.me().candidacy.seeks => at + lease / 5,
            // The announcements of other readers would keep this node from asking a lone holder for the lead.
            Some(at) if self.shares_keys && may_lead && now >= self.valid_until() => at + lease,
            Some(_) | None => Time::NEVER,
        };
        let poll = poll.min(self.job_view.next_read(lease, self.assigner.map(|(_, term)| term)));
        // A takeover counts its pause from the last read, so polls stop shortly before it.
        // Otherwise they could postpone it forever.
        let next_read =
            if poll < next_take - self.timing.step() * 2 { next_read.min(poll) } else { next_read };
        let longest = if self.is_standby || self.job_view.interest >= Interest::Locking {
            lease / 5
        } else {
            lease
        };
        let due = next_read.min(next_take).max(self.lane.ready_at(self.timing.step(), longest));
        if now < due {
            return due.min(adds_address_at);
        }
        if next_read <= next_take {
            self.send(ctx, now, None);
            return Time::NEVER;
        }
        self.take(ctx, now);
        if must_list {
            self.contender.forgo();
            self.presence.tried_at = Some(now);
        }
        self.hold(ctx, now, local)
    }

    /// Adds the address of a lone new node to a released record that it cannot take yet. Returns when to call this again.
    fn add_address(&mut self, ctx: &mut Context, now: Time, is_contacting: bool) -> Time {
        let may_write = self.presence.may_try(self.read_at)
            && self.lane.is_idle()
            && !self.contender.must_read()
            && now < self.contender.free_at();
        let record = self.record.as_ref().filter(|_| may_write);
        let Some(record) = record.and_then(|it| self.presence.with_own_address(ctx, it)) else {
            return Time::NEVER;
        };
        // The write restarts the wait of a listed node for the record, so this one first tries to meet it.
        if is_contacting {
            return now + self.timing.step() / 8;
        }
        let (expected, value) = (self.contender.version().cloned(), record.encode());
        self.presence.tried_at = Some(now);
        self.contender.on_conflict(); // the node reads again, even if this write succeeds
        self.send(ctx, now, Some(RecordWrite { expected, value, holder: None, must_last: false }));
        Time::NEVER
    }

    /// Returns when this node reads the record unless an announcement arrives first, and how long it then
    /// waits before it takes it.
    fn turn(&self, ctx: &Context, rank: u32) -> (Time, Duration) {
        let Some((latest, at)) = self.announcements.latest() else {
            return (Time::ZERO, Duration::ZERO);
        };
        // The last read can be older than the announcement, and show an earlier transfer.
        let is_transfer =
            self.record.as_ref().is_some_and(|it| it.is_transfer && announcement_of(it) == latest);
        // Candidates that wait for the lead come first, and are not dormant.
        let is_sought = || self.candidates(ctx).iter().any(|(_, member)| member.candidacy.seeks);
        let may_be_dormant = self.machine.is_some() && !is_transfer && !is_sought();
        let step = if may_be_dormant { DORMANT_STEP } else { self.timing.step() };
        let lease = self.announcements.lease();
        let named = ctx.members.other_by_short_id(latest.leader).and_then(|id| ctx.members.get(id));
        let is_alive = named.is_some_and(|member| member.status == Status::Alive);
        // A successor that has died after the release is no visitor.
        let was_member = named.is_some_and(|member| member.is_healthy() || member.since >= at);
        let is_own_release = self.record.as_ref().is_some_and(|record| record.name == ctx.name())
            && self.holder.has_written();
        let awaits_visitor =
            (is_transfer && !was_member) || (is_own_release && self.policy.lacks_peers);
        let (first, pause) = match self.wills.get(latest.leader) {
            _ if latest.scope == SUCCEEDS && latest.leader == ctx.short_id() => {
                return (at, Duration::ZERO);
            }
            // The successor learns of the release only by its next read.
            _ if latest.scope == SUCCEEDS && awaits_visitor => (at + lease / 2, None),
            // The release names no successor to wait for. Only its writer lets the others go first.
            _ if latest.scope == SUCCEEDS && latest.leader == 0 && !is_own_release => (at, None),
            Some(will) => (at.max(will.arrived), None),
            // The chosen member may first have to open the store. It has as long as the application waits for it.
            None if is_transfer && ctx.is_healthy(latest.leader) => (at + SUCCESSOR_TIMEOUT, None),
            // The release, or the first write of the successor, is on its way.
            None if latest.scope == SUCCEEDS || latest.leader == 0 => (at + step * 2, None),
            // The store is slow, or down. When it responds again, the holder gets its chance first.
            None if is_alive && self.is_standby => (at + lease * 3 / 5, Some(step * 2)),
            None if is_alive => (at + self.announcements.lifetime(), Some(step * 2)),
            None => (at + lease * 2 / 5, None),
        };
        (first + step * rank, pause.unwrap_or_default())
    }

    /// Begins to take the record, and inherits its handover note and its field `jobs`. The write follows in `hold`.
    fn take(&mut self, ctx: &mut Context, now: Time) {
        if self.record.is_none() {
            let lease = self.announcements.lease();
            self.contender.note_lease(&self.timing, lease);
            let (name, millis) = (ctx.name(), lease.as_millis());
            ctx.info(format!(
                "{name}: the arbiter's record is missing or may be outdated, so nobody leads for \
                 {millis} ms, until any earlier lease has expired"
            ));
        }
        // The handover note is in the record, or else in the will of its holder. That of the record is complete,
        // because the write that takes it fails if the holder has stored a later one.
        let note = self.record.as_ref().and_then(|record| match record.entry.owner {
            Some(owner) if record.note.is_empty() => {
                let will = &self.wills.get(record.short_id)?.will;
                // The note of another term does not list the permits of this one.
                let is_of_tenure = term_of_note(&will.note) == Some(record.entry.term);
                (will.owner.instance == owner && is_of_tenure).then_some(&will.note)
            }
            Some(_) | None => Some(&record.note),
        });
        self.job_tokens.inherit(self.record.as_ref());
        let is_transfer = self
            .record
            .as_ref()
            .is_some_and(|record| record.is_transfer && record.short_id == ctx.short_id());
        self.holder.begin(now, note.filter(|note| !note.is_empty()).cloned(), is_transfer);
        self.contender.take(now);
    }
}

/// Returns when the rules allow this node to take the record that it has read at this time, and the
/// wall clock has reached its term. Terms then keep rising even if the record is lost.
fn takes_at(contender: &Contender<String>, ctx: &Context, now: Time, read_at: Time) -> Time {
    let time_for = |terms: u64| Duration::from_millis(terms.div_ceil(TERMS_PER_MILLI));
    let ahead = contender.next_term().saturating_sub(clock_term(ctx, now));
    // The clock can be behind by years. One step keeps the terms from gaining on it.
    contender.free_at().max((now + time_for(ahead)).min(read_at + time_for(TERM_STEP)))
}

/// Returns how long this node waits before it asks the store about an announcement. The members take
/// turns, because each may have to log in, and the first ones confirm it for the others.
pub(super) fn confirmation_delay(ctx: &Context, is_standby: bool) -> Duration {
    let own = ctx.short_id();
    let others = || ctx.members.healthy_others().map(|(_, member)| member.short_id);
    let turn = ctx.lease() / (others().count() as u32).max(MIN_CONFIRMATION_TURNS);
    match is_standby {
        true => Duration::ZERO,
        false => turn * (1 + others().filter(|other| *other < own).count() as u32),
    }
}

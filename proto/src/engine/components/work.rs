//! Exclusive work and jobs: the calls of the host program, and the messages between workers and the
//! leader.

use std::sync::Arc;
use std::time::Duration;

use crate::api::error::{Error, ErrorCode, Result};
use crate::context::Context;
use crate::coordination::job_leases::Standing;
use crate::coordination::work::assignment::{Assignment, KeySet, token_of};
use crate::coordination::work::view::LocalWork;
use crate::coordination::work::wire::{WorkRequest, WorkResponse};
use crate::coordination::work::{KeyListRequest, KeyWork, Leader, Work, job_of, wire as work_wire};
use crate::engine::Engine;
use crate::ids::GroupId;
use crate::membership::members::{MemberId, SELF};
use crate::membership::roles::GroupMember;
use crate::messaging::groups::left;
use crate::output::WorkNotice;
use crate::support::invariant::Invariant;
use crate::time::Time;
use crate::wire::Message;

/// The time of the question in a message that requests a question instead of answering one.
const UNASKED: Time = Time::ZERO;

/// **Exclusive work and jobs**
impl Engine {
    /// Returns the next report about exclusive work and jobs. Call it whenever you call
    /// [`poll_notice`](Self::poll_notice). The engine requests no signs of life before the first call.
    pub fn poll_work_notice(&mut self) -> Option<WorkNotice> {
        self.ctx.reads_work_notices = true;
        self.ctx.work_notices.pop_front()
    }

    /// Shares keys with the other members of a group that do so, in proportion to their weights.
    /// [`GroupEvent::Work`](crate::GroupEvent::Work) reports those of this node. A new list replaces the
    /// earlier one, and an empty one ends this node's share.
    ///
    /// # Errors
    /// `invalid_config` for a key or a weight that is not accepted, `closed`.
    pub fn share_work(
        &mut self,
        now: Time,
        group: u64,
        keys: Vec<Arc<str>>,
        weight: u8,
    ) -> Result<()> {
        let id = GroupId(group);
        self.share_keys(now, id, |work, ctx, members| {
            work.group_mut(id).ok_or_else(left)?.share(ctx, now, members, keys, weight)
        })?;
        self.publish_groups(now);
        Ok(())
    }

    /// Passes the members of a group to a call that changes its keys, and sends the requests that it returns.
    fn share_keys(
        &mut self,
        now: Time,
        id: GroupId,
        call: impl FnOnce(&mut Work, &mut Context, &[GroupMember]) -> Result<Vec<KeyListRequest>>,
    ) -> Result<()> {
        let group = self.groups.get(id).ok_or_else(left)?;
        group.check_reads()?;
        let requests = call(&mut self.work, &mut self.ctx, &group.roster())?;
        self.with_group(now, id, |group, io| group.request_key_lists(io, requests));
        Ok(())
    }

    pub(in crate::engine) fn key_work_timer(
        &mut self,
        now: Time,
        id: GroupId,
        handle: fn(&mut KeyWork, &mut Context, Time, &[GroupMember]),
    ) {
        let found = self.groups.get(id).zip(self.work.group_mut(id));
        if let Some((group, work)) = found.invariant("a group's timers end with it") {
            handle(work, &mut self.ctx, now, &group.roster());
        }
    }

    /// Shares keys with the other members of a group so that one member at most works on each.
    /// [`GroupEvent::Work`](crate::GroupEvent::Work) reports those of this node. It must be answered with
    /// [`reply`](Self::reply) when the program has stopped to work on the removed ones.
    ///
    /// # Errors
    /// `not_valid` if a seed on another machine rules out the lock of this one, `not_available` if the
    /// whole cluster elects no leader for another reason, `invalid_config` for a key or a weight
    /// that is not accepted, `conflict` if the group shares keys in the other way, `closed`.
    pub fn share_work_exclusively(
        &mut self,
        now: Time,
        group: u64,
        keys: Vec<Arc<str>>,
        weight: u8,
    ) -> Result<()> {
        self.check_work_leader(ErrorCode::NotAvailable, "exclusive work")?;
        let id = GroupId(group);
        self.share_keys(now, id, |work, ctx, members| {
            work.share_exclusively(ctx, now, id, members, keys, weight)
        })?;
        self.join_machine(now);
        self.publish_groups(now);
        Ok(())
    }

    /// Returns the number to send with writes about a key of exclusive work, or `None` if this node
    /// must not work on it at this moment. Each later worker of the key has a higher number.
    #[must_use]
    pub fn fence(&self, now: Time, group: u64, key: &str) -> Option<u64> {
        self.work.group(GroupId(group))?.fence(now, key)
    }

    /// Returns a number like that of [`fence`](Self::fence), but below 2^53.
    #[must_use]
    pub fn token(&self, now: Time, group: u64, key: &str) -> Option<u64> {
        self.fence(now, group, key).map(token_of)
    }

    /// Returns whether this node has a valid permit for the exclusive work of a group.
    #[must_use]
    pub fn has_permit(&self, now: Time, group: u64) -> bool {
        self.work.group(GroupId(group)).is_some_and(|work| work.has_permit(now))
    }

    /// Reports that the program of a group runs: it has looked for events after a
    /// [`WorkNotice::GroupProbe`], or has asked for the number of a key.
    pub fn group_alive(&mut self, now: Time, group: u64) {
        self.work.group_mut(GroupId(group)).into_iter().for_each(|work| work.on_sign_of_life(now));
    }

    /// Sets whether this node is a candidate for a job. [`WorkNotice::JobLease`]
    /// reports when it holds the job. A node that stops being a candidate gives the job back.
    ///
    /// # Errors
    /// `not_valid` if the whole cluster elects no leader, `invalid_config` for a name that is not
    /// accepted, `busy` if the node has too many jobs.
    pub fn want_job(&mut self, now: Time, name: &str, wants: bool) -> Result<()> {
        if !wants || self.leaves_cluster_at.is_some() || self.leaving.is_some() {
            self.work.drop_jobs(&mut self.ctx, now, Some(name));
            return Ok(());
        }
        self.check_work_leader(ErrorCode::NotValid, "a job")?;
        self.work.want_job(&mut self.ctx, now, name)?;
        self.join_machine(now);
        Ok(())
    }

    /// Gives a job back if this node holds it in this term. The program has stopped. The node remains a
    /// candidate, after all others.
    pub fn resign_job(&mut self, now: Time, name: &str, term: u64) {
        self.work.jobs.resign(&mut self.ctx, now, name, term);
    }

    /// Returns whether this node asks the leader for exclusive work or for a job.
    #[must_use]
    pub fn is_worker(&self) -> bool {
        self.work.is_worker()
    }

    /// Returns the exclusive work and the jobs of this node.
    #[must_use]
    pub fn local_work(&self, now: Time) -> Vec<LocalWork> {
        self.work.local_work(now)
    }

    /// Returns the note for the next leader in case this process ends, or `None` if this node does not
    /// lead. The note holds until [`handover_revision`](Self::handover_revision) changes.
    #[must_use]
    pub fn handover_note(&self, now: Time) -> Option<Vec<u8>> {
        self.work.leader.lasting_note(now, self.ctx.short_id())
    }

    /// Returns a number that changes whenever the [note](Self::handover_note) is out of date.
    #[must_use]
    pub const fn handover_revision(&self) -> u64 {
        self.work.leader.revision()
    }

    /// Returns the note of a leader that has given no permit.
    #[must_use]
    pub fn empty_handover_note() -> Vec<u8> {
        Leader::empty_note()
    }

    /// Begins to assign work in this term. `note` is that of the last leader. `unknown` is the time for
    /// which permits of a leader with a longer lease can be valid.
    pub(in crate::engine) fn begin_work_tenure(
        &mut self,
        now: Time,
        term: u64,
        note: Option<&[u8]>,
        unknown: Duration,
    ) {
        let times = self.ctx.permit_times();
        self.work.leader.begin(now, term, times, note, now + times.hold.max(unknown));
    }

    /// Stops to assign work. Returns the note for the next leader.
    pub(in crate::engine) fn end_work_tenure(&mut self, now: Time) -> Option<Vec<u8>> {
        let note = self.work.leader.note(now);
        self.work.leader.end();
        note
    }

    /// Gives the keys and jobs of a process to others, now or when this node leads next. The caller has
    /// proof that the process with this short id has ended.
    pub fn on_process_ended(&mut self, now: Time, short_id: u32) {
        for name in self.work.leader.on_ended(&self.ctx, now, short_id) {
            self.wake_workers(now, &name);
        }
    }

    pub(in crate::engine) fn nominate_for_jobs(&mut self, now: Time) {
        for name in self.work.leader.choose_holders(&self.ctx, now) {
            self.wake_workers(now, &name);
        }
    }

    /// Lets the workers of this node report to a new leader at once.
    pub(in crate::engine) fn leader_changed(&mut self, now: Time) {
        self.work.hurry(&mut self.ctx, now, None);
    }

    /// Returns the member that assigns work, as far as this node knows, and its term.
    pub(in crate::engine) fn work_leader(&self) -> Option<(MemberId, u64)> {
        self.decider()?.assigner(&self.ctx)
    }

    /// Returns the term if this node may assign work at this moment.
    pub(in crate::engine) fn work_tenure(&self, now: Time) -> Option<u64> {
        self.decider()?.work_tenure(now)
    }

    /// Returns whether a leader can be elected on this side of the network.
    pub(in crate::engine) fn has_work_quorum(&self) -> bool {
        self.work_leader().is_some() || self.is_valid()
    }

    fn check_work_leader(&self, code: ErrorCode, what: &str) -> Result<()> {
        let is_elected =
            self.election.as_ref().is_some_and(|election| election.voters().is_for_cluster());
        if is_elected || self.has_machine_lock() || self.has_arbiter() {
            return Ok(());
        }
        let code = if self.machine.is_some() { ErrorCode::NotValid } else { code };
        let settings = &self.ctx.settings;
        let why = if settings.lighthouses.is_empty() && !settings.fallback {
            self.lacks_lighthouses()
        } else {
            "configure lighthouses, and leave fallback and leader_scope at their defaults"
                .to_owned()
        };
        Err(Error::new(code, format!("{what} needs a leader of the whole cluster: {why}")))
    }

    /// Sends the next question about a group or job to the leader, or answers it if this node leads.
    pub(in crate::engine) fn group_lease_timer(&mut self, now: Time, id: u64) {
        self.require_will(now);
        let leader = self.work_leader();
        let question = self.work.permit_timer(&mut self.ctx, now, id, leader.map(|it| it.1));
        let (Some((name, ask)), Some((leader, _))) = (question, leader) else { return };
        let request = WorkRequest { ask, standing: self.job_standing(now, &name) };
        if leader == SELF {
            self.answer_worker(now, SELF, &name, request);
        } else if let Some(to) = self.work_receiver(leader) {
            work_wire::send_ask(&mut self.ctx, to, &name, &request);
        }
    }

    /// Handles a message about exclusive work, if it is for this instance and from a member.
    pub(in crate::engine) fn on_work_message(
        &mut self,
        now: Time,
        sender: Option<MemberId>,
        message: &Message,
        piece: &[u8],
        details: Option<&[u8]>,
    ) {
        let (me, Some(id)) = (self.ctx.short_id(), sender) else { return };
        if let Message::WorkAsk { to, sent, version, weight, .. } = *message
            && to == me
        {
            match work_wire::read_ask(sent, version, weight, piece, details) {
                Some((name, request)) => self.answer_worker(now, id, name, request),
                None => self.ctx.stats.dropped_malformed += 1,
            }
        } else if let Message::WorkTell { to, sent, version, .. } = *message
            && to == me
        {
            let permit = self.ctx.permit_times().permit;
            match work_wire::read_answer(sent, version, piece, details, permit) {
                Some((name, answer)) => self.on_work_answer(now, name, &answer),
                None => self.ctx.stats.dropped_malformed += 1,
            }
        }
    }

    fn on_work_answer(&mut self, now: Time, name: &str, answer: &WorkResponse) {
        if answer.assignment.sent == UNASKED {
            self.work.hurry(&mut self.ctx, now, Some(name));
        } else {
            self.work.on_response(&mut self.ctx, now, name, answer);
        }
    }

    /// Answers a worker, if this node leads.
    fn answer_worker(&mut self, now: Time, worker: MemberId, name: &str, request: WorkRequest) {
        let term = self.work_tenure(now).filter(|term| Some(*term) == self.work.leader.term());
        let Some(to) = self.work_receiver(worker) else { return };
        let mut needs_term = false;
        if let Some(arbiter) = &mut self.arbiter {
            // This also applies before the tenure, whose first write could otherwise rule out plain permits.
            if request.standing == Standing::Unleased {
                let wants_job = job_of(name).is_some() && request.ask.offer.weight > 0;
                needs_term = arbiter.job_policy.on_legacy_worker(to.short_id, wants_job);
            }
            self.work.leader.require_locks(!arbiter.job_policy.gives_plain_permits(&self.ctx, now));
        }
        if term.is_none() {
            return;
        }
        let answer = self.work.leader.assign(&mut self.ctx, now, to.short_id, name, request);
        if let Some(mut answer) = answer {
            if let Some(arbiter) = &self.arbiter {
                let permit = &mut answer.assignment.permit;
                let lease = self.ctx.settings.leader_lease();
                *permit = arbiter.holder.longest_permit(now, lease).min(*permit);
            }
            self.tell_worker(now, worker, name, &answer);
        }
        self.wake_workers(now, name);
        needs_term |= self.work.leader.is_running_out(name);
        if needs_term && self.defer_resignation(now).is_none() {
            self.renew_term(now);
        }
    }

    /// Requests a question from the workers whose keys can change now.
    fn wake_workers(&mut self, now: Time, name: &str) {
        let (permit, keys) = (Duration::ZERO, KeySet::default());
        let assignment = Assignment { sent: UNASKED, permit, version: 0, keys };
        let request = WorkResponse { assignment, needs_lease: false, exited: Arc::default() };
        for id in self.work.leader.wake(now, name) {
            if let Some(worker) = self.ctx.members.by_short_id(id) {
                self.tell_worker(now, worker, name, &request);
            }
        }
    }

    fn tell_worker(&mut self, now: Time, worker: MemberId, name: &str, answer: &WorkResponse) {
        if worker == SELF {
            self.on_work_answer(now, name, answer);
        } else if let Some(to) = self.work_receiver(worker) {
            work_wire::send_answer(&mut self.ctx, to, name, answer);
        }
    }

    fn work_receiver(&self, id: MemberId) -> Option<work_wire::Receiver> {
        let member = self.ctx.members.get(id)?;
        Some(work_wire::Receiver { address: member.address(), short_id: member.short_id })
    }
}

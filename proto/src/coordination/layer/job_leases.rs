//! The leases of jobs: the messages between their holders and the voters.

use super::Coordination;
use crate::context::Context;
use crate::coordination::job_leases::LeaseStanding;
use crate::coordination::work::job_of;
use crate::membership::Membership;
use crate::membership::members::{MemberId, SELF};
use crate::time::Time;
use crate::wire::Message;
use crate::wire::job_leases::{JOB_LEASE_ROWS, JobLeaseMessage};

impl Coordination {
    /// Returns what to tell the leader about this node's lease or lock for a group or job.
    pub(super) fn job_standing(&self, ctx: &Context, now: Time, name: &str) -> LeaseStanding {
        let requests = &self.job_lease_requests;
        let is_ready = match &self.arbiter {
            Some(arbiter) => arbiter.can_lock(ctx, now),
            None => requests.reaches_voters(now) && !requests.follows_outage(now),
        };
        if job_of(name).is_some_and(|job| self.work.job_term(now, job).is_some()) {
            LeaseStanding::Holder
        } else if is_ready {
            LeaseStanding::Ready
        } else {
            LeaseStanding::Unreachable
        }
    }

    /// Sends the requests that are due to the arbiter, or to all voters.
    pub(super) fn job_lease_timer(&mut self, membership: &mut Membership, now: Time) {
        self.update_job_locks(&mut membership.ctx, now);
        let Some(election) = self.election.as_ref() else { return };
        let (leases, releases) =
            self.work.jobs.leases(&mut membership.ctx, &mut self.work.outputs, now);
        releases.into_iter().for_each(|row| self.job_lease_requests.release(row));
        let has_jobs = !self.work.jobs.is_empty();
        let round = self.job_lease_requests.next_round(&mut membership.ctx, now, has_jobs, &leases);
        let Some(rows) = round else { return };
        let (voters, parts) =
            (election.voters().members(&membership.ctx), rows.len().div_ceil(JOB_LEASE_ROWS));
        // A request without rows is sent too: it tests whether the voters respond.
        for part in 0..parts.max(1) {
            let rows = rows.iter().skip(part * JOB_LEASE_ROWS).take(JOB_LEASE_ROWS).copied();
            let request = JobLeaseMessage { is_response: false, sent: now, rows: rows.collect() };
            for voter in &voters {
                self.send_job_lease(membership, now, *voter, request.clone());
            }
        }
    }

    /// Sends a message to a member. A message to this node is handled immediately.
    fn send_job_lease(
        &mut self,
        membership: &mut Membership,
        now: Time,
        to: MemberId,
        message: JobLeaseMessage,
    ) {
        let address = membership.ctx.members.address_of(to);
        if to == SELF {
            self.handle_job_lease(membership, now, SELF, message);
        } else if let Some((address, configuration)) = address.zip(self.election_configuration()) {
            let head = Message::JobLease { from: membership.ctx.short_id(), configuration };
            membership.ctx.send_piece(address, &head, message.encode());
        }
    }

    /// Handles JOB_LEASE, if it is from a member's own address and has the same voters and settings.
    pub(super) fn on_job_lease_message(
        &mut self,
        membership: &mut Membership,
        now: Time,
        sender: Option<MemberId>,
        configuration: u64,
        piece: &[u8],
    ) {
        let is_same = self.election_configuration() == Some(configuration);
        let Some(sender) = sender.filter(|_| is_same) else {
            membership.ctx.stats.election_ignored += 1;
            return;
        };
        match JobLeaseMessage::decode(piece) {
            Ok(message) => self.handle_job_lease(membership, now, sender, message),
            Err(error) => membership.count_refused(error),
        }
    }

    /// Responds to a request as a voter, or counts the grants in the response of a voter.
    fn handle_job_lease(
        &mut self,
        membership: &mut Membership,
        now: Time,
        sender: MemberId,
        message: JobLeaseMessage,
    ) {
        let (local, ctx) = (self.local_state(membership), &mut membership.ctx);
        let instance = ctx.members.get(sender).map(|member| member.identity.instance);
        let (Some(election), Some(instance)) = (&mut self.election, instance) else { return };
        let JobLeaseMessage { is_response, sent, rows } = message;
        if !is_response {
            if let Some(voter) = election.voter_mut() {
                let rows = voter.grant_jobs(ctx, now, local, instance, rows);
                self.send_job_lease(
                    membership,
                    now,
                    sender,
                    JobLeaseMessage { is_response: true, sent, rows },
                );
            }
        } else if let Some(index) = election.voters().index_of_member(ctx, sender) {
            let voters = election.voters().electorate();
            if self.job_lease_requests.on_response(ctx, now, voters, index) {
                // The leader nominates this node only after it has learned that the node reaches the voters.
                self.work.hurry(ctx, now, None);
            }
            if self.job_lease_requests.follows_outage(now) {
                // A nomination from the time of the outage would overtake the returning holder.
                self.work.jobs.decline_nominations(ctx, now);
            }
            for row in rows {
                self.work.jobs.on_grant(ctx, &mut self.work.outputs, now, row, |lessee| {
                    lessee.on_grant(now, voters, index, sent);
                });
            }
        }
    }
}

//! Resignation and leadership transfer: the leader gives its lease back, and can name its
//! successor.
//!
//! The leader notifies its application before it releases the lease. In a transfer, the voters then respond
//! only to the successor for 2 s.
//!
//! A leader whose application does not wait for leadership also transfers it to a node whose application
//! does, if that node has the same configuration. It retries a failed transfer after [`TRANSFER_PAUSE`].

use std::sync::Arc;

use super::io::{ElectionIo, RESEND};
use super::owners::own_owner;
use super::peers::Peers;
use super::rules::{Ballot, majority};
use super::voter_list::{VoterList, bit};
use crate::context::Context;
use crate::coordination::lead::{SUCCESSOR_TIMEOUT, TRANSFER_PAUSE, report_resigned};
use crate::ids::Ticket;
use crate::support::retransmit::Retransmit;
use crate::time::Time;
use crate::wire::ElectionMessage;

/// What a leader asks for when it gives its lease back.
#[derive(Default)]
pub(super) struct LeaseReturn {
    pub(super) successor: Option<Arc<str>>,
    /// The call of the application that waits for the result.
    pub(super) ticket: Option<Ticket>,
}

/// A lease that this node is giving back.
struct LeaseRelease {
    ballot: Ballot,
    /// Voters, as bits, that have not acknowledged the release.
    unacknowledged: u16,
    voters: usize,
    /// The end of the voters' records, or the deadline of the successor.
    until: Time,
    /// `None` until the handover note is known.
    resend: Option<Retransmit>,
    resignation: LeaseReturn,
    note: Vec<u8>,
    /// Time from which the release no longer carries the handover note.
    note_expires: Time,
}

impl LeaseRelease {
    fn new(voters: &VoterList, ballot: Ballot, until: Time, resignation: LeaseReturn) -> Self {
        Self {
            ballot,
            unacknowledged: voters.all(),
            voters: voters.len(),
            until,
            resend: None,
            resignation,
            note: Vec::new(),
            note_expires: Time::ZERO,
        }
    }

    /// Returns the time of the next thing to do.
    fn next(&self) -> Time {
        self.resend.map_or(Time::NEVER, |resend| resend.deadline().min(self.until))
    }

    /// Sends the release at this time, and then retransmits it.
    const fn send_at(&mut self, at: Time) {
        self.resend = Some(Retransmit::every(RESEND).starting_at(at));
    }

    /// Returns true if so many voters acknowledged the release that a successor can get a
    /// majority.
    fn is_free(&self) -> bool {
        self.voters - self.unacknowledged.count_ones() as usize >= majority(self.voters)
    }
}

/// The lease that this node is giving back, and when it next looks for a node that waits for leadership.
#[derive(Default)]
pub(super) struct LeadershipTransfer {
    release: Option<LeaseRelease>,
    /// When another leader named this node as its successor.
    received: Option<Time>,
    /// Earliest time of the next transfer.
    not_before: Time,
}

impl LeadershipTransfer {
    /// Notes that another leader has named this node as its successor.
    pub(super) const fn on_handoff(&mut self, now: Time) {
        self.received = Some(now);
    }

    /// Notes that this node leads. `wants` is whether its application waits for leadership.
    pub(super) fn begin_leadership(&mut self, now: Time, wants: bool) {
        let received = self.received.take().is_some_and(|at| now.since(at) <= SUCCESSOR_TIMEOUT);
        // The lead was transferred here on purpose, so it does not move straight on to a node that waits for
        // it.
        if received && !wants {
            self.not_before = now + TRANSFER_PAUSE;
        }
    }

    pub(super) const fn is_releasing(&self) -> bool {
        self.release.is_some()
    }

    /// Returns the time of the next thing to do.
    pub(super) fn next(&self) -> Time {
        self.release.as_ref().map_or(Time::NEVER, LeaseRelease::next)
    }

    /// Chooses a node whose application waits for leadership, if the application of this leader does not.
    pub(super) fn choose_waiting(
        &mut self,
        io: &mut ElectionIo<'_>,
        peers: &Peers,
    ) -> Option<Arc<str>> {
        if io.now < self.not_before || io.ctx.me().candidacy.seeks {
            return None;
        }
        let successor =
            io.candidates.first_waiting(io.ctx, io.now, |id| peers.is_electable(io.ctx, id))?;
        self.not_before = io.now + TRANSFER_PAUSE;
        io.ctx.info(format!(
            "{}: transfers the leadership to {successor}, which waits for it",
            io.ctx.name()
        ));
        Some(successor)
    }

    /// Prepares the release of a ballot, which [`send_release`](Self::send_release) sends.
    pub(super) fn prepare_release(
        &mut self,
        io: &ElectionIo<'_>,
        ballot: Ballot,
        resignation: LeaseReturn,
    ) {
        let mut until = io.now + io.voters.timing.record;
        if resignation.successor.is_some() {
            until = until.max(io.now + SUCCESSOR_TIMEOUT);
        }
        self.release = Some(LeaseRelease::new(io.voters, ballot, until, resignation));
    }

    /// Sends the release of a tenure that has just ended, with its handover note.
    pub(super) fn send_release(&mut self, io: &mut ElectionIo<'_>, note: Vec<u8>) {
        // A voter that restarts after a later election is silent for longer than this.
        let fresh_until = io.now + io.voters.timing.lease / 2;
        // After a change of the list there is no lease to release. The lowest ballot carries the note.
        let ballot = Ballot { counter: 0, owner: own_owner(io.ctx) };
        let only_note =
            || LeaseRelease::new(io.voters, ballot, fresh_until, LeaseReturn::default());
        let release = self.release.get_or_insert_with(only_note);
        release.note = note;
        release.note_expires = fresh_until;
        release.send_at(io.now);
        self.tick(io);
    }

    /// Retransmits the release to the voters that have not acknowledged it, and asks the successor
    /// to campaign once a majority has.
    pub(super) fn tick(&mut self, io: &mut ElectionIo<'_>) {
        let Some(release) = &mut self.release else { return };
        if io.now < release.next() {
            return;
        }
        if let Some(resend) = &mut release.resend {
            resend.on_sent(io.now);
        }
        let LeaseRelease { ballot, unacknowledged, until, .. } = *release;
        let is_free = release.is_free();
        let successor = release.resignation.successor.clone();
        // A resignation has succeeded once the lease is free or has expired. A transfer that ends here has
        // failed: it succeeds in `on_new_leader`.
        if io.now >= until || (is_free && successor.is_none()) {
            self.end_release(io.ctx, successor.is_none());
            return;
        }
        let id = successor.and_then(|name| io.ctx.members.by_name(&name));
        let short_id = id.and_then(|id| io.ctx.members.get(id)).map_or(0, |member| member.short_id);
        let message = ElectionMessage::Release { ballot, successor: short_id };
        let note = if io.now < release.note_expires { &*release.note } else { &[] };
        io.send_to_voters_with(unacknowledged, message, note);
        // Before a majority has released the lease, the voters would reject the successor.
        if let Some(id) = id.filter(|_| is_free) {
            let ballot = Ballot { owner: own_owner(io.ctx), ..ballot };
            io.send(id, ElectionMessage::Handoff(ballot));
        }
    }

    /// Ends the release and reports the result to the application.
    pub(super) fn end_release(&mut self, ctx: &mut Context, done: bool) {
        let release = self.release.take();
        if let Some(ticket) = release.and_then(|release| release.resignation.ticket) {
            report_resigned(ctx, ticket, done);
        }
    }

    /// Handles the acknowledgement of a voter.
    pub(super) fn on_released(&mut self, io: &mut ElectionIo<'_>, index: u8, ballot: Ballot) {
        let release = self.release.as_mut().filter(|release| release.ballot == ballot);
        let Some(release) = release else { return };
        let was_free = release.is_free();
        release.unacknowledged &= !bit(index);
        if release.is_free() && !was_free {
            release.send_at(io.now);
            self.tick(io);
        }
    }

    /// Ends a transfer, because a node leads: the successor or another one.
    pub(super) fn on_new_leader(&mut self, io: &mut ElectionIo<'_>, leader: &str) {
        let release = self.release.as_ref();
        let Some(successor) = release.and_then(|release| release.resignation.successor.as_deref())
        else {
            return;
        };
        let done = successor == leader;
        // The pause is only for the retry of a failed transfer.
        if done {
            self.not_before = io.now;
        }
        self.end_release(io.ctx, done);
    }
}

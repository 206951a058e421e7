//! This node as a candidate: the rounds in which it acquires and renews the lease.
//!
//! Only a node with a quorum campaigns. Candidates take turns ([`campaign_delay`]), and if a member is lost
//! while nobody leads, the later ones move up. A candidate whose first ballot was too low repeats the round
//! without a pre-vote. After further failures, it waits for a random time.

use std::mem;
use std::time::Duration;

use super::io::{Elected, ElectionIo, RESEND};
use super::leadership::Leadership;
use super::owners::own_owner;
use super::peers::Peers;
use super::rules::{
    Accepted, CANDIDATES_PER_LEASE, Candidate, Flaws, LAST_COUNTER, Next, Owner, Promise, Timing,
    campaign_delay,
};
use super::succession::Succession;
use super::transfer::LeaseReturn;
use super::voter_list::bit;
use crate::api::level::LogLevel;
use crate::api::validity::TermQuality;
use crate::coordination::lead::{clock_term, log_end};
use crate::coordination::work::assignment::TERM_STEP;
use crate::limits::TERMS_PER_MILLI;
use crate::support::invariant::Invariant;
use crate::support::retransmit::Retransmit;
use crate::time::{Time, whole_micros};
use crate::wire::ElectionMessage;

/// Maximum random delay after the first round in which candidates rejected each other. The maximum
/// doubles with each further round.
const FIRST_BACK_OFF: Duration = Duration::from_millis(100);
/// Number of times that the maximum delay doubles.
const MAX_DOUBLINGS: u32 = 4;
/// A candidate abandons a rejected round after the lease divided by this number has passed without a
/// response. The remaining voters may be dead, and the round would wait for them until its deadline.
const ABANDON_AFTER_DIVISOR: u32 = 10;
/// Time after a pause of its process in which a leader expects another one.
const PAUSE_MEMORY: Duration = Duration::from_secs(60);
/// Number of renewals per lease.
const RENEWALS: u32 = 3;
/// Number of renewals per lease within [`PAUSE_MEMORY`] after a pause.
const RENEWALS_AFTER_PAUSE: u32 = 8;
/// Interval between two checks while this node may not lead.
const IDLE_INTERVAL: Duration = Duration::from_secs(1);

/// The state of the candidate that the rules do not need.
pub(super) struct Campaign {
    /// The state of the rules. It is created with the first round, because the generation of this
    /// node can still change before.
    candidate: Option<Candidate>,
    /// Time of the next round, unless this node leads.
    next_round: Time,
    /// Whether a pre-vote succeeded, so that the next round needs none.
    pre_voted: bool,
    /// Whether the last round was a pre-vote.
    is_pre_vote: bool,
    /// Whether a voter reported a free lease since the last round began.
    pub(super) lease_free: bool,
    /// Whether a candidate was lost while nobody led, so that the turn of this node may come sooner.
    pub(super) may_move_up: bool,
    resend: Retransmit,
    round_began: Time,
    /// Time of the last response to Prepare in the open round; `round_began` if there is none.
    last_response_at: Time,
    renew_at: Time,
    /// Voters, as bits, that granted the lease in the open round and have stored its term on
    /// disk.
    durable_grants: u16,
    /// Number of failed rounds since the last success.
    failures: u32,
    /// The generation of this process that has begun a round with the last ballot counter.
    out_of_ballots: Option<Owner>,
    succession: Succession,
    pub(super) leadership: Leadership,
}

impl Campaign {
    pub(super) fn new(now: Time, lease: Duration) -> Self {
        Self {
            candidate: None,
            next_round: now,
            pre_voted: false,
            is_pre_vote: false,
            lease_free: false,
            may_move_up: false,
            resend: Retransmit::every(RESEND),
            round_began: now,
            last_response_at: now,
            renew_at: Time::NEVER,
            durable_grants: 0,
            failures: 0,
            out_of_ballots: None,
            succession: Succession::default(),
            leadership: Leadership::new(lease),
        }
    }

    /// Changes to another voter list. Rounds and leases of the old list end.
    pub(super) fn change_list(&mut self, io: &mut ElectionIo<'_>) {
        if let Some(candidate) = &mut self.candidate {
            candidate.change_list(u8::try_from(io.voters.len()).unwrap_or(u8::MAX));
        }
        self.leadership.list_proposer.end_term();
        self.pre_voted = false;
        self.lease_free = false;
        self.durable_grants = 0;
        self.failures = 0;
        self.resend.stop();
        self.renew_at = Time::NEVER;
        // The voters of the new list do not respond before their silence has ended.
        self.next_round = io.campaign_time(io.now + io.voters.timing.silence);
    }

    /// Ends the tenure because the list changes. The lease is not released: a voter that still has the old
    /// list could grant it to another node.
    pub(super) fn abandon_lease(&mut self, io: &mut ElectionIo<'_>) {
        if let Some(candidate) = &mut self.candidate {
            candidate.step_down();
        }
        self.end_leadership(io, LeaseReturn::default(), LogLevel::Info, "the voter list changes");
        self.leadership.transfer.end_release(io.ctx, true);
    }

    /// Returns when [`tick`](Self::tick) is next due.
    pub(super) fn next(&self, now: Time, timing: &Timing) -> Time {
        let as_leader = self.leadership.transfer.next().min(self.leadership.list_proposer.next());
        let Some(candidate) = &self.candidate else {
            return as_leader.min(self.next_round.max(now));
        };
        let round =
            candidate.round_deadline().map_or(Time::NEVER, |at| at.min(self.resend.deadline()));
        let lease_end =
            self.leadership.own_term().and(candidate.led_until(timing)).unwrap_or(Time::NEVER);
        let next_round = match (self.leadership.own_term(), candidate.round_deadline()) {
            (Some(_), None) => self.renew_at,
            (None, None) => self.next_round,
            (_, Some(_)) => Time::NEVER,
        };
        as_leader.min(round).min(lease_end).min(next_round).max(now)
    }

    /// Returns the term if this node holds the lease at this moment.
    pub(super) fn leased_term(&self, now: Time, timing: &Timing) -> Option<u64> {
        self.candidate.as_ref()?.leads(now, timing).map(|(term, _)| term)
    }

    /// Schedules the next round for this node's turn, if it may campaign.
    pub(super) fn reschedule(&mut self, io: &mut ElectionIo<'_>) {
        let at = io.campaign_time(io.now);
        // A node that gives its lease back keeps the later turn from `give_back`, so that others come first.
        if io.may_lead()
            && !self.leadership.is_leading()
            && !self.leadership.transfer.is_releasing()
        {
            self.next_round = at;
        }
    }

    /// Does what is due: ends an overdue round, retransmits the open one, renews the lease, or campaigns.
    pub(super) fn tick(&mut self, io: &mut ElectionIo<'_>, peers: &Peers) {
        self.check_leadership(io);
        self.leadership.transfer.tick(io);
        if mem::take(&mut self.may_move_up) {
            self.next_round = self.next_round.min(io.campaign_time(io.now));
        }
        let ended = self.end_overdue_round(io.now, io.voters.timing.lease);
        if ended != Next::Wait {
            self.advance(io, ended);
            return;
        }
        let is_open = self.candidate.as_ref().and_then(Candidate::round_deadline).is_some();
        if is_open {
            if self.resend.is_due(io.now) {
                self.send_round(io);
            }
        } else if io.may_lead()
            && self.out_of_ballots.is_some_and(|owner| owner == own_owner(io.ctx))
        {
            // Under a new generation, the counter starts at 0 again. Voters ignore the earlier generation, so
            // the change waits while the round is open: a voter that misses it would keep its high promise.
            // A node that leaves must keep its generation, or the members would report it twice.
            io.effects.needs_generation = true;
        } else if self.leadership.is_leading() {
            if io.now >= self.renew_at {
                self.renew_or_transfer(io, peers);
            }
        } else if !io.may_lead() {
            // `on_candidacy_changed` reports when that changes.
            self.next_round = self.next_round.max(io.now + IDLE_INTERVAL);
        } else if io.now >= self.next_round {
            self.begin_campaign(io);
        }
    }

    /// Renews the lease, unless another node waits for the lead and should get it.
    fn renew_or_transfer(&mut self, io: &mut ElectionIo<'_>, peers: &Peers) {
        match self.leadership.transfer.choose_waiting(io, peers) {
            None => self.begin_round(io, false),
            successor => {
                let handover = LeaseReturn { successor, ticket: None };
                self.end_leadership(io, handover, LogLevel::Info, "another application waits");
            }
        }
    }

    /// Ends the open round if it is past its deadline, or if it was rejected and gets no more
    /// responses.
    fn end_overdue_round(&mut self, now: Time, lease: Duration) -> Next {
        let Some(candidate) = &mut self.candidate else { return Next::Wait };
        if candidate.is_refused()
            && now.since(self.last_response_at) >= lease / ABANDON_AFTER_DIVISOR
        {
            candidate.abandon(now)
        } else {
            candidate.expire(now)
        }
    }

    /// Starts a pre-vote, or a round if a pre-vote has succeeded.
    fn begin_campaign(&mut self, io: &mut ElectionIo<'_>) {
        let pre_voted = mem::take(&mut self.pre_voted);
        if !pre_voted
            && self.leadership.has_leader(io.ctx, io.now)
            && io.candidates.own_rank(io.ctx) >= CANDIDATES_PER_LEASE
        {
            // While another node leads, only the first candidates check whether the lease is free.
            self.next_round = io.campaign_time(io.now + io.voters.timing.lease);
        } else if !pre_voted && self.leadership.transfer.is_releasing() {
            // This node is still giving its last lease back, and must not compete with its successor.
            self.next_round = io.now + RESEND;
        } else {
            self.begin_round(io, !pre_voted);
        }
    }

    /// Ends the leadership of this node if its lease has expired, or if it may not lead any more.
    pub(super) fn check_leadership(&mut self, io: &mut ElectionIo<'_>) {
        if !self.leadership.is_leading() {
            return;
        }
        if self.leased_term(io.now, &io.voters.timing).is_none() {
            return self.end_unrenewed_lead(io);
        }
        let (level, why) = match io.local {
            _ if io.may_lead() => return,
            local if local.is_leaving => (LogLevel::Info, "it leaves the cluster"),
            local if local.name_taken => (LogLevel::Warn, "another process has its name"),
            local if local.is_stopped => (LogLevel::Warn, "the voter lists conflict"),
            local if !local.has_quorum => (LogLevel::Warn, "it has lost the quorum of the voters"),
            _ => (LogLevel::Warn, "leader_eligible was set to false"),
        };
        self.end_leadership(io, LeaseReturn::default(), level, why);
    }

    /// Ends the leadership of this node, because its renewal is late.
    pub(super) fn end_unrenewed_lead(&mut self, io: &mut ElectionIo<'_>) {
        let open = self.candidate.as_ref().filter(|candidate| candidate.round(io.now).is_some());
        // The voters have had no time for a round that has just begun, as after a pause of this process.
        let open = open.filter(|_| io.now.since(self.round_began) >= RESEND);
        let mut why = "its lease was not renewed in time".to_owned();
        if let Some(silent) = open.map(Candidate::unanswered).filter(|voters| *voters != 0) {
            why = format!("{why}; no response from {}", io.voters.names_of(silent));
        }
        self.end_leadership(io, LeaseReturn::default(), LogLevel::Warn, &why);
    }

    /// Ends the leadership of this node, if it leads, and logs the reason.
    pub(super) fn end_leadership(
        &mut self,
        io: &mut ElectionIo<'_>,
        resignation: LeaseReturn,
        level: LogLevel,
        why: &str,
    ) {
        if let Some(term) = self.leadership.own_term() {
            log_end(io.ctx, level, term, why);
            self.give_back(io, term, resignation);
        }
    }

    /// Ends the tenure for the application, and prepares the release of the lease at the voters.
    fn give_back(&mut self, io: &mut ElectionIo<'_>, term: u64, resignation: LeaseReturn) {
        self.renew_at = Time::NEVER;
        self.leadership.end_tenure(io, term);
        if let Some(ballot) = self.candidate.as_mut().and_then(Candidate::step_down) {
            self.leadership.transfer.prepare_release(io, ballot, resignation);
        }
        // The other candidates come first.
        self.next_round = io.campaign_time(io.now + io.voters.timing.lease);
    }

    /// Starts a pre-vote or a round with a new ballot, and sends its Prepare.
    fn begin_round(&mut self, io: &mut ElectionIo<'_>, pre_vote: bool) {
        let me = own_owner(io.ctx);
        // A further round would repeat the last ballot.
        if self.out_of_ballots == Some(me) {
            return;
        }
        let voters = u8::try_from(io.voters.len()).unwrap_or(u8::MAX);
        // Promises and leases name a process, so they do not pass to another generation.
        self.candidate.take_if(|candidate| candidate.owner() != me);
        let new = || Candidate::new(me, voters).with_term_step(TERM_STEP);
        let candidate = self.candidate.get_or_insert_with(new);
        self.succession.begin_round();
        candidate.learn_term(self.leadership.announcements.term());
        if pre_vote {
            candidate.pre_vote(io.now, &io.voters.timing);
        } else {
            let prepare = candidate.prepare(io.now, &io.voters.timing);
            self.out_of_ballots = (prepare.ballot.counter == LAST_COUNTER).then_some(me);
            // A fresher lease outlasts a longer pause, but delays the failover after a crash.
            let was_paused = !io.ctx.paused_since(io.now, io.now - PAUSE_MEMORY).is_zero();
            let renewals = if was_paused { RENEWALS_AFTER_PAUSE } else { RENEWALS };
            self.renew_at = io.now + io.voters.timing.lease / renewals;
        }
        self.durable_grants = 0;
        self.lease_free = false;
        self.pre_voted = false;
        self.is_pre_vote = pre_vote;
        self.round_began = io.now;
        self.last_response_at = io.now;
        self.send_round(io);
    }

    /// Sends the present message of the open round to every voter that has not responded to it.
    fn send_round(&mut self, io: &mut ElectionIo<'_>) {
        let Some(candidate) = self.candidate.as_ref().invariant("a round has a candidate") else {
            return;
        };
        let Some((prepare, accept)) = candidate.round(io.now) else { return };
        let unanswered = candidate.unanswered();
        self.resend.on_sent(io.now);
        let message = accept.map_or(ElectionMessage::Prepare(prepare), ElectionMessage::Accept);
        io.send_to_voters(unanswered, message);
    }

    /// Handles the response of the voter at `index` to Prepare. `attached` describes the permits of earlier
    /// leaders.
    pub(super) fn on_promise(
        &mut self,
        io: &mut ElectionIo<'_>,
        index: u8,
        promise: &Promise,
        attached: &[u8],
    ) {
        let Some(candidate) = &mut self.candidate else { return };
        let is_current =
            candidate.round(io.now).is_some_and(|(prepare, _)| prepare.ballot == promise.ballot);
        // A repeated response of the same voter does not count.
        if is_current && candidate.unanswered() & bit(index) != 0 {
            self.last_response_at = io.now;
        }
        // A handover note counts only if the voters that elect this node report it in the same round.
        if is_current && !promise.pre_vote {
            self.succession.on_promise(io.now, index, promise, attached);
        }
        let wall_term = clock_term(io.ctx, io.now);
        let next = candidate.on_promise(
            io.now,
            index,
            promise,
            wall_term,
            &io.voters.timing,
            Flaws::default(),
        );
        self.advance(io, next);
    }

    /// Handles the response of the voter at `index` to Accept. `durable` is whether that voter has a disk.
    pub(super) fn on_accepted(
        &mut self,
        io: &mut ElectionIo<'_>,
        index: u8,
        accepted: &Accepted,
        durable: bool,
    ) {
        self.leadership.list_proposer.note_vote(index);
        let Some(candidate) = &mut self.candidate else { return };
        let is_current =
            candidate.round(io.now).is_some_and(|(prepare, _)| prepare.ballot == accepted.ballot);
        if durable && is_current {
            self.durable_grants |= bit(index);
        }
        let next =
            candidate.on_accepted(io.now, index, accepted, &io.voters.timing, Flaws::default());
        self.advance(io, next);
    }

    /// Does what the rules returned for a response or for the end of a round.
    fn advance(&mut self, io: &mut ElectionIo<'_>, next: Next) {
        let may_lead = io.may_lead();
        match next {
            Next::Wait => return,
            Next::Campaign if may_lead => self.campaign_in_turn(io),
            Next::Campaign => self.back_off(io, None),
            // This node does not want the lease any more, so the round runs until its deadline.
            Next::Accept(_) if !may_lead => {}
            Next::Accept(accept) => self.propose_term(io, accept.term),
            Next::Elected { term } | Next::Renewed { term } => {
                self.lead(io, term);
            }
            Next::Abandoned { held } => self.back_off(io, held),
        }
        io.rearm();
    }

    /// Sends the Accept of the open round. A new term that is ahead of the wall clock first waits for as
    /// long as one step of the terms takes on that clock. Otherwise terms would overtake it in a series of
    /// short tenures, and fall when the voters lose their memory.
    fn propose_term(&mut self, io: &mut ElectionIo<'_>, term: u64) {
        let terms_ahead = term.saturating_sub(clock_term(io.ctx, io.now));
        let wait_millis = terms_ahead.min(TERM_STEP) / TERMS_PER_MILLI;
        let is_renewal = self.leadership.own_term() == Some(term);
        if wait_millis == 0 || is_renewal {
            self.send_round(io);
        } else {
            self.resend.schedule(io.now + Duration::from_millis(wait_millis));
        }
    }

    /// Continues after a successful pre-vote.
    ///
    /// If the voters were silent at first, as after a start of the whole cluster, all
    /// candidates get their responses at the same moment. So each of them waits for its turn again.
    ///
    /// A candidate whose turn is longer than the interval of renewals may have counted it from an earlier renewal. It
    /// gives the first candidate a head start, because the two would split the votes.
    fn campaign_in_turn(&mut self, io: &mut ElectionIo<'_>) {
        let waited = io.now.since(self.round_began) >= RESEND;
        let (rank, lease) = (io.candidates.own_rank(io.ctx), io.voters.timing.lease);
        // When this node computed its turn, the lost leader still ranked before it.
        let has_long_turn = campaign_delay(rank + 1, lease) >= lease / RENEWALS;
        let must_wait = rank > 0 && (waited || has_long_turn);
        if !must_wait {
            self.begin_round(io, false);
            return;
        }
        self.next_round =
            if waited { io.campaign_time(io.now) } else { io.now + campaign_delay(1, lease) };
        self.pre_voted = true;
    }

    /// Chooses the time of the next round after a failed one. `held` is the remaining time of
    /// another node's lease, if that was the reason.
    fn back_off(&mut self, io: &mut ElectionIo<'_>, held: Option<Duration>) {
        if self.leadership.is_leading() {
            self.renew_at = io.now + RESEND; // the lease has not expired yet
            return;
        }
        let lease_free = mem::take(&mut self.lease_free);
        let unanswered = self.last_response_at == self.round_began;
        self.failures = if held.is_some() { 0 } else { self.failures.saturating_add(1) };
        let doublings = self.failures.saturating_sub(1).min(MAX_DOUBLINGS);
        self.next_round = match held {
            Some(held) if !lease_free => io.campaign_time(io.now + held),
            // The leader has released its lease during the round, so `held` is out of date.
            Some(_) => io.campaign_time(io.now),
            // No voter rejected, so there is no other candidate to avoid.
            None if unanswered => io.campaign_time(io.now),
            None => {
                // A first ballot is usually too low. The retry needs no pre-vote and no turn, with which it would
                // outlast the head start that distant voters give this candidate.
                self.pre_voted = self.failures == 1 && !self.is_pre_vote;
                let limit = FIRST_BACK_OFF * (1 << doublings);
                let delay = io.ctx.below(whole_micros(limit));
                io.now + Duration::from_micros(delay)
            }
        };
    }

    /// Leads, or continues to lead, after a majority granted the lease in this term.
    fn lead(&mut self, io: &mut ElectionIo<'_>, term: u64) {
        let quorum = io.voters.quorum();
        if self.leadership.own_term() != Some(term) {
            let inherited = self.succession.inherit(io.now, term, quorum);
            // A renewal gets a new term if another candidate has used the old one meanwhile.
            match self.leadership.own_term() {
                None => io.effects.began = Some(Elected { term, inherited }),
                Some(_) => io.effects.continued = Some(term),
            }
        }
        if !io.may_lead() {
            // The right to lead has ended during the round. The application does not know of this lease.
            let last_term = self.leadership.own_term().unwrap_or(term);
            return self.give_back(io, last_term, LeaseReturn::default());
        }
        let lease = self
            .candidate
            .as_ref()
            .and_then(|candidate| candidate.leads(io.now, &io.voters.timing));
        let Some((term, until)) = lease else { return };
        self.failures = 0;
        // A term outlasts a restart of all voters only if a majority has it on disk.
        let is_durable = self.durable_grants.count_ones() as usize >= quorum;
        let quality = if is_durable { TermQuality::Durable } else { TermQuality::ClockFloor };
        self.leadership.extend_tenure(io, term, until, quality);
    }

    /// Handles the report of a voter that the leader gave up its lease.
    pub(super) fn on_lease_free(&mut self, io: &mut ElectionIo<'_>) {
        let at = io.campaign_time(io.now);
        if self.leadership.is_leading() {
            return;
        }
        self.lease_free = true;
        self.next_round = self.next_round.min(at);
        io.rearm();
    }

    /// Handles the message of a leader that gave up its lease in favour of this node.
    pub(super) fn on_handoff(&mut self, io: &mut ElectionIo<'_>) {
        self.leadership.transfer.on_handoff(io.now);
        let round = self.candidate.as_ref().and_then(|candidate| candidate.round(io.now));
        let is_open = round.is_some_and(|(prepare, _)| !prepare.pre_vote);
        // The old leader retransmits its handoff, which must not restart a round that is under way.
        if self.leadership.is_leading() || !io.may_lead() || is_open {
            return;
        }
        self.begin_round(io, false);
        io.rearm();
    }
}

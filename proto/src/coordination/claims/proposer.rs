//! Applies operations to the registers of the keepers, by the rules of [`crate::coordination::register`].
//!
//! The requests for one register take turns. Each takes a round of prepares, and a round of accepts if it changes
//! anything. A node that has made the last change skips the prepares. As with claims, a response counts for 1 s
//! from its request, so a keeper that has lost its memory knows how long to wait before it copies.
//!
//! - A read takes one round trip if a quorum has accepted the same ballot.
//! - A change takes two, or one after this node's own change: an accept includes the promise of its
//!   proposer's next ballot. That shortcut ends when a voter restarts, because the voter may have
//!   lost the promise.

use std::collections::VecDeque;
use std::time::Duration;

use super::io::{ClaimIo, KeeperMessage, RESEND, VOTE_RESEND, VOTE_VALID};
use super::keepers::{Voters, lack_of_disks};
use super::releases::{Releases, RoundId};
use crate::api::error::Result;
use crate::context::Context;
use crate::coordination::register::{Ballot, Content, LINGER, Reading, Register, RegisterState};
use crate::coordination::tasks::operation::{Found, Verdict};
use crate::coordination::tasks::registers::{Request, Response, full};
use crate::limits;
use crate::membership::members::{Member, MemberId};
use crate::support::invariant::Invariant;
use crate::support::paged::PagedMap;
use crate::support::retransmit::Retransmit;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::ClaimKey;
use crate::wire::registers::{Body, Proposal, RegisterMessage, Vote};

/// Maximum number of registers with a round, apart from urgent ones. More would overflow the socket buffers
/// of the keepers.
const MAX_ACTIVE: usize = 64;
/// Bounds of the window in which a request is retried after a conflict. It doubles each time.
const FIRST_WINDOW: Duration = Duration::from_millis(1);
const LONGEST_WINDOW: Duration = Duration::from_millis(500);
/// Time after which a round begins anew. The keepers still have its promises.
const ROUND_TIME: Duration = LINGER.saturating_sub(VOTE_VALID);
/// Number of conflicts after which a reader completes the write that it keeps finding in progress.
const CONFLICTS_BEFORE_FORCING: u32 = 3;
/// Maximum number of keepers whose votes a round stores.
const MAX_VOTES: usize = 2 * limits::LIGHTHOUSES;
/// Maximum exponent of the retry window, which keeps the shift from overflowing.
const MAX_DOUBLINGS: u32 = 16;

/// The response of a keeper, and the time of its request.
struct TimedVote {
    sent: Time,
    vote: Vote,
}

/// The last change of a register by this node.
struct LastWrite {
    register: Register,
    /// The digest of the processes that have promised the next ballot.
    processes: u64,
}

/// One round of prepares or accepts for a register.
struct RegisterRound {
    number: u32,
    ballot: Ballot,
    proposal: Proposal,
    /// For accepts: the result if they succeed.
    verdict: Option<Verdict>,
    voters: u64,
    /// The digest of the voters' processes when it began.
    processes: u64,
    began: Time,
    /// The last response of each keeper by short id.
    votes: SortedMap<u32, TimedVote>,
    resend: Retransmit,
}

impl RegisterRound {
    /// Returns a keeper's vote, unless it is missing or has expired.
    fn vote_of(&self, now: Time, keeper: &Member) -> Option<&Vote> {
        let TimedVote { sent, vote } = self.votes.get(&keeper.short_id)?;
        (now.since(*sent) < VOTE_VALID).then_some(vote)
    }
}

/// What a [`RegisterRound`] begins with.
struct NewRound {
    ballot: Ballot,
    proposal: Proposal,
    /// For accepts: the result if they succeed.
    verdict: Option<Verdict>,
}

/// The requests for one register.
#[derive(Default)]
struct RegisterQueue {
    requests: VecDeque<Request>,
    /// The round of the first request.
    round: Option<RegisterRound>,
    /// Number of rounds of the first request that have failed.
    conflicts: u32,
    /// Whether the first request needs promises even if the register is held.
    is_forced: bool,
    /// Whether the first request has its turn, and counts toward [`MAX_ACTIVE`].
    is_active: bool,
}

#[derive(Default)]
pub(super) struct Proposer {
    queues: PagedMap<ClaimKey, RegisterQueue>,
    /// The registers that wait until fewer are active.
    waiting: VecDeque<ClaimKey>,
    active: usize,
    /// The last change by this node of each register.
    written: PagedMap<ClaimKey, LastWrite>,
    releases: Releases,
    /// The highest counter that this node has used or seen.
    counter: u64,
    /// The number of the last round.
    rounds: u32,
    pub(super) responses: VecDeque<Response>,
}

impl Proposer {
    /// Queues a request. An urgent one starts immediately, ahead of the request in progress.
    pub(super) fn enqueue(&mut self, io: &mut ClaimIo<'_>, key: ClaimKey, request: Request) {
        let queue = self.queues.get_or_default(key);
        if request.operation.is_urgent() {
            queue.requests.push_front(request); // the interrupted request begins anew later
            self.begin_turn(io, key);
        } else {
            queue.requests.push_back(request);
            if queue.requests.len() == 1 && !queue.is_active {
                self.waiting.push_back(key);
            }
        }
    }

    /// Removes the request of a caller. Returns whether one of its writes may still take effect.
    pub(super) fn cancel(&mut self, ctx: &mut Context, key: ClaimKey, caller: u64) -> bool {
        let Some(queue) = self.queues.get_mut(&key) else { return false };
        let index = queue.requests.iter().position(|request| request.operation.caller == caller);
        let Some(request) = index.and_then(|index| queue.requests.remove(index)) else {
            return false;
        };
        if index == Some(0) {
            self.end_turn(ctx, key);
        }
        request.has_written
    }

    /// Returns why the request for a register has no result yet, with the state of each keeper.
    pub(super) fn explain(
        &self,
        ctx: &Context,
        now: Time,
        voters: &Voters,
        key: ClaimKey,
    ) -> String {
        if let Some(obstacle) = &voters.conflict {
            return obstacle.to_string();
        }
        let Some(round) = self.queues.get(&key).and_then(|queue| queue.round.as_ref()) else {
            return "this process was paused, or other calls keep changing the same record"
                .to_owned();
        };
        let states = voters.records(ctx).map(|member| {
            let state = match round.vote_of(now, member) {
                Some(Vote::State(_) | Vote::Accepted | Vote::Rejected(_)) => "responds",
                Some(Vote::Full) => "has reached its limit of tasks and locks",
                Some(Vote::Copying) => "is still copying records",
                Some(Vote::NoDisk) => "has no state_dir that lasts",
                Some(Vote::OtherVoters) => "has another voter list",
                None if member.is_healthy() => "does not respond",
                None => "is dead or has left",
            };
            format!("{} {state}", member.identity.name)
        });
        let states: Vec<_> = states.chain(voters.describe_absent(ctx)).collect();
        format!("it needs {} votes: {}", voters.majority(), states.join("; "))
    }

    /// Gives the next waiting register its turn if there is capacity. Returns whether there was one.
    pub(super) fn start_waiting(&mut self, io: &mut ClaimIo<'_>) -> bool {
        debug_assert!(self.active <= self.queues.len());
        if self.active >= MAX_ACTIVE {
            return false;
        }
        let Some(key) = self.waiting.pop_front() else { return false };
        // An urgent request may have begun its turn without waiting.
        if self.queues.get(&key).is_some_and(|queue| !queue.is_active) {
            self.begin_turn(io, key);
        }
        true
    }

    /// Starts the first request for a register.
    fn begin_turn(&mut self, io: &mut ClaimIo<'_>, key: ClaimKey) {
        let Some(queue) = self.queues.get_mut(&key).invariant("a turn has a queue") else {
            return;
        };
        let Some(request) = queue.requests.front().invariant("no queue is empty") else { return };
        if !queue.is_active {
            queue.is_active = true;
            self.active += 1;
        }
        queue.round = None;
        queue.conflicts = 0;
        // Keepers promise nothing while a value is held, but these requests must write nonetheless.
        queue.is_forced = request.has_written || request.operation.is_urgent();
        if !self.accept_without_prepare(io, key) {
            self.prepare(io, key);
        }
    }

    /// Applies the first request to what this node has written last. Returns false if that is not possible, or
    /// changes nothing.
    fn accept_without_prepare(&mut self, io: &mut ClaimIo<'_>, key: ClaimKey) -> bool {
        let (Some(LastWrite { register, processes }), Some(request)) =
            (self.written.get(&key), self.first(key))
        else {
            return false;
        };
        let ballot = register.promised();
        let content = &register.state(io.now).content;
        // The promise of the next ballot is gone if a voter has restarted, or the register has
        // expired.
        if *processes != io.voters.processes(io.ctx) || content.kept < VOTE_VALID {
            return false;
        }
        let found = Found::new(content, io.now, ballot.counter);
        let Ok((Some(content), verdict)) = request.operation.apply(io.ctx, found) else {
            return false;
        };
        let proposal = Proposal::Accept(content);
        self.begin_round(io, key, NewRound { ballot, proposal, verdict: Some(verdict) });
        true
    }

    fn first(&self, key: ClaimKey) -> Option<&Request> {
        self.queues.get(&key)?.requests.front()
    }

    /// Begins a round of prepares with a new ballot.
    fn prepare(&mut self, io: &mut ClaimIo<'_>, key: ClaimKey) {
        let Some(queue) = self.queues.get(&key).invariant("a turn has a queue") else {
            return;
        };
        // Ballots become tokens. The wall clock keeps them rising after all keepers have lost the register.
        let counter = (self.counter + 1).max(io.ctx.wall_micros(io.now));
        let ballot = Ballot { counter, proposer: io.ctx.short_id() };
        let proposal = Proposal::Prepare { is_forced: queue.is_forced };
        self.begin_round(io, key, NewRound { ballot, proposal, verdict: None });
    }

    /// Replaces the round of a register, and sends its request to the keepers.
    fn begin_round(
        &mut self,
        io: &mut ClaimIo<'_>,
        key: ClaimKey,
        NewRound { ballot, proposal, verdict }: NewRound,
    ) {
        let number = self.rounds.wrapping_add(1);
        self.releases.watch_release(io, RoundId { key, number }, ballot, &proposal);
        let processes = io.voters.processes(io.ctx);
        let Some(queue) = self.queues.get_mut(&key).invariant("a turn has a queue") else {
            return;
        };
        debug_assert!(queue.is_active, "only an active queue has rounds");
        if verdict.is_some()
            && let Some(request) = queue.requests.front_mut()
        {
            request.has_written = true;
            self.written.remove(&key); // a ballot proposes only one content
        }
        self.counter = self.counter.max(ballot.next().counter);
        self.rounds = number;
        queue.round = Some(RegisterRound {
            number,
            ballot,
            proposal,
            verdict,
            voters: io.voters.digest,
            processes,
            began: io.now,
            votes: SortedMap::new(),
            resend: VOTE_RESEND,
        });
        self.transmit(io, key);
    }

    /// Sends the request of a round to the keepers whose votes are missing or about to expire.
    fn transmit(&mut self, io: &mut ClaimIo<'_>, key: ClaimKey) {
        // While the voter list must not decide, nothing is sent, and the timer checks again soon.
        let is_blocked = io.obstacle().is_some();
        let keepers = io.voters.records(io.ctx).filter(|_| !is_blocked);
        let queue = self.queues.get_mut(&key);
        let Some(round) = queue.and_then(|queue| queue.round.as_mut()).invariant("a round is open")
        else {
            return;
        };
        round.votes.retain(|_, vote| io.now.since(vote.sent) < VOTE_VALID);
        let is_missing = |keeper: &&Member| match round.votes.get(&keeper.short_id) {
            Some(TimedVote { sent, vote: Vote::State(_) | Vote::Accepted }) => {
                io.now.since(*sent) >= VOTE_VALID / 2
            }
            Some(_) | None => true,
        };
        let missing = keepers.filter(is_missing);
        let missing: Vec<_> = missing.map(|keeper| keeper.short_id).collect();
        let RegisterRound { voters, ballot, .. } = *round;
        let body = Body::Request { voters, ballot, proposal: round.proposal.clone() };
        let message = RegisterMessage { key, round: round.number, sent: io.now.0, body };
        io.ctx.timers.arm(round.resend.on_sent(io.now), CoordinationTimer::Register(key));
        if is_blocked {
            round.resend.shorten(RESEND / 4);
        }
        for short_id in missing {
            let Some(to) = io.ctx.members.by_short_id(short_id).invariant("a keeper is a member")
            else {
                continue;
            };
            io.send(to, KeeperMessage::Register(message.clone()));
        }
    }

    /// Retransmits the request of a round, or begins the next round.
    pub(super) fn on_timer(&mut self, io: &mut ClaimIo<'_>, key: ClaimKey) {
        let Some(queue) = self.queues.get(&key).invariant("a timer ends with its turn") else {
            return;
        };
        let processes = io.voters.processes(io.ctx);
        // A restarted voter may have lost its promise, and all promises expire.
        let is_open = |round: &RegisterRound| {
            round.processes == processes && io.now.since(round.began) < ROUND_TIME
        };
        if !queue.round.as_ref().is_some_and(is_open) {
            self.prepare(io, key);
        } else if !self.count_votes(io, key, true) {
            self.transmit(io, key);
        }
    }

    /// Counts a vote for its round, and for a release, whose round may have ended with a majority.
    /// Once all voters have the release, the remembered write gets its shorter time too.
    pub(super) fn on_vote(
        &mut self,
        io: &mut ClaimIo<'_>,
        sender: MemberId,
        round: RoundId,
        sent: Time,
        vote: Vote,
    ) {
        let is_accepted = vote == Vote::Accepted;
        self.add_vote(io, sender, round, sent, vote);
        if is_accepted
            && let Some(release) = self.releases.count_release(io, sender, round)
            && let Some(last) = self.written.get_mut(&round.key)
        {
            last.register.shorten(io.now, release.ballot, &release.content);
        }
    }

    /// Stores a vote if it belongs to the open round, and ends that round if the votes suffice.
    fn add_vote(
        &mut self,
        io: &mut ClaimIo<'_>,
        sender: MemberId,
        RoundId { key, number }: RoundId,
        sent: Time,
        vote: Vote,
    ) {
        let round = self.queues.get_mut(&key).and_then(|queue| queue.round.as_mut());
        let round =
            round.filter(|round| round.number == number && round.voters == io.voters.digest);
        let (Some(round), Some(member)) = (round, io.ctx.members.get(sender)) else { return };
        let is_newer = round.votes.get(&member.short_id).is_none_or(|last| last.sent <= sent);
        // Responses can arrive out of order, so only that to the latest request counts. A request
        // time in the future would keep the vote valid for too long. The limit bounds the map,
        // because keepers can change during a round.
        if !is_newer || sent > io.now || round.votes.len() >= MAX_VOTES {
            return;
        }
        if let Vote::State(RegisterState { promised, .. }) | Vote::Rejected(promised) = &vote {
            // The next ballot of this node must exceed each promise that it has seen.
            self.counter = self.counter.max(promised.counter);
        }
        round.votes.insert(member.short_id, TimedVote { sent, vote });
        self.count_votes(io, key, false);
    }

    /// Ends the round if its votes allow that, and returns whether it has. With `is_late`, it no longer
    /// waits for keepers that could avoid a conflict.
    fn count_votes(&mut self, io: &mut ClaimIo<'_>, key: ClaimKey, is_late: bool) -> bool {
        let round = self.queues.get(&key).and_then(|queue| queue.round.as_ref());
        let Some(round) = round.filter(|_| io.obstacle().is_none()) else { return false };
        // `veto` keepers leave no quorum if they withhold their votes.
        let (quorum, veto) = (io.voters.majority(), io.voters.veto());
        let keepers: Vec<_> = io.voters.records(io.ctx).collect();
        let votes: Vec<&Vote> =
            keepers.iter().filter_map(|keeper| round.vote_of(io.now, keeper)).collect();
        let count =
            |is_wanted: fn(&Vote) -> bool| votes.iter().filter(|vote| is_wanted(vote)).count();
        let is_late =
            is_late || votes.len() >= keepers.iter().filter(|keeper| keeper.is_healthy()).count();
        if count(|vote| *vote == Vote::Accepted) >= quorum {
            self.on_accepted(io.ctx, key);
        } else if count(|vote| *vote == Vote::NoDisk) >= veto {
            io.voters.lacked_disks_at.set(Some(io.now));
            let lacks_disk = |voter: &&&Member| round.vote_of(io.now, voter) == Some(&Vote::NoDisk);
            let error =
                lack_of_disks(keepers.iter().filter(lacks_disk).map(|it| &*it.identity.name));
            self.complete(io.ctx, key, io.now, Err(error));
        } else if count(|vote| *vote == Vote::Full) >= veto {
            let is_task = self.first(key).is_some_and(|request| request.operation.is_for_task());
            if is_task && matches!(round.proposal, Proposal::Prepare { is_forced: false }) {
                // Only a forced prepare may use the capacity that is reserved for tasks.
                self.retry_later(io, key, true);
            } else {
                self.complete(io.ctx, key, io.now, Err(full()));
            }
        } else if round.verdict.is_some() {
            let rejections = count(|vote| matches!(vote, Vote::Rejected(_)));
            // With fewer than `veto` rejections, the remaining keepers can still form a quorum. The
            // round waits for them only until they are late.
            let has_failed = rejections >= veto || (rejections > 0 && is_late);
            if has_failed {
                self.retry_later(io, key, true);
            }
            return has_failed;
        } else {
            let states = votes
                .iter()
                .filter_map(|vote| if let Vote::State(state) = vote { Some(state) } else { None });
            let reading = Reading::of(&states.collect::<Vec<_>>(), round.ballot, quorum);
            let ballot = round.ballot;
            return reading
                .is_some_and(|reading| self.on_reading(io, key, ballot, reading, is_late));
        }
        true
    }

    /// Applies the first request to what a quorum has. Returns false to wait for further keepers.
    fn on_reading(
        &mut self,
        io: &mut ClaimIo<'_>,
        key: ClaimKey,
        ballot: Ballot,
        reading: Reading,
        is_late: bool,
    ) -> bool {
        let queue = self.queues.get(&key);
        let request = queue.and_then(|queue| queue.requests.front());
        let Some(request) = request.invariant("a round has a request") else { return false };
        let found = Found::new(&reading.latest, io.now, ballot.counter);
        // The waiter of a lock learns the holder, whose node it can ask to enter it into the queue.
        if queue.is_some_and(|queue| queue.conflicts > 0) {
            self.responses.extend(request.conflict_notice(io.now, &reading.latest.value));
        }
        match request.operation.apply(io.ctx, found) {
            Err(error) => self.complete(io.ctx, key, io.now, Err(error)),
            // A read is complete if the value is chosen, and no earlier write of the caller can
            // follow.
            Ok((None, verdict)) if reading.is_chosen && !request.has_written => {
                self.complete(io.ctx, key, io.now, Ok(verdict));
            }
            Ok((content, verdict)) if reading.is_promised => {
                // Without a change, writing the latest value makes it chosen, and supersedes such a
                // write.
                let proposal = Proposal::Accept(content.unwrap_or(reading.latest));
                self.begin_round(io, key, NewRound { ballot, proposal, verdict: Some(verdict) });
            }
            Ok((content, _)) if is_late => {
                // Keepers promise a ballot for a held register only if the prepare is forced.
                let must_force = content.is_some() && !reading.latest.held.is_zero();
                self.retry_later(io, key, must_force);
            }
            Ok(_) => return false,
        }
        true
    }

    /// Completes the first request, after a quorum has accepted its change.
    fn on_accepted(&mut self, ctx: &mut Context, key: ClaimKey) {
        let round = self.queues.get_mut(&key).and_then(|queue| queue.round.take());
        let Some(RegisterRound {
            ballot,
            proposal: Proposal::Accept(content),
            verdict: Some(verdict),
            began,
            processes,
            ..
        }) = round
        else {
            return;
        };
        ctx.has_decided = true;
        self.remember_write(began, key, processes, ballot, &content);
        self.complete(ctx, key, began, Ok(verdict));
    }

    /// Stores an accepted change, so that the next one can skip its prepares.
    fn remember_write(
        &mut self,
        at: Time,
        key: ClaimKey,
        processes: u64,
        ballot: Ballot,
        content: &Content,
    ) {
        let mut register = Register::default();
        register.accept(at, ballot, content);
        if self.written.len() >= limits::REGISTERS {
            self.written.pop_first(); // its next change takes two round trips
        }
        self.written.insert(key, LastWrite { register, processes });
    }

    pub(super) fn forget_old_writes(&mut self, now: Time) {
        self.releases.sweep(now);
        self.written.retain(|_, last| last.register.kept_until() > now);
    }

    /// Ends a round that another proposer has disturbed, and waits for a random time.
    fn retry_later(&mut self, io: &mut ClaimIo<'_>, key: ClaimKey, must_force: bool) {
        let Some(queue) = self.queues.get_mut(&key).invariant("a turn has a queue") else {
            return;
        };
        let Some(round) = queue.round.take().invariant("a round is open") else { return };
        let window = (2 * io.now.since(round.began)).max(FIRST_WINDOW);
        // A holder retries sooner than the callers that disturb it.
        let is_urgent = queue.requests.front().is_some_and(|request| request.operation.is_urgent());
        let doublings = if is_urgent { queue.conflicts / 4 } else { queue.conflicts };
        let window = window.saturating_mul(1 << doublings.min(MAX_DOUBLINGS)).min(LONGEST_WINDOW);
        queue.conflicts += 1;
        queue.is_forced |= must_force || queue.conflicts >= CONFLICTS_BEFORE_FORCING;
        let pause = io.ctx.random_delay(window);
        io.ctx.timers.arm(io.now + pause, CoordinationTimer::Register(key));
    }

    /// Reports the result of the first request, and ends its turn. `basis` is the time from which a hold counts.
    fn complete(&mut self, ctx: &mut Context, key: ClaimKey, basis: Time, result: Result<Verdict>) {
        let request = self.queues.get_mut(&key).and_then(|queue| queue.requests.pop_front());
        debug_assert!(request.is_some(), "a round has a request");
        self.responses.extend(request.map(|request| request.response(basis, result)));
        self.end_turn(ctx, key);
    }

    /// Lets the next request take its turn, after the first one was removed.
    fn end_turn(&mut self, ctx: &mut Context, key: ClaimKey) {
        let Some(queue) = self.queues.get_mut(&key).invariant("a turn has a queue") else {
            return;
        };
        ctx.timers.disarm(CoordinationTimer::Register(key));
        queue.round = None;
        let was_active = std::mem::take(&mut queue.is_active);
        self.active -= usize::from(was_active);
        // A cancelled request may still have been waiting for its turn.
        if !was_active {
            self.waiting.retain(|waiting| *waiting != key);
        }
        match queue.requests.front() {
            Some(next) if next.operation.is_urgent() => self.waiting.push_front(key),
            Some(_) => self.waiting.push_back(key),
            None => {
                self.queues.remove(&key);
            }
        }
    }
}

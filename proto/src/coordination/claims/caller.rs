//! The calls of this node's application: they collect votes, and report the outcome to the keepers.
//!
//! 1. The caller asks all keepers. A keeper responds when its vote is on disk.
//! 2. With enough votes, the caller has won. It reports that, and the keepers record the name as
//!    taken. A caller that gets this response from any keeper has lost.
//! 3. A caller that finds a vote for a caller with a lower random number returns its votes when it
//!    cannot win, or after 50 ms. It begins a new attempt 12 to 25 ms later. These times double up
//!    to 1 s and 0.5 s.
//! 4. A caller has also lost if processes that are [gone](Rival::Gone) keep so many votes, for 2 s, that the rest
//!    are no quorum. Nobody returns those votes, and one of their callers may have won. A caller that
//!    may still run can fail and return its votes. The others wait for its report, or fail if it is unreachable.
//! 5. A caller whose healthy keepers are no quorum returns its votes, and only asks whether the name is taken.
//!    It may exit behind the partition, where nothing can return a vote.
//!
//! A vote counts for 1 s from the question, and only within half of its lifetime from the start of
//! the attempt. The caller asks again to keep it valid.
//!
//! Votes last for `remember`, but at first for no longer than [`limits::CLAIM_ATTEMPT`], so that those of
//! a caller that crashes expire. With a longer `remember`, a caller that has a quorum asks for the whole
//! time in a further attempt, and only that one wins. Its claim then lasts even if its report is lost.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use super::io::{ClaimAttempt, ClaimIo, VOTE_RESEND, VOTE_VALID};
use super::keepers::lack_of_disks;
use super::reports::{AttemptEnd, Reports};
use super::rivals::{Orphans, Rival, Withheld, member_of};
use super::table::ClaimTable;
use crate::api::error::{Error, Result};
use crate::context::Context;
use crate::ids::Ticket;
use crate::membership::members::{Member, MemberId};
use crate::output::Notice;
use crate::support::invariant::Invariant;
use crate::support::paged::PagedMap;
use crate::support::retransmit::Retransmit;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::{Bid, ClaimAnswer, ClaimKey, ClaimMessage};
use crate::{hash, limits};

/// Maximum number of calls that send messages at the same time. More would overflow the socket
/// buffers of the keepers.
const MAX_ACTIVE: usize = 64;
/// Longest retransmission interval while other callers are about to return their votes to this one.
/// They pause only briefly before they ask again.
const QUICK_RESEND: Duration = Duration::from_millis(20);
/// Time after which a caller returns its votes in favour of a caller with a lower number. It doubles
/// each time, so that it soon exceeds any round trip.
const FIRST_PATIENCE: Duration = Duration::from_millis(50);
/// A loser reports a claim as taken only if at least this time remains of it. Otherwise keepers
/// could renew each other's records without end.
const MIN_REPORTED_TIME: Duration = Duration::from_secs(5);
/// Maximum number of keepers whose responses a call stores.
const MAX_ANSWERS: usize = 2 * limits::LIGHTHOUSES;

/// The response of a keeper.
#[derive(Clone, Copy)]
struct TimedAnswer {
    /// Time of the request. The vote may have been given that early, so its lifetime counts from then.
    sent: Time,
    answer: ClaimAnswer,
}

/// What the attempts of a call ask for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Stage {
    /// No votes, because too few keepers are healthy.
    Watching,
    /// Votes that last for at most [`limits::CLAIM_ATTEMPT`].
    Competing,
    /// Votes for all of `remember`. The call has had a quorum, and has not returned those votes.
    Prolonging,
}

struct ClaimCall {
    ticket: Ticket,
    name: Arc<str>,
    key: ClaimKey,
    remember: Duration,
    stage: Stage,
    timeout: Duration,
    deadline: Time,
    /// False while the call is queued behind the [`MAX_ACTIVE`] ones.
    is_active: bool,
    attempt: u32,
    /// Start of the attempt, or `None` between two attempts.
    began: Option<Time>,
    /// Digest of the voters of the attempt.
    voters: u64,
    /// The keepers that were asked, by short id, with their last response in this attempt.
    answers: SortedMap<u32, Option<TimedAnswer>>,
    resend: Retransmit,
    /// Time after which the present attempt yields to a caller with a lower number.
    patience: Duration,
    orphans: Orphans,
}

#[derive(Default)]
pub(super) struct ClaimCalls {
    /// By the number of the caller.
    calls: PagedMap<u64, ClaimCall>,
    queued: VecDeque<u64>,
    active: usize,
    pub(super) reports: Reports,
}

/// The recent responses of the keepers of a call.
struct VoteTally {
    keepers: Vec<(MemberId, Option<TimedAnswer>)>,
    quorum: usize,
    /// Number of keepers that leave no quorum if they withhold their votes.
    veto: usize,
}

impl VoteTally {
    fn answers(&self) -> impl Iterator<Item = ClaimAnswer> {
        self.keepers.iter().filter_map(|(_, answer)| answer.map(|timed| timed.answer))
    }

    fn count(&self, wanted: ClaimAnswer) -> usize {
        self.answers().filter(|answer| *answer == wanted).count()
    }

    fn rivals(&self) -> impl Iterator<Item = Bid> {
        self.answers()
            .filter_map(|answer| if let ClaimAnswer::Held(bid) = answer { Some(bid) } else { None })
    }
}

impl ClaimCalls {
    /// Queues a new call, and arms its deadline.
    pub(super) fn enqueue(
        &mut self,
        io: &mut ClaimIo<'_>,
        name: &str,
        ticket: Ticket,
        remember: Duration,
        timeout: Duration,
    ) -> Result<()> {
        let timeout = check_call(name, remember, timeout, self.calls.len())?;
        let caller = self.new_caller(io.ctx);
        let call = ClaimCall {
            ticket,
            name: name.into(),
            key: hash::claim(name),
            remember,
            stage: Stage::Competing,
            timeout,
            deadline: io.now + timeout,
            is_active: false,
            attempt: 0,
            began: None,
            voters: 0,
            answers: SortedMap::new(),
            resend: VOTE_RESEND,
            patience: FIRST_PATIENCE,
            orphans: Orphans::default(),
        };
        io.ctx.timers.arm(call.deadline, CoordinationTimer::Claim(caller));
        self.calls.insert(caller, call);
        self.queued.push_back(caller);
        Ok(())
    }

    /// Returns an unused number for a call. Its upper half is random. Its lower half is the short id
    /// of this node, by which other callers find the process that has a vote.
    fn new_caller(&self, ctx: &mut Context) -> u64 {
        loop {
            let caller = ctx.below(u32::MAX.into()) << 32 | u64::from(ctx.short_id());
            if !self.calls.contains_key(&caller) && !self.reports.contains(caller) {
                return caller;
            }
        }
    }

    /// Fails all calls and returns their votes, because this node leaves. An application that is about to
    /// end must not win.
    pub(super) fn abandon_all(&mut self, io: &mut ClaimIo<'_>) {
        self.queued.clear();
        for (caller, call) in std::mem::take(&mut self.calls) {
            let error = not_decided_before_leave(&call.name);
            self.finish(io, caller, &call, Err(error), Duration::ZERO);
        }
    }

    /// Fails the call with this ticket, and returns its votes. Returns whether it was open.
    pub(super) fn abandon(&mut self, io: &mut ClaimIo<'_>, ticket: Ticket) -> bool {
        let caller =
            self.calls.iter().find_map(|(caller, call)| (call.ticket == ticket).then_some(*caller));
        let Some((caller, call)) = caller.and_then(|caller| self.calls.remove_entry(&caller))
        else {
            return false;
        };
        self.finish(io, caller, &call, Err(cancelled()), Duration::ZERO);
        true
    }

    /// Starts the next queued call if there is capacity. Returns whether there was one.
    pub(super) fn start_queued(&mut self, io: &mut ClaimIo<'_>, table: &ClaimTable) -> bool {
        debug_assert_eq!(self.active + self.queued.len(), self.calls.len());
        if self.active >= MAX_ACTIVE {
            return false;
        }
        let Some(caller) = self.queued.pop_front() else { return false };
        let Some(mut call) = self.calls.remove(&caller).invariant("it is queued") else {
            return false;
        };
        call.is_active = true;
        self.active += 1;
        self.advance(io, table, caller, call);
        true
    }

    /// Continues a call, or ends it at its deadline.
    pub(super) fn on_timer(&mut self, io: &mut ClaimIo<'_>, table: &ClaimTable, caller: u64) {
        let Some(call) = self.calls.remove(&caller).invariant("a timer ends with its call") else {
            return;
        };
        if io.now < call.deadline {
            return self.advance(io, table, caller, call);
        }
        let error = call.timed_out(io);
        self.finish(io, caller, &call, Err(error), Duration::ZERO);
    }

    /// Asks the keepers whose votes are missing, or yields to another caller. The call loses if
    /// this node has recorded the name as taken, and only waits while its voter list must not
    /// decide.
    fn advance(
        &mut self,
        io: &mut ClaimIo<'_>,
        table: &ClaimTable,
        caller: u64,
        mut call: ClaimCall,
    ) {
        debug_assert!(call.is_active, "a queued call sends nothing");
        if let Some(remaining) = table.taken(io.now, call.key) {
            return self.lose(io, caller, &call, remaining);
        }
        match (io.voters.have_healthy_majority(io.ctx), call.stage) {
            (true, Stage::Watching) => call.enter(Stage::Competing),
            (false, Stage::Competing | Stage::Prolonging) => {
                self.end_attempt(io, caller, &call, AttemptEnd::Lost(Duration::ZERO));
                call.enter(Stage::Watching);
            }
            (true, _) | (false, Stage::Watching) => {}
        }
        let next = if io.obstacle().is_some() {
            io.now + FIRST_PATIENCE
        } else if call.must_yield(io, caller) {
            // Split votes leave no winner. Returning them lets the lowest caller complete its
            // quorum.
            self.end_attempt(io, caller, &call, AttemptEnd::Lost(Duration::ZERO));
            call.enter(Stage::Competing);
            let pause = call.patience / 4;
            call.patience = (2 * call.patience).min(VOTE_VALID);
            io.now + pause + io.ctx.random_delay(pause)
        } else {
            call.ask(io, caller);
            let next = call.resend.on_sent(io.now);
            if call.has_priority(io, caller) {
                call.resend.shorten(QUICK_RESEND);
            }
            next
        };
        io.ctx.timers.arm(call.deadline.min(next), CoordinationTimer::Claim(caller));
        self.calls.insert(caller, call);
    }

    /// Handles a keeper's response to the request that was sent at `sent`, and ends the call if it is decided.
    pub(super) fn on_vote(
        &mut self,
        io: &mut ClaimIo<'_>,
        sender: MemberId,
        bid: Bid,
        sent: Time,
        answer: ClaimAnswer,
    ) {
        let Some(short_id) = io.ctx.members.short_id_of(sender) else {
            return;
        };
        if answer == ClaimAnswer::Ended {
            return self.reports.on_acknowledged(io, short_id, bid);
        }
        let Some(mut call) = self.calls.remove(&bid.caller) else { return };
        if let ClaimAnswer::Taken(remaining) = answer {
            return self.lose(io, bid.caller, &call, remaining);
        }
        // The votes of earlier attempts were returned, and another caller may have them now.
        // A request time in the future would keep the vote valid for too long.
        if bid.attempt == call.attempt && sent <= io.now && call.is_open(io) {
            let last = call.answers.get_mut(&short_id);
            // Responses can arrive out of order, so only that to the latest request counts.
            if let Some(last) = last.filter(|last| last.is_none_or(|last| last.sent <= sent)) {
                *last = Some(TimedAnswer { sent, answer });
            }
            match call.decide(io) {
                // No keeper has stored a vote.
                Some(Ok(true)) if call.stage == Stage::Watching => {}
                // These votes would expire before the claim. A new attempt prolongs them.
                Some(Ok(true)) if call.vote_lifetime() < call.remember => {
                    call.enter(Stage::Prolonging);
                    io.ctx.timers.arm(io.now, CoordinationTimer::Claim(bid.caller));
                }
                Some(result) => {
                    let taken = if result == Ok(true) { call.remember } else { Duration::ZERO };
                    return self.finish(io, bid.caller, &call, result, taken);
                }
                None => {}
            }
        }
        self.calls.insert(bid.caller, call);
    }

    /// Ends a call whose name is taken for the time `remaining`.
    fn lose(&mut self, io: &mut ClaimIo<'_>, caller: u64, call: &ClaimCall, remaining: Duration) {
        let taken = if remaining >= MIN_REPORTED_TIME { remaining } else { Duration::ZERO };
        self.finish(io, caller, call, Ok(false), taken);
    }

    /// Ends a call. The keepers record the claim as taken for the time `taken`.
    fn finish(
        &mut self,
        io: &mut ClaimIo<'_>,
        caller: u64,
        call: &ClaimCall,
        result: Result<bool>,
        taken: Duration,
    ) {
        io.ctx.timers.disarm(CoordinationTimer::Claim(caller));
        if call.is_active {
            self.active -= 1;
        } else {
            self.queued.retain(|queued| *queued != caller);
        }
        io.ctx.has_decided |= result == Ok(true);
        let outcome = match result {
            Ok(true) => AttemptEnd::Won(taken),
            Ok(false) => AttemptEnd::Lost(taken),
            Err(_) => AttemptEnd::Failed,
        };
        self.end_attempt(io, caller, call, outcome);
        io.ctx.notices.push_back(Notice::Claimed { ticket: call.ticket.0, result });
    }

    /// Reports the end of an attempt to the keepers, if any were asked.
    fn end_attempt(
        &mut self,
        io: &mut ClaimIo<'_>,
        caller: u64,
        call: &ClaimCall,
        outcome: AttemptEnd,
    ) {
        if !call.answers.is_empty() {
            let attempt =
                ClaimAttempt { key: call.key, bid: Bid { caller, attempt: call.attempt } };
            let asked = call.answers.keys().copied().collect();
            self.reports.begin(io, attempt, asked, outcome, call.remember);
        }
    }
}

impl ClaimCall {
    /// Ends the present attempt, so that its votes count no longer.
    fn enter(&mut self, stage: Stage) {
        (self.began, self.stage) = (None, stage);
    }

    /// Returns whether this call must return its votes: a caller with a lower number has one, and
    /// this attempt cannot reach a quorum or has used up its patience.
    fn must_yield(&self, io: &ClaimIo<'_>, caller: u64) -> bool {
        let Some(began) = self.began.filter(|_| self.stage != Stage::Watching) else {
            return false;
        };
        let tally = self.tally(io);
        tally.rivals().any(|rival| rival.caller < caller)
            && (tally.rivals().count() >= tally.veto || io.now.since(began) >= self.patience)
    }

    /// Returns whether this attempt is recent, and only callers with higher numbers are in its way.
    fn has_priority(&self, io: &ClaimIo<'_>, caller: u64) -> bool {
        self.began.is_some_and(|began| io.now.since(began) < VOTE_VALID)
            && self.tally(io).rivals().map(|rival| rival.caller).min() > Some(caller)
    }

    /// Returns the time for which the keepers store the votes of the present attempt.
    fn vote_lifetime(&self) -> Duration {
        match self.stage {
            Stage::Watching => Duration::ZERO,
            Stage::Competing => self.remember.min(limits::CLAIM_ATTEMPT),
            Stage::Prolonging => self.remember,
        }
    }

    /// Returns whether the votes of the present attempt still count. Half of their lifetime is a margin.
    fn is_open(&self, io: &ClaimIo<'_>) -> bool {
        let lasts =
            |began| self.stage == Stage::Watching || io.now.since(began) < self.vote_lifetime() / 2;
        self.voters == io.voters.digest && self.began.is_some_and(lasts)
    }

    /// Asks each keeper whose vote is missing or half expired. Begins a new attempt if the votes of
    /// the last one no longer count.
    fn ask(&mut self, io: &mut ClaimIo<'_>, caller: u64) {
        if !self.is_open(io) {
            self.attempt += 1;
            self.began = Some(io.now);
            self.voters = io.voters.digest;
            self.resend = VOTE_RESEND;
            self.answers.values_mut().for_each(|answer| *answer = None);
        }
        let (key, voters, remember) = (self.key, self.voters, self.vote_lifetime());
        let bid = Bid { caller, attempt: self.attempt };
        for (id, answer) in self.tally(io).keepers {
            let is_recent = |sent| io.now.since(sent) < VOTE_VALID / 2;
            if answer
                .is_some_and(|last| last.answer == ClaimAnswer::Granted && is_recent(last.sent))
            {
                continue;
            }
            let Some(member) = io.ctx.members.existing(id) else { continue };
            // A keeper gets a new short id at each restart, so a long call must forget the earlier ones.
            if self.answers.len() >= MAX_ANSWERS && !self.answers.contains_key(&member.short_id) {
                self.answers.retain(|_, answer| answer.is_some_and(|last| is_recent(last.sent)));
            }
            self.answers.get_or_insert_with(member.short_id, || None);
            io.send(id, ClaimMessage::Ask { key, bid, voters, sent: io.now.0, remember });
        }
    }

    /// Returns the present keepers, each with its response unless that has expired.
    fn tally(&self, io: &ClaimIo<'_>) -> VoteTally {
        let answer = |id: MemberId| {
            let answer = *self.answers.get(&io.ctx.members.get(id)?.short_id)?;
            answer.filter(|last| io.now.since(last.sent) < VOTE_VALID)
        };
        VoteTally {
            keepers: io.voters.members(io.ctx).map(|id| (id, answer(id))).collect(),
            quorum: io.voters.majority(),
            veto: io.voters.veto(),
        }
    }

    /// Returns the result of a call if the responses determine it. Also updates `orphans`.
    fn decide(&mut self, io: &ClaimIo<'_>) -> Option<Result<bool>> {
        if io.obstacle().is_some() {
            return None;
        }
        let tally = self.tally(io);
        if tally.count(ClaimAnswer::Granted) >= tally.quorum {
            return Some(Ok(true));
        }
        if tally.count(ClaimAnswer::NoDisk) >= tally.veto {
            io.voters.lacked_disks_at.set(Some(io.now));
            let names = tally.keepers.iter().filter_map(|(id, timed)| {
                let member = io.ctx.members.get(*id)?;
                ((*timed)?.answer == ClaimAnswer::NoDisk).then_some(&*member.identity.name)
            });
            let text =
                format!("{:?} was not claimed: {}", self.name, lack_of_disks(names).message());
            return Some(Err(Error::not_valid(text)));
        }
        if tally.count(ClaimAnswer::Full) >= tally.veto {
            return Some(Err(full(&self.name)));
        }
        let answers = tally.keepers.iter().filter_map(|(id, timed)| {
            Some((io.ctx.members.short_id_of(*id)?, timed.map(|timed| timed.answer)))
        });
        let Withheld { abandoned, stranded } = self.orphans.update(io.ctx, io.now, answers);
        // A voter without a disk withholds its vote for good too.
        let withheld_forever = abandoned + tally.count(ClaimAnswer::NoDisk);
        if withheld_forever >= tally.veto {
            return Some(Ok(false));
        }
        let rival = stranded.first().filter(|_| withheld_forever + stranded.len() >= tally.veto)?;
        Some(Err(self.stranded(io, member_of(io.ctx, *rival)?)))
    }

    /// Returns the error of a call that cannot be decided without an unreachable member.
    fn stranded(&self, io: &ClaimIo<'_>, rival: &Member) -> Error {
        let left = (rival.since + limits::CLAIM_SETTLEMENT).since(io.now);
        Error::timeout(format!(
            "the claim {:?} cannot be decided now: {} has become unreachable during its call, and may \
             have won. Unless it returns, it counts as the winner in {} s. If it has exited without doing \
             the work, free the name with `seafoam claims NAME --release`",
            self.name,
            rival.identity.name,
            left.as_secs() + 1
        ))
    }

    /// Returns the error of a call that has reached its deadline, with the response of each keeper.
    fn timed_out(&self, io: &ClaimIo<'_>) -> Error {
        let tally = self.tally(io);

        let asked = tally.keepers.iter().filter_map(|(id, answer)| {
            let member = io.ctx.members.get(*id)?;
            let state = describe(io, answer.map(|last| last.answer), member.is_healthy());
            Some(format!("{} {state}", member.identity.name))
        });
        let states = asked.chain(io.voters.describe_absent(io.ctx)).collect::<Vec<_>>().join("; ");
        let why = match io.obstacle() {
            Some(obstacle) => obstacle.to_owned(),
            None if !self.is_active => "earlier claims of this node are undecided".to_owned(),
            None => format!("it needs {} votes: {states}", tally.quorum),
        };
        not_decided(&self.name, self.timeout, &why)
    }
}

/// Returns a keeper's state as words that follow its name in an error message.
fn describe(io: &ClaimIo<'_>, answer: Option<ClaimAnswer>, is_healthy: bool) -> String {
    let text = match answer {
        Some(ClaimAnswer::Granted) => "voted for this call",
        Some(ClaimAnswer::Held(bid)) => match member_of(io.ctx, bid) {
            Some(member) if Rival::of(io.ctx, io.now, bid) != Rival::Gone => {
                let name = &member.identity.name;
                return format!("voted for a call of {name}, whose outcome is not known yet");
            }
            Some(_) | None => "voted for another call",
        },
        Some(ClaimAnswer::Taken(_)) => "voted for another call",
        Some(ClaimAnswer::Full) => "has reached its limit of claims",
        Some(ClaimAnswer::Copying) => "must first copy the claims of other lighthouses",
        Some(ClaimAnswer::NoDisk) => "has no state_dir that lasts",
        Some(ClaimAnswer::OtherVoters) => "has another list of lighthouses",
        Some(ClaimAnswer::Ended) | None if is_healthy => {
            "does not answer (its disk fails, or packets are lost)"
        }
        Some(ClaimAnswer::Ended) | None => "is dead or has left",
    };
    text.to_owned()
}

pub(crate) fn not_decided(name: &str, timeout: Duration, why: &str) -> Error {
    let text =
        format!("the claim {name:?} was not decided within {} ms: {why}", timeout.as_millis());
    Error::timeout(text)
}

pub(crate) fn full(name: &str) -> Error {
    Error::busy(format!(
        "{name:?} was not claimed: the cluster remembers about {} claims, which is the limit. Free names \
         with `seafoam claims NAME --release`, and pass a shorter `remember` for frequent claims. \
         PostgreSQL with `seafoam store rows` has no limit",
        limits::CLAIMS
    ))
}

pub(crate) fn cancelled() -> Error {
    Error::closed_because("the claim was cancelled")
}

pub(crate) fn not_decided_before_leave(name: &str) -> Error {
    Error::closed_because(format!("{name:?} was not claimed: this node has left the cluster"))
}

pub(crate) fn check_name(name: &str) -> Result<()> {
    let most = limits::CLAIM_NAME_BYTES;
    if name.is_empty() || name.len() > most {
        let text =
            format!("the name of a claim has {} bytes; it must have 1 to {most}", name.len());
        return Err(Error::invalid(text));
    }
    Ok(())
}

/// Checks a new call while `open` others are undecided. Returns the timeout that applies.
pub(crate) fn check_call(
    name: &str,
    remember: Duration,
    timeout: Duration,
    open: usize,
) -> Result<Duration> {
    check_name(name)?;
    let range = limits::CLAIM_REMEMBER_RANGE;
    if !range.contains(&remember) && remember != limits::CLAIM_FOREVER {
        let least = range.start();
        let days = range.end().as_secs() / 86_400;
        let text = format!(
            "remember = {remember:?}: a claim is remembered for {least:?} to {days} days, or forever"
        );
        return Err(Error::invalid(text));
    }
    if open >= limits::CLAIM_CALLS {
        let text = format!("{} claims are undecided, which is the limit", limits::CLAIM_CALLS);
        return Err(Error::busy(text));
    }
    Ok(timeout.min(limits::WAIT))
}

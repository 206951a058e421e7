//! When a member of a group exchanges its state with another one, so that newcomers and members
//! that were cut off get what they have missed.
//!
//! A newcomer publishes that it lacks the state, and asks a member that has it. If no member has it,
//! because all of them have just started, the oldest one begins with its own state, and the others
//! ask that one.
//!
//! A newcomer asks a random member of the older half of those that have the state, and until its
//! second exchange also each of them that leaves. A member that leaves exchanges its state with the
//! last newcomer of the past minute that joined within a short time after one of its messages,
//! because the members that got this message may all be leaving too.
//!
//! Each state has an origin: an id of the member that began it, which newcomers adopt. A member exchanges its
//! state once for each other origin that it finds, so parts that began separately merge when they meet.

use std::time::Duration;

use crate::ids::{GroupId, Ticket};
use crate::membership::members::MemberId;
use crate::membership::roles::SharedState;
use crate::support::paged::PagedSet;
use crate::time::Time;

/// Default interval of the regular exchanges with a random member.
const INTERVAL: Duration = Duration::from_secs(60);
/// Time after which a newcomer asks a second member if the first one has not responded. It doubles with
/// each further member, up to `INTERVAL`.
const FIRST_TIMEOUT: Duration = Duration::from_secs(2);
/// Time after which a newcomer asks a member again. The member drops the request if it takes the newcomer
/// for dead meanwhile.
const OVERDUE: Duration = Duration::from_secs(20);
/// Delay before a newcomer exchanges its state again. By then, all members send it what they publish,
/// and have received what others published before.
pub(super) const SECOND_DELAY: Duration = Duration::from_secs(1);

/// Time for which newcomers look for a member with the state before the oldest one begins without.
const SEARCH_TIME: Duration = Duration::from_millis(200);
/// Replaces [`SEARCH_TIME`] in a node that knows no other member of the cluster, or waits for the
/// response of a seed.
const LONG_SEARCH_TIME: Duration = Duration::from_secs(2);
/// Replaces [`SEARCH_TIME`] after the last member with the state has gone, because another newcomer may
/// have got the state from it.
const LOST_SEARCH_TIME: Duration = Duration::from_secs(10);
/// Additional delay for each older newcomer, in case that one does not begin.
const TURN_DELAY: Duration = Duration::from_millis(500);

/// Maximum number of members of whose exchanges a node keeps track.
const MAX_ATTEMPTS: usize = 8;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum ExchangeProgress {
    /// The application was asked for its state.
    Asked,
    /// The request with this ticket carries the application's state to the member.
    Sent(Ticket),
    /// The member or the application has rejected the exchange.
    Failed,
}

/// An exchange that this node has begun.
#[derive(Debug)]
struct ExchangeAttempt {
    member: MemberId,
    progress: ExchangeProgress,
    since: Time,
}

impl ExchangeAttempt {
    /// Returns whether the member may be asked again, although its response still counts.
    fn is_overdue(&self, now: Time) -> bool {
        matches!(self.progress, ExchangeProgress::Sent(_)) && now >= self.since + OVERDUE
    }
}

/// The state exchanges of one group.
#[derive(Debug, Default)]
pub(super) struct StateExchanges {
    pub(super) group: GroupId,
    /// Whether the application shares its state.
    pub(super) is_wanted: bool,
    /// Interval of the regular exchanges.
    pub(super) interval: Duration,
    /// Whether other members can take the state from this one.
    pub(super) has_state: bool,
    /// Id of the member that began the application's state, once it has one.
    pub(super) origin: Option<u16>,
    /// The origins whose state the application has, as far as members still publish them.
    pub(super) merged: PagedSet<u16>,
    /// Whether the application has merged the state of another member, or began when nobody had one.
    pub(super) is_current: bool,
    /// Whether an exchange is due that must not be with a newcomer: the second one after this node has
    /// joined, or one that replaces a failed one.
    pub(super) is_due: bool,
    /// When this node joined the group.
    pub(super) joined: Time,
    /// When this node found the first other newcomer.
    newcomer_met_at: Option<Time>,
    /// When this node last saw a member with the state.
    pub(super) holder_seen_at: Option<Time>,
    /// The member for the next exchange, if it must be a certain one.
    pub(super) with: Option<MemberId>,
    /// The exchanges that this node has begun and not finished, the oldest first.
    attempts: Vec<ExchangeAttempt>,
    /// Id of the last event that gave a newcomer the state of a member that began the exchange.
    offered: Option<u64>,
    /// Time for which a newcomer waits for a response before it asks a further member.
    pub(super) response_timeout: Duration,
}

/// Start time and instance id of a process.
pub(super) type ProcessStart = (u64, u64);

/// Another member that shares its state.
pub(super) struct Other {
    pub(super) id: MemberId,
    pub(super) has_state: bool,
    pub(super) began: ProcessStart,
    pub(super) origin: Option<u16>,
}

/// What to do next.
#[derive(PartialEq, Eq, Debug)]
pub(super) enum ExchangeStep {
    Ask(MemberId),
    /// Begin with the application's own state, because nobody else has one.
    Begin,
    Wait(Time),
}

impl StateExchanges {
    pub(super) fn new(group: GroupId, is_wanted: bool) -> Self {
        Self {
            group,
            is_wanted,
            interval: INTERVAL,
            is_current: !is_wanted,
            response_timeout: FIRST_TIMEOUT,
            ..Self::default()
        }
    }

    /// Returns what other members learn about the application's state.
    pub(super) fn published(&self) -> SharedState {
        match (self.is_wanted, self.has_state) {
            (false, _) => SharedState::None,
            (true, false) => SharedState::Missing,
            (true, true) => SharedState::Present,
        }
    }

    /// Returns the time to wait for a response, and doubles it for the next one.
    fn next_timeout(&mut self) -> Duration {
        let doubled = (self.response_timeout * 2).min(INTERVAL);
        std::mem::replace(&mut self.response_timeout, doubled)
    }

    /// Returns whether an exchange waits for the response to this request.
    pub(super) fn awaits(&self, ticket: Ticket) -> bool {
        self.attempts.iter().any(|attempt| attempt.progress == ExchangeProgress::Sent(ticket))
    }

    /// Returns the next step of an application that lacks the state and has no member to ask. With
    /// `may_miss_members`, the node may not have found the others yet.
    fn search(
        &mut self,
        now: Time,
        others: &[Other],
        me: ProcessStart,
        may_miss_members: bool,
    ) -> ExchangeStep {
        if others.iter().any(|other| other.has_state) {
            self.holder_seen_at = Some(now);
            return ExchangeStep::Wait(now + self.next_timeout()); // all of them were asked
        }
        if self.has_state && !others.is_empty() {
            return ExchangeStep::Begin; // the others are newcomers, and will ask this node
        }
        let begin = match self.holder_seen_at {
            Some(holder_seen_at) => holder_seen_at + LOST_SEARCH_TIME,
            None if others.is_empty() => self.joined + SEARCH_TIME,
            None => *self.newcomer_met_at.get_or_insert(now) + SEARCH_TIME,
        };
        let begin =
            if may_miss_members { begin.max(self.joined + LONG_SEARCH_TIME) } else { begin };
        // The oldest newcomer begins first, and each younger one a turn later.
        let older = others.iter().filter(|other| other.began < me).count();
        let turn = begin + TURN_DELAY * older as u32;
        if now >= turn { ExchangeStep::Begin } else { ExchangeStep::Wait(turn) }
    }

    /// Chooses the member from which a newcomer takes the state: one of the older half, because others
    /// may have got it just now. Returns `None` if all of them were asked.
    fn choose(&mut self, now: Time, others: &[Other], random: u64) -> Option<MemberId> {
        let holders = others.iter().filter(|other| other.has_state);
        let mut holders: Vec<_> = holders.map(|other| (other.began, other.id)).collect();
        // Once all holders were asked, those that have failed or are overdue get another request.
        if holders.iter().all(|(_, id)| self.has_asked(*id)) {
            self.attempts.retain(|attempt| attempt.progress != ExchangeProgress::Failed);
            let awaited = self.attempts.iter().filter(|attempt| !attempt.is_overdue(now));
            holders.retain(|(_, id)| awaited.clone().all(|attempt| attempt.member != *id));
        } else {
            holders.retain(|(_, id)| !self.has_asked(*id));
        }
        holders.sort_unstable();
        let older_half = holders.len().div_ceil(2) as u64;
        let index = (random % older_half.max(1)) as usize;
        holders.get(index).map(|(_, id)| *id)
    }

    /// Returns whether the application has merged no state of this origin.
    pub(super) fn lacks(&self, origin: Option<u16>) -> bool {
        origin != self.origin && origin.is_some_and(|origin| !self.merged.contains(&origin))
    }

    /// Decides whether to ask a member for an exchange, to begin with the application's own state, or to wait. `random`
    /// selects among suitable members.
    pub(super) fn next(
        &mut self,
        now: Time,
        others: &[Other],
        me: ProcessStart,
        may_miss_members: bool,
        random: u64,
    ) -> ExchangeStep {
        // An origin that no member publishes any more cannot cause an exchange, so it is dropped.
        self.merged.retain(|origin| others.iter().any(|other| other.origin == Some(*origin)));
        let with = self.with.filter(|id| others.iter().any(|other| other.id == *id));
        // A newcomer, and an exchange that is due, prefer an older member with the state. The
        // member in `with` goes first, unless this node is still a newcomer.
        if !self.is_current || (self.is_due && with.is_none()) {
            if let Some(member) = self.choose(now, others, random) {
                self.holder_seen_at = Some(now);
                return ExchangeStep::Ask(member);
            }
            if !self.is_current {
                return self.search(now, others, me, may_miss_members);
            }
        }
        // A regular exchange prefers the members whose state has another origin.
        let mut holders: Vec<_> = others.iter().filter(|other| other.has_state).collect();
        if holders.iter().any(|other| self.lacks(other.origin)) {
            holders.retain(|other| self.lacks(other.origin));
        }
        let any = (random % (holders.len() as u64).max(1)) as usize;
        let member = with.or_else(|| holders.get(any).map(|other| other.id));
        member.map_or(ExchangeStep::Wait(now + self.interval), ExchangeStep::Ask)
    }

    /// Begins an exchange with `member`. Returns the time of the next one.
    pub(super) fn begin(&mut self, now: Time, member: MemberId) -> Time {
        // An exchange with a chosen member does not replace the one that is due.
        let was_chosen = self.with.take() == Some(member);
        self.is_due &= was_chosen;
        // An overdue attempt stays beside the new one, because its response still counts.
        self.attempts.retain(|attempt| attempt.member != member || attempt.is_overdue(now));
        if self.attempts.len() >= MAX_ATTEMPTS {
            self.attempts.remove(0);
        }
        self.attempts.push(ExchangeAttempt {
            member,
            progress: ExchangeProgress::Asked,
            since: now,
        });
        let response_timeout = self.next_timeout();
        now + match (self.is_current, self.is_due) {
            (true, false) => self.interval,
            (true, true) => SECOND_DELAY,
            (false, _) => response_timeout,
        }
    }

    pub(super) fn has_asked_nobody(&self) -> bool {
        self.attempts.is_empty()
    }

    pub(super) fn has_asked(&self, member: MemberId) -> bool {
        self.attempts.iter().any(|attempt| attempt.member == member)
    }

    /// Forgets the exchange with a member that is gone.
    pub(super) fn forget(&mut self, member: MemberId) {
        self.attempts.retain(|attempt| attempt.member != member);
    }

    /// Notes the event with which the application gets the state of a member that began an exchange.
    pub(super) fn note_offer(&mut self, event: u64, state: SharedState) {
        if !self.is_current && state == SharedState::Present {
            self.offered = Some(event);
        }
    }

    /// Returns whether a newcomer has the state of the group once it has handled this event.
    pub(super) fn is_offer(&self, event: u64) -> bool {
        self.offered == Some(event)
    }

    /// Sets the progress of the last exchange with a member. Returns false if there is none.
    pub(super) fn advance(&mut self, member: MemberId, progress: ExchangeProgress) -> bool {
        let attempt = self.attempts.iter_mut().rfind(|attempt| attempt.member == member);
        let Some(attempt) = attempt else { return false };
        attempt.progress = progress;
        true
    }

    /// Notes that the application has merged a member's state. Returns whether that was the first
    /// time. The first time makes the second exchange due.
    pub(super) fn finish(&mut self, member: MemberId) -> bool {
        self.forget(member);
        (self.response_timeout, self.has_state) = (FIRST_TIMEOUT, true);
        let is_first = !std::mem::replace(&mut self.is_current, true);
        self.is_due |= is_first;
        is_first
    }
}

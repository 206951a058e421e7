//! The changes of the register of a task or lock, and the rules that both kinds share.
//!
//! An operation is a function of the register's content. It can be applied many times before one result
//! takes effect, and to its own result if the response to a write was lost.
//!
//! # Reprieves
//!
//! The first rival extends the expired lease of a holder that may be alive ([`Found::lease_left`]).
//!
//! - The reprieve lasts one lease of the leader. In a store it lasts up to 10 s longer, because the
//!   holder may still wait for a request that was lost. A task with retries always adds those 10 s.
//! - It ends early if the holder is declared dead. It begins again after a further outage, which a
//!   rival recognises by a recovering record, or by its own request having taken half a lease.
//! - A job, and a lock without peers, get a reprieve only if the rival has seen such an outage, or
//!   a failed request within a lease and 10 s.
//! - Without peers, a lease that expired over an hour ago gets no reprieve, a recovering record
//!   renews none that has run out, and `try_lock` waits for the end of a reprieve.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use super::encoding::{holder_of, token_of};
use super::entry::{LockEntry, TaskEntry};
use super::lock_rules::{self, LockRequest, QueueChange};
use super::span::add_span;
use super::task_rules::{self, TaskRequest};
use crate::api::error::{Error, Result};
use crate::api::task::{LockRecord, RunOutcome};
use crate::context::Context;
use crate::coordination::map_record::{MapIntent, MapReading, MapRequest, StoredMap};
use crate::coordination::node_of;
use crate::coordination::register::Content;
use crate::coordination::store_policy::StorePolicy;
use crate::limits;
use crate::membership::members::Member;
use crate::time::Time;
use crate::wire::ClaimKey;

/// The numbers of a run.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Grant {
    /// The fencing token.
    pub token: u64,
    /// 1 for the first attempt, and higher for retries.
    pub attempt: u32,
}

/// The beginning of the application's work.
#[derive(Clone, Debug)]
pub(crate) struct Start {
    pub(crate) grant: Grant,
    pub(crate) at: Time,
    pub(crate) wall_millis: u64,
    pub(crate) host: Arc<str>,
}

#[derive(Clone, Debug)]
pub(crate) enum Step {
    /// Acquires the lock or a place in its queue, or reserves the next attempt.
    Acquire,
    /// Undoes an `Acquire` that may have taken effect. With `is_late`, the occurrence is missed unless it
    /// is decided.
    Withdraw { is_late: bool },
    /// Extends the lease or the maximum hold time. The first renewal confirms a reservation.
    Renew(Start),
    /// Reads whether a lock without a lease, which ends at this time, is still the caller's.
    Verify(Start, Time),
    /// Shortens the hold to this time, after the work was told to stop.
    Yield(Start, Duration),
    /// Releases the lock or records the outcome, as of this time.
    End(Start, Time, RunOutcome),
}

impl Step {
    /// Returns the work that this step belongs to, or `None` if the caller still seeks.
    pub(super) const fn start(&self) -> Option<&Start> {
        match self {
            Self::Renew(start)
            | Self::Verify(start, _)
            | Self::Yield(start, _)
            | Self::End(start, ..) => Some(start),
            Self::Acquire | Self::Withdraw { .. } => None,
        }
    }
}

#[derive(Clone, Debug)]
pub(crate) enum Action {
    Lock(LockRequest, Step),
    Task(TaskRequest, Step),
    Queue(QueueChange),
    /// An operator revokes the hold with this token. Without a token, the operation only reads the lock.
    Revoke {
        key: ClaimKey,
        token: Option<u64>,
    },
    /// An operator removes the record of a task.
    Remove,
    /// With the label of this node.
    Map(Box<MapRequest>, Arc<str>),
}

#[derive(Clone, Debug)]
pub(crate) struct Operation {
    /// Identifies the call. Its lower half is the short id of this node.
    pub(crate) caller: u64,
    pub(crate) action: Action,
    pub(crate) submitted: Time,
}

/// What the registers of an arbiter know about its store.
#[derive(Default)]
pub(crate) struct StoreState {
    pub(crate) policy: StorePolicy,
    /// Whether this node may grant holds now. Otherwise its requests wait.
    pub(crate) may_decide: bool,
    /// Whether the record `leader` has existed.
    pub(crate) knows_leader: bool,
    /// Whether requests have failed shortly before the last response.
    pub(crate) follows_outage: bool,
    pub(super) recent_ends: RecentEnds,
}

/// The last ends that this node has recorded. If a failover loses one, the hold would otherwise last until it expires.
#[derive(Default)]
pub(crate) struct RecentEnds {
    of_tasks: VecDeque<Operation>,
    of_locks: VecDeque<Operation>,
}

impl RecentEnds {
    pub(super) fn push(&mut self, end: Operation) {
        let ends = if end.is_for_task() { &mut self.of_tasks } else { &mut self.of_locks };
        ends.truncate(limits::RECENT_ENDS - 1);
        ends.push_front(end);
    }

    /// Returns this node's end of the hold that a register shows, unless a task's record has that
    /// end already.
    fn find(&self, value: &[u8]) -> Option<&Operation> {
        let (holder, token) = (holder_of(value)?, token_of(value)?);
        let is_running = TaskEntry::decode(value).is_ok_and(|entry| entry.has_lease());
        let ends = if is_running { &self.of_tasks } else { &self.of_locks };
        ends.iter().filter(|end| end.caller == holder).find(|end| {
            end.step().and_then(Step::start).is_some_and(|start| start.grant.token == token)
        })
    }
}

/// The result of an operation.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Verdict {
    /// The caller is the holder for the time `held`.
    Held {
        grant: Grant,
        held: Duration,
    },
    /// The caller is still the holder, for the time that it knows.
    Verified,
    /// An operator has revoked the caller's hold.
    Revoked,
    /// The caller waits for the hold with this token, and for `ahead` other waiters.
    Queued {
        holder: Arc<str>,
        token: u64,
        ahead: u32,
        /// Whether the caller may poll rarely: a message will announce its turn, or the store is
        /// Kubernetes.
        polls_slowly: bool,
    },
    /// No result yet: a waiter's write has lost to another node, and it has found this hold since.
    Contended {
        holder: u64,
        token: u64,
    },
    /// The caller has left the lock to this waiter.
    PassedTo(u64),
    /// Nothing is granted for this time, because the store may have lost a hold, or a run has its reprieve.
    Recovering(Duration),
    /// Another call has reserved an attempt, and is about to confirm or withdraw it.
    Reserved,
    /// Another occurrence runs for this time unless it is renewed.
    Blocked(Duration),
    /// The task is kept for an earlier occurrence, for at most this time.
    GivesWay(Duration),
    /// This occurrence can be retried after this time, unless its run is renewed.
    Retriable(Duration),
    /// The operation has recorded the occurrence as missed.
    Missed,
    /// The call has nothing more to do. A lock is held by this member.
    Over(Option<Arc<str>>),
    /// The hold that an operator's request has found.
    Inspected(Box<LockRecord>),
    /// The record of the task is removed.
    Removed,
    Map(Box<MapReading>),
}

/// The content of a register, as an operation finds it.
#[derive(Clone, Copy)]
pub(crate) struct Found<'a> {
    pub(crate) content: &'a Content,
    /// A time at which the remaining times of a new content have not begun to elapse.
    pub(crate) basis: Time,
    /// A lower bound for a new token, which keeps tokens rising after the register has expired.
    pub(crate) least_token: u64,
    /// Time for which a hold that the store has lost can still be valid.
    pub(crate) recovery: Duration,
    /// Time for which the holder of an expired lease may still wait for a request that an outage
    /// has lost.
    pub(crate) holder_delay: Duration,
    /// Whether the hold has expired too long ago for an outage to be the cause.
    pub(crate) is_long_expired: bool,
    /// Time for which the operation itself has waited for the register. [`Operation::apply`] sets it.
    pub(crate) own_delay: Duration,
    /// `None` if keepers hold the register.
    pub(crate) store: Option<&'a StoreState>,
}

impl<'a> Found<'a> {
    /// Returns the content of a register that loses no writes.
    pub(crate) const fn new(content: &'a Content, basis: Time, least_token: u64) -> Self {
        Self {
            content,
            basis,
            least_token,
            recovery: Duration::ZERO,
            holder_delay: Duration::ZERO,
            is_long_expired: false,
            own_delay: Duration::ZERO,
            store: None,
        }
    }

    pub(super) fn policy(self) -> StorePolicy {
        self.store.map(|store| store.policy).unwrap_or_default()
    }

    /// Returns the token for a new grant, which exceeds the previous `token`.
    pub(crate) fn token_after(self, token: u64) -> u64 {
        token.saturating_add(1).max(self.least_token)
    }

    /// Returns whether the store has lost the grant of this work, so that its holder writes it again. After
    /// the recovery that would be wrong, because the name may have had another holder meanwhile.
    pub(super) const fn has_lost(self, start: &Start, stored_token: u64) -> bool {
        !self.recovery.is_zero() && stored_token < start.grant.token
    }

    /// Returns whether this operation has met an outage.
    fn was_interrupted(self, ctx: &Context) -> bool {
        self.own_delay > ctx.lease() / 2 || !self.recovery.is_zero()
    }

    /// Returns whether an outage of the store, and not a crash, may have let the lease expire.
    pub(super) fn follows_outage(self, ctx: &Context) -> bool {
        !self.is_long_expired
            && (self.store.is_some_and(|store| store.follows_outage) || self.was_interrupted(ctx))
    }

    /// Returns for how long the lease of `holder` still excludes others.
    ///
    /// A lease also expires during an outage, or when the store's clock jumps, while its work continues or has
    /// succeeded. The first rival therefore gives a living holder a *reprieve*, and marks the lease as overdue.
    /// The holder may be unable to reach the register for good, so it gets another one only if a further outage
    /// has interrupted the first. `is_overdue` is the mark in the entry, which this function sets
    /// when it gives a reprieve.
    pub(super) fn lease_left(self, ctx: &Context, holder: u64, is_overdue: &mut bool) -> Duration {
        let lease = ctx.lease();
        // The first reprieve follows the expiry. A further one needs a further outage.
        let earns_reprieve =
            if *is_overdue { self.was_interrupted(ctx) } else { self.content.held.is_zero() };
        // Without peers, no crash is detected. The slow login of each new process must not protect a dead one, nor
        // must the restart of a database that had scaled to zero.
        let is_cut_short = !self.recovery.is_zero() && !self.content.held.is_zero();
        let may_be_login = *is_overdue && self.own_delay <= lease && !is_cut_short;
        let may_live = is_node_healthy(ctx, holder)
            || (self.policy().lacks_peers && !self.is_long_expired && !may_be_login);
        if *is_overdue && has_exited(ctx, holder) {
            Duration::ZERO
        } else if earns_reprieve && may_live {
            *is_overdue = true;
            self.content.held.max(lease + self.holder_delay)
        } else {
            self.content.held
        }
    }
}

/// The new content unless nothing changes, and the verdict if that takes effect.
pub(crate) type Applied = (Option<Content>, Verdict);

impl Operation {
    const fn step(&self) -> Option<&Step> {
        match &self.action {
            Action::Lock(_, step) | Action::Task(_, step) => Some(step),
            Action::Queue(_) | Action::Revoke { .. } | Action::Remove | Action::Map(..) => None,
        }
    }

    /// Returns whether a delay could end the caller's lease, or keep others waiting.
    pub(crate) fn is_urgent(&self) -> bool {
        // A member that knows no record of the map has no lease on it yet.
        let changes_map =
            |request: &MapRequest| request.intent != MapIntent::Read && request.known.serial != 0;
        matches!(&self.action, Action::Map(request, _) if changes_map(request))
            || matches!(self.step(), Some(Step::Renew(_) | Step::Yield(..) | Step::End(..)))
    }

    /// Returns whether the change still matters after a power cut that has ended all holders.
    pub(crate) const fn must_last(&self) -> bool {
        match &self.action {
            Action::Task(..) | Action::Remove => true,
            // These options make a lock outlast its process.
            Action::Lock(LockRequest { options, .. }, _) => {
                options.at_most.is_some() || !options.at_least.is_zero()
            }
            Action::Queue(_) | Action::Revoke { .. } | Action::Map(..) => false,
        }
    }

    pub(crate) const fn is_renewal(&self) -> bool {
        matches!(self.step(), Some(Step::Renew(_)))
    }

    pub(crate) const fn is_acquisition(&self) -> bool {
        matches!(self.step(), Some(Step::Acquire))
    }

    pub(crate) const fn is_end(&self) -> bool {
        matches!(self.step(), Some(Step::End(..)))
    }

    /// Returns whether the caller asks for new work.
    pub(crate) const fn is_seeking(&self) -> bool {
        matches!(self.step(), Some(Step::Acquire | Step::Withdraw { .. }))
            || matches!(self.action, Action::Queue(_))
    }

    /// Returns whether the caller wants its turn at a lock.
    pub(super) const fn seeks_turn(&self) -> bool {
        matches!(
            self.action,
            Action::Lock(LockRequest { waits: true, is_job: false, .. }, Step::Acquire)
        )
    }

    pub(crate) const fn is_for_job(&self) -> bool {
        matches!(self.action, Action::Lock(LockRequest { is_job: true, .. }, _))
    }

    /// Returns whether the register is that of a task. Includes maps, which are as few and as lasting as tasks.
    pub(crate) const fn is_for_task(&self) -> bool {
        matches!(self.action, Action::Task(..) | Action::Remove | Action::Map(..))
    }

    /// Returns the change of the register, if any, and the verdict.
    ///
    /// # Errors
    /// `not_valid` if a later version has written the register.
    pub(crate) fn apply(&self, ctx: &Context, found: Found<'_>) -> Result<Applied> {
        // The store may have lost the end of this node's earlier hold, so that end is applied
        // first.
        if matches!(self.step(), Some(Step::Acquire))
            && let Some(store) = found.store
            && let Some(end) = store.recent_ends.find(&found.content.value)
            && let (Some(ended), _) = end.apply(ctx, found)?
        {
            let (change, verdict) = self.apply_rules(ctx, Found { content: &ended, ..found })?;
            return Ok((change.or(Some(ended)), verdict));
        }
        self.apply_rules(ctx, found)
    }

    /// Decodes the register, and applies the rules of its kind: lock, task or map.
    fn apply_rules(&self, ctx: &Context, found: Found<'_>) -> Result<Applied> {
        let found = Found { own_delay: found.basis.since(self.submitted), ..found };
        let unreadable = |_| {
            let text = "its record is damaged, or needs a later version of seafoam";
            Error::not_valid(text)
        };
        let lock = || LockEntry::decode(&found.content.value).map_err(unreadable);
        let task = || TaskEntry::decode(&found.content.value).map_err(unreadable);
        let (mut change, verdict) = match &self.action {
            Action::Lock(request, step) => request.apply(ctx, found, step, lock()?),
            Action::Task(request, step) => request.apply(ctx, found, step, task()?),
            Action::Queue(change) => change.apply(ctx, found, lock()?),
            Action::Revoke { key, token } => lock_rules::revoke(ctx, found, *key, *token, lock()?),
            Action::Remove => task_rules::remove(ctx, found, self.caller, task()?),
            Action::Map(request, label) => {
                let stored = StoredMap::decode(&found.content.value).map_err(unreadable)?;
                let (change, reading) = request.apply(ctx, found, label, stored);
                (change, Verdict::Map(Box::new(reading)))
            }
        };
        if let Some(content) = &mut change {
            // A keeper that misses this change must not keep an older value for longer.
            content.kept = content.kept.max(found.content.kept);
            if found.store.is_some() {
                add_span(content);
            }
        }
        Ok((change, verdict))
    }
}

/// Returns the member that has made a call, or `None` if it is not in the member table.
pub(super) fn member_of(ctx: &Context, caller: u64) -> Option<&Member> {
    ctx.members.with_short_id(node_of(caller))
}

/// Returns whether the node of a caller is a healthy member.
pub(super) fn is_node_healthy(ctx: &Context, caller: u64) -> bool {
    ctx.is_healthy(node_of(caller))
}

/// Returns whether the node of a caller is known to be dead or to have left. Returns false for an
/// unknown node, because this one may not have joined yet.
pub(super) fn has_exited(ctx: &Context, caller: u64) -> bool {
    member_of(ctx, caller).is_some_and(|member| !member.is_healthy())
}

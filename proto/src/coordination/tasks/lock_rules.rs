//! How callers and operators change the register of a lock.
//!
//! The entry lists up to [`WAITERS`] waiters, sorted by *rank*: the token of the first hold for
//! which each has waited. A waiter that does not fit keeps its rank, and enters later. A release
//! makes the first waiter the holder for a [`TURN`], in which it must acquire the lock.
//!
//! An operator's release first reads the token, and then marks that hold as revoked. The holder
//! finds the mark at its next renewal or verification, tells its work to stop, and only then
//! shortens the hold.

use std::sync::Arc;
use std::time::Duration;

use super::entry::{
    LOCK_NAME_BYTES, LockEntry, LockState, MEMBER_BYTES, TURN, WAITERS, Waiter, cut,
};
use super::operation::{
    Applied, Found, Grant, Start, Step, StoreState, Verdict, has_exited, is_node_healthy, member_of,
};
use super::span::held_within_span;
use crate::api::task::{LockOptions, LockRecord};
use crate::context::Context;
use crate::coordination::node_of;
use crate::coordination::register::{Content, LINGER};
use crate::wire::ClaimKey;

/// What the caller of a lock wants.
#[derive(Clone, Debug)]
pub(crate) struct LockRequest {
    pub(super) caller: u64,
    pub(super) name: Arc<str>,
    /// How the entry names this node.
    pub(super) member: Arc<str>,
    pub(super) options: LockOptions,
    pub(super) lease: Duration,
    /// Whether it takes a place in the queue if the lock is held.
    pub(super) waits: bool,
    /// The token of the first hold for which it has waited.
    pub(super) rank: Option<u64>,
    /// The lock of a job has no turns, because candidates wait for days and many of them get killed.
    pub(super) is_job: bool,
    /// A lower bound for the token, besides those of the store.
    pub(super) least_token: u64,
}

/// A change that a node makes for a waiter. It neither grants nor ends a hold, so it is safe at any time.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum QueueChange {
    /// Gives the waiter its place, or its turn if the lock is free.
    Enter(Waiter),
    /// Passes on the turn of this caller, which no longer waits.
    Decline(u64),
}

/// The register of a lock while an operation changes it.
#[derive(Clone, PartialEq, Eq)]
struct LockDraft {
    entry: LockEntry,
    held: Duration,
}

impl LockDraft {
    fn content(&self) -> Content {
        Content { value: self.entry.encode(), held: self.held, kept: self.held + LINGER }
    }

    fn is_held_by(&self, caller: u64) -> bool {
        self.entry.holder == caller
            && !matches!(self.entry.state, LockState::Free | LockState::Released)
    }

    /// Returns whether there may be waiters that the entry does not list. They can only poll, and would be
    /// overtaken if the others were told of their turns.
    const fn is_crowded(&self) -> bool {
        self.entry.waiters.len() + 1 >= WAITERS
    }

    /// Ends the hold, and keeps the lock for the first waiter, so that no later caller overtakes it.
    fn pass_on(&mut self, ctx: &Context) {
        let entry = &mut self.entry;
        entry.waiters.retain(|waiter| !has_exited(ctx, waiter.caller));
        if entry.waiters.is_empty() {
            (entry.state, self.held) = (LockState::Free, Duration::ZERO);
        } else {
            entry.holder = entry.waiters.remove(0).caller;
            entry.member = cut(ctx.members.name_of(node_of(entry.holder)), MEMBER_BYTES);
            (entry.state, self.held) = (LockState::Promised, TURN);
        }
    }

    /// Passes the lock on. Returns `PassedTo` if this node must notify the next waiter, and `Over`
    /// if there is none, or if it must find its turn by polling.
    fn hand_over(&mut self, ctx: &Context, found: Found<'_>) -> Verdict {
        // Notified waiters pass the lock on so quickly that they would keep overtaking those that
        // are not listed yet, and can only poll. Such waiters may exist if the entry is crowded,
        // and on Kubernetes, where they poll too slowly to enter between quick turns.
        let polls = self.is_crowded() || found.policy().is_kubernetes;
        self.pass_on(ctx);
        if self.entry.state == LockState::Promised && !polls {
            Verdict::PassedTo(self.entry.holder)
        } else {
            Verdict::Over(None)
        }
    }

    /// Ends the hold of a job. Only its last holder must wait out the new hold time, so that the
    /// waiters go first.
    fn offer_to_waiters(&mut self) {
        self.entry.waiters.clear();
        (self.entry.state, self.held) = (LockState::Released, TURN / 2);
    }

    /// Returns whether a node that waits for a job can ignore the hold time.
    fn is_open_to_job(&self, ctx: &Context) -> bool {
        let LockEntry { holder, state, .. } = self.entry;
        // Jobs have no turns, so a promise excludes nobody. After `offer_to_waiters`, the hold time
        // applies only to the node that has released the job.
        let is_offered = state == LockState::Promised
            || (state == LockState::Released && node_of(holder) != ctx.short_id());
        // Other locks, and tasks, wait for their lease even after a proved exit: a child process can still do their work.
        is_offered || ctx.exited.contains(&node_of(holder))
    }

    /// Corrects the hold time by what this node knows about the holder's process.
    fn review_holder(&mut self, ctx: &Context, found: Found<'_>) {
        let LockEntry { holder, state, .. } = &mut self.entry;
        if state.has_lease() {
            let mut is_overdue = *state == LockState::Overdue;
            self.held = found.lease_left(ctx, *holder, &mut is_overdue);
            *state = if is_overdue { LockState::Overdue } else { LockState::Leased };
        } else if *state == LockState::Promised && has_exited(ctx, *holder) {
            self.held = Duration::ZERO;
        } else if *state == LockState::Revoked && has_exited(ctx, *holder) {
            // It has not yielded the hold, and never will.
            self.held = self.held.min(self.entry.lease.max(ctx.lease()));
        }
    }

    /// Returns the holder's name from the member table, or else from the entry.
    fn holder_name(&self, ctx: &Context) -> Arc<str> {
        let member = member_of(ctx, self.entry.holder);
        let without_host = || self.entry.member.split('@').next().unwrap_or_default().into();
        member.map_or_else(without_host, |member| Arc::clone(&member.identity.name))
    }

    /// Returns the hold as an operator sees it, or `None` if nobody holds the lock.
    fn record(&self, ctx: &Context, key: ClaimKey) -> Option<LockRecord> {
        let entry = &self.entry;
        (!self.held.is_zero() && entry.state != LockState::Promised).then(|| LockRecord {
            name: Arc::clone(&entry.name),
            id: format!("{:032x}", u128::from_be_bytes(key)).into(),
            // The entry has the holder's label, or only the start of a long name.
            holder: Some(self.holder_name(ctx))
                .filter(|name| name.starts_with(&*entry.member))
                .unwrap_or_else(|| Arc::clone(&entry.member)),
            token: entry.token,
            acquired_millis: Some(entry.acquired_millis).filter(|millis| *millis != 0),
            remaining_millis: self.held.as_millis() as u64,
            has_lease: entry.state.has_lease(),
            is_revoked: entry.state == LockState::Revoked,
            waiters: entry.waiters.len() as u32,
        })
    }
}

impl LockRequest {
    /// Applies one step of this caller to the entry of the lock.
    pub(super) fn apply(
        &self,
        ctx: &Context,
        found: Found<'_>,
        step: &Step,
        entry: LockEntry,
    ) -> Applied {
        let before = LockDraft { entry, held: found.content.held };
        let mut lock = before.clone();
        // The store has lost the grant, so the holder writes it again during the recovery.
        if let Some(start) = step.start().filter(|start| found.has_lost(start, lock.entry.token)) {
            self.enter(&mut lock.entry, start.grant.token, start.wall_millis);
        }
        let is_revoked = lock.entry.state == LockState::Revoked;
        // What remains of `at_least`. An operator's release overrides it.
        let minimum = |start: &Start| {
            if is_revoked {
                Duration::ZERO
            } else {
                (start.at + self.options.at_least).since(found.basis)
            }
        };
        let mut verdict = Verdict::Over(None);
        match step {
            Step::Acquire => verdict = self.acquire(ctx, found, &mut lock),
            _ if !lock.is_held_by(self.caller) => lock.entry.dequeue(self.caller),
            // The hold stays until the caller yields it, because this response can be lost.
            Step::Renew(_) | Step::Verify(..) if is_revoked => verdict = Verdict::Revoked,
            Step::Renew(start) => verdict = self.hold(&mut lock, minimum(start)),
            Step::Verify(_, until) => {
                // The store may have lost an extension, or its clock may have jumped.
                let left = until.since(found.basis);
                let ends_too_early = lock.held + self.lease / 5 < left;
                if !found.recovery.is_zero() || ends_too_early {
                    lock.held = left;
                }
                verdict = Verdict::Verified;
            }
            Step::Yield(start, time_to_stop) => lock.held = minimum(start).max(*time_to_stop),
            Step::End(start, ..) if !minimum(start).is_zero() => {
                (lock.entry.state, lock.held) = (LockState::Released, minimum(start));
            }
            Step::End(..) if self.is_job && !lock.entry.waiters.is_empty() => {
                lock.offer_to_waiters();
            }
            Step::End(..) | Step::Withdraw { .. } => verdict = lock.hand_over(ctx, found),
        }
        // A renewal can leave the draft equal, but must still restart the hold time.
        let writes = lock != before || matches!(verdict, Verdict::Held { .. });
        (writes.then(|| lock.content()), verdict)
    }

    /// Grants the lock if it is free or kept for the caller. Otherwise a waiting caller enters the
    /// queue.
    fn acquire(&self, ctx: &Context, found: Found<'_>, lock: &mut LockDraft) -> Verdict {
        if !lock.is_held_by(self.caller) {
            if self.is_job && lock.is_open_to_job(ctx) {
                lock.held = Duration::ZERO;
            } else if self.allows_reprieve(ctx, found, lock.entry.state) {
                lock.review_holder(ctx, found);
            }
        } else if !found.recovery.is_zero() && lock.entry.state != LockState::Promised {
            // The caller has missed this grant, and would never release it. A promised turn is no
            // grant, and stays.
            lock.pass_on(ctx);
        }
        let is_own = lock.is_held_by(self.caller);
        // A lock that seems free may have a holder whose grant the store has lost.
        if !found.recovery.is_zero() && (is_own || lock.held.is_zero()) {
            return Verdict::Recovering(found.recovery);
        }
        // Without peers, nothing shows that the holder of a reprieve is running. If it is not, a
        // `try_lock` that gave up now would skip its work for nothing, so it waits for the end.
        if found.policy().lacks_peers
            && !self.waits
            && lock.entry.state == LockState::Overdue
            && !lock.held.is_zero()
        {
            return Verdict::Recovering(lock.held.max(found.recovery));
        }
        let token = lock.entry.token;
        if self.waits && !is_own {
            lock.entry.enqueue(Waiter { caller: self.caller, rank: self.rank.unwrap_or(token) });
        }
        if lock.held.is_zero() && !is_own && !self.is_job {
            // The hold has expired. Earlier waiters go before this caller, except for a job, which
            // has no turns.
            lock.pass_on(ctx);
        }
        if lock.held.is_zero() || lock.is_held_by(self.caller) {
            let wall_millis = ctx.wall_millis(found.basis);
            self.enter(
                &mut lock.entry,
                found.token_after(token).max(self.least_token),
                wall_millis,
            );
            return self.hold(lock, self.options.at_least);
        }
        self.verdict_if_held(ctx, found, lock)
    }

    /// Returns the verdict for a caller that has found another holder: its place in the queue if it waits.
    fn verdict_if_held(&self, ctx: &Context, found: Found<'_>, lock: &LockDraft) -> Verdict {
        let (holder, token) = (lock.holder_name(ctx), lock.entry.token);
        if !self.waits {
            return Verdict::Over(Some(holder));
        }
        let ahead = lock.entry.waiters.iter().take_while(|waiter| waiter.caller != self.caller);
        let ahead = ahead.count();
        // Only a living holder announces the next turn, and not for a job or a crowded lock. Other
        // waiters must poll often, unless that would burden the API server of Kubernetes.
        let is_notified =
            !self.is_job && !lock.is_crowded() && is_node_healthy(ctx, lock.entry.holder);
        let polls_slowly = is_notified || found.policy().is_kubernetes;
        Verdict::Queued { holder, token, ahead: ahead as u32, polls_slowly }
    }

    /// Returns whether this caller considers a reprieve for the holder of an expired lease.
    fn allows_reprieve(&self, ctx: &Context, found: Found<'_>, state: LockState) -> bool {
        // Without an outage, such an expiry counts as a crash: a job must move before a crash is
        // detected, and a node without peers detects none.
        let assumes_crash = self.is_job || found.policy().lacks_peers;
        // In any other state than `Leased`, no first reprieve is at stake, and the review only
        // corrects the hold time.
        !assumes_crash || state != LockState::Leased || found.follows_outage(ctx)
    }

    const fn state(&self) -> LockState {
        if self.options.at_most.is_some() { LockState::Timed } else { LockState::Leased }
    }

    /// Makes the entry name the caller as its holder.
    fn enter(&self, entry: &mut LockEntry, token: u64, acquired_millis: u64) {
        entry.dequeue(self.caller);
        *entry = LockEntry {
            holder: self.caller,
            token,
            member: Arc::clone(&self.member),
            state: self.state(),
            name: cut(Arc::clone(&self.name), LOCK_NAME_BYTES),
            acquired_millis,
            lease: self.lease,
            waiters: std::mem::take(&mut entry.waiters),
        };
    }

    /// Starts a new hold time for the caller, who is the entry's holder. A lease lasts at least `minimum`.
    fn hold(&self, lock: &mut LockDraft, minimum: Duration) -> Verdict {
        lock.entry.state = self.state();
        lock.held = self.options.at_most.unwrap_or(self.lease.max(minimum));
        Verdict::Held { grant: Grant { token: lock.entry.token, attempt: 1 }, held: lock.held }
    }
}

impl QueueChange {
    /// Applies the change to the entry of the lock.
    pub(super) fn apply(self, ctx: &Context, found: Found<'_>, entry: LockEntry) -> Applied {
        let before = LockDraft { entry, held: found.content.held };
        let mut lock = before.clone();
        let LockEntry { holder, token, state, .. } = lock.entry;
        let verdict = match self {
            Self::Decline(caller) if caller == holder && state == LockState::Promised => {
                lock.hand_over(ctx, found)
            }
            // The last holder has had its turn since it asked. An empty or recovering register may
            // have lost its holder, and must promise no turn.
            Self::Enter(waiter)
                if waiter.caller != holder
                    && state != LockState::Unknown
                    && found.recovery.is_zero() =>
            {
                lock.entry.enqueue(waiter);
                if state == LockState::Free {
                    lock.hand_over(ctx, found)
                } else {
                    let holder = lock.holder_name(ctx);
                    Verdict::Queued { holder, token, ahead: 0, polls_slowly: false }
                }
            }
            Self::Enter(_) | Self::Decline(_) => Verdict::Over(None),
        };
        ((lock != before).then(|| lock.content()), verdict)
    }
}

/// Revokes the hold with this token, or only reads the hold if there is no token. The token keeps a
/// retry of the operation from revoking the next holder.
pub(super) fn revoke(
    ctx: &Context,
    found: Found<'_>,
    key: ClaimKey,
    token: Option<u64>,
    entry: LockEntry,
) -> Applied {
    let mut lock = LockDraft { entry, held: found.content.held };
    lock.review_holder(ctx, found);
    let record = lock.record(ctx, key);
    let Some(mut record) = record.filter(|record| token.is_none_or(|token| token == record.token))
    else {
        return (None, Verdict::Over(None));
    };
    if token.is_none() {
        return (None, Verdict::Inspected(Box::new(record)));
    }
    if lock.entry.state == LockState::Released {
        // Only the minimum hold time remains, and no work has to stop.
        lock.pass_on(ctx);
        return (Some(lock.content()), Verdict::Over(None));
    }
    // A living holder shortens the hold itself, once it has told its work to stop. Any other has a lease in which
    // to read the register.
    if !is_node_healthy(ctx, lock.entry.holder) {
        lock.held = lock.held.min(lock.entry.lease.max(ctx.lease()));
    }
    lock.entry.state = LockState::Revoked;
    (record.is_revoked, record.remaining_millis) = (true, lock.held.as_millis() as u64);
    (Some(lock.content()), Verdict::Inspected(Box::new(record)))
}

/// Returns what a register records about its lock, or `None` if it is free or not that of a lock.
pub(crate) fn lock_record(ctx: &Context, key: ClaimKey, content: &Content) -> Option<LockRecord> {
    LockDraft { entry: LockEntry::decode(&content.value).ok()?, held: held_within_span(content) }
        .record(ctx, key)
}

/// Returns whether a value is that of a lock which is kept for a waiter.
pub(crate) fn is_promised(value: &[u8]) -> bool {
    LockEntry::decode(value).is_ok_and(|entry| entry.state == LockState::Promised)
}

/// Returns whether a value is that of a lock whose holder is due a reprieve when its lease has expired.
pub(crate) fn awaits_holder(ctx: &Context, store: &StoreState, value: &[u8]) -> bool {
    leaseholder(value).is_some_and(|holder| {
        is_node_healthy(ctx, holder) || (store.policy.lacks_peers && store.follows_outage)
    })
}

/// Returns the holder if a value is that of a lock with a lease that has had no reprieve.
pub(crate) fn leaseholder(value: &[u8]) -> Option<u64> {
    let entry = LockEntry::decode(value).ok()?;
    (entry.state == LockState::Leased).then_some(entry.holder)
}

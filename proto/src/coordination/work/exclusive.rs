//! The exclusive work of this node in one group: which of the application's keys it may work on. The rules
//! are in [`assignment`](super::assignment).

use std::sync::Arc;

use super::assignment::{Ask, Assignment, Change, KeySet, Offer, hash_of};
use super::key_lists::KeyLists;
use super::permit::PermitRenewal;
use super::watchdog::Watchdog;
use crate::api::event::GroupEvent;
use crate::context::Context;
use crate::coordination::times::PermitTimes;
use crate::time::Time;

/// Warns that the work in a group that this node leaves has outlasted `work_timeout_millis`.
pub(super) fn warn_of_kept_keys(ctx: &mut Context, group: &str) {
    ctx.warn(format!(
        "the work on the keys of the group {group:?} is still running: this node keeps them until `work` \
         returns, the application replies to the event that removes them, or the process exits"
    ));
}

/// Keys that this node got together, under one version.
pub(super) struct KeyGrant {
    keys: KeySet,
    pub(super) version: u64,
    pub(super) since: Time,
}

/// The exclusive work of one group.
pub(super) struct Exclusive {
    /// The keys of the application and their hashes, sorted by key.
    pub(super) keys: Vec<(Arc<str>, u32)>,
    pub(super) lists: KeyLists,
    /// The weight of the application; 0 after it has ended its work.
    pub(super) weight: u8,
    /// Whether the application has not ended its work. With the weight 0, it then waits for another weight.
    pub(super) is_wanted: bool,
    /// Keys that other workers list and this one does not.
    pub(super) declined: KeySet,
    pub(super) permit: PermitRenewal,
    grants: Vec<KeyGrant>,
    pub(super) watchdog: Watchdog,
    /// Since when the application has counted as hanging.
    pub(super) hangs_since: Option<Time>,
    /// Until when a leave waits for keys that the application is still stopping.
    pub(super) stop_deadline: Option<Time>,
    /// Whether the application was stopping work already when this node began to leave.
    was_stopping: bool,
}

impl Exclusive {
    pub(super) fn new(now: Time, permit: PermitRenewal) -> Self {
        let mut watchdog = Watchdog::new(now);
        permit.worker.unconfirmed().for_each(|id| watchdog.expect(now, id));
        Self {
            keys: Vec::new(),
            lists: KeyLists::default(),
            weight: 0,
            is_wanted: false,
            declined: KeySet::default(),
            permit,
            grants: Vec::new(),
            watchdog,
            hangs_since: None,
            stop_deadline: None,
            was_stopping: false,
        }
    }

    /// Replaces the list of keys, which must be sorted. The application gets those of its new keys for which
    /// this node has a permit.
    pub(super) fn set_keys(
        &mut self,
        now: Time,
        keys: Vec<Arc<str>>,
        id: u64,
    ) -> Option<GroupEvent> {
        let lists = KeyLists::new(keys.iter().map(|key| &**key));
        let earlier = std::mem::replace(&mut self.lists, lists);
        self.lists.replace(earlier);
        let keys = keys.into_iter().map(|key| (Arc::clone(&key), hash_of(&key))).collect();
        let before = std::mem::replace(&mut self.keys, keys);
        let held = self.permit.worker.keys();
        let held_only_in =
            |one: &[(Arc<str>, u32)], other: &[(Arc<str>, u32)]| -> (Vec<_>, Vec<_>) {
                let keys = one.iter().filter(|(_, hash)| held.contains(*hash));
                keys.filter(|key| other.binary_search(key).is_err()).cloned().unzip()
            };
        let (added, _) = held_only_in(&self.keys, &before);
        let (removed, hashes) = held_only_in(&before, &self.keys);
        // The permit still covers dropped keys, but their slots can move before the application has stopped.
        self.permit.worker.stop(KeySet::of_keys(hashes).rounded_up(), id);
        self.event(now, id, added.into(), removed.into())
    }

    /// Takes all keys from the application. Returns the event that reports that, or `None` if it has none.
    pub(super) fn release(&mut self, now: Time, id: u64) -> Option<GroupEvent> {
        let change = self.permit.worker.release(id);
        self.apply(now, &change, id)
    }

    /// Takes all keys from the application if its permit has expired.
    pub(super) fn expire(&mut self, now: Time, id: u64) -> Option<GroupEvent> {
        let change = self.permit.worker.expire(now, id)?;
        self.apply(now, &change, id)
    }

    /// Takes no new keys, because this node leaves.
    pub(super) fn leave(&mut self, ctx: &Context, now: Time) {
        (self.weight, self.is_wanted) = (0, false);
        self.was_stopping = !self.permit.worker.has_stopped();
        self.stop_deadline = Some(ctx.work_deadline(now));
    }

    /// Returns whether this node leaves, and waits for the application to stop its work.
    pub(super) fn is_stopping(&self) -> bool {
        self.stop_deadline.is_some() && !self.permit.worker.has_stopped()
    }

    /// Ends the wait of a leave at its deadline. The keys stay with this node.
    pub(super) fn check_stop_deadline(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group: &str,
        can_confirm: bool,
    ) {
        if self.is_stopping() && self.stop_deadline.is_some_and(|deadline| deadline <= now) {
            self.stop_deadline = None;
            if can_confirm {
                warn_of_kept_keys(ctx, group);
            }
        }
    }

    /// Stops waiting for a confirmation that cannot come. With `has_stopped`, the keys that the leave
    /// has removed move immediately. Otherwise they move when the permit expires.
    pub(super) fn end_wait(&mut self, has_stopped: bool) {
        let was_leaving = self.stop_deadline.take().is_some();
        // `has_stopped` covers only the keys that the leave has removed, not work that was stopping before.
        if was_leaving && has_stopped && !self.was_stopping {
            self.permit.worker.stopped_all();
        }
    }

    /// Returns whether the application wants keys and can work on them.
    pub(super) const fn is_ready(&self) -> bool {
        self.weight > 0 && self.hangs_since.is_none()
    }

    /// Returns the grant under which the application may work on a key at this moment.
    pub(super) fn grant_of(&self, now: Time, hash: u32) -> Option<&KeyGrant> {
        let grant = self.grants.iter().find(|grant| grant.keys.contains(hash));
        grant.filter(|_| self.permit.worker.may_work(now, hash))
    }

    /// Returns the number for writes about a key, or `None` if the application must not work on it.
    pub(super) fn fence(&self, now: Time, key: &str) -> Option<u64> {
        let place = self.keys.binary_search_by(|(listed, _)| (**listed).cmp(key)).ok()?;
        self.grant_of(now, self.keys.get(place)?.1).map(|grant| grant.version)
    }

    /// Returns the request for the leader of `term`. `is_paused` is whether the application has failed.
    pub(super) fn ask(
        &mut self,
        ctx: &mut Context,
        now: Time,
        term: Option<u64>,
        is_paused: bool,
    ) -> Option<Ask> {
        let weight = if self.is_ready() && !is_paused { self.weight } else { 0 };
        let offer = Offer { weight, declined: self.declined.clone(), ..Offer::default() };
        self.permit.ask(ctx, now, term, offer)
    }

    /// Handles a response of the leader. `is_paused` is whether the application has failed.
    pub(super) fn on_answer(
        &mut self,
        ctx: &mut Context,
        now: Time,
        answer: &Assignment,
        is_paused: bool,
    ) -> Option<GroupEvent> {
        let id = ctx.next_token();
        let change = self.permit.on_answer(ctx, now, answer, id)?;
        if self.is_ready() && !is_paused {
            return self.apply(now, &change, id);
        }
        // A late response to an earlier request. The application has no keys, and does not learn of these.
        self.permit.worker.release(id);
        self.permit.worker.stopped(id);
        None
    }

    /// Handles the application's confirmation of the event with this id, and reports it to the leader.
    pub(super) fn stopped(&mut self, ctx: &mut Context, now: Time, id: u64) {
        self.watchdog.confirm(now, id);
        self.permit.stopped(ctx, now, id);
    }

    /// Decides whether the application hangs. Returns whether that has changed.
    ///
    /// An application that hangs keeps the keys that it is stopping, because their work may be running.
    /// Only if it cannot confirm anything, it has the same time as after the end of a permit.
    pub(super) fn check_application(
        &mut self,
        ctx: &mut Context,
        now: Time,
        group: &str,
        can_confirm: bool,
    ) -> bool {
        for id in self.permit.left_work.expired(now) {
            self.stopped(ctx, now, id);
        }
        let timeout = ctx.work_timeout();
        let Some(since) = self.hangs_since else {
            let Some(complaint) = self.watchdog.complaint(now, timeout) else { return false };
            ctx.warn(format!(
                "this program {complaint} in the group {group:?} for {} s (work_timeout_millis): \
                 it must give up its keys, and gets none until it does",
                timeout.as_secs_f32()
            ));
            self.hangs_since = Some(now);
            return true;
        };
        // The last permit may be from a leader with another lease. The longer of the two times applies.
        let own_stop_time = PermitTimes::of(ctx, self.permit.has_arbiter).stop_time();
        let stop_time = self.permit.grace().max(own_stop_time);
        if self.watchdog.is_satisfied() {
            ctx.info(format!("this program works in the group {group:?} again"));
            self.hangs_since = None;
        } else if !can_confirm && !self.permit.left_work.is_kept() && now >= since + stop_time {
            self.permit.worker.stopped_all();
        }
        self.hangs_since.is_none()
    }

    /// Updates the grants after a change. Returns the event that reports it, or `None` if it affects no
    /// listed key.
    fn apply(&mut self, now: Time, change: &Change, id: u64) -> Option<GroupEvent> {
        self.grants.iter_mut().for_each(|grant| grant.keys = grant.keys.without(&change.removed));
        let version = self.permit.worker.version();
        self.grants.push(KeyGrant { keys: change.added.clone(), version, since: now });
        self.grants.retain(|grant| !grant.keys.is_empty());
        let keys_in = |set: &KeySet| {
            let keys = self.keys.iter().filter(|(_, hash)| set.contains(*hash));
            keys.map(|(key, _)| Arc::clone(key)).collect()
        };
        self.event(now, id, keys_in(&change.added), keys_in(&change.removed))
    }

    /// Returns the event about these keys, or `None` if there are none. The watchdog expects a confirmation
    /// of removed keys.
    fn event(
        &mut self,
        now: Time,
        id: u64,
        added: Arc<[Arc<str>]>,
        removed: Arc<[Arc<str>]>,
    ) -> Option<GroupEvent> {
        if removed.is_empty() {
            self.permit.worker.stopped(id); // the application has nothing to stop
        } else {
            self.watchdog.expect(now, id);
        }
        let is_change = !added.is_empty() || !removed.is_empty();
        is_change.then_some(GroupEvent::Work { id, added, removed })
    }
}

//! This node's part in the work of one group, whichever way the keys are shared.

use std::sync::Arc;

use super::exclusive::Exclusive;
use super::failures::Failures;
use super::key_lists::KeyLists;
use super::mixed_sharing::Yielding;
use super::owner::LastPlacement;
use super::sharing::{Moves, Sharing, WORK_DELAY};
use super::watchdog::Watchdog;
use crate::api::event::GroupEvent;
use crate::context::Context;
use crate::ids::{GroupId, Ticket};
use crate::membership::members::MemberId;
use crate::membership::roles::{GroupMember, Role};
use crate::messaging::groups::{GroupSharing, KeyListRequest};
use crate::output::Notice;
use crate::time::Time;
use crate::timers::MessagingTimer;

/// Who reads the events of a group, and can therefore confirm that work has stopped.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reader {
    /// The application has never looked for events. It can only have learned of its keys from their tokens.
    NotYet,
    Present,
    /// The driver has reported that nothing reads them any more.
    Gone,
}

pub(crate) struct GroupKeys {
    pub(super) id: GroupId,
    pub(super) name: Arc<str>,
    /// The weight of this node in the group. It is 0 once the node leaves.
    pub(super) weight: u8,
    pub(super) last_placement: LastPlacement,
    pub(super) sharing: Option<Sharing>,
    /// Watches the application while it can own keys. Exclusive work has a watchdog of its own.
    pub(super) watchdog: Watchdog,
    /// Whether that watchdog has found the application hanging.
    pub(super) has_missed_probe: bool,
    pub(super) yielding: Option<Yielding>,
    pub(super) exclusive: Option<Exclusive>,
    /// The lists of the workers, while this node has none of its own.
    observed_lists: KeyLists,
    pub(super) failures: Failures,
    pub(super) reader: Reader,
    /// Whether this node leaves the group.
    pub(super) is_leaving: bool,
}

impl GroupKeys {
    pub(super) fn new(id: GroupId, name: Arc<str>) -> Self {
        let (sharing, yielding, exclusive, failures) = (None, None, None, Failures::default());
        let reader = Reader::NotYet;
        Self {
            id,
            name,
            weight: 1,
            last_placement: LastPlacement::default(),
            sharing,
            watchdog: Watchdog::new(Time::ZERO),
            has_missed_probe: false,
            yielding,
            exclusive,
            observed_lists: KeyLists::default(),
            failures,
            reader,
            is_leaving: false,
        }
    }

    pub(super) fn can_confirm(&self) -> bool {
        self.reader == Reader::Present
    }

    /// Returns whether work on exclusive keys may be running, whose end the application can confirm.
    pub(super) fn has_kept_keys(&self) -> bool {
        self.exclusive.as_ref().is_some_and(|work| {
            let worker = &work.permit.worker;
            let has_work = !worker.keys().is_empty() || !worker.has_stopped();
            (has_work && self.can_confirm()) || work.permit.left_work.is_kept()
        })
    }

    /// Returns what other members must know about this node's work.
    pub(crate) fn role(&self) -> Role {
        // An exclusive worker that takes no keys publishes no list, or others would decline keys in its
        // favour.
        let is_idle = |work: &Exclusive| !work.is_ready() || self.failures.is_paused();
        let lists = self.lists().filter(|_| !self.exclusive.as_ref().is_some_and(is_idle));
        let weight = self.own_weight();
        // A published weight means `share`, so exclusive work has a flag instead.
        let is_exclusive = weight == 0 && self.exclusive.is_some();
        let works = weight > 0 && self.sharing.as_ref().is_some_and(|sharing| sharing.has_begun);
        let is_reader = weight == 0 && !is_exclusive && !(self.hangs() && self.lists_shared_keys());
        let reader_weight = if self.hangs() { 0 } else { self.weight };
        Role {
            weight,
            reader_weight: Some(reader_weight).filter(|weight| is_reader && *weight != 1),
            has_begun: works || self.hangs(),
            is_exclusive,
            list: lists.filter(|_| weight > 0 || is_exclusive).map(KeyLists::digest),
            ..Role::default()
        }
    }

    /// The weight with which the application takes part in `share` at the moment.
    pub(super) fn own_weight(&self) -> u8 {
        if self.failures.is_paused() || self.hangs() || self.yielding == Some(Yielding::Stopped) {
            0
        } else {
            self.sharing_weight()
        }
    }

    /// Returns whether the application has a list of keys for `share`.
    pub(super) fn lists_shared_keys(&self) -> bool {
        self.sharing.as_ref().is_some_and(|sharing| !sharing.lists.hashes().is_empty())
    }

    /// The weight with which the application wants to take part in `share`, or 0.
    pub(super) fn sharing_weight(&self) -> u8 {
        if self.lists_shared_keys() { self.weight } else { 0 }
    }

    /// What this node knows of the lists, if it shares work in either way.
    pub(super) fn lists(&self) -> Option<&KeyLists> {
        let exclusive = self.exclusive.as_ref().map(|work| &work.lists);
        exclusive.or(self.sharing.as_ref().map(|sharing| &sharing.lists))
    }

    /// What this node knows of the lists, even if it shares no work.
    pub(super) fn known_lists(&self) -> &KeyLists {
        self.lists().unwrap_or(&self.observed_lists)
    }

    pub(super) fn known_lists_mut(&mut self) -> &mut KeyLists {
        let exclusive = self.exclusive.as_mut().map(|work| &mut work.lists);
        let own = exclusive.or(self.sharing.as_mut().map(|sharing| &mut sharing.lists));
        own.unwrap_or(&mut self.observed_lists)
    }

    /// Reports to the application which keys it has got and lost.
    pub(super) fn report(&mut self, ctx: &mut Context, event: Option<GroupEvent>) {
        if let Some(event @ GroupEvent::Work { id, .. }) = event {
            self.failures.add_event(id);
            ctx.notices.push_back(Notice::Group { group: self.id.0, event });
        }
    }

    /// Reports changes of the keys of `share`, if there are any. Returns the id of the event.
    pub(super) fn report_moves(
        &mut self,
        ctx: &mut Context,
        Moves { gained, lost }: Moves,
    ) -> Option<u64> {
        if gained.is_empty() && lost.is_empty() {
            return None;
        }
        let id = ctx.next_token();
        self.report(ctx, Some(GroupEvent::Work { id, added: gained.into(), removed: lost.into() }));
        Some(id)
    }

    /// Takes the keys of `share` from the application. Returns the id of the event, if it had any.
    pub(super) fn take_shared_keys(&mut self, ctx: &mut Context) -> Option<u64> {
        let lost = self.sharing.as_mut()?.release();
        self.report_moves(ctx, Moves { gained: Vec::new(), lost })
    }

    /// Takes all keys from the application, and publishes that it has none.
    pub(super) fn take_keys(&mut self, ctx: &mut Context, now: Time) {
        ctx.timers.arm(now, MessagingTimer::GroupEntries);
        if let Some(work) = &mut self.exclusive {
            let event = work.release(now, ctx.next_token());
            work.permit.hurry(ctx, now);
            self.report(ctx, event);
        }
        self.take_shared_keys(ctx);
    }
}

impl GroupSharing for GroupKeys {
    fn stop(&mut self, ctx: &mut Context, now: Time) {
        self.weight = 0;
        // A second call must not extend the deadline for stopping.
        let was_leaving = std::mem::replace(&mut self.is_leaving, true);
        if !was_leaving && let Some(work) = &mut self.exclusive {
            work.leave(ctx, now);
        }
        self.take_keys(ctx, now);
    }

    fn is_stopping(&self) -> bool {
        self.exclusive.as_ref().is_some_and(Exclusive::is_stopping)
    }

    fn check_stop_deadline(&mut self, ctx: &mut Context, now: Time) {
        let can_confirm = self.can_confirm();
        if let Some(work) = &mut self.exclusive {
            work.check_stop_deadline(ctx, now, &self.name, can_confirm);
        }
    }

    fn end_wait(&mut self, has_stopped: bool) {
        self.reader = Reader::Gone;
        self.exclusive.iter_mut().for_each(|work| work.end_wait(has_stopped));
    }

    fn key_list(&self) -> Option<Arc<[u8]>> {
        self.lists().map(KeyLists::to_bytes)
    }

    fn awaits_key_list(&self, ticket: Ticket) -> bool {
        self.known_lists().awaits(ticket) || self.observed_lists.awaits(ticket)
    }

    fn on_key_list(
        &mut self,
        ctx: &mut Context,
        now: Time,
        members: &[GroupMember],
        sender: MemberId,
        list: Option<&[u8]>,
    ) -> Vec<KeyListRequest> {
        // The application may have begun to share since the request.
        self.observed_lists.forget(sender);
        if !self.known_lists_mut().on_response(sender, list) {
            return Vec::new();
        }
        self.schedule_division(ctx, now, members, WORK_DELAY);
        self.compare_lists(ctx, now, members)
    }

    fn on_role_changed(
        &mut self,
        ctx: &mut Context,
        now: Time,
        members: &[GroupMember],
        id: MemberId,
        before: Role,
        after: Role,
    ) -> Vec<KeyListRequest> {
        self.yield_to_exclusive_work(ctx, now, members);
        self.note_sharer(ctx, now, id, before, after);
        self.note_worker(ctx, now, members, before, after);
        if after.list.is_none() {
            self.observed_lists.forget(id);
            self.known_lists_mut().forget(id);
        }
        self.compare_lists(ctx, now, members)
    }
}

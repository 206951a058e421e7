//! This node as a worker of a group: the calls of the application, the timers, the changes of other members
//! and the responses of the leader.

use std::sync::Arc;

use super::assignment::{Ask, Assignment};
use super::departures::EndedWork;
use super::exclusive::Exclusive;
use super::group::{GroupKeys, Reader};
use super::sharing::{Moves, Sharing, checked_keys, shares_otherwise};
use super::weight::check_weight;
use crate::api::error::Result;
use crate::context::Context;
use crate::membership::roles::GroupMember;
use crate::messaging::groups::KeyListRequest;
use crate::output::Notice;
use crate::time::Time;
use crate::timers::{CoordinationTimer, MessagingTimer};

impl GroupKeys {
    /// Shares keys with the other members that do so. An empty list ends this. Without a `weight`, this node
    /// keeps its own. The caller publishes the roles afterwards.
    ///
    /// # Errors
    /// `invalid_config` for a key or a weight that is not accepted; `conflict` if the group shares keys in the
    /// other way.
    pub(crate) fn share(
        &mut self,
        ctx: &mut Context,
        now: Time,
        members: &[GroupMember],
        keys: Vec<Arc<str>>,
        weight: Option<u8>,
    ) -> Result<Vec<KeyListRequest>> {
        weight.map_or(Ok(()), check_weight)?;
        if self.exclusive.is_some() && !keys.is_empty() {
            return Err(shares_otherwise(&self.name));
        }
        let mut sharing = Sharing::new(keys)?;
        if let Some(weight) = weight {
            self.set_weight(ctx, now, members, weight);
        }
        let was_sharing = self.sharing_weight() > 0;
        let lost = self.sharing.take().map(|before| sharing.replace(before)).unwrap_or_default();
        self.sharing = Some(sharing);
        self.report_moves(ctx, Moves { gained: Vec::new(), lost });
        self.update_sharing(ctx, now, members, was_sharing);
        Ok(self.compare_lists(ctx, now, members))
    }

    /// Implements [`Work::share_exclusively`](super::Work::share_exclusively) for this group.
    pub(super) fn share_exclusively(
        &mut self,
        ctx: &mut Context,
        now: Time,
        departures: &mut EndedWork,
        members: &[GroupMember],
        keys: Vec<Arc<str>>,
        weight: Option<u8>,
    ) -> Result<Vec<KeyListRequest>> {
        weight.map_or(Ok(()), check_weight)?;
        if self.lists_shared_keys() && !keys.is_empty() {
            return Err(shares_otherwise(&self.name));
        }
        let (keys, is_first) = (checked_keys(keys)?, self.exclusive.is_none());
        if let Some(weight) = weight {
            self.set_weight(ctx, now, members, weight);
        }
        // An empty list has nothing to end before the first keys. A node that leaves must not take keys
        // again.
        if (keys.is_empty() && is_first) || self.is_leaving {
            return Ok(Vec::new());
        }
        let work = self.exclusive.get_or_insert_with(|| {
            Exclusive::new(now, departures.resume(ctx, now, &self.name, self.id.0))
        });
        work.is_wanted = !keys.is_empty();
        if work.is_wanted {
            let event = work.set_keys(now, keys, ctx.next_token());
            self.report(ctx, event);
        }
        self.update_offer(ctx, now);
        if is_first && let Some(sharer) = members.iter().find(|member| member.role.weight > 0) {
            self.warn_of_sharer(ctx, sharer.id);
        }
        Ok(self.compare_lists(ctx, now, members))
    }

    /// Divides the keys of `share` among the present workers.
    pub(crate) fn division_timer(&mut self, ctx: &mut Context, now: Time, members: &[GroupMember]) {
        self.yield_to_exclusive_work(ctx, now, members);
        if self.yielding.is_none() {
            self.divide(ctx, now, members);
        }
    }

    /// Returns the number for writes about a key, or `None` if the application must not work on it at this
    /// moment.
    pub(crate) fn fence(&self, now: Time, key: &str) -> Option<u64> {
        self.exclusive.as_ref()?.fence(now, key)
    }

    pub(crate) fn has_permit(&self, now: Time) -> bool {
        self.exclusive.as_ref().is_some_and(|work| now < work.permit.worker.until())
    }

    /// Notes that the application has polled for events. Returns whether it was the first time.
    pub(crate) fn on_poll(&mut self, now: Time) -> bool {
        let is_first = self.reader == Reader::NotYet;
        if is_first {
            self.reader = Reader::Present;
        }
        self.on_sign_of_life(now);
        is_first
    }

    /// Notes that the application has polled for events, or asked for the token of a key.
    pub(crate) fn on_sign_of_life(&mut self, now: Time) {
        self.watchdog.on_sign_of_life(now);
        self.exclusive.iter_mut().for_each(|work| work.watchdog.on_sign_of_life(now));
    }

    /// Ends the work of an expired permit, and returns the request for the leader of `term`.
    pub(super) fn ask(
        &mut self,
        ctx: &mut Context,
        now: Time,
        departures: &mut EndedWork,
        term: Option<u64>,
    ) -> Option<Ask> {
        self.expire(ctx, now);
        self.check_application(ctx, now);
        let work = self.exclusive.as_mut()?;
        // The application has ended its work and stopped it. A departure sends the remaining requests.
        if !work.is_wanted && work.permit.worker.has_stopped() {
            self.give_back(ctx, now, departures);
            return None;
        }
        work.ask(ctx, now, term, self.failures.is_paused())
    }

    /// Handles a response of the leader, and reports the changed keys to the application.
    pub(super) fn on_assignment(&mut self, ctx: &mut Context, now: Time, assignment: &Assignment) {
        self.expire(ctx, now); // a paused process reads datagrams before its timers run
        let is_paused = self.failures.is_paused();
        let event = self
            .exclusive
            .as_mut()
            .and_then(|work| work.on_answer(ctx, now, assignment, is_paused));
        self.report(ctx, event);
    }

    /// Takes all keys from the application if the permit has expired.
    fn expire(&mut self, ctx: &mut Context, now: Time) {
        let event = self.exclusive.as_mut().and_then(|work| work.expire(now, ctx.next_token()));
        self.report(ctx, event);
    }

    /// Requests a sign of life from the application, and tells it to stop all work if it hangs.
    fn check_application(&mut self, ctx: &mut Context, now: Time) {
        let can_confirm = self.can_confirm();
        let Some(work) = &mut self.exclusive else { return };
        if work.check_application(ctx, now, &self.name, can_confirm) {
            self.take_keys(ctx, now);
        } else if work.watchdog.probe(now, ctx.work_timeout()) {
            ctx.notices.push_back(Notice::GroupProbe { group: self.id.0 });
        }
    }

    /// Ends the exclusive work. A departure continues to report to the leader until that has the permit
    /// back.
    pub(super) fn give_back(&mut self, ctx: &mut Context, now: Time, departures: &mut EndedWork) {
        if let Some(Exclusive { mut permit, stop_deadline, .. }) = self.exclusive.take() {
            permit.left_work.add(self.id, permit.worker.unconfirmed());
            if !self.can_confirm() {
                permit.abandon(self.id);
            }
            departures.add(ctx, now, Arc::clone(&self.name), permit, stop_deadline);
            ctx.timers.arm(now, MessagingTimer::GroupEntries);
        }
    }

    /// Handles the application's confirmation that it has stopped working on the keys of an event.
    pub(super) fn on_stopped(&mut self, ctx: &mut Context, now: Time, event: u64) {
        self.exclusive.iter_mut().for_each(|work| work.stopped(ctx, now, event));
        self.on_yielded(ctx, now, event);
    }

    /// Takes all keys from an application that cannot do its work. It takes part again after a pause.
    pub(super) fn on_failure(&mut self, ctx: &mut Context, now: Time, reason: &str) {
        let Some(pause) = self.failures.pause(now) else { return };
        ctx.warn(format!(
            "this program could not do its work in the group {:?}, so other members get its keys for \
             the next {} s: {reason}",
            self.name,
            pause.as_secs()
        ));
        ctx.timers.arm(now + pause, CoordinationTimer::GroupPause(self.id));
        self.take_keys(ctx, now);
    }

    /// Ends the pause after a failure.
    pub(crate) fn pause_timer(&mut self, ctx: &mut Context, now: Time, members: &[GroupMember]) {
        self.failures.resume();
        if let Some(work) = &mut self.exclusive {
            work.permit.hurry(ctx, now);
            ctx.timers.arm(now, MessagingTimer::GroupEntries);
        }
        self.begin_sharing(ctx, now, members);
    }
}

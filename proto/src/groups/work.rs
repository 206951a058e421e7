//! The end of a program's work on shared keys, of both kinds.

use crate::context::Context;
use crate::groups::Groups;
use crate::groups::exclusive::Exclusive;
use crate::time::Time;
use crate::timers::Timer;

impl Groups {
    /// Ends the work of the program in a group, before this node leaves it. If the program has keys, an
    /// event takes all of them away.
    pub(crate) fn stop_work(&mut self, ctx: &mut Context, now: Time, group_id: u64) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        group.weight = 0;
        if let Some(work) = group.exclusive.as_mut().filter(|_| group.leaving.is_none()) {
            work.leave(ctx, now);
        }
        self.take_keys(ctx, now, group_id);
    }

    /// Takes all keys of a group from the program, and publishes that it has none.
    pub(super) fn take_keys(&mut self, ctx: &mut Context, now: Time, group_id: u64) {
        let Some(group) = self.joined.get_mut(&group_id) else { return };
        ctx.timers.arm(now, Timer::GroupEntries);
        if let Some(work) = &mut group.exclusive {
            let event = work.release(now, ctx.next_token());
            work.permit.hurry(ctx, now);
            event.into_iter().for_each(|event| group.report_work(ctx, group_id, event));
        }
        if let Some(sharing) = &mut group.sharing {
            let lost = sharing.release();
            group.tell_work(ctx, group_id, (Vec::new(), lost));
        }
    }

    /// Returns whether the application may still be working on exclusive keys after
    /// [`stop_work`](Self::stop_work): until it confirms the event, or for `work_timeout_millis`.
    pub(crate) fn is_working(&self, group: u64) -> bool {
        let work = self.joined.get(&group).and_then(|group| group.exclusive.as_ref());
        work.is_some_and(Exclusive::is_stopping)
    }

    /// Returns whether the application may still be working on the keys of any group that it has left.
    pub(crate) fn is_any_working(&self, now: Time) -> bool {
        self.joined.keys().any(|id| self.is_working(*id)) || self.departures.is_stopping(now)
    }

    /// Stops waiting for the application's work in a group that it leaves, because nothing reads the
    /// events. `has_stopped` does not count if the application has read since the leave: it has then
    /// seen the removal of its keys without confirming it.
    pub(crate) fn end_work_wait(&mut self, id: u64, has_stopped: bool) {
        let Some(group) = self.joined.get_mut(&id) else { return };
        let has_read = group.leaving.as_ref().is_some_and(|it| it.has_read(group.reads));
        if let Some(work) = &mut group.exclusive {
            work.end_wait(has_stopped && !has_read);
        }
    }

    /// Ends the wait for an application that has never read an event of a group that it leaves.
    pub(crate) fn skip_missing_reader(&mut self, id: u64) {
        if self.joined.get(&id).is_some_and(|group| group.reads == 0) {
            self.end_work_wait(id, true);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use super::*;
    use crate::api::event::GroupEvent;
    use crate::groups::assignment::{Ask, Assignment, KeySet, SLOTS, hash_of};
    use crate::groups::work_wire::WorkResponse;
    use crate::output::Notice;

    const PERMIT: Duration = Duration::from_secs(6);

    /// The last event about work: its id, and the numbers of added and removed keys.
    fn last_work(ctx: &Context) -> Option<(u64, usize, usize)> {
        ctx.notices.iter().rev().find_map(|notice| {
            let Notice::Group { event: GroupEvent::Work { id, added, removed }, .. } = notice
            else {
                return None;
            };
            Some((*id, added.len(), removed.len()))
        })
    }

    fn keys() -> Vec<Arc<str>> {
        (0..9).map(|number| format!("job {number}").into()).collect()
    }

    /// A node whose program works on nine keys exclusively, with a permit until 7 s.
    fn working() -> (Context, Groups, u64) {
        let (mut ctx, mut groups) = (Context::for_test(&[]), Groups::default());
        let group =
            groups.join(&mut ctx, "jobs", crate::groups::Role::Reader).expect("a valid name");
        let start = Time(500_000);
        let shared = groups.share_exclusively(&mut ctx, start, group, (keys(), 1));
        shared.expect("valid keys");
        tell(&mut ctx, &mut groups, group, Time(1_000_000), 7);
        assert_eq!(last_work(&ctx).map(|(_, added, removed)| (added, removed)), Some((9, 0)));
        (ctx, groups, group)
    }

    fn ask(ctx: &mut Context, groups: &mut Groups, group: u64, now: Time) -> Ask {
        groups.lease_timer(ctx, now, group, Some(1)).expect("a question").1
    }

    /// The node asks, and the leader gives it all slots.
    fn tell(ctx: &mut Context, groups: &mut Groups, group: u64, sent: Time, version: u64) {
        ask(ctx, groups, group, sent);
        let answer = Assignment { sent, permit: PERMIT, version, keys: KeySet::of_slots(0..SLOTS) };
        groups.on_assignment(
            ctx,
            sent,
            "jobs",
            &WorkResponse { assignment: answer, needs_lease: false },
        );
    }

    /// Lets the node give its permit back, and returns the first question about that.
    fn last_question(ctx: &mut Context, groups: &mut Groups, group: u64, now: Time) -> Ask {
        groups.end_exclusive_work(ctx, now, Some(group));
        let departure = ctx.token;
        ask(ctx, groups, departure, now)
    }

    #[test]
    fn a_node_that_leaves_works_until_its_program_confirms_the_end() {
        let (mut ctx, mut groups, group) = working();
        let now = Time(2_000_000);
        assert!(!groups.is_working(group), "nobody has stopped the work");
        groups.stop_work(&mut ctx, now, group);
        let (id, added, removed) = last_work(&ctx).expect("an event");
        assert_eq!((added, removed), (0, 9));
        assert!(groups.is_working(group));
        let before = ctx.notices.len();
        tell(&mut ctx, &mut groups, group, now, 8);
        assert_eq!(ctx.notices.len(), before, "a late answer brings no new keys");
        assert_eq!(groups.fence(now, group, "job 1"), None);
        assert!(groups.is_working(group));
        groups.reply(&mut ctx, now, id, Ok(Arc::default())).expect("a confirmation");
        assert!(!groups.is_working(group));
        assert!(last_question(&mut ctx, &mut groups, group, Time(2_000_001)).stopping.is_empty());
        assert!(groups.is_giving_back(now), "the leader has not confirmed that");
    }

    /// A node whose application has read its keys, and leaves the group at 2 s.
    fn leaving() -> (Context, Groups, u64) {
        let (mut ctx, mut groups, group) = working();
        groups.read(group, 1);
        groups.stop_work(&mut ctx, Time(2_000_000), group);
        groups.begin_leaving(Time(2_000_000), group);
        (ctx, groups, group)
    }

    #[test]
    fn an_application_that_confirms_nothing_keeps_its_keys_until_the_work_timeout() {
        let (mut ctx, mut groups, group) = leaving();
        let warnings =
            |ctx: &Context| ctx.notices.iter().filter(|it| matches!(it, Notice::Log(..))).count();
        for now in [Time(2_100_000), Time(4_000_000), Time(21_999_999)] {
            assert!(!groups.continue_leaving(&mut ctx, now, (group, false)));
            assert!(!ask(&mut ctx, &mut groups, group, now).stopping.is_empty());
        }
        assert_eq!(warnings(&ctx), 0);
        assert!(groups.continue_leaving(&mut ctx, Time(22_000_000), (group, false)));
        assert_eq!(warnings(&ctx), 1);
        assert!(last_question(&mut ctx, &mut groups, group, Time(22_000_000)).stopping.is_empty());
    }

    #[test]
    fn a_node_that_leaves_takes_balanced_work_from_its_program() {
        let (mut ctx, mut groups) = (Context::for_test(&[]), Groups::default());
        let group =
            groups.join(&mut ctx, "jobs", crate::groups::Role::Reader).expect("a valid name");
        let now = Time(500_000);
        groups.share(&mut ctx, now, group, keys(), 1).expect("valid keys");
        groups.work_timer(&mut ctx, now, group);
        assert_eq!(last_work(&ctx).map(|(_, added, removed)| (added, removed)), Some((9, 0)));
        groups.stop_work(&mut ctx, now, group);
        assert_eq!(last_work(&ctx).map(|(_, added, removed)| (added, removed)), Some((0, 9)));
        assert!(!groups.is_working(group), "no confirmation is needed");
        let events = ctx.notices.len();
        groups.work_timer(&mut ctx, now, group);
        assert_eq!(ctx.notices.len(), events, "it takes no new keys");
    }
    #[test]
    fn a_program_that_cannot_do_its_exclusive_work_gives_all_keys_back() {
        let (mut ctx, mut groups, group) = working();
        let (now, first) = (Time(2_000_000), last_work(&ctx).expect("an event").0);
        groups.reply(&mut ctx, now, first, Err("no database")).expect("a refusal");
        let logged = ctx.notices.iter().any(|notice| {
            matches!(notice, Notice::Log(_, text)
                if text.contains("\"jobs\"") && text.contains("no database"))
        });
        assert!(logged);
        let (id, added, removed) = last_work(&ctx).expect("an event");
        assert_eq!((added, removed), (0, 9));
        let question = ask(&mut ctx, &mut groups, group, now);
        assert_eq!((question.offer.weight, question.stopping.is_empty()), (0, false));
        let events = ctx.notices.len();
        groups.reply(&mut ctx, now, id, Err("no database")).expect("a refusal");
        assert_eq!(ctx.notices.len(), events, "it has no more keys, and the pause has begun");
        assert!(ask(&mut ctx, &mut groups, group, Time(2_000_001)).stopping.is_empty());
        groups.pause_timer(&mut ctx, Time(7_000_000), group);
        assert_eq!(ask(&mut ctx, &mut groups, group, Time(7_000_000)).offer.weight, 1);
    }

    #[test]
    fn keys_move_without_a_confirmation_only_if_the_application_is_known_to_have_stopped() {
        for (has_stopped, has_read) in [(true, false), (true, true), (false, false)] {
            let (mut ctx, mut groups, group) = leaving();
            if has_read {
                groups.read(group, 1);
            }
            groups.end_work_wait(group, has_stopped);
            let ask = last_question(&mut ctx, &mut groups, group, Time(2_100_000));
            assert!(!groups.is_any_working(Time(2_100_000)));
            assert_eq!(ask.stopping.is_empty(), has_stopped && !has_read);
        }
    }

    #[test]
    fn a_dropped_key_is_reported_as_stopping_until_the_program_confirms() {
        let (mut ctx, mut groups, group) = working();
        let fewer = (keys().split_off(1), 1);
        groups.share_exclusively(&mut ctx, Time(2_000_000), group, fewer).expect("valid keys");
        let (id, _, removed) = last_work(&ctx).expect("an event");
        let stopping = ask(&mut ctx, &mut groups, group, Time(2_000_000)).stopping;
        assert!(removed == 1 && stopping.contains(hash_of("job 0")));
        groups.reply(&mut ctx, Time(2_000_001), id, Ok(Arc::default())).expect("a confirmation");
        assert!(ask(&mut ctx, &mut groups, group, Time(2_000_001)).stopping.is_empty());
    }

    #[test]
    fn an_answer_does_not_continue_a_permit_that_has_ended_during_a_pause() {
        let (mut ctx, mut groups, group) = working();
        let (sent, now) = (Time(6_000_000), Time(9_000_000));
        ask(&mut ctx, &mut groups, group, sent);
        let answer =
            Assignment { sent, permit: PERMIT, version: 7, keys: KeySet::of_slots(0..SLOTS) };
        groups.on_assignment(
            &mut ctx,
            now,
            "jobs",
            &WorkResponse { assignment: answer, needs_lease: false },
        );
        assert_eq!(groups.fence(now, group, "job 1"), None);
    }
}

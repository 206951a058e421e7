//! The end of an application's work on shared keys, of both kinds.

use std::sync::Arc;
use std::time::Duration;

use crate::api::event::GroupEvent;
use crate::context::Context;
use crate::coordination::work::assignment::{Ask, Assignment, KeySet, SLOTS, hash_of};
use crate::coordination::work::wire::WorkResponse;
use crate::coordination::work::{GroupKeys, Work};
use crate::ids::GroupId;
use crate::messaging::groups::{Env, Group, GroupIo, Groups, Participation};
use crate::output::Notice;
use crate::time::Time;

const GROUP: GroupId = GroupId(1);
const PERMIT: Duration = Duration::from_secs(6);

/// The last event about work: its id, and the numbers of added and removed keys.
fn last_work(ctx: &Context) -> Option<(u64, usize, usize)> {
    ctx.notices.iter().rev().find_map(|notice| {
        let Notice::Group { event: GroupEvent::Work { id, added, removed }, .. } = notice else {
            return None;
        };
        Some((*id, added.len(), removed.len()))
    })
}

fn keys() -> Vec<Arc<str>> {
    (0..9).map(|number| format!("job {number}").into()).collect()
}

/// A node that is alone in one group.
struct Node {
    ctx: Context,
    groups: Groups,
    work: Work,
}

impl Node {
    fn joined() -> Self {
        let (mut ctx, mut groups, mut work) =
            (Context::for_test(&[]), Groups::default(), Work::default());
        let env = Env { ctx: &mut ctx, now: Time::ZERO, work: &mut work };
        assert_eq!(groups.join(env, "jobs", Participation::Reader), Ok(GROUP));
        Self { ctx, groups, work }
    }

    /// Its application works on nine keys exclusively, with a permit until 7 s.
    fn working() -> Self {
        let mut node = Self::joined();
        node.share(Time(500_000), keys());
        node.tell(Time(1_000_000), 7);
        assert_eq!(last_work(&node.ctx).map(|(_, added, removed)| (added, removed)), Some((9, 0)));
        node
    }

    /// Its application has read its keys, and leaves the group at 2 s.
    fn leaving() -> Self {
        let mut node = Self::working();
        node.groups.read(GROUP, 1);
        node.keys().0.on_poll(Time(1_000_000));
        node.with(Time(2_000_000), Group::begin_leaving);
        node
    }

    fn with<R>(&mut self, now: Time, call: impl FnOnce(&mut Group, &mut GroupIo<'_>) -> R) -> R {
        let env = Env { ctx: &mut self.ctx, now, work: &mut self.work };
        self.groups.with(env, GROUP, call).expect("the group")
    }

    fn keys(&mut self) -> (&mut GroupKeys, &mut Context) {
        (self.work.group_mut(GROUP).expect("the group"), &mut self.ctx)
    }

    fn share(&mut self, now: Time, keys: Vec<Arc<str>>) {
        self.work
            .share_exclusively(&mut self.ctx, now, GROUP, &[], keys, Some(1))
            .expect("valid keys");
    }

    fn ask(&mut self, now: Time) -> Ask {
        self.work.permit_timer(&mut self.ctx, now, GROUP.0, Some(1)).expect("a question").1
    }

    /// The node asks, and the leader gives it all slots.
    fn tell(&mut self, sent: Time, version: u64) {
        self.ask(sent);
        let assignment =
            Assignment { sent, permit: PERMIT, version, keys: KeySet::of_slots(0..SLOTS) };
        let response = WorkResponse { assignment, needs_lease: false, exited: [].into() };
        self.work.on_response(&mut self.ctx, sent, "jobs", &response);
    }

    /// Lets the node give its permit back, and returns the first request about that.
    fn last_question(&mut self, now: Time) -> Ask {
        self.work.give_back(&mut self.ctx, now, GROUP);
        let departure = self.ctx.token;
        self.work.permit_timer(&mut self.ctx, now, departure, Some(1)).expect("a question").1
    }
}

#[test]
fn a_node_that_leaves_works_until_its_program_confirms_the_end() {
    let mut node = Node::working();
    let now = Time(2_000_000);
    assert!(!node.work.is_stopping(GROUP), "nobody has stopped the work");
    node.with(now, Group::begin_leaving);
    let (id, added, removed) = last_work(&node.ctx).expect("an event");
    assert_eq!((added, removed), (0, 9));
    assert!(node.work.is_stopping(GROUP));
    let before = node.ctx.notices.len();
    node.tell(now, 8);
    assert_eq!(node.ctx.notices.len(), before, "a late answer brings no new keys");
    assert_eq!(node.keys().0.fence(now, "job 1"), None);
    assert!(node.work.is_stopping(GROUP));
    node.work.on_reply(&mut node.ctx, now, id, None);
    assert!(!node.work.is_stopping(GROUP));
    assert!(node.last_question(Time(2_000_001)).stopping.is_empty());
    assert!(node.work.is_giving_back(now), "the leader has not confirmed that");
}

#[test]
fn an_application_that_confirms_nothing_keeps_its_keys_after_the_leave_has_ended() {
    let mut node = Node::leaving();
    let warnings = |ctx: &Context| {
        ctx.notices.iter().filter(|notice| matches!(notice, Notice::Log(..))).count()
    };
    for now in [Time(2_100_000), Time(4_000_000), Time(21_999_999)] {
        assert!(!node.with(now, |group, io| group.continue_leaving(io, false, false)));
        assert!(!node.ask(now).stopping.is_empty());
    }
    assert_eq!(warnings(&node.ctx), 0);
    assert!(node.with(Time(22_000_000), |group, io| group.continue_leaving(io, false, false)));
    assert_eq!(warnings(&node.ctx), 1);
    assert!(!node.last_question(Time(22_000_000)).stopping.is_empty());
    assert!(node.work.has_overdue_keys(Time(22_000_000)));
    node.work.abandon(GROUP);
    assert!(!node.work.has_kept_keys());
}

#[test]
fn a_node_that_leaves_takes_balanced_work_from_its_program() {
    let mut node = Node::joined();
    let now = Time(500_000);
    let (work, ctx) = node.keys();
    work.share(ctx, now, &[], keys(), Some(1)).expect("valid keys");
    let (work, ctx) = node.keys();
    work.division_timer(ctx, now, &[]);
    assert_eq!(last_work(&node.ctx).map(|(_, added, removed)| (added, removed)), Some((9, 0)));
    node.with(now, Group::begin_leaving);
    assert_eq!(last_work(&node.ctx).map(|(_, added, removed)| (added, removed)), Some((0, 9)));
    assert!(!node.work.is_stopping(GROUP), "no confirmation is needed");
    let events = node.ctx.notices.len();
    let (work, ctx) = node.keys();
    work.division_timer(ctx, now, &[]);
    assert_eq!(node.ctx.notices.len(), events, "it takes no new keys");
}

#[test]
fn a_program_that_cannot_do_its_exclusive_work_gives_all_keys_back() {
    let mut node = Node::working();
    let (now, first) = (Time(2_000_000), last_work(&node.ctx).expect("an event").0);
    node.work.on_reply(&mut node.ctx, now, first, Some("no database"));
    let logged = node.ctx.notices.iter().any(|notice| {
        matches!(notice, Notice::Log(_, text)
                if text.contains("\"jobs\"") && text.contains("no database"))
    });
    assert!(logged);
    let (id, added, removed) = last_work(&node.ctx).expect("an event");
    assert_eq!((added, removed), (0, 9));
    let question = node.ask(now);
    assert_eq!((question.offer.weight, question.stopping.is_empty()), (0, false));
    let events = node.ctx.notices.len();
    node.work.on_reply(&mut node.ctx, now, id, Some("no database"));
    assert_eq!(node.ctx.notices.len(), events, "it has no more keys, and the pause has begun");
    assert!(node.ask(Time(2_000_001)).stopping.is_empty());
    let (work, ctx) = node.keys();
    work.pause_timer(ctx, Time(7_000_000), &[]);
    assert_eq!(node.ask(Time(7_000_000)).offer.weight, 1);
}

#[test]
fn keys_move_without_a_confirmation_only_if_the_application_is_known_to_have_stopped() {
    for (has_stopped, has_read) in [(true, false), (true, true), (false, false)] {
        let mut node = Node::leaving();
        if has_read {
            node.groups.read(GROUP, 1);
        }
        node.with(Time(2_000_000), |group, io| group.end_work_wait(io, has_stopped));
        let ask = node.last_question(Time(2_100_000));
        assert!(!node.work.is_any_stopping(Time(2_100_000)));
        assert_eq!(ask.stopping.is_empty(), has_stopped && !has_read);
    }
}

#[test]
fn a_dropped_key_is_reported_as_stopping_until_the_program_confirms() {
    let mut node = Node::working();
    node.share(Time(2_000_000), keys().split_off(1));
    let (id, _, removed) = last_work(&node.ctx).expect("an event");
    let stopping = node.ask(Time(2_000_000)).stopping;
    assert!(removed == 1 && stopping.contains(hash_of("job 0")));
    node.work.on_reply(&mut node.ctx, Time(2_000_001), id, None);
    assert!(node.ask(Time(2_000_001)).stopping.is_empty());
}

#[test]
fn an_answer_does_not_continue_a_permit_that_has_ended_during_a_pause() {
    let mut node = Node::working();
    let (sent, now) = (Time(6_000_000), Time(9_000_000));
    node.ask(sent);
    let answer = Assignment { sent, permit: PERMIT, version: 7, keys: KeySet::of_slots(0..SLOTS) };
    node.work.on_response(
        &mut node.ctx,
        now,
        "jobs",
        &WorkResponse { assignment: answer, needs_lease: false, exited: [].into() },
    );
    assert_eq!(node.keys().0.fence(now, "job 1"), None);
}

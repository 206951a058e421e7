//! Subjects and presence: requests, large tables, and members in trouble.

#![allow(clippy::expect_used)] // in helpers of tests

use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, Response, SubjectCall, Target};
use seafoam_proto::{ErrorCode, GroupEvent, Notice, limits};
use seafoam_sim::Sending;
use seafoam_sim::World;

use crate::groups::{chat, join};
use crate::steps::Steps;
use crate::support::{millis, seconds};

pub(crate) const MOMENT: Duration = millis(30);
pub(crate) const LONG: Duration = seconds(40);

pub(crate) struct Chat {
    pub(crate) world: World,
    pub(crate) groups: Vec<u64>,
    pub(crate) ticket: u64,
}

impl Chat {
    pub(crate) fn new(count: usize) -> Self {
        let (world, groups) = chat(1, count);
        Self { world, groups, ticket: 0 }
    }

    pub(crate) fn call<'a>(
        &mut self,
        node: usize,
        call: impl FnOnce(u64) -> SubjectCall<'a>,
    ) -> Result<(), ErrorCode> {
        self.ticket += 1;
        let (group, call) = (self.groups[node], call(self.ticket));
        let result = self.world.command(node, |engine, now| engine.subject_call(now, group, call));
        result.expect("it runs").map_err(|error| error.code())
    }

    /// Returns whether the call has completed in time.
    pub(crate) fn subscribe(&mut self, node: usize, pattern: &str, within: Duration) -> bool {
        let mut checked = self.world.notices.len();
        assert_eq!(self.call(node, |ticket| SubjectCall::Subscribe { pattern, ticket }), Ok(()));
        let done =
            (node, Notice::Sent { ticket: self.ticket, acknowledged: true, is_member_gone: false });
        self.world.run_until(within, |world| {
            let from = std::mem::replace(&mut checked, world.notices.len());
            world.notices[from..].contains(&done)
        })
    }

    pub(crate) fn announce(&mut self, node: usize, key: &str) -> Result<(), ErrorCode> {
        self.call(node, |ticket| SubjectCall::Announce { subject: "room", key, value: b"", ticket })
    }

    pub(crate) fn request(&mut self, subject: &str) -> Result<(), ErrorCode> {
        self.request_from(0, subject, LONG)
    }

    pub(crate) fn request_from(
        &mut self,
        node: usize,
        subject: &str,
        timeout: Duration,
    ) -> Result<(), ErrorCode> {
        self.ticket += 1;
        let (group, call) = (self.groups[node], Some((self.ticket, Some(timeout))));
        let request = GroupMessage::new(Target::Subject(subject.into()), b"", Response::Whole);
        let sent =
            self.world.command(node, |engine, now| engine.send_message(now, group, request, call));
        sent.expect("it runs").map_err(|error| error.code())
    }

    /// Returns the number of members to which the message is sent.
    pub(crate) fn post(&mut self, node: usize, subject: &str, length: usize) -> u64 {
        let bytes = vec![0; length];
        let message = GroupMessage::new(Target::Subject(subject.into()), &bytes, Response::None);
        let sent = self.world.command(node, |engine, now| {
            let before = engine.stats().messages_sent;
            assert_eq!(engine.send_message(now, self.groups[node], message, None), Ok(()));
            engine.stats().messages_sent - before
        });
        sent.expect("it runs")
    }

    /// Lets time pass, and describes the events since the last call, except those about members.
    pub(crate) fn events(&mut self, span: Duration) -> Vec<String> {
        self.world.run(span);
        let events = self.world.seen_in_groups.drain(..).filter_map(|seen| {
            if let GroupEvent::Presence { key, joined, .. } = &seen.event {
                return Some(format!("{} {}{key}", seen.by, if *joined { '+' } else { '-' }));
            }
            let kind = seen.event.kind().word();
            (kind != "member").then(|| format!("{} {kind}", seen.by))
        });
        events.collect()
    }
}

#[test]
fn requests_take_turns_and_avoid_a_subscriber_that_owes_responses() {
    let mut chat = Chat::new(5);
    assert!((0..4).all(|node| chat.subscribe(node, "resize.*", MOMENT)));
    chat.events(MOMENT);
    assert_eq!(chat.request("crop"), Err(ErrorCode::NotAvailable));
    let mut counts = [0; 5];
    for _ in 0..21 {
        assert_eq!(chat.request("resize.png"), Ok(()));
        chat.world.run(MOMENT);
        let seen = chat.world.seen_in_groups.pop().unwrap();
        let GroupEvent::SubjectRequest { id, .. } = seen.event else { panic!("{seen:?}") };
        counts[seen.by] += 1;
        if seen.by != 3 {
            chat.world.command(seen.by, |engine, now| engine.reply(now, id, Ok([].into())));
        }
        chat.world.run(MOMENT);
    }
    assert_eq!(counts, [0, 10, 10, 1, 0]);
}

#[test]
fn an_observer_gets_messages_and_lagged_but_no_requests() {
    let mut chat = Chat::new(1);
    let node = chat.world.start(&[0]);
    chat.groups
        .push(chat.world.call(node, |engine, now| engine.join_group_for_sending(now, "chat")));
    chat.world.run(LONG);
    assert_eq!(chat.call(1, |_| SubjectCall::Watch { pattern: ">" }), Err(ErrorCode::Conflict));
    chat.call(1, |_| SubjectCall::Observe).unwrap();
    assert!(chat.subscribe(1, ">", MOMENT));
    assert_eq!((chat.post(0, "a", 1), chat.request("a")), (1, Err(ErrorCode::NotAvailable)));
    assert_eq!(chat.events(MOMENT), ["1 subject_message"]);
    chat.world.network.partition(&[0], &[1]);
    chat.post(0, "a", 1);
    assert_eq!(chat.events(4 * LONG), ["1 lagged"], "the sender is dead");
    chat.world.network.heal();
    assert!(chat.events(LONG).iter().any(|event| event == "1 lagged"));
}

#[test]
fn the_first_request_fails_when_all_members_have_reported_no_subscription() {
    let mut chat = Chat::new(3);
    assert_eq!(chat.request("resize"), Ok(()));
    chat.world.run(MOMENT);
    assert!(matches!(&chat.world.notices[..],
        [(0, Notice::GroupAnswer { event: Some(GroupEvent::Answer { error: Some(error), .. }), .. })]
        if error.code() == ErrorCode::NotAvailable));
}

#[test]
fn the_error_names_a_member_whose_subscriptions_are_unknown() {
    let mut chat = Chat::new(3);
    chat.world.network.partition(&[0], &[1]);
    assert_eq!(chat.request("resize"), Ok(()));
    chat.world.run(seconds(6));
    let expected = format!("but {} has not sent its subscriptions", World::address(1));
    assert!(format!("{:?}", chat.world.notices).contains(&expected));
}

#[test]
fn a_newcomer_reaches_one_of_100_000_subscriptions_before_and_after_it_knows_them() {
    let mut chat = Chat::new(3);
    for number in 1..100_000 {
        chat.subscribe(1, &format!("user.{number}"), Duration::ZERO);
    }
    assert!(chat.subscribe(1, "user.0", seconds(1)));
    chat.world.restart(0, &[1]);
    chat.world.wait_until_whole(LONG);
    chat.groups[0] = join(&mut chat.world, 0);
    assert_eq!((chat.post(0, "user.0", 1), chat.request("user.0")), (2, Ok(())));
    assert_eq!(chat.events(seconds(1)), ["1 subject_message", "1 subject_request"]);
    assert_eq!(["user.77777", "user.100000"].map(|it| chat.post(0, it, 1)), [1, 0]);
}

#[test]
fn a_member_that_does_not_read_neither_delays_subscribe_nor_loses_its_messages() {
    let mut chat = Chat::new(2);
    chat.world.leave_reading_to_caller();
    assert!(chat.subscribe(0, "large", MOMENT));
    chat.post(1, "large", limits::GROUP_MESSAGE_BYTES);
    assert_eq!(chat.events(LONG), ["0 subject_message"]);
    assert!(chat.subscribe(1, "a", MOMENT) && chat.subscribe(1, "b", MOMENT));
    chat.post(0, "b", 1);
    assert_eq!(chat.events(MOMENT), ["1 subject_message"]);
    chat.world.command(0, |engine, _| engine.group_read(chat.groups[0], usize::MAX));
    chat.post(0, "b", 1); // it has only the first subscription
    assert_eq!(chat.events(LONG), ["1 subject_message"]);
    assert_eq!(chat.post(0, "c", 1), 0);
}

#[test]
fn lagged_follows_a_subscribe_that_has_given_up_only_if_the_member_has_published() {
    for publishes in [false, true] {
        let mut chat = Chat::new(3);
        assert!(chat.subscribe(1, "a", MOMENT));
        chat.events(MOMENT);
        chat.world.network.partition(&[0], &[1]);
        assert!(chat.subscribe(1, "b", seconds(6)) && chat.subscribe(1, "c", MOMENT));
        assert!(!publishes || chat.post(0, "b", 1) == 0);
        chat.world.network.heal();
        assert_eq!(chat.events(LONG), ["1 lagged"][..usize::from(publishes)]);
    }
}

#[test]
fn entries_vanish_in_a_partition_and_return_when_it_heals() {
    let mut chat = Chat::new(3);
    chat.call(0, |_| SubjectCall::Watch { pattern: "*" }).unwrap();
    chat.announce(1, "ada").unwrap();
    assert_eq!(chat.events(MOMENT), ["0 +ada"]);
    chat.world.network.partition(&[0, 2], &[1]);
    chat.announce(1, "bob").unwrap();
    assert_eq!(chat.events(LONG), ["0 -ada"]);
    chat.world.network.heal();
    assert_eq!(chat.events(LONG), ["0 +ada", "0 +bob"]);
    chat.world.leave_group(1, chat.groups[1]);
    join(&mut chat.world, 1);
    assert_eq!(chat.events(LONG), ["1 closed", "0 -ada", "0 -bob"]);
}

#[test]
fn a_member_that_is_far_behind_gets_a_snapshot_and_sees_only_the_differences() {
    let mut chat = Chat::new(2);
    chat.call(0, |_| SubjectCall::Watch { pattern: "room" }).unwrap();
    chat.announce(1, "stays").and(chat.announce(1, "0")).unwrap();
    assert_eq!(chat.events(MOMENT), ["0 +stays", "0 +0"]);
    chat.announce(1, "new").unwrap();
    for key in (0..10_000).map(|number| number.to_string()) {
        chat.announce(1, &key).unwrap();
        chat.call(1, |_| SubjectCall::Withdraw { subject: "room", key: &key }).unwrap();
    }
    assert_eq!(chat.events(LONG), ["0 +new", "0 -0"]);
}

#[test]
#[ignore = "long"]
fn the_numbers_of_entries_and_subscriptions_are_limited() {
    let mut chat = Chat::new(1);
    assert!((0..100_000).all(|key| chat.announce(0, &key.to_string()).is_ok()));
    assert_eq!(["more", "7"].map(|key| chat.announce(0, key)), [Err(ErrorCode::Busy), Ok(())]);
    let mut subscribe =
        |pattern: &str| chat.call(0, |ticket| SubjectCall::Subscribe { pattern, ticket });
    assert!((0..1_000_000).all(|it| subscribe(&it.to_string()).is_ok()));
    assert_eq!(["more", "7"].map(subscribe), [Err(ErrorCode::Busy), Ok(())]);
}

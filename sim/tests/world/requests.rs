//! Requests: cancellation, limits, unresponsive members, lost connections, and requests to the own node.

#![allow(clippy::expect_used)] // in helpers of tests

use std::time::Duration;

use seafoam_proto::unstable::GroupMessage;
use seafoam_proto::{ErrorCode, GroupEvent, Notice, limits};

use crate::steps::Steps;
use crate::subjects::{Chat, LONG, MOMENT};
use crate::support::{millis, name_of, seconds};
use seafoam_sim::Sending;

impl Chat {
    fn ask(&mut self, from: usize, to: Option<usize>) -> Result<(), ErrorCode> {
        self.ticket += 1;
        let name = to.map(name_of);
        let (to, call) = ((self.groups[from], name.as_deref()), (self.ticket, LONG));
        let asked =
            self.world.command(from, |engine, now| engine.ask_group(now, to, &[].into(), call));
        asked.expect("it runs").map_err(|error| error.code())
    }

    fn cancel(&mut self, ticket: u64) {
        self.world.command(0, |engine, now| engine.cancel_call(now, ticket));
    }

    /// Returns the receiver and the id of the last request.
    fn last_request(&mut self) -> (usize, u64) {
        self.world.run(MOMENT);
        let seen = self.world.seen_in_groups.pop().expect("an event");
        let (GroupEvent::Request { id, .. } | GroupEvent::SubjectRequest { id, .. }) = seen.event
        else {
            panic!("{seen:?}")
        };
        (seen.by, id)
    }

    fn reply(&mut self, (node, id): (usize, u64), length: usize) {
        self.world.call(node, |engine, now| engine.reply(now, id, Ok(vec![0; length].into())));
    }

    /// Lets time pass, and returns the lengths of the responses since the last call.
    fn responses(&mut self, span: Duration) -> Vec<Result<usize, ErrorCode>> {
        self.world.run(span);
        let responses = self.world.notices.drain(..).filter_map(|(_, notice)| {
            let Notice::GroupAnswer {
                event: Some(GroupEvent::Answer { bytes, error, .. }), ..
            } = notice
            else {
                return None;
            };
            Some(error.map_or(Ok(bytes.len()), |error| Err(error.code())))
        });
        responses.collect()
    }
}

#[test]
fn the_limit_of_requests_applies_to_each_member_and_a_cancellation_frees_a_place() {
    for hung in [0, 1] {
        let mut chat = Chat::new(3);
        chat.ask(2, Some(hung)).unwrap();
        let oldest = chat.last_request();
        assert!((0..limits::GROUP_REQUESTS).all(|_| chat.ask(0, Some(hung)).is_ok()));
        assert_eq!([hung, 2].map(|to| chat.ask(0, Some(to))), [Err(ErrorCode::Busy), Ok(())]);
        chat.cancel(100);
        assert_eq!([(); 2].map(|()| chat.ask(0, Some(hung))), [Ok(()), Err(ErrorCode::Busy)]);
        chat.ask(0, None).unwrap();
        assert_eq!(chat.responses(5 * MOMENT), vec![Err(ErrorCode::NotAvailable); hung]);
        chat.reply(oldest, 7);
        assert_eq!(chat.responses(MOMENT), [Ok(7)], "the flood has not displaced it");
    }
}

#[test]
fn messages_with_a_timeout_for_one_member_do_not_block_those_for_others() {
    let mut chat = Chat::new(3);
    let send = |chat: &mut Chat, to: usize| {
        chat.ticket += 1;
        let (name, call) = (name_of(to), (chat.ticket, Some(LONG)));
        let to = (chat.groups[0], Some(name.as_str()));
        chat.world.command(0, |engine, now| {
            engine.send_message(now, to.0, GroupMessage::batch(to.1, &[[].into()]), Some(call))
        }) == Some(Ok(()))
    };
    assert!((0..limits::GROUP_REQUESTS).all(|_| send(&mut chat, 1)));
    assert!(!send(&mut chat, 1));
    chat.cancel(100);
    assert_eq!([1, 1, 2].map(|to| send(&mut chat, to)), [true, false, true]);
}

#[test]
fn a_cancelled_broadcast_gives_up_its_place_among_the_receipts() {
    let mut chat = Chat::new(2);
    let broadcast = |chat: &mut Chat, ticket| {
        let sent = chat
            .world
            .command(0, |engine, now| engine.broadcast_with_receipt(now, b"x", ticket, LONG));
        sent.unwrap().is_ok()
    };
    assert!((0..limits::RECEIPTS as u64).all(|ticket| broadcast(&mut chat, ticket)));
    chat.cancel(7);
    assert_eq!([100, 101].map(|ticket| broadcast(&mut chat, ticket)), [true, false]);
}

#[test]
fn a_request_that_is_cancelled_before_a_subscriber_is_known_has_no_result() {
    let mut chat = Chat::new(2);
    chat.request("resize").unwrap();
    chat.cancel(chat.ticket);
    assert_eq!(chat.responses(LONG), []);
}

#[test]
fn an_unresponsive_subscriber_comes_last_until_it_responds_or_time_has_passed() {
    for (cancels, responds) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut chat = Chat::new(3);
        assert!((1..3).all(|node| chat.subscribe(node, "resize", MOMENT)));
        chat.request("resize").unwrap();
        let unanswered = chat.last_request();
        let share_of_ten = |chat: &mut Chat| {
            let goes_there = |_: &u8| {
                chat.world.run(MOMENT);
                chat.request("resize").unwrap();
                let request = chat.last_request();
                chat.reply(request, 0);
                request.0 == unanswered.0
            };
            (0..10).filter(goes_there).count()
        };
        match cancels {
            true => chat.cancel(chat.ticket),
            false => chat.world.run(LONG),
        }
        assert_eq!(share_of_ten(&mut chat), 0);
        match responds {
            true => chat.reply(unanswered, 0),
            false => chat.world.run(LONG),
        }
        assert_eq!(share_of_ten(&mut chat), 5);
    }
}

#[test]
fn an_unresponsive_subscriber_gets_one_trial_request_if_the_others_have_a_backlog() {
    let mut chat = Chat::new(3);
    assert!((1..3).all(|node| chat.subscribe(node, "resize", MOMENT)));
    chat.request("resize").unwrap();
    let (avoided, _) = chat.last_request();
    chat.cancel(chat.ticket);
    let goes_there = [(); 6].map(|()| {
        chat.request("resize").unwrap();
        chat.last_request().0 == avoided
    });
    assert_eq!(goes_there, [false, false, true, false, false, false]);
}

#[test]
fn a_response_survives_the_connection_to_which_it_was_written() {
    for length in [5, 5000, 20 << 20] {
        let mut chat = Chat::new(2);
        chat.ask(0, Some(1)).unwrap();
        let (_, id) = chat.last_request();
        chat.world.run(LONG / 2);
        chat.world.command(1, |engine, now| {
            engine.reply(now, id, Ok(vec![0; length].into())).unwrap();
            let lost = (0..10_000).find(|token| engine.next_group_frame(*token).is_some());
            assert!(lost.is_some());
        });
        chat.world.move_host(0, Duration::ZERO); // replaces the connection
        assert_eq!(chat.responses(seconds(2)), [Ok(length)]);
    }
}

#[test]
fn a_request_to_the_own_node_ends_with_the_reply_the_timeout_or_the_group() {
    let mut chat = Chat::new(1);
    for (delay, expected) in [(MOMENT, Ok(7)), (LONG, Err(ErrorCode::Timeout))] {
        chat.ask(0, Some(0)).unwrap();
        let request = chat.last_request();
        chat.world.run(delay);
        chat.reply(request, 7);
        assert_eq!(chat.responses(MOMENT), [expected]);
    }
    chat.ask(0, Some(0)).unwrap();
    chat.world.leave_group(0, chat.groups[0]);
    assert_eq!(chat.responses(LONG / 2), [Err(ErrorCode::NotAvailable)]);
    assert_eq!(chat.ask(0, Some(0)), Err(ErrorCode::Closed));
}

impl Chat {
    /// Sends a request from node 0 to node 1.
    fn ask_within(&mut self, timeout: Duration) {
        self.ticket += 1;
        let name = name_of(1);
        let (to, call) = ((self.groups[0], Some(name.as_str())), (self.ticket, timeout));
        self.world.call(0, |engine, now| engine.ask_group(now, to, &[].into(), call));
    }

    fn is_abandoned(&self, (node, id): (usize, u64)) -> bool {
        self.world
            .notices
            .contains(&(node, Notice::RequestCancelled { group: self.groups[node], id }))
    }
}

#[test]
fn the_receiver_knows_the_deadline_of_each_kind_of_request() {
    let mut chat = Chat::new(2);
    assert!(chat.subscribe(1, "resize", LONG));
    let asks: [fn(&mut Chat) -> _; 4] = [
        |chat| chat.ask(0, Some(1)),
        |chat| chat.ask(0, Some(0)),
        |chat| chat.ask(0, None),
        |chat| chat.request("resize"),
    ];
    for ask in asks {
        ask(&mut chat).unwrap();
        let request = chat.last_request();
        chat.world.run(seconds(39));
        assert!(!chat.is_abandoned(request));
        chat.world.run(seconds(1));
        assert!(chat.is_abandoned(request));
        assert_eq!(chat.responses(MOMENT), [Err(ErrorCode::Timeout)]);
    }
}

#[test]
fn a_request_without_time_does_not_reach_the_application() {
    let mut chat = Chat::new(2);
    chat.world.seen_in_groups.clear();
    chat.ask_within(Duration::ZERO);
    assert_eq!(chat.responses(seconds(1)), [Err(ErrorCode::Timeout)]);
    assert!(chat.world.seen_in_groups.is_empty());
}

impl Chat {
    /// Sends a request to node 1, which then leaves the group or the cluster and reads its last event.
    fn leave_with_request(timeout: Duration, leaves_cluster: bool) -> (Self, (usize, u64)) {
        let mut chat = Self::new(2);
        let group = chat.groups[1];
        chat.ask_within(timeout);
        let request = chat.last_request();
        chat.world.command(1, |engine, _| engine.group_read(group, 0));
        chat.world.run(seconds(6));
        if leaves_cluster {
            chat.world.leave_within(1, seconds(2));
        } else {
            chat.world.leave_group(1, group);
        }
        chat.world.run(millis(400));
        chat.world.command(1, |engine, now| engine.group_read_to_end(now, group));
        (chat, request)
    }

    fn is_in_group_after(&mut self, span: Duration) -> bool {
        self.world.run(span);
        self.world.engine(1).is_some_and(|engine| engine.joined_group("chat").is_some())
    }
}

#[test]
fn a_leave_waits_for_a_long_request() {
    for leaves_cluster in [false, true] {
        let (mut chat, request) = Chat::leave_with_request(LONG, leaves_cluster);
        assert_eq!(chat.responses(seconds(15)), []);
        chat.reply(request, 1 << 20);
        assert_eq!(chat.responses(seconds(1)), [Ok(1 << 20)]);
        assert!(!chat.is_in_group_after(seconds(1)));
    }
}

#[test]
fn an_ignored_request_delays_a_leave_until_its_deadline_or_the_work_timeout() {
    for leaves_cluster in [false, true] {
        for (timeout, delay) in [(9, 3), (3600, 20)] {
            let (mut chat, _) = Chat::leave_with_request(seconds(timeout), leaves_cluster);
            assert!(chat.is_in_group_after(seconds(delay - 1)));
            assert!(!chat.is_in_group_after(seconds(1)));
            assert_eq!(chat.responses(seconds(3)), [Err(ErrorCode::Timeout)]);
        }
    }
}

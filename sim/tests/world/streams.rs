//! Streamed responses, and what the receiver of a request learns when its caller gives up.

#![allow(clippy::expect_used)] // in helpers of tests

use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::unstable::{GroupMessage, Response, SubjectCall, Target};
use seafoam_proto::{ErrorCode, GroupEvent, Notice, limits};

use crate::steps::Steps;
use crate::subjects::{Chat, LONG, MOMENT};
use crate::support::{millis, name_of, seconds};
use seafoam_sim::Sending;

/// The length of a part of which 16 fill the window.
const PART_BYTES: usize = limits::STREAM_WINDOW_BYTES / 16 - limits::GROUP_ITEM_BYTES;

/// A request of node 0, and what both sides have done with it.
struct Call {
    ticket: u64,
    /// The receiver, and the id of its event.
    node: usize,
    id: u64,
    sent: u8,
    /// The first byte of each part that has arrived.
    parts: Vec<u8>,
    read: usize,
    end: Option<Result<(), ErrorCode>>,
}

impl Chat {
    /// Creates a group whose applications reply to every request.
    pub(crate) fn served(count: usize) -> Self {
        let mut chat = Self::new(count);
        for (node, group) in chat.groups.iter().enumerate() {
            chat.world.command(node, |engine, _| engine.serve_group(*group));
        }
        chat
    }

    fn send_request(
        &mut self,
        node: usize,
        is_stream: bool,
        timeout: Duration,
    ) -> Result<u64, ErrorCode> {
        self.ticket += 1;
        let (name, call) = (name_of(node), Some((self.ticket, Some(timeout))));
        let response = if is_stream { Response::Parts } else { Response::Whole };
        let request = GroupMessage::new(Target::of(Some(&name)), b"call", response);
        let sent = self
            .world
            .command(0, |engine, now| engine.send_message(now, self.groups[0], request, call));
        sent.expect("it runs").map(|()| self.ticket).map_err(|error| error.code())
    }

    fn begin(&mut self, node: usize, is_stream: bool, timeout: Duration) -> Call {
        let ticket = self.send_request(node, is_stream, timeout).expect("it is sent");
        self.world.run(MOMENT);
        let seen = self.world.seen_in_groups.pop().expect("an event");
        let GroupEvent::Request { id, bytes, .. } = seen.event else { panic!("{seen:?}") };
        assert_eq!(*bytes, *b"call");
        assert_eq!(self.world.engine(node).map(|engine| engine.is_stream(id)), Some(is_stream));
        Call { ticket, node, id, sent: 0, parts: Vec::new(), read: 0, end: None }
    }

    fn send_part(&mut self, call: &mut Call) -> Result<usize, ErrorCode> {
        let part: [Arc<[u8]>; 1] = [vec![call.sent; PART_BYTES].into()];
        let sent =
            self.world.command(call.node, |engine, now| engine.reply_parts(now, call.id, &part));
        let credit = sent.expect("it runs").map_err(|error| error.code())?;
        call.sent += 1;
        Ok(credit)
    }

    /// Sends parts until there is no credit.
    fn use_credit(&mut self, call: &mut Call) {
        while self.send_part(call).expect("it has credit") > 0 {}
    }

    fn end(&mut self, call: &Call, reply: Result<&[u8], &str>) {
        self.world.call(call.node, |engine, now| engine.reply(now, call.id, reply.map(Arc::from)));
    }

    /// Lets time pass, and notes what has arrived for a call.
    fn receive(&mut self, call: &mut Call, span: Duration) {
        self.world.run(span);
        let is_own = |(node, notice): &mut (usize, Notice)| {
            *node == 0
                && matches!(notice, Notice::GroupAnswer { ticket, .. } if *ticket == call.ticket)
        };
        for (_, notice) in self.world.notices.extract_if(.., is_own) {
            assert_eq!(call.end, None, "{notice:?} follows the end");
            let Notice::GroupAnswer { event: Some(event), is_last, .. } = notice else { panic!() };
            if let GroupEvent::Answer { bytes, error: None, .. } = &event {
                call.parts.push(bytes[0]);
            }
            let (GroupEvent::Answer { error, .. } | GroupEvent::Closed { error }) = event else {
                panic!("{event:?}")
            };
            call.end = is_last.then(|| error.map_or(Ok(()), |error| Err(error.code())));
        }
    }

    fn read_parts(&mut self, call: &mut Call) {
        let count = call.parts.len() - call.read;
        call.read += count;
        self.world.command(0, |engine, now| engine.stream_read(now, call.ticket, count));
    }

    /// Lets time pass, and returns how often the receiver was told to stop, and how often to continue.
    fn signals(&mut self, call: &Call, span: Duration) -> (usize, usize) {
        self.world.run(span);
        let (group, id) = (self.groups[call.node], call.id);
        [Notice::RequestCancelled { group, id }, Notice::StreamRoom { group, id }]
            .map(|notice| {
                let wanted = (call.node, notice);
                self.world.notices.extract_if(.., |seen| *seen == wanted).count()
            })
            .into()
    }

    /// Fills the queue of events of node 1, so that it holds the connection of node 0.
    fn hold_connection(&mut self) {
        self.world.leave_reading_to_caller();
        let messages = vec![Arc::<[u8]>::from(vec![0; limits::SUBSCRIPTION_BYTES / 2]); 4];
        self.world.call(0, |engine, now| engine.post_to_group(now, self.groups[0], &messages));
        self.world.run(seconds(2));
        assert_eq!(self.world.stats(0).expect("it runs").group_members_stuck, 1);
    }

    fn cancel_request(&mut self, ticket: u64) {
        self.world.command(0, |engine, now| engine.cancel_call(now, ticket));
    }
}

impl Call {
    fn assert_whole(&self) {
        assert_eq!((&self.parts, self.end), (&(0..self.sent).collect(), Some(Ok(()))));
    }
}

#[test]
fn a_slow_reader_stops_only_its_own_stream() {
    for node in [0, 1] {
        let mut chat = Chat::served(2);
        let [mut slow, mut fast] = [(); 2].map(|()| chat.begin(node, true, LONG));
        chat.use_credit(&mut slow);
        for _ in 0..5 {
            chat.use_credit(&mut fast);
            chat.receive(&mut fast, millis(500));
            chat.read_parts(&mut fast);
            assert_eq!(chat.signals(&fast, MOMENT), (0, 1));
        }
        chat.end(&fast, Ok(b""));
        chat.receive(&mut fast, seconds(10));
        fast.assert_whole();
        assert_eq!((fast.sent, slow.sent), (80, 16));
        assert_eq!(chat.signals(&slow, MOMENT), (0, 0));
        assert_eq!(chat.send_part(&mut slow), Err(ErrorCode::Busy));
    }
}

#[test]
fn a_stream_continues_on_a_new_connection_without_loss_or_repetition() {
    for (reads, ends_first) in [(false, false), (false, true), (true, false), (true, true)] {
        let mut chat = Chat::served(2);
        let mut call = chat.begin(1, true, LONG);
        (0..6).for_each(|_| _ = chat.send_part(&mut call));
        chat.receive(&mut call, millis(500));
        if reads {
            chat.read_parts(&mut call);
        }
        chat.world.command(1, |engine, now| {
            engine.reply_parts(now, call.id, &[[6].into(), [7].into()]).unwrap();
            if ends_first {
                engine.reply(now, call.id, Ok([].into())).unwrap();
            }
            let lost = (0..10_000).flat_map(|token| [token; 8]);
            assert!(lost.filter_map(|token| engine.next_group_frame(token)).count() >= 2);
        });
        call.sent = 8;
        chat.world.move_host(0, Duration::ZERO); // replaces the connection
        chat.receive(&mut call, seconds(2));
        if !ends_first {
            chat.end(&call, Ok(b""));
        }
        chat.receive(&mut call, seconds(2));
        call.assert_whole();
    }
}

#[test]
fn a_broken_stream_ends_with_an_error_after_its_parts() {
    type Break = fn(&mut Chat, &Call);
    let breaks: [(Break, _); 4] = [
        (|chat, call| chat.end(call, Err("it failed")), ErrorCode::NotAvailable),
        (|chat, _| chat.world.crash(1), ErrorCode::Timeout),
        (|chat, _| chat.world.leave_within(1, seconds(2)), ErrorCode::Timeout),
        (|_, _| (), ErrorCode::Timeout),
    ];
    for (index, (apply, code)) in breaks.into_iter().enumerate() {
        let mut chat = Chat::served(2);
        let mut call = chat.begin(1, true, if index == 3 { seconds(5) } else { seconds(600) });
        chat.use_credit(&mut call);
        chat.world.run(millis(500));
        apply(&mut chat, &call);
        chat.receive(&mut call, LONG);
        assert_eq!((call.parts.len(), call.end), (16, Some(Err(code))), "break {index}");
    }
}

#[test]
fn a_stream_whose_handler_was_told_to_stop_cannot_be_completed() {
    let mut chat = Chat::served(3);
    let mut call = chat.begin(1, true, seconds(600));
    chat.send_part(&mut call).unwrap();
    chat.world.run(MOMENT);
    // Node 1 regards the caller as dead, but not the reverse.
    chat.world.pause(0, LONG);
    assert_eq!(chat.signals(&call, LONG - MOMENT), (1, 0));
    assert_eq!(chat.send_part(&mut call), Err(ErrorCode::NotAvailable));
    chat.world.run(seconds(1));
    chat.end(&call, Ok(b""));
    chat.receive(&mut call, seconds(20));
    assert!(call.end.is_some_and(|end| end.is_err()), "{:?}", call.end);
}

#[test]
fn a_plain_response_is_one_part_and_a_plain_request_takes_no_parts() {
    for node in [0, 1] {
        let mut chat = Chat::served(2);
        for response in [&b""[..], &[9]] {
            let mut call = chat.begin(node, true, LONG);
            chat.end(&call, Ok(response));
            chat.receive(&mut call, MOMENT);
            assert_eq!((&call.parts[..], call.end), (response, Some(Ok(()))));
        }
        let mut call = chat.begin(node, false, LONG);
        assert_eq!(chat.send_part(&mut call), Err(ErrorCode::Conflict));
        chat.end(&call, Ok(b"late"));
        chat.receive(&mut call, MOMENT);
        assert_eq!(call.end, Some(Err(ErrorCode::NotAvailable)));
        assert_eq!(chat.signals(&call, MOMENT), (1, 0));
    }
}

#[test]
fn the_receiver_learns_once_that_the_caller_has_given_up() {
    type GiveUp = fn(&mut Chat, &Call);
    let ways: [(GiveUp, _, _); 7] = [
        (|chat, call| chat.cancel_request(call.ticket), 0, MOMENT),
        (|chat, call| chat.cancel_request(call.ticket), 1, MOMENT),
        (|_, _| (), 0, LONG),
        (|chat, _| chat.world.pause(0, 2 * LONG), 1, LONG),
        (|chat, _| chat.world.leave_group(0, chat.groups[0]), 1, millis(500)),
        (|chat, _| chat.world.leave(0), 1, millis(500)),
        (|chat, _| chat.world.crash(0), 1, seconds(20)),
    ];
    for (index, (give_up, node, within)) in ways.into_iter().enumerate() {
        let mut chat = Chat::served(2);
        let call = chat.begin(node, false, LONG);
        give_up(&mut chat, &call);
        assert_eq!(chat.signals(&call, within), (1, 0), "way {index}");
        assert_eq!(chat.signals(&call, LONG), (0, 0), "way {index}");
    }
}

#[test]
fn credit_and_cancellation_pass_a_connection_that_is_held() {
    let mut chat = Chat::served(2);
    let mut call = chat.begin(1, true, LONG);
    chat.hold_connection();
    chat.use_credit(&mut call);
    chat.receive(&mut call, millis(500));
    chat.read_parts(&mut call);
    assert_eq!(chat.signals(&call, MOMENT), (0, 1));
    chat.cancel_request(call.ticket);
    assert_eq!(chat.signals(&call, MOMENT), (1, 0));
}

#[test]
fn a_request_that_is_cancelled_in_a_held_connection_never_arrives() {
    let mut chat = Chat::served(2);
    chat.hold_connection();
    let ticket = chat.send_request(1, false, LONG).unwrap();
    chat.world.run(seconds(1));
    chat.cancel_request(ticket);
    for _ in 0..4 {
        chat.world.run(seconds(1));
        chat.world.command(1, |engine, _| engine.group_read(chat.groups[1], usize::MAX));
    }
    let mut seen = chat.world.seen_in_groups.iter();
    assert!(!seen.any(|seen| matches!(seen.event, GroupEvent::Request { .. })));
    assert_eq!(chat.world.stats(1).unwrap().requests_abandoned, 1);
}

#[test]
fn a_leave_waits_for_a_stream_and_for_the_handler_of_a_cancelled_request() {
    let mut chat = Chat::served(2);
    let (mut stream, cancelled) = (chat.begin(1, true, LONG), chat.begin(1, false, LONG));
    chat.cancel_request(cancelled.ticket);
    chat.world.leave_within(1, seconds(2));
    for _ in 0..12 {
        chat.use_credit(&mut stream);
        chat.receive(&mut stream, seconds(1));
        chat.read_parts(&mut stream);
        chat.world.run(MOMENT);
    }
    chat.end(&stream, Ok(b""));
    chat.receive(&mut stream, seconds(3));
    stream.assert_whole();
    assert!(!chat.world.has_left(1));
    chat.end(&cancelled, Err("it has stopped"));
    chat.world.wait_until_left(1, seconds(1));
    assert_eq!(chat.world.engine(1).unwrap().undelivered(), None);
}

#[test]
fn a_leave_that_cuts_off_a_request_says_so() {
    let mut chat = Chat::served(2);
    let call = chat.begin(1, false, seconds(600));
    chat.world.leave_within(1, seconds(2));
    chat.world.wait_until_left(1, LONG);
    let reason = chat.world.engine(1).unwrap().undelivered().unwrap();
    assert!(reason.contains("\"chat\" and cut off 1 open request"), "{reason}");
    assert_eq!(chat.signals(&call, MOMENT), (1, 0));
}

#[test]
fn a_request_that_has_not_started_fails_with_unknown_node() {
    let mut chat = Chat::served(2);
    for node in [0, 1] {
        let mut call = chat.begin(node, false, LONG);
        chat.world.command(node, |engine, now| engine.decline(now, call.id, "it has stopped"));
        chat.receive(&mut call, MOMENT);
        assert_eq!(call.end, Some(Err(ErrorCode::UnknownNode)));
    }
    let _open = [0, 1].map(|node| chat.begin(node, false, LONG));
    // A node accepts its own requests for as long as it waits for handlers, which may send them.
    for (node, outcome) in [(1, Err(ErrorCode::UnknownNode)), (0, Ok(()))] {
        chat.world.leave_group(node, chat.groups[node]);
        chat.world.run(seconds(1));
        assert_eq!(chat.send_request(node, false, LONG).map(drop), outcome);
    }
}

#[test]
fn a_leaving_member_declines_the_request_of_a_caller_that_has_missed_the_leave() {
    let mut chat = Chat::served(2);
    let mut open = chat.begin(1, false, LONG);
    chat.world.pause(0, seconds(3));
    chat.world.leave_group(1, chat.groups[1]);
    chat.world.run(millis(2500));
    let ticket = chat.send_request(1, false, LONG).unwrap();
    let mut late = Call { ticket, parts: Vec::new(), ..open };
    chat.receive(&mut late, seconds(2));
    assert_eq!(late.end, Some(Err(ErrorCode::UnknownNode)));
    chat.end(&open, Ok(&[0]));
    chat.receive(&mut open, seconds(1));
    assert_eq!(open.end, Some(Ok(())));
}

#[test]
fn the_statistics_count_each_outcome_and_the_latency() {
    let mut chat = Chat::served(2);
    let calls = [LONG, LONG, LONG, LONG, seconds(1), LONG].map(|time| chat.begin(1, false, time));
    chat.end(&calls[0], Ok(b"x"));
    chat.end(&calls[1], Err("it failed"));
    chat.world.command(1, |engine, now| engine.decline(now, calls[2].id, "it has stopped"));
    chat.cancel_request(calls[3].ticket);
    chat.world.run(seconds(2));
    let [caller, receiver] = [0, 1].map(|node| chat.world.stats(node).unwrap());
    let outcomes = [
        caller.requests_succeeded,
        caller.requests_failed,
        caller.requests_not_started,
        caller.requests_cancelled,
        caller.requests_timed_out,
    ];
    assert_eq!((caller.requests_sent, outcomes), (6, [1; 5]));
    assert_eq!((caller.requests_within_100ms, caller.requests_within_500ms), (0, 1));
    assert!((180_000..200_000).contains(&caller.request_micros));
    let counts = (receiver.requests_received, receiver.requests_abandoned, receiver.requests_open);
    assert_eq!(counts, (6, 2, 3), "the abandoned ones are open until their handlers end");
}

#[test]
fn the_leave_of_a_caller_cancels_its_request() {
    let mut chat = Chat::served(2);
    let mut call = chat.begin(1, false, LONG);
    chat.world.leave_group(0, chat.groups[0]);
    chat.receive(&mut call, seconds(2));
    assert_eq!(call.end, Some(Err(ErrorCode::Closed)));
    let stats = chat.world.stats(0).unwrap();
    assert_eq!((stats.requests_cancelled, stats.requests_timed_out), (1, 0));
}

#[test]
fn a_stream_fails_at_both_ends_if_its_connection_cannot_be_replaced() {
    for (has_parts, cuts_udp) in [(false, false), (true, false), (false, true), (true, true)] {
        let mut chat = Chat::served(3);
        let mut call = chat.begin(1, true, limits::WAIT);
        if has_parts {
            chat.send_part(&mut call).unwrap();
        }
        chat.receive(&mut call, LONG);
        assert_eq!((call.end, chat.signals(&call, MOMENT)), (None, (0, 0)), "it is only idle");
        match cuts_udp {
            true => chat.world.network.partition(&[0], &[1]),
            false => chat.world.network.cut_tcp(0, 1),
        }
        // Datagrams that are acknowledged say nothing about the connection.
        for _ in 0..12 {
            chat.send_request(1, false, seconds(1)).unwrap();
            chat.receive(&mut call, seconds(1));
        }
        assert_eq!(call.end, Some(Err(ErrorCode::Timeout)), "{has_parts} {cuts_udp}");
        assert_eq!(chat.signals(&call, MOMENT), (1, 0), "{has_parts} {cuts_udp}");
    }
}

#[test]
fn a_stream_outlasts_a_short_cut_and_a_held_connection() {
    for is_held in [false, true] {
        let mut chat = Chat::served(2);
        let mut call = chat.begin(1, true, limits::WAIT);
        chat.send_part(&mut call).unwrap();
        if is_held {
            chat.hold_connection();
        } else {
            chat.world.network.cut_tcp(0, 1);
            chat.receive(&mut call, seconds(5));
            chat.world.network.heal();
        }
        chat.receive(&mut call, 3 * LONG);
        chat.send_part(&mut call).unwrap();
        chat.end(&call, Ok(b""));
        chat.receive(&mut call, seconds(2));
        call.assert_whole();
    }
}

#[test]
fn a_handler_can_use_its_group_during_a_leave() {
    for leaves_cluster in [false, true] {
        let mut chat = Chat::served(3);
        assert!(chat.subscribe(1, "work", LONG));
        let mut call = chat.begin(1, false, LONG);
        match leaves_cluster {
            true => chat.world.leave_within(1, seconds(2)),
            false => chat.world.leave_group(1, chat.groups[1]),
        }
        chat.world.run(seconds(3));
        assert_eq!(chat.send_request(1, false, LONG), Err(ErrorCode::UnknownNode));
        assert_eq!(chat.request("work"), Err(ErrorCode::NotAvailable));
        assert_eq!(chat.world.engine(0).unwrap().group_others(chat.groups[0]), 1);

        assert!(chat.subscribe(2, "new", LONG));
        assert_eq!(chat.announce(1, "key"), Ok(()));
        assert_eq!(chat.call(1, |ticket| SubjectCall::List { pattern: "room", ticket }), Ok(()));
        assert_eq!(chat.request_from(1, "new", seconds(1)), Ok(()));
        let name = name_of(1);
        let to = (chat.groups[1], Some(name.as_str()));
        chat.world.call(1, |engine, now| engine.ask_group(now, to, &[].into(), (99, seconds(1))));
        chat.world.run(MOMENT);
        let seen = chat.world.seen_in_groups.iter().rev();
        let mut requests = seen.filter_map(|seen| match seen.event {
            GroupEvent::Request { id, .. } => Some(id),
            _ => None,
        });
        let id = requests.next().unwrap();
        chat.world.call(1, |engine, now| engine.reply(now, id, Ok([].into())));

        chat.end(&call, Ok(&[0]));
        chat.receive(&mut call, seconds(3));
        assert_eq!(call.end, Some(Ok(())));
        assert!(chat.world.engine(1).is_none_or(|engine| engine.joined_group("chat").is_none()));
    }
}

#[test]
fn unread_streams_have_a_total_limit_and_stop_no_other() {
    for node in [0, 1] {
        let mut chat = Chat::served(2);
        let mut early = chat.begin(node, true, seconds(3600));
        assert!(chat.send_part(&mut early).unwrap() > 0);
        let mut unread = PART_BYTES;
        for _ in 0..100 {
            let mut call = chat.begin(node, true, seconds(3600));
            chat.use_credit(&mut call);
            unread += usize::from(call.sent) * PART_BYTES;
        }
        // Beyond the limit, each stream has one part.
        assert!((limits::STREAMS_BYTES..limits::STREAMS_BYTES + 40 * PART_BYTES).contains(&unread));
        // The credit that it was told of is good for one part.
        assert_eq!([(); 2].map(|()| chat.send_part(&mut early)), [Ok(0), Err(ErrorCode::Busy)]);
        let mut read = chat.begin(node, true, seconds(3600));
        for _ in 0..5 {
            chat.use_credit(&mut read);
            chat.receive(&mut read, seconds(2));
            chat.read_parts(&mut read);
            assert_eq!(chat.signals(&read, MOMENT), (0, 1));
        }
        chat.end(&read, Ok(b""));
        chat.receive(&mut read, seconds(2));
        read.assert_whole();
    }
}

#[test]
fn a_cancelled_request_counts_for_the_limit_until_its_handler_has_ended() {
    let mut chat = Chat::served(2);
    chat.world.call(1, |engine, now| engine.set_max_requests(now, chat.groups[1], 1));
    let first = chat.begin(1, false, LONG);
    chat.cancel_request(first.ticket);
    chat.world.run(MOMENT);
    let ticket = chat.send_request(1, false, LONG).expect("it is sent");
    let mut second = Call { ticket, parts: Vec::new(), ..first };
    chat.receive(&mut second, MOMENT);
    assert_eq!(second.end, Some(Err(ErrorCode::Busy)));
    chat.end(&first, Ok(b""));
    chat.begin(1, false, LONG);
}

//! Frames of groups in datagrams: each is delivered once and in order, with and without a connection.

use std::time::Duration;

use crate::groups::{accept, chat, chat_at, connecting, encoded, frame, ids, open_chat};
use crate::support::{
    Bench, PEER, datagram, decode, member, millis, next_transmit, seconds, xorshift,
};
use seafoam_proto::GroupFrameKind::{Ack, Answer, Refusal, Request, Want};
use seafoam_proto::wire::{MemberRecord, Message, Packet, Record, Status};
use seafoam_proto::{
    GroupEvent, GroupFlow, GroupFrame, GroupFrameHead, GroupFrameKind, Notice, Transmit, limits,
};

/// The epoch of the connections that `open` opens.
const EPOCH: u64 = 5;
const OTHER_HOST: &str = "127.0.0.2:2000";

fn decoded(mut bytes: &[u8]) -> Vec<GroupFrame> {
    let mut frames = Vec::new();
    while let Some(head) = GroupFrameHead::decode(bytes).unwrap() {
        let (payload, rest) = bytes[GroupFrameHead::BYTES..].split_at(head.length);
        frames.push(GroupFrame { terms: None, ..head.with_payload(payload) });
        bytes = rest;
    }
    frames
}

fn receive(bench: &mut Bench, from: &str, message: &Message, payload: &[u8]) {
    let pieces: Vec<_> = payload.chunks(1024).map(|piece| Record::Piece(piece.into())).collect();
    bench.engine.handle_datagram(bench.now, from.parse().unwrap(), &datagram(message, &pieces));
}

fn copy_header(epoch: u64, acknowledged: u64) -> Message {
    let (from, to) = ids();
    Message::GroupCopy { from, to, epoch, acknowledged }
}

/// Passes frames of the other member to the node in a datagram.
fn copy(bench: &mut Bench, epoch: u64, frames: &[GroupFrame]) {
    receive(bench, PEER, &copy_header(epoch, 0), &[b"\x04chat", &*encoded(frames)].concat());
}

fn events(bench: &mut Bench) -> Vec<GroupEvent> {
    let notices = std::iter::from_fn(|| bench.next_notice());
    let events = notices.filter_map(|notice| match notice {
        Notice::Group { event: GroupEvent::Member { .. }, .. } => None,
        Notice::Group { event, .. } | Notice::GroupAnswer { event: Some(event), .. } => Some(event),
        _ => None,
    });
    events.collect()
}

/// Returns what the node has sent about the group: a number of the message, and the frames.
fn sent(bench: &mut Bench) -> Vec<(u64, Vec<GroupFrame>)> {
    let mut all = Vec::new();
    while let Some(transmit) = next_transmit(&mut bench.engine) {
        let Transmit::Datagram { bytes, .. } = transmit else { continue };
        let Packet { message, records, .. } = decode(&bytes);
        let payload = records.flatten().find_map(|record| match record {
            Record::Piece(piece) => Some(piece),
            _ => None,
        });
        let payload = payload.unwrap_or_default();
        match message {
            Message::GroupCopy { acknowledged, .. } => {
                all.push((acknowledged, decoded(payload.strip_prefix(b"\x04chat").unwrap())));
            }
            Message::GroupCopied { delivered, .. } => all.push((delivered, decoded(&payload))),
            _ => {}
        }
    }
    all
}

fn request_id(events: &[GroupEvent]) -> u64 {
    let [GroupEvent::Request { id, .. }] = events else { panic!("one request, not {events:?}") };
    *id
}

#[test]
fn a_copy_is_delivered_once_and_its_answer_is_repeated() {
    let (mut bench, _) = chat();
    let question = frame(Request, 1, b"load?");
    copy(&mut bench, EPOCH, std::slice::from_ref(&question));
    let id = request_id(&events(&mut bench));
    assert_eq!(sent(&mut bench), [], "the answer acknowledges the request");
    copy(&mut bench, EPOCH, std::slice::from_ref(&question));
    assert_eq!((events(&mut bench), sent(&mut bench)), (vec![], vec![(1, vec![])]));

    let answer = frame(Answer, 1, b"7");
    bench.engine.reply(bench.now, id, Ok(b"7"[..].into())).unwrap();
    assert_eq!(sent(&mut bench), [(1, vec![answer.clone()])]);
    copy(&mut bench, EPOCH, &[want(1)]);
    assert_eq!(sent(&mut bench), [(1, vec![answer.clone()])]);

    let token = open_chat(&mut bench);
    let flow = bench.engine.handle_group_frame(bench.now, token, question);
    assert_eq!((flow, events(&mut bench)), (GroupFlow::Continue, vec![]));
    let kinds = std::iter::from_fn(|| bench.engine.next_group_frame(token)).map(|it| it.kind);
    assert!(kinds.eq([Ack, Answer]), "the connection has all");
}

#[test]
fn a_copy_cannot_leave_out_a_number_or_return_to_an_earlier_numbering() {
    let (mut bench, _) = chat();
    let message = |number| frame(GroupFrameKind::Message, number, &[number as u8]);
    copy(&mut bench, EPOCH, &[message(2)]);
    copy(&mut bench, EPOCH, &[message(1), message(3)]);
    copy(&mut bench, EPOCH - 1, &[message(1), message(2)]);
    let received = events(&mut bench);
    assert!(matches!(&received[..], [GroupEvent::Message { bytes, .. }] if **bytes == [1]));
    assert_eq!(sent(&mut bench), [(1, vec![])]);

    let (from, to) = ids();
    let wrong = Message::GroupCopy { from, to: to ^ 1, epoch: EPOCH, acknowledged: 0 };
    let right = copy_header(EPOCH, 0);
    let payload = [b"\x04chat", &*encoded(&[message(2)])].concat();
    receive(&mut bench, PEER, &wrong, &payload);
    receive(&mut bench, "127.0.0.1:2001", &right, &payload);
    assert_eq!(events(&mut bench), [], "another receiver, and a stranger's address");
    receive(&mut bench, PEER, &right, &payload[..payload.len() - 1]);
    receive(&mut bench, PEER, &right, b"\x05chat");
    assert_eq!((events(&mut bench), bench.stats().dropped_malformed), (vec![], 2));
    receive(&mut bench, PEER, &right, &payload);
    assert_eq!(events(&mut bench).len(), 1);
    copy(&mut bench, EPOCH + 1, &[message(1), message(2)]);
    assert_eq!(events(&mut bench).len(), 2, "the sender has begun anew");
}

#[test]
fn a_program_without_room_gets_no_copies() {
    let (mut bench, group) = chat();
    let mut delivered = 0;
    for number in 1..10_000 {
        copy(&mut bench, EPOCH, &[frame(GroupFrameKind::Message, number, &[0; 1000])]);
        delivered += events(&mut bench).len();
        sent(&mut bench);
    }
    let most = limits::SUBSCRIPTION_BYTES / 1000 + 1;
    assert!((most * 9 / 10..=most).contains(&delivered), "{delivered}");
    bench.engine.group_read(group, limits::SUBSCRIPTION_BYTES);
    let next = frame(GroupFrameKind::Message, delivered as u64 + 1, b"");
    copy(&mut bench, EPOCH, &[next]);
    assert_eq!(events(&mut bench).len(), 1, "the program has read");
}

/// Returns a node whose group has a member on another host, for long enough that datagrams reach it.
fn chat_with_known_member() -> (Bench, u64) {
    let (mut bench, group) = chat_at(OTHER_HOST);
    bench.skip(seconds(1));
    (bench, group)
}

#[test]
fn one_small_message_does_not_wait_for_a_connection() {
    let send = |bench: &mut Bench, group, length| {
        let payload = vec![0; length].into();
        bench.publish((group, None), &[payload], 1).unwrap();
        connecting(bench).is_some()
    };
    for (lengths, connects_at_once) in [(&[500][..], false), (&[5000], true), (&[500, 5], true)] {
        let (mut bench, group) = chat_with_known_member();
        let connects = lengths.iter().map(|length| send(&mut bench, group, *length));
        assert_eq!(connects.last(), Some(connects_at_once), "{lengths:?}");
        sent_within(&mut bench, millis(40));
        assert_eq!(connecting(&mut bench).is_some(), !connects_at_once, "{lengths:?}");
    }
}

/// Returns what the node sends about the group within `span`, and when in milliseconds.
fn sent_within(bench: &mut Bench, span: Duration) -> Vec<(u64, Vec<GroupFrame>)> {
    let (begun, mut all) = (bench.now, Vec::new());
    while bench.engine.next_deadline() <= begun + span {
        bench.now = bench.engine.next_deadline().max(bench.now);
        bench.engine.handle_timeout(bench.now);
        let millis = bench.now.since(begun).as_millis() as u64;
        all.extend(sent(bench).into_iter().map(|(_, frames)| (millis, frames)));
    }
    bench.now = begun + span;
    all
}

#[test]
fn a_request_is_repeated_until_it_is_answered() {
    let (mut bench, group) = chat_with_known_member();
    sent(&mut bench);
    let ask = |bench: &mut Bench, ticket| {
        let until = (ticket, seconds(600));
        bench.ask_group(group, b"load?", until);
    };
    ask(&mut bench, 1);
    let question = GroupFrame::new(Request, 1, b"load?"[..].into());
    assert_eq!(sent(&mut bench), [(0, vec![question.clone()])], "no connection is open");
    let again = sent_within(&mut bench, millis(100));
    assert_eq!(again.first(), Some(&(40, vec![question])));

    // The receiver has the request, but its program takes its time.
    let token = connecting(&mut bench).unwrap();
    let (from, to) = ids();
    let epoch = epoch_of_last_copy(&mut bench);
    let copied = Message::GroupCopied { from, to, epoch, delivered: 1 };
    receive(&mut bench, OTHER_HOST, &copied, &[]);
    let slow = sent_within(&mut bench, millis(800));

    assert!((2..6).contains(&slow.len()), "the interval doubles: {slow:?}");
    assert!(slow.iter().all(|(_, frames)| *frames == [want(1)]), "{slow:?}");

    receive(&mut bench, OTHER_HOST, &copied, &encoded(&[frame(Answer, 1, b"7")]));
    let answers = events(&mut bench);
    assert!(
        matches!(&answers[..], [GroupEvent::Answer { bytes, .. }] if **bytes == *b"7"),
        "{answers:?}"
    );
    assert_eq!(sent_within(&mut bench, millis(300)), []);

    accept(&mut bench, token, 1);
    ask(&mut bench, 2);
    assert_eq!(sent(&mut bench), [], "the connection is open");
    let late = sent_within(&mut bench, millis(50));
    assert_eq!(late, [(40, vec![GroupFrame::new(Request, 2, b"load?"[..].into())])]);
}

fn want(number: u64) -> GroupFrame {
    frame(Want, number, b"")
}

/// Passes the reply to a poll to the node, and lets it react.
fn reply_to_poll(bench: &mut Bench, acknowledged: u64, lacks: &[GroupFrame]) -> Vec<GroupFrame> {
    let payload = [b"\x04chat", &*encoded(&[want(0)]), &*encoded(lacks)].concat();
    receive(bench, PEER, &copy_header(EPOCH, acknowledged), &payload);
    let answers = sent(bench).into_iter().flat_map(|(_, frames)| frames).collect();
    sent_within(bench, millis(20));
    answers
}

#[test]
fn a_node_that_leaves_waits_for_delayed_requests_and_until_its_answers_have_arrived() {
    let (mut bench, group) = chat();
    bench.engine.leave_group(bench.now, group);
    let polls = sent_within(&mut bench, millis(300));
    assert!(polls.len() > 5 && polls.iter().all(|(_, frames)| frames.is_empty()), "{polls:?}");
    copy(&mut bench, EPOCH, &[frame(Request, 1, b"load?")]);
    let id = request_id(&events(&mut bench));
    bench.engine.reply(bench.now, id, Ok(b"7"[..].into())).unwrap();
    sent_within(&mut bench, millis(260));
    assert_eq!(events(&mut bench), []);

    let answer = frame(Answer, 1, b"7");
    assert_eq!(reply_to_poll(&mut bench, 1, &[want(1)]), std::slice::from_ref(&answer));
    assert_eq!(events(&mut bench), [GroupEvent::Closed { error: None }]);
    bench.engine.group_read_to_end(bench.now, group);
    assert_eq!(reply_to_poll(&mut bench, 1, &[want(1)]), [answer]);
    for (acknowledged, is_joined) in [(0, true), (1, false)] {
        reply_to_poll(&mut bench, acknowledged, &[]);
        assert_eq!(bench.engine.joined_group("chat").is_some(), is_joined);
    }
}

#[test]
fn a_poll_is_answered_when_the_leave_is_known_and_nothing_is_queued() {
    let (mut bench, group) = chat();
    let poll = |bench: &mut Bench| {
        sent(bench);
        copy(bench, EPOCH, &[]);
        sent(bench)
    };
    assert_eq!(poll(&mut bench), []);
    let until = (1, seconds(600));
    bench.ask_group(group, b"load?", until);
    let ((from, to), epoch) = (ids(), epoch_of_last_copy(&mut bench));
    // Version 2 of its tags, without groups.
    let tags = Some([2, 0, 0, 0][..].into());
    bench.meet(&MemberRecord { tags, ..member("peer", Status::Alive, 1) });
    assert_eq!(poll(&mut bench), []);
    let copied = Message::GroupCopied { from, to, epoch, delivered: 1 };
    receive(&mut bench, PEER, &copied, &[]);
    assert_eq!(poll(&mut bench), [(1, vec![want(0), want(1)])]);
    receive(&mut bench, PEER, &copied, &encoded(&[frame(Answer, 1, b"7")]));
    assert_eq!(poll(&mut bench), [(1, vec![want(0)])]);
}

#[test]
fn a_node_that_only_sends_drops_messages_and_refuses_requests() {
    let (mut bench, group) = chat();
    bench.engine.release_group(bench.now, group, false);
    bench.engine.join_group_for_sending(bench.now, "chat").unwrap();
    events(&mut bench);
    let frames = [frame(GroupFrameKind::Message, 1, b"1"), frame(Request, 2, b"2")];
    copy(&mut bench, EPOCH, &frames);
    assert_eq!(events(&mut bench), []);
    let refusal = frame(Refusal, 2, b"it has joined the group only to send");
    assert_eq!(sent(&mut bench).last(), Some(&(2, vec![refusal])));
}

/// Returns the epoch in which the node numbers its messages.
fn epoch_of_last_copy(bench: &mut Bench) -> u64 {
    loop {
        bench.now = bench.engine.next_deadline();
        bench.engine.handle_timeout(bench.now);
        while let Some(transmit) = next_transmit(&mut bench.engine) {
            let Transmit::Datagram { bytes, .. } = transmit else { continue };
            if let Message::GroupCopy { epoch, .. } = decode(&bytes).message {
                return epoch;
            }
        }
    }
}

#[test]
fn random_copies_deliver_each_number_once_and_fill_no_memory() {
    let (mut bench, group) = chat();
    let mut word = 0x9e37_79b9_7f4a_7c15_u64;
    let mut next = 1_u64;
    for _ in 0..20_000 {
        word = xorshift(word);
        let first = (next + (word >> 8 & 3)).saturating_sub(2);
        let frames = (0..word & 3).map(|offset| {
            use GroupFrameKind::{Message, State};
            let kinds = [Message, Message, Request, Request, Request, State, Want, Ack];
            let kind = kinds[(word >> (16 + 3 * offset) & 7) as usize];
            frame(kind, first + offset, &(first + offset).to_le_bytes())
        });
        let mut payload = [b"\x04chat", &*encoded(&frames.collect::<Vec<_>>())].concat();
        if word.is_multiple_of(7) {
            let place = (word >> 32) as usize % payload.len();
            payload.truncate(place);
        }
        receive(&mut bench, PEER, &copy_header(EPOCH, 0), &payload);
        for event in events(&mut bench) {
            assert_eq!(event.payload(), Some(&next.to_le_bytes()[..]), "in order and once");
            next += 1;
            if let GroupEvent::Request { id, bytes, .. } = event {
                bench.engine.reply(bench.now, id, Ok(bytes.into())).unwrap();
            }
        }
        bench.engine.group_read(group, 8 + limits::GROUP_ITEM_BYTES);
        assert!(sent(&mut bench).len() < 6);
    }
    assert!(next > 1000 && bench.stats().dropped_malformed > 1000, "{next}");
    for size in bench.engine.sizes() {
        assert!(size.now <= size.most, "{}: {} of {}", size.name, size.now, size.most);
    }
}

//! Delayed acknowledgements in groups, and when a sender writes.

use crate::groups::{accept, chat, chat_at, deliver, frame, open_chat};
use crate::support::{Bench, member, millis, next_transmit};
use seafoam_proto::GroupFrameKind::{Ack, Keys, Message, Want};
use seafoam_proto::unstable::{GroupMessage, Response, SubjectCall, Target};
use seafoam_proto::wire::{self};
use seafoam_proto::{GroupAction, GroupFrame, GroupFrameKind, Transmit};

/// Accepts the connection that the node opens.
fn accept_next(bench: &mut Bench) -> u64 {
    let Some(GroupAction::Connect { token, .. }) = bench.engine.poll_group_action() else {
        panic!("the node opens no connection")
    };
    accept(bench, token, 0);
    token
}

fn written(bench: &mut Bench, token: u64) -> Vec<GroupFrame> {
    let frames = std::iter::from_fn(|| bench.engine.next_group_frame(token)).collect();
    bench.engine.group_frames_written(bench.now, token);
    frames
}

/// Passes empty frames to the node. Before each one, its driver does all that is due.
fn receive(bench: &mut Bench, token: u64, frames: [(GroupFrameKind, u64); 3]) {
    for (kind, number) in frames {
        written(bench, token);
        while bench.engine.poll_group_action().is_some() {}
        deliver(bench, token, frame(kind, number, b""));
    }
}

#[test]
fn the_first_short_message_to_a_new_member_opens_a_connection_immediately() {
    let (mut bench, group) = chat();
    bench.post(group, &[[].into()]).unwrap();
    let token = accept_next(&mut bench);
    assert_eq!(written(&mut bench, token), [frame(Message, 1, b"")]);
}

#[test]
fn a_sender_allows_delays_only_while_no_call_waits() {
    let (mut bench, group) = chat();
    bench.post(group, &vec![[].into(); 20]).unwrap();
    let token = accept_next(&mut bench);
    let posted = written(&mut bench, token);
    bench.publish((group, None), &[[].into()], 1).unwrap();
    let found = [posted, written(&mut bench, token)].map(|frames| {
        frames.iter().filter(|it| it.kind == Want).map(|it| it.number).collect::<Vec<_>>()
    });
    assert_eq!(found, [[1], [0]]);
}

#[test]
fn a_receiver_with_a_permit_acknowledges_once_per_interval() {
    check_interval("127.0.0.1:2000", 100);
    check_interval("127.0.0.2:2000", 20);
}

#[test]
fn a_sender_that_leaves_gets_its_acknowledgement_immediately() {
    let (mut bench, _) = chat();
    let token = open_chat(&mut bench);
    receive(&mut bench, token, [(Want, 1), (Message, 1), (Message, 2)]);
    assert_eq!(bench.engine.poll_group_action(), None);
    let tags = Some([2, 0, 0, 0, 0, 0, 1, 0, b';'][..].into()); // no group
    bench.meet(&wire::MemberRecord { tags, ..member("peer", wire::Status::Alive, 1) });
    assert_eq!(bench.engine.poll_group_action(), Some(GroupAction::Write { token }));
    assert_eq!(written(&mut bench, token), [frame(Ack, 2, b"")]);
}

fn check_interval(sender: &str, interval_millis: u64) {
    let (mut bench, _) = chat_at(sender);
    let token = open_chat(&mut bench);
    written(&mut bench, token);
    let mut step = |received: Option<GroupFrame>, later_millis| {
        if let Some(frame) = received {
            deliver(&mut bench, token, frame);
        }
        bench.jump(millis(later_millis));
        bench.engine.poll_group_action().map_or(vec![], |_| written(&mut bench, token))
    };
    assert_eq!(step(Some(frame(Want, 1, b"")), 0), []);
    assert_eq!(step(Some(frame(Message, 1, b"")), 0), [frame(Ack, 1, b"")]);
    assert_eq!(step(Some(frame(Message, 2, b"")), 0), []);
    assert_eq!(step(Some(frame(Message, 3, b"")), interval_millis - 1), []);
    assert_eq!(step(None, 1), [frame(Ack, 3, b"")]);
    assert_eq!(step(Some(frame(Message, 4, &[0; 1 << 18])), 0), [frame(Ack, 4, b"")]);
    assert_eq!(step(Some(frame(Message, 5, b"")), 0), []);
    assert_eq!(step(Some(frame(Want, 0, b"")), 0), [frame(Ack, 5, b"")]);
    assert_eq!(step(Some(frame(Message, 6, b"")), 0), [frame(Ack, 6, b"")]);
}

#[test]
fn no_post_of_a_tight_loop_waits_for_a_timer() {
    let (mut bench, group) = chat();
    bench.engine.subject_call(bench.now, group, SubjectCall::Watch { pattern: "a" }).unwrap();
    let (token, message) = (
        accept_next(&mut bench),
        GroupMessage::new(Target::Subject("a".into()), b"", Response::None).unwrap(),
    );
    for _ in 0..100 {
        written(&mut bench, token);
        bench.engine.send_in_group(bench.now, group, &message, None).unwrap();
        assert_eq!(bench.engine.poll_group_action(), Some(GroupAction::Write { token }));
    }
}

#[test]
fn the_last_post_of_a_stream_is_copied_as_early_as_a_single_one() {
    const LAST: &[u8] = b"the last post";
    let (mut bench, group) = chat_at("127.0.0.2:2000");
    bench.post(group, &[[].into()]).unwrap();
    let token = accept_next(&mut bench);
    for _ in 1..50 {
        bench.post(group, &[[].into()]).unwrap();
    }
    let ack = frame(Ack, written(&mut bench, token).pop().unwrap().number, b"");
    deliver(&mut bench, token, ack);
    bench.post(group, &[LAST.into()]).unwrap();
    let millis_until_copy = (1..1000).find(|_| {
        bench.jump(millis(1));
        std::iter::from_fn(|| next_transmit(&mut bench.engine)).any(|transmit| {
            let Transmit::Datagram { bytes, .. } = transmit else { return false };
            bytes.windows(LAST.len()).any(|part| part == LAST)
        })
    });
    assert_eq!(millis_until_copy, Some(40));
}

#[test]
fn a_receiver_that_leaves_delays_no_acknowledgement() {
    let (mut bench, group) = chat();
    let token = open_chat(&mut bench);

    receive(&mut bench, token, [(Want, 1), (Message, 1), (Message, 2)]);
    assert_eq!(bench.engine.poll_group_action(), None);
    bench.engine.leave_group(bench.now, group);
    assert_eq!(bench.engine.poll_group_action(), Some(GroupAction::Write { token }));
    receive(&mut bench, token, [(Want, 1), (Message, 3), (Message, 4)]);
    assert_eq!(bench.engine.poll_group_action(), Some(GroupAction::Write { token }));
}

#[test]
fn messages_to_subjects_follow_the_first_update() {
    let (mut bench, group) = chat();
    for payload in [b"1", b"2"] {
        let message =
            GroupMessage::new(Target::Subject("a.b".into()), payload, Response::None).unwrap();
        bench.engine.send_in_group(bench.now, group, &message, None).unwrap();
    }
    let token = accept_next(&mut bench);
    let expected = [
        frame(Keys, 1, b"\x03\x07"),
        frame(Keys, 2, b"\x01\x03a.b1"),
        frame(Keys, 3, b"\x01\x03a.b2"),
    ];
    assert_eq!(written(&mut bench, token), expected);
}

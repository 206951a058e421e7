//! A batch of messages has the same effects as its frames, one by one.

use std::sync::Arc;

use crate::groups::{chat, deliver, encoded, frame, open_chat};
use crate::support::Bench;
use seafoam_proto::{GroupEvent, GroupFrame, GroupFrameKind, GroupRun, Node, Notice, limits};

fn message(number: u64, length: usize) -> GroupFrame {
    frame(GroupFrameKind::Message, number, &vec![number as u8; length])
}

fn batch_of(frames: &[GroupFrame]) -> GroupRun {
    GroupRun::find(&encoded(frames)).unwrap()
}

/// Passes frames to the node as one batch. Returns their group and sender if it accepts them.
fn offer(bench: &mut Bench, token: u64, frames: &[GroupFrame]) -> Option<(u64, Arc<Node>)> {
    bench.engine.handle_group_batch(bench.now, token, batch_of(frames), &encoded(frames))
}

/// Returns a node without notices, its group, and a connection from the other member.
fn receiver() -> (Bench, u64, u64) {
    let (mut bench, group) = chat();
    let token = open_chat(&mut bench);
    events(&mut bench);
    (bench, group, token)
}

fn events(bench: &mut Bench) -> Vec<GroupEvent> {
    let notices = std::iter::from_fn(|| bench.next_notice());
    notices
        .filter_map(|notice| {
            let Notice::Group { event, .. } = notice else { return None };
            Some(event)
        })
        .collect()
}

#[test]
fn a_batch_ends_before_the_first_frame_that_is_not_the_next_complete_message() {
    let front = encoded(&[message(7, 3), message(8, 0)]);
    let request = GroupFrame { kind: GroupFrameKind::Request, ..message(9, 1) };
    let others = [message(8, 1), message(10, 1), message(9, 1 << 20), request];
    let cut = encoded(&[message(9, 5)])[..17].to_vec();
    for rest in others.map(|frame| encoded(&[frame])).into_iter().chain([cut, vec![0xff; 20]]) {
        let batch = GroupRun::find(&[&front[..], &rest].concat()).unwrap();
        assert_eq!((batch.length(), batch.payload_bytes()), (front.len(), 3));
    }
    assert_eq!(GroupRun::find(&front[..15]), None);
    assert_eq!(batch_of(&[message(u64::MAX, 1), message(0, 1)]).payload_bytes(), 1);
}

#[test]
fn a_batch_gives_the_events_and_the_acknowledgement_of_its_frames() {
    let frames = [message(1, 100), message(2, 0), message(3, 70_000)];
    let ((mut single, _, token), (mut together, group, _)) = (receiver(), receiver());
    for frame in frames.clone() {
        deliver(&mut single, token, frame);
    }
    let batch = batch_of(&frames);
    let (of_group, sender) = offer(&mut together, token, &frames).unwrap();
    assert_eq!(of_group, group);
    assert!(batch.events(sender, encoded(&frames)).eq(events(&mut single)));
    assert_eq!(together.engine.stats(), single.engine.stats());
    let ack = together.engine.next_group_frame(token).unwrap();
    assert_eq!((ack.kind, ack.number), (GroupFrameKind::Ack, 3));
}

#[test]
fn a_batch_is_refused_if_it_is_not_next_or_would_overtake_an_event() {
    let (mut bench, group, token) = receiver();
    let accepts =
        |bench: &mut Bench, token, number| offer(bench, token, &[message(number, 1)]).is_some();
    assert!(!accepts(&mut bench, token, 0) && !accepts(&mut bench, token, 2));
    assert!(!accepts(&mut bench, token + 1, 1), "no such connection");
    deliver(&mut bench, token, message(1, 1));
    assert!(!accepts(&mut bench, token, 2), "the first message is still a notice");
    events(&mut bench);
    assert!(accepts(&mut bench, token, 2));
    assert!(!accepts(&mut bench, token, 2), "it is repeated");
    bench.engine.leave_group(bench.now, group);
    events(&mut bench);
    assert!(!accepts(&mut bench, token, 3), "the program leaves");
}

#[test]
fn runs_do_not_exceed_the_room_of_the_program() {
    let (mut bench, group, token) = receiver();
    let (length, room) = ((1 << 16) - limits::GROUP_ITEM_BYTES, limits::SUBSCRIPTION_BYTES >> 16);
    let batch = |number: usize| [message(number as u64, length)];
    let refused = (1..).find(|number| offer(&mut bench, token, &batch(*number)).is_none());
    assert_eq!(refused, Some(room + 1));
    bench.engine.group_read(group, 1 << 16);
    assert!(offer(&mut bench, token, &batch(room + 1)).is_some());
}

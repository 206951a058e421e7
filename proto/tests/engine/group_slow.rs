//! Members of a group whose programs do not read: who waits for them, and what they miss.

use std::sync::Arc;
use std::time::Duration;

use crate::groups::{accept, chat, connecting, deliver, frame, open_chat};
use crate::support::{Bench, me, millis, seconds};
use seafoam_proto::GroupFrameKind::{Ack, Full};
use seafoam_proto::unstable::{GroupCall, GroupMessage};
use seafoam_proto::{GroupEvent, GroupFlow, GroupFrameKind, LogLevel, NodeStatus, Notice, limits};

const MIB: usize = 1 << 20;

/// A node with an open connection to the other member of its group.
struct Sender {
    bench: Bench,
    group: u64,
    connection: u64,
    tickets: u64,
}

impl Sender {
    fn new() -> Self {
        let (mut bench, group) = chat();
        bench.publish((group, None), &[vec![0; 5000].into()], 0).unwrap();
        let connection = connecting(&mut bench).expect("a long message needs a connection");
        accept(&mut bench, connection, 0);
        let mut sender = Self { bench, group, connection, tickets: 0 };
        sender.receive(Ack, 1);
        assert_eq!(sender.outcomes(), [(0, 1, 0)]);
        sender
    }

    /// The other member sends a frame about the message with this number.
    fn receive(&mut self, kind: GroupFrameKind, number: u64) {
        deliver(&mut self.bench, self.connection, frame(kind, number, b""));
    }

    fn publish(&mut self, length: usize, timeout: Option<Duration>) -> u64 {
        self.tickets += 1;
        let payloads = [vec![0; length].into()];
        let message = GroupMessage::batch(None, &payloads).unwrap();
        let call = Some(GroupCall { ticket: self.tickets, timeout });
        self.bench.engine.send_in_group(self.bench.now, self.group, &message, call).unwrap();
        self.tickets
    }

    /// The groups from which the program of the other member does not read.
    fn stuck_groups(&self) -> Vec<String> {
        let (engine, now) = (&self.bench.engine, self.bench.now);
        let why = engine.why(now, "peer").unwrap();
        assert_eq!(why.node.status, NodeStatus::Alive);
        assert_eq!(engine.why(now, &me().name).unwrap().stuck_groups, []);
        let of_all = engine.stuck_groups();
        assert_eq!(of_all.get("peer").map_or(&[][..], |groups| groups), why.stuck_groups);
        why.stuck_groups.iter().map(ToString::to_string).collect()
    }

    /// The calls that have ended: ticket, and the numbers of confirmed and missing members.
    fn outcomes(&mut self) -> Vec<(u64, usize, usize)> {
        let notices: Vec<_> = std::iter::from_fn(|| self.bench.next_notice()).collect();
        let ended = notices.into_iter().filter_map(|notice| match notice {
            Notice::GroupSent { ticket, confirmed, missing, .. } => {
                Some((ticket, confirmed.len(), missing.len()))
            }
            Notice::Log(LogLevel::Warn, text) => {
                self.bench.logged.push((LogLevel::Warn, text));
                None
            }
            _ => None,
        });
        ended.collect()
    }
}

#[test]
fn calls_wait_a_tenth_of_a_second_for_a_program_that_does_not_read() {
    let mut sender = Sender::new();
    let first = sender.publish(100, None);
    sender.bench.jump(millis(90));
    assert_eq!(sender.outcomes(), [], "the network can be slow");
    sender.receive(Full, 1);
    sender.bench.jump(millis(70));
    assert_eq!(sender.outcomes(), []);
    sender.bench.jump(millis(10));
    assert_eq!(sender.outcomes(), [(first, 0, 1)]);
    sender.bench.jump(millis(920));
    assert!(sender.outcomes().is_empty());
    let warnings: Vec<_> = sender.bench.logged.iter().map(|(_, text)| text).collect();
    let [returned, stuck] = &warnings[..] else { panic!("{warnings:?}") };
    assert!(returned.contains(r#""chat" returned without waiting for peer"#), "{returned}");
    assert!(stuck.contains(r#"peer has read nothing from the group "chat""#), "{stuck}");
    assert_eq!(sender.bench.stats().group_members_stuck, 1);
    assert_eq!(sender.stuck_groups(), ["chat"]);
    let second = sender.publish(100, None);
    assert_eq!(sender.outcomes(), [(second, 0, 1)], "after a second, calls do not wait at all");
    assert_eq!(sender.bench.logged.len(), 2, "the warning is not repeated for each call");
    sender.receive(Ack, 3);
    let third = sender.publish(100, None);
    sender.bench.jump(millis(200));
    assert_eq!(sender.outcomes(), [], "the program reads again");
    sender.receive(Ack, 4);
    assert_eq!(sender.outcomes(), [(third, 1, 0)]);
    assert_eq!(sender.bench.stats().group_members_stuck, 0);
    assert_eq!(sender.stuck_groups(), [""; 0]);
}

#[test]
fn a_call_with_a_timeout_waits_that_long() {
    let mut sender = Sender::new();
    sender.receive(Full, 1);
    let ticket = sender.publish(100, Some(seconds(3)));
    sender.bench.jump(millis(2900));
    assert_eq!(sender.outcomes(), []);
    sender.bench.jump(millis(100));
    assert_eq!(sender.outcomes(), [(ticket, 0, 1)]);
}

#[test]
fn a_member_misses_messages_once_too_much_waits_for_it_and_learns_how_many() {
    let mut sender = Sender::new();
    sender.receive(Full, 1);
    sender.bench.jump(millis(1000));
    let fits = limits::GROUP_QUEUE_BYTES / MIB - 1;
    for _ in 0..fits + 5 {
        sender.publish(MIB, None);
    }
    assert!(
        sender.outcomes().iter().all(|(_, confirmed, missing)| (*confirmed, *missing) == (0, 1))
    );
    assert_eq!(sender.bench.stats().group_messages_missed, 5);
    sender.receive(Ack, 1 + fits as u64);
    let frames: Vec<_> =
        std::iter::from_fn(|| sender.bench.engine.next_group_frame(sender.connection)).collect();
    let [missed] = &frames[..] else { panic!("{} frames", frames.len()) };
    assert_eq!((missed.kind, &*missed.payload), (GroupFrameKind::Missed, &5_u64.to_le_bytes()[..]));
}

#[test]
fn a_fast_sender_must_wait_for_a_program_that_reads() {
    let mut sender = Sender::new();
    let payload: [Arc<[u8]>; 1] = [vec![0; MIB].into()];
    let to = (sender.group, None);
    let mut send = |ticket| sender.bench.publish(to, &payload, ticket);
    let refused = (0..100).find_map(|ticket| send(ticket).err()).expect("there is a limit");
    assert_eq!(refused.code().word(), "busy");
    let posted = sender.bench.post(sender.group, &payload);
    assert_eq!(posted.unwrap_err().code().word(), "busy");
    assert_eq!(sender.bench.stats().group_messages_missed, 0);
}

#[test]
fn pending_calls_within_the_limit_are_never_busy_although_earlier_ones_returned_early() {
    const PENDING: usize = 48;
    let mut sender = Sender::new();
    let (mut sent, mut returned, mut acknowledged, mut most) = (0, 0, 1, 0);
    // The other member answers no ping, so it would be suspected after more rounds.
    for _ in 0..12 {
        while sent - returned < PENDING {
            sender.publish(MIB, None);
            sent += 1;
        }
        most = most.max((sent + 1 - acknowledged) * MIB);
        sender.receive(Full, acknowledged as u64);
        sender.bench.jump(millis(80));
        acknowledged += 10;
        sender.receive(Ack, acknowledged as u64);
        returned += sender.outcomes().len();
    }
    assert!((limits::GROUP_QUEUE_BYTES..2 * limits::GROUP_QUEUE_BYTES).contains(&most), "{most}");
    assert_eq!(sender.bench.stats().group_messages_missed, 0);
}

/// Passes messages to a node whose program does not read. Returns the kinds of frames that it answers.
fn fill(mut bench: Bench) -> (Bench, u64, Vec<GroupFrameKind>) {
    let token = open_chat(&mut bench);
    for number in 1.. {
        let frame = frame(GroupFrameKind::Message, number, &vec![0; MIB]);
        if let GroupFlow::Full(_) = bench.engine.handle_group_frame(bench.now, token, frame) {
            break;
        }
    }
    let kinds = std::iter::from_fn(|| bench.engine.next_group_frame(token)).map(|it| it.kind);
    let kinds = kinds.collect();
    (bench, token, kinds)
}

#[test]
fn a_node_reports_that_its_program_has_no_room() {
    let (bench, _) = chat();
    let (mut bench, token, kinds) = fill(bench);
    assert_eq!(kinds, [Ack, Full]);

    let group = bench.engine.joined_group("chat").unwrap();
    bench.engine.group_read(group, 5 * MIB);
    deliver(&mut bench, token, frame(GroupFrameKind::Missed, 5, &9_u64.to_le_bytes()));
    let mut notices = std::iter::from_fn(|| bench.next_notice());
    assert!(notices.any(|notice| matches!(
        notice,
        Notice::Group { event: GroupEvent::Lagged { missed: 9, sender: Some(_) }, .. }
    )));
    let flow =
        bench.engine.handle_group_frame(bench.now, token, frame(GroupFrameKind::Missed, 6, b"9"));
    assert_eq!(flow, GroupFlow::Close, "it is malformed");
}

#[test]
fn a_message_to_one_member_counts_as_delivered_once_it_waits_for_its_program() {
    let mut sender = Sender::new();
    let mut send = |ticket, mib: usize| {
        let payload = [vec![0; mib * MIB].into()];
        let to = (sender.group, Some("peer"));
        sender.bench.publish(to, &payload, ticket).unwrap();
    };
    send(1, 40);
    send(2, 40);
    sender.receive(Full, 1);
    assert_eq!(sender.outcomes(), [], "more than the limit waits");
    sender.receive(Ack, 2);
    assert_eq!(sender.outcomes(), [(1, 1, 0)]);
    sender.receive(Full, 2);
    assert_eq!(sender.outcomes(), [(2, 1, 0)]);
}

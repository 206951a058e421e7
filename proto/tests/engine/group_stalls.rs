//! Group connections that are dead although TCP reports nothing, and those that only look so.

use std::net::SocketAddr;

use crate::groups::{accept, chat, deliver, frame, ids, open_chat};
use crate::support::{Bench, PEER, decode, millis, peer_id, seconds};
use seafoam_proto::GroupFrameKind::{Ack, Full};
use seafoam_proto::wire::{MemberRecord, Message, Record, Status};
use seafoam_proto::{GroupAction, GroupFrameKind};

/// A node that has written a long message to a connection. The other member responds to pings and
/// accepts connections, but acknowledges nothing by itself.
struct Sender {
    bench: Bench,
    connection: u64,
    /// Time in milliseconds and address of each connection after the first.
    reconnects: Vec<(u64, SocketAddr)>,
    peer: MemberRecord,
    responds: bool,
}

impl Sender {
    fn new(length: usize) -> Self {
        let (mut bench, group) = chat();
        bench.post(group, &[vec![0; length].into()]).unwrap();
        let peer = bench.engine.record_of("peer").unwrap();
        let mut sender =
            Self { bench, connection: 0, reconnects: Vec::new(), peer, responds: true };
        sender.drive();
        assert_eq!(sender.reconnects.drain(..).count(), 1);
        sender
    }

    /// Does the work of the driver and of the other member.
    fn drive(&mut self) {
        let (from, bench) = (peer_id(), &mut self.bench);
        while let Some(action) = bench.engine.poll_group_action() {
            if let GroupAction::Connect { token, to, .. } = action {
                accept(bench, token, 0);
                assert_eq!(bench.engine.next_group_frame(token).map(|it| it.number), Some(1));
                self.connection = token;
                self.reconnects.push((bench.now.millis(), to));
            }
        }
        for (_, bytes) in std::mem::take(&mut bench.sent) {
            let message = decode(&bytes).message;
            if let (Message::Ping { sequence, .. }, true) = (message, self.responds) {
                let ack = Message::Ack { sequence, from, incarnation: self.peer.incarnation };
                bench.hear(&self.peer.address.to_string(), &ack, &[]);
            }
        }
    }

    fn run(&mut self, span_millis: u64) {
        for _ in 0..span_millis / 50 {
            self.bench.wait(millis(50));
            self.drive();
        }
    }

    fn receive(&mut self, kind: GroupFrameKind, number: u64) {
        deliver(&mut self.bench, self.connection, frame(kind, number, b""));
    }

    fn times(&self) -> Vec<u64> {
        self.reconnects.iter().map(|(millis, _)| *millis).collect()
    }
}

#[test]
fn a_connection_without_acknowledgements_is_replaced_at_growing_intervals() {
    let mut sender = Sender::new(2000);
    sender.run(30_000);
    assert_eq!(sender.times(), [3500, 10_000, 22_500]);
    sender.receive(Ack, 1);
    sender.run(120_000);
    assert_eq!(sender.times().len(), 3, "nothing is owed any more");
}

#[test]
fn a_connection_is_replaced_when_either_address_changes() {
    let mut sender = Sender::new(2000);
    sender.bench.engine.move_to(sender.bench.now, "127.0.0.9:1000".parse().unwrap());
    sender.run(500);
    let address = "127.0.0.7:2000".parse().unwrap();
    sender.peer = MemberRecord { address, incarnation: 1, ..sender.peer };
    let gossip = Message::Gossip { from: ids().0 };
    let record = Record::Member(sender.peer.clone());
    sender.bench.hear("127.0.0.7:2000", &gossip, &[record]);
    sender.run(500);
    assert_eq!(sender.reconnects, [(500, PEER.parse().unwrap()), (1000, address)]);
}

#[test]
fn a_slow_reader_causes_no_storm_of_connections() {
    let mut sender = Sender::new(2000);
    sender.receive(Full, 0);
    sender.run(200_000);
    assert_eq!(sender.times(), [30_500, 91_000]);
}

#[test]
fn a_slow_transfer_keeps_its_connection() {
    let mut sender = Sender::new(2000);
    for second in 0..20 {
        sender.run(1000);
        match second < 10 {
            true => sender.receive(Ack, 0), // the message is arriving
            false => sender.bench.engine.group_frame_arriving(sender.connection), // a long answer is
        }
    }
    assert_eq!(sender.times(), [0; 0]);

    // Without any sign of progress, a long message gets the time that a slow link needs.
    let mut sender = Sender::new(10 << 20);
    sender.run(14_000);
    assert_eq!(sender.times(), [13_500]);
}

#[test]
fn the_receiver_of_a_slow_transfer_repeats_its_acknowledgement() {
    let (mut bench, _) = chat();
    let token = open_chat(&mut bench);
    assert_eq!(bench.engine.next_group_frame(token), None);
    bench.engine.group_frame_arriving(token);
    let frame = bench.engine.next_group_frame(token).unwrap();
    assert_eq!((frame.kind, frame.number), (Ack, 0));
}

#[test]
fn a_pause_of_either_process_is_no_stall() {
    let mut sender = Sender::new(2000);
    sender.bench.skip(seconds(20));
    sender.run(1000);
    assert_eq!(sender.times(), [0; 0], "frames may have waited in the kernel");

    sender.responds = false;
    sender.bench.meet(&MemberRecord { status: Status::Suspected, ..sender.peer.clone() });
    sender.run(5000);
    assert_eq!(sender.times(), [0; 0]);
}

#[test]
fn the_checks_of_an_idle_connection_resume_with_its_next_frame() {
    for has_moved in [false, true] {
        let mut sender = Sender::new(2000);
        sender.receive(Ack, 1);
        sender.run(1000);
        if has_moved {
            sender.bench.engine.move_to(sender.bench.now, "127.0.0.9:1000".parse().unwrap());
        }
        sender.run(10_000);
        let (token, bench) = (sender.connection, &mut sender.bench);
        assert!(bench.engine.group_route(token).is_some(), "no check has run");
        let group = bench.engine.joined_group("chat").unwrap();
        bench.post(group, &[vec![0; 2000].into()]).unwrap();
        sender.run(if has_moved { 0 } else { 3450 });
        sender.bench.wait(millis(50));
        assert_eq!(sender.bench.engine.group_route(token), None);
        assert_eq!(sender.bench.engine.has_group_stalled(token), !has_moved);
    }
}

/// With a wrong MTU, the other end can close the shared connection before this one has seen it stall.
#[test]
fn only_progress_keeps_a_member_reachable_while_its_connections_are_replaced() {
    for has_progress in [false, true] {
        let mut sender = Sender::new(2000);
        for second in 1..=12 {
            if has_progress {
                sender.receive(Ack, 0);
            }
            sender.bench.engine.group_disconnected(sender.bench.now, sender.connection);
            sender.run(1000);
            let is_reachable = sender.bench.engine.link_faults().is_empty();
            assert_eq!(is_reachable, has_progress || second < 4, "after {second} s");
        }
    }
}

#[test]
fn a_member_is_reachable_while_its_own_long_message_delays_its_acknowledgements() {
    let mut sender = Sender::new(2000);
    let incoming = open_chat(&mut sender.bench);
    for _ in 0..12 {
        sender.bench.engine.group_frame_arriving(incoming);
        sender.run(1000);
    }
    assert!(sender.bench.engine.link_faults().is_empty() && sender.reconnects.is_empty());
    sender.run(6000);
    assert!(!sender.bench.engine.link_faults().is_empty());
}

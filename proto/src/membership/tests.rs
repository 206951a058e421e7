//! Membership alone, with no layer above it, on a network without delay or loss.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::layers::{Admission, Backlog, ForeignMessage, Layers, MembershipEvent, Piggyback};
use super::members::MemberId;
use crate::api::node::NodeStatus;
use crate::context::{Context, LocalNode};
use crate::output::{Notice, StreamFailure, TcpProbeResult, Transmit};
use crate::secure::Seeded;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{PacketWriter, Record, Status};

/// Records each change of a status, with the member's name.
#[derive(Default)]
struct Listener(Vec<(String, Status)>);

impl Layers for Listener {
    fn on_event(&mut self, membership: &mut Membership, _: Time, event: MembershipEvent<'_>) {
        if let MembershipEvent::StatusChanged(id, status) = event {
            let member = membership.ctx.members.get(id).expect("the member is still listed");
            assert_eq!(member.status, status, "the table is changed first");
            self.0.push((member.identity.name.to_string(), status));
        }
    }
    fn on_message(&mut self, _: &mut Membership, _: Time, _: ForeignMessage<'_>) {}
    fn on_record(
        &mut self,
        _: &mut Membership,
        _: Time,
        _: SocketAddr,
        _: u32,
        _: Record,
        _: &[u8],
    ) {
    }
    fn on_keys_changed(&mut self, _: &mut Context) {}
    fn write_first(&mut self, _: &Membership, _: Time, _: Piggyback<'_>, _: &mut PacketWriter<'_>) {
    }
    fn write_last(&mut self, _: bool, _: Time, _: &mut PacketWriter<'_>) {}
    fn write_farewell(&self, _: &Membership, _: u32, _: Time, _: &mut PacketWriter<'_>) {}
    fn backlog(&self) -> Backlog {
        Backlog::default()
    }
    fn clear_backlog(&mut self, _: bool) {}
    fn allows_rest(&self, _: &Membership) -> bool {
        true
    }
    fn needs_probe(&mut self, _: &mut Membership, _: Time) -> bool {
        false
    }
    fn postpones_leave(&mut self, _: &mut Membership, _: Time, _: MemberId, _: NodeStatus) -> bool {
        false
    }
    fn withholds_record(&self, _: MemberId) -> bool {
        false
    }
    fn is_connected(&self, _: MemberId) -> bool {
        false
    }
    fn has_groups(&self) -> bool {
        false
    }
    fn may_delay_exit(&self, _: Time) -> bool {
        false
    }
    fn delays_exit(&mut self, _: &mut Membership, _: Time) -> bool {
        false
    }
    fn admission(&mut self) -> &mut dyn Admission {
        self
    }
}

impl Admission for Listener {
    fn is_required(&self) -> bool {
        false
    }
    fn is_undecided(&self) -> bool {
        false
    }
    fn contact_later(&mut self, _: SocketAddr) {}
    fn credential(&self, _: Time) -> Option<Record> {
        None
    }
    fn admits(&mut self, _: &mut Context, _: Time, _: SocketAddr, _: &[u8]) -> Option<bool> {
        None
    }
}

/// The node with index n has the name `n` and the port 1000 + n. `None` is a process that has exited.
struct Network {
    now: Time,
    nodes: Vec<Option<(Membership, Listener)>>,
}

fn address(index: usize) -> SocketAddr {
    ([10, 0, 0, 1], 1000 + index as u16).into()
}

impl Network {
    /// Starts nodes that have the first one as their seed.
    fn joined(count: usize) -> Self {
        let settings = crate::Config::new().without_env().resolve().expect("valid defaults");
        let now = Time::ZERO + Duration::from_secs(1);
        let start = |index: usize| {
            let (name, seed) = (index.to_string().into(), index as u64 + 1);
            let me =
                LocalNode { name, address: address(index), generation: 1, instance: seed, seed };
            let mut node =
                Membership::new(now, 1000, &settings, me, false, Box::new(Seeded::new(seed)));
            node.contact(&mut Listener::default(), now, &[address(0)]);
            Some((node, Listener::default()))
        };
        let mut network = Self { now, nodes: (0..count).map(start).collect() };
        network.run(10);
        network
    }

    fn node(&mut self, index: usize) -> &mut (Membership, Listener) {
        self.nodes[index].as_mut().expect("the node runs")
    }

    fn run(&mut self, seconds: u64) {
        for _ in 0..seconds * 100 {
            self.now = self.now + Duration::from_millis(10);
            for index in 0..self.nodes.len() {
                if let Some(mut node) = self.nodes[index].take() {
                    self.step(address(index), &mut node.0, &mut node.1);
                    self.nodes[index] = Some(node);
                }
            }
        }
    }

    fn step(&mut self, from: SocketAddr, node: &mut Membership, listener: &mut Listener) {
        let now = self.now;
        while let Some(timer) = node.ctx.timers.pop_due(now) {
            let Timer::Membership(timer) = timer else { panic!("{timer:?} is not membership's") };
            node.on_timer(listener, now, timer);
        }
        while let Some(transmit) = node.poll_transmit() {
            let (Transmit::Datagram { to, .. }
            | Transmit::Stream { to, .. }
            | Transmit::TcpProbe { to, .. }) = transmit
            else {
                panic!("unexpected {transmit:?}");
            };
            match (transmit, &mut self.nodes[usize::from(to.port() - 1000)]) {
                (Transmit::Datagram { bytes, .. }, Some((peer, its))) => {
                    peer.handle_datagram(its, now, from, &bytes);
                }
                (Transmit::Stream { token, request, .. }, peer) => {
                    let asker = Some(node.ctx.short_id());
                    let response = peer.as_mut().and_then(|(peer, its)| {
                        peer.serve_exchange(its, now, from, asker, &request)
                    });
                    node.end_exchange(listener, now, token, response.ok_or(StreamFailure::Refused));
                }
                (Transmit::TcpProbe { token, .. }, None) => {
                    node.end_tcp_probe(listener, now, token, TcpProbeResult::Refused);
                }
                _ => {}
            }
        }
    }

    /// Asserts that each other node has reported exactly these changes, all about the member `index`.
    fn assert_reported(&self, index: usize, statuses: &[Status]) {
        let expected: Vec<_> = statuses.iter().map(|status| (index.to_string(), *status)).collect();
        for (_, node) in self.nodes.iter().enumerate().filter(|(other, _)| *other != index) {
            assert_eq!(node.as_ref().expect("the others run").1.0, expected);
        }
    }
}

#[test]
fn nodes_with_one_seed_list_each_other_and_suspect_nobody() {
    let mut network = Network::joined(8);
    network.run(60);
    for (node, listener) in network.nodes.iter().flatten() {
        assert_eq!((node.ctx.members.healthy(), &listener.0[..]), (8, &[][..]));
    }
}

#[test]
fn a_killed_process_is_suspected_and_then_dead() {
    let mut network = Network::joined(8);
    network.nodes[3] = None;
    network.run(5);
    network.assert_reported(3, &[Status::Suspected, Status::Dead]);
}

#[test]
fn a_member_refutes_a_false_suspicion() {
    let mut network = Network::joined(2);
    let now = network.now;
    let (node, listener) = network.node(0);
    node.update_node_status(listener, now, "1", NodeStatus::Dead).expect("a member");
    network.run(20);
    network.assert_reported(1, &[Status::Suspected, Status::Alive]);
}

#[test]
fn a_leave_is_confirmed_and_is_no_death() {
    let mut network = Network::joined(8);
    let now = network.now;
    let (node, listener) = network.node(5);
    node.begin_leave(listener, now, false);
    network.run(1);
    assert!(network.node(5).0.ctx.notices.contains(&Notice::Left));
    network.nodes[5] = None;
    network.run(20);
    network.assert_reported(5, &[Status::Left]);
}

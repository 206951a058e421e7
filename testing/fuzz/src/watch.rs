//! The rules that must hold after every input.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::sync::Arc;

use seafoam_proto::wire::{Carrier, FrameReader, FrameStep, Packet, Record};
use seafoam_proto::{Change, Engine, Notice, Time, Transmit};
use seafoam_proto::{Event, GroupEvent, Node, NodeStatus, Settings, Stats, limits};

use crate::packets::ME;
use crate::tag;
use crate::world::own_address;

/// Maximum length of an answer to an unknown sender, in addition to the length of its datagram. The
/// answer contains this node's member record without tags.
const ANSWER_BYTES: usize = 192;

/// Properties of an input that limit the outputs.
pub struct Input {
    /// The source address of a datagram.
    from: Option<SocketAddr>,
    bytes: usize,
    /// Maximum number of packets for each member, each probe and each message in progress.
    per_waiting: usize,
    /// Maximum number of further packets.
    others: usize,
}

impl Input {
    pub fn datagram(from: SocketAddr, bytes: &[u8]) -> Self {
        // Each record can cause a ping, a TCP probe and a correction to the sender.
        let packet = Packet::decode(bytes, tag(), Carrier::Datagram);
        let records = packet.map_or(0, |packet| packet.records.count());
        Self { from: Some(from), bytes: bytes.len(), per_waiting: 0, others: 6 + 3 * records }
    }

    pub fn announcement() -> Self {
        // A node on the same host gets its response immediately.
        Self { from: None, bytes: 0, per_waiting: 0, others: 1 }
    }

    pub fn stream(bytes: &[u8]) -> Self {
        // A record has at least 20 bytes.
        Self { from: None, bytes: bytes.len(), per_waiting: 0, others: 6 + bytes.len() / 7 }
    }

    pub fn timeout() -> Self {
        Self { from: None, bytes: 0, per_waiting: 6, others: 64 }
    }

    pub fn command() -> Self {
        Self { from: None, bytes: 0, per_waiting: 0, others: 16 }
    }

    pub fn group_message() -> Self {
        // Each member of the group can get a copy of a message or of the leave, and the sender's record before that.
        Self { per_waiting: 2, ..Self::command() }
    }
}

/// All outputs that follow one input.
#[derive(Default)]
pub struct Outputs {
    pub transmits: Vec<Transmit>,
    pub changes: Vec<Change>,
    pub notices: Vec<Notice>,
}

/// The member table that results from the engine's outputs, and the state that the checks need.
pub struct Watch {
    max_datagram: usize,
    heartbeat_millis: u32,
    nodes: BTreeMap<Arc<str>, Node>,
    told: BTreeMap<Arc<str>, NodeStatus>,
    stats: Stats,
    broadcasts: u64,
    messages: u64,
    /// Number of `lagged` events with 0. Only those that a member has sent count as messages.
    unknown_losses: u64,
    /// The latest generation and incarnation of the engine itself.
    claim: (u64, u32),
}

impl Watch {
    pub fn new(settings: &Settings) -> Self {
        let mut watch = Self {
            max_datagram: settings.max_datagram_bytes as usize,
            heartbeat_millis: settings.heartbeat_millis,
            nodes: BTreeMap::new(),
            told: BTreeMap::new(),
            stats: Stats::default(),
            broadcasts: 0,
            messages: 0,
            unknown_losses: 0,
            claim: (0, 0),
        };
        watch.apply(settings);
        watch
    }

    pub fn apply(&mut self, settings: &Settings) {
        self.heartbeat_millis = self.heartbeat_millis.min(settings.heartbeat_millis);
    }

    pub fn node(&self, name: &str) -> Option<&Node> {
        self.nodes.get(name)
    }

    /// Records that a node was removed by a call. Its next status event starts from UNKNOWN.
    pub fn removed(&mut self, name: &str) {
        self.told.remove(name);
    }

    /// Returns the maximum number of timeouts within a time span.
    pub fn calls_within(&self, span: Time) -> u64 {
        let seconds = span.0 / 1_000_000 + 1;
        let beats = u64::from(1000 / self.heartbeat_millis.max(1)) + 1;
        let members = self.nodes.len() as u64;
        1000 + self.stats.messages_waiting * 16 + seconds * (100 + 8 * beats + 80 * members)
    }

    /// Checks the outputs of one input, and then the state of the engine.
    pub fn look(&mut self, input: &Input, outputs: &Outputs, engine: &Engine) {
        let known = |nodes: &BTreeMap<Arc<str>, Node>| {
            let from = input.from.map(|from| (Some(from.ip()), from.port()));
            nodes.values().any(|node| from == Some((node.ip, node.port)))
        };
        let before = known(&self.nodes);
        for change in &outputs.changes {
            self.change(change);
        }
        for notice in &outputs.notices {
            self.notice(notice);
        }
        let most = input.others + input.per_waiting * self.waiting();
        let count = outputs.transmits.len();
        assert!(count <= most, "{count} packets where {most} are the most");
        for transmit in &outputs.transmits {
            self.transmit(transmit);
        }
        if !before && !known(&self.nodes) {
            self.stranger(input, outputs);
        }
        self.whole(engine);
    }

    /// Checks the length of answers to an unknown sender. An attacker must not be able to amplify
    /// traffic to a forged address.
    fn stranger(&self, input: &Input, outputs: &Outputs) {
        let Some(from) = input.from else { return };
        let sent: usize = outputs
            .transmits
            .iter()
            .map(|transmit| match transmit {
                Transmit::Datagram { to, bytes } if *to == from => bytes.len(),
                _ => 0,
            })
            .sum();
        let most = input.bytes + ANSWER_BYTES;
        assert!(sent <= most, "{sent} bytes to a stranger that sent {}", input.bytes);
    }

    /// Returns the number of members, probes and messages that can have timers.
    fn waiting(&self) -> usize {
        let waiting = self.stats.messages_waiting + self.stats.probes_waiting;
        self.nodes.len() + usize::try_from(waiting).unwrap_or(usize::MAX)
    }

    fn change(&mut self, change: &Change) {
        match change {
            Change::Remove { name } => {
                assert_ne!(&**name, ME, "the local node is never removed");
                assert!(self.nodes.remove(name).is_some(), "{name} was in the table");
            }
            Change::Put { node, .. } => {
                if &*node.name == ME {
                    assert!(
                        matches!(node.status, NodeStatus::Alive | NodeStatus::Left),
                        "{node:?}"
                    );
                    assert_eq!(node.port, own_address().port());
                    self.claim(node.generation, node.incarnation);
                }
                self.nodes.insert(Arc::clone(&node.name), node.clone());
            }
        }
    }

    /// Checks that the engine's own generation and incarnation never decrease. Other members would
    /// ignore an older one.
    fn claim(&mut self, generation: u64, incarnation: u32) {
        let claim = (generation, incarnation);
        assert!(claim >= self.claim, "from {:?} to {claim:?}", self.claim);
        self.claim = claim;
    }

    fn notice(&mut self, notice: &Notice) {
        match notice {
            Notice::Event(Event::Status { node, status, previous, .. }) => {
                assert_eq!(node.status, *status);
                self.status(node, *previous);
            }
            Notice::Event(Event::Broadcast { origin, bytes, .. }) => {
                assert!(bytes.len() <= limits::BROADCAST_BYTES, "of {}", origin.name);
                self.broadcasts += 1;
            }
            Notice::Event(Event::Message { bytes, .. }) => {
                assert!(bytes.len() <= limits::DATAGRAM_BYTES.max(limits::MESSAGE_BYTES));
                self.messages += 1;
            }
            Notice::Group { event: GroupEvent::Request { sender, .. }, .. }
                if &*sender.name == ME => {}
            Notice::Group { event: GroupEvent::Lagged { missed: 0, .. }, .. } => {
                self.unknown_losses += 1;
            }
            Notice::Group {
                event:
                    GroupEvent::Message { .. }
                    | GroupEvent::Request { .. }
                    | GroupEvent::SubjectMessage { .. }
                    | GroupEvent::SubjectRequest { .. }
                    | GroupEvent::Lagged { .. }
                    | GroupEvent::State { node: Some(_), wanted: true, .. },
                ..
            } => self.messages += 1,
            Notice::Event(Event::Conflict { node, .. }) => assert_eq!(&*node.name, ME),
            _ => {}
        }
    }

    /// Checks that each status event starts with the last reported status, and that the transition
    /// is valid.
    fn status(&mut self, node: &Node, previous: NodeStatus) {
        use NodeStatus::{Alive, Dead, Left, Suspected, Unknown};
        let told = self.told.insert(Arc::clone(&node.name), node.status);
        let mine = (&*node.name == ME).then_some(Alive);
        let told = told.or(mine).unwrap_or(Unknown);
        // A member that is dead or has left can be removed to make room, and rejoin as a new one at
        // the same time.
        let forgotten = previous == Unknown && !told.is_healthy();
        assert!(told == previous || forgotten, "{} was {told}, not {previous}", node.name);
        let step = (previous, node.status);
        let exists = matches!(
            step,
            (Unknown | Suspected | Dead | Left, Alive)
                | (Alive, Suspected | Dead | Left)
                | (Suspected, Dead | Left)
                | (Dead, Left)
        );
        assert!(exists, "{}: {previous} to {}", node.name, node.status);
    }

    /// Checks that everything that the engine sends can be decoded.
    fn transmit(&mut self, transmit: &Transmit) {
        match transmit {
            Transmit::Datagram { bytes, .. } | Transmit::Announce { bytes } => {
                assert!(bytes.len() <= self.max_datagram, "{} bytes in a datagram", bytes.len());
                match Packet::decode(bytes, tag(), Carrier::Datagram) {
                    Ok(packet) => self.records(packet),
                    Err(error) => panic!("it sends a datagram that is {error}"),
                }
            }
            Transmit::Stream { request, .. } => self.stream(request),
            Transmit::TcpProbe { .. } | Transmit::Persist { .. } | Transmit::PersistList { .. } => {
            }
        }
    }

    fn records(&self, packet: Packet<'_>) {
        for record in packet.records {
            match record {
                Err(error) => panic!("it sends a record with {error}"),
                Ok(Record::Member(member)) if &*member.identity.name == ME => {
                    let claim = (member.identity.generation, member.incarnation);
                    assert!(claim <= self.claim, "it knows {:?} and sends {claim:?}", self.claim);
                }
                Ok(_) => {}
            }
        }
    }

    /// Checks a stream that the engine writes.
    pub fn stream(&self, mut bytes: &[u8]) {
        let mut reader = FrameReader::new();
        loop {
            match reader.step(&mut bytes) {
                Ok(FrameStep::Frame(frame)) => {
                    match Packet::decode(frame, tag(), Carrier::Stream) {
                        Ok(packet) => self.records(packet),
                        Err(error) => panic!("it writes a frame that is {error}"),
                    }
                }
                Ok(FrameStep::End) => break,
                other => panic!("it writes a stream that ends in {other:?}"),
            }
        }
        assert!(bytes.is_empty(), "{} bytes behind the end of a stream", bytes.len());
    }

    /// Checks the engine's counters and tables against their limits and against the reported
    /// events.
    fn whole(&mut self, engine: &Engine) {
        let stats = engine.stats();
        let rows = Stats::ROWS.iter().zip(self.stats.values()).zip(stats.values());
        for (((name, kind, _), before), after) in rows {
            assert!(*kind != "counter" || after >= before, "{name} fell from {before} to {after}");
        }
        let within = |name: &str, value: u64, most: usize| {
            assert!(value <= most as u64, "{value} {name} where {most} are the most");
        };
        let members = stats.members - stats.members_unknown;
        within("points of health", stats.health, 8);
        for size in engine.sizes() {
            within(size.name, size.now as u64, size.most);
        }
        let counted = stats.members_alive + stats.members_suspected + stats.members_dead;
        assert_eq!(members, counted + stats.members_left, "{stats:?}");
        assert_eq!(stats.broadcasts_received, self.broadcasts);
        let messages = self.messages..=self.messages + self.unknown_losses;
        assert!(messages.contains(&stats.messages_received), "{messages:?}, {stats:?}");
        let listed =
            |status| self.nodes.values().filter(|node| node.status == status).count() as u64;
        assert_eq!(listed(NodeStatus::Alive), stats.members_alive, "ALIVE in the view");
        assert_eq!(listed(NodeStatus::Suspected), stats.members_suspected, "SUSPECTED in the view");
        // An entry that the user added by name can hide a member with the same name that is dead or
        // has left.
        let (gone, unknown) =
            (stats.members_dead + stats.members_left, listed(NodeStatus::Unknown));
        let seen = listed(NodeStatus::Dead) + listed(NodeStatus::Left);
        assert!(seen <= gone && seen + unknown >= gone, "{seen} of {gone} in the view");
        self.stats = stats;
    }
}

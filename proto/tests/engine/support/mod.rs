//! A test bench for one engine. It records the packets, events and log lines of the engine, and its
//! member table.

use std::net::SocketAddr;
use std::time::Duration;

use seafoam_proto::wire::{
    BroadcastRecord, Carrier, Evidence, FrameReader, FrameStep, FrameWriter, Identity,
    MAX_FRAME_BYTES, MemberRecord, Message, Packet, PacketWriter, Record, Status, WitnessSet,
};
use seafoam_proto::{
    Change, Config, Engine, Event, IoAction, LocalNode, LogLevel, NodeStatus, Notice, Report,
    Stats, Time, Transmit, WatchAction, hash,
};

pub const PEER: &str = "127.0.0.1:2000";
/// The address of a sender that is no member.
pub const STRANGER: &str = "127.0.0.1:4000";

/// Flag of a table exchange that every version from 0.6.0 on sets.
pub const IS_SUPPORTED: u8 = 8;

pub struct Bench {
    pub engine: Engine,
    pub now: Time,
    pub sent: Vec<(SocketAddr, Vec<u8>)>,
    pub streams: Vec<u64>,
    pub watches: Vec<WatchAction>,
    pub events: Vec<Event>,
    pub logged: Vec<(LogLevel, String)>,
    pub nodes: std::collections::BTreeMap<String, NodeStatus>,
}

/// The wall clock when the node on the bench starts.
pub const WALL_MILLIS: u64 = 5_000_000;

/// Returns the identity of the node on the bench.
pub fn me() -> LocalNode {
    LocalNode {
        name: "me".into(),
        address: "127.0.0.1:1000".parse().unwrap(),
        generation: 1000,
        instance: 1,
        seed: 7,
    }
}

/// Takes the next datagram, exchange or file of an engine, and drops the actions before it.
pub fn next_transmit(engine: &mut Engine) -> Option<Transmit> {
    // Only wills need the time, and these tests enable none.
    std::iter::from_fn(|| engine.poll_io(Time::ZERO)).find_map(|action| match action {
        IoAction::Transmit(transmit) => Some(transmit),
        _ => None,
    })
}

impl Bench {
    pub fn new() -> Self {
        Self::with(Config::new())
    }

    /// Returns a node that has met the member "peer".
    pub fn with_peer() -> Self {
        let mut bench = Self::new();
        bench.meet(&alive("peer"));
        bench
    }

    pub fn with(config: Config) -> Self {
        let settings = config.without_env().multicast_enabled(false).resolve().unwrap();
        let engine = Engine::new(Time::ZERO, WALL_MILLIS, &settings, me());
        let mut bench = Self {
            engine,
            now: Time::ZERO,
            sent: Vec::new(),
            streams: Vec::new(),
            watches: Vec::new(),
            events: Vec::new(),
            logged: Vec::new(),
            nodes: Default::default(),
        };
        bench.drain();
        bench
    }

    pub fn drain(&mut self) {
        while self.engine.advance_holds(self.now).is_some() {}
        while let Some(action) = self.engine.poll_io(self.now) {
            match action {
                IoAction::Transmit(Transmit::Datagram { to, bytes }) => self.sent.push((to, bytes)),
                IoAction::Transmit(Transmit::Stream { token, .. }) => self.streams.push(token),
                IoAction::Watch(action) => self.watches.push(action),
                _ => {}
            }
        }
        while let Some(notice) = self.next_notice() {
            match notice {
                Notice::Event(event) => self.events.push(event),
                Notice::Log(level, text) => self.logged.push((level, text)),
                _ => {}
            }
        }
    }

    /// Takes the next notice, and applies the changes of the member table before it.
    pub fn next_notice(&mut self) -> Option<Notice> {
        loop {
            match self.engine.poll_report()? {
                Report::MessageSent => {}
                Report::Change(Change::Put { node, .. }) => {
                    self.nodes.insert(node.name.to_string(), node.status);
                }
                Report::Change(Change::Remove { name }) => {
                    self.nodes.remove(&*name);
                }
                Report::Notice(notice) => return Some(notice),
            }
        }
    }

    pub fn hear(&mut self, from: &str, message: &Message, records: &[Record]) {
        self.hear_bytes(from, &datagram(message, records));
    }

    /// Passes the engine a gossip datagram of the member "peer".
    pub fn gossip(&mut self, records: &[Record]) {
        self.hear(PEER, &Message::Gossip { from: peer_id() }, records);
    }

    /// Passes the engine what a stranger gossips about a member.
    pub fn hear_rumour(&mut self, member: MemberRecord) {
        self.hear(STRANGER, &Message::Gossip { from: 9 }, &[Record::Member(member)]);
    }

    pub fn ack(&mut self, from: &MemberRecord, sequence: u32, records: &[Record]) {
        let message = Message::Ack { sequence, from: from.identity.short_id(), incarnation: 0 };
        self.hear(&from.address.to_string(), &message, records);
    }

    /// Completes a table exchange that the engine has started.
    pub fn respond_with_table(
        &mut self,
        token: u64,
        from: &Identity,
        flags: u8,
        members: &[MemberRecord],
    ) {
        let records: Vec<_> = members.iter().cloned().map(Record::Member).collect();
        let flags = flags | IS_SUPPORTED;
        let response =
            stream(&Message::SyncResponse { from: from.short_id(), flags, release: 0 }, &records);
        self.engine.handle_stream(self.now, token, Ok(response));
        self.drain();
    }

    pub fn hear_bytes(&mut self, from: &str, bytes: &[u8]) {
        self.engine.handle_datagram(self.now, from.parse().unwrap(), bytes);
        self.drain();
    }

    pub fn wait(&mut self, span: Duration) {
        let end = self.now + span;
        while self.engine.next_deadline() <= end {
            self.now = self.engine.next_deadline().max(self.now);
            self.engine.handle_timeout(self.now);
            self.drain();
        }
        self.now = end;
    }

    /// Lets time pass without running timers, as in a pause of the process.
    pub fn skip(&mut self, span: Duration) {
        self.now = self.now + span;
    }

    /// Runs the timers once after this time, and leaves their outputs in the engine.
    pub fn jump(&mut self, span: Duration) {
        self.skip(span);
        self.engine.handle_timeout(self.now);
    }

    pub fn stats(&self) -> Stats {
        self.engine.stats()
    }

    /// Returns the datagrams that the engine has sent to a port.
    pub fn sent_to(&self, port: u16) -> Vec<&[u8]> {
        self.sent.iter().filter(|(to, _)| to.port() == port).map(|(_, bytes)| &bytes[..]).collect()
    }

    /// Introduces a peer to the engine with a gossip datagram.
    pub fn meet(&mut self, peer: &MemberRecord) {
        let from = peer.identity.short_id();
        self.hear(PEER, &Message::Gossip { from }, &[Record::Member(peer.clone())]);
    }
}

pub fn member(name: &str, status: Status, incarnation: u32) -> MemberRecord {
    let identity = Identity::new(name, 900, 5).unwrap();
    MemberRecord { incarnation, ..MemberRecord::bare(identity, PEER.parse().unwrap(), status) }
}

pub fn alive(name: &str) -> MemberRecord {
    member(name, Status::Alive, 0)
}

/// Returns a member with its own port, after which it is named.
pub fn member_at(port: u16) -> MemberRecord {
    MemberRecord { address: ([127, 0, 0, 1], port).into(), ..alive(&format!("n{port}")) }
}

pub fn broadcast_of_peer(index: u32, bytes: &[u8]) -> Record {
    let (origin, address) = (identity("peer"), PEER.parse().unwrap());
    Record::Broadcast(BroadcastRecord {
        origin,
        address,
        index,
        receipt: false,
        bytes: bytes.into(),
    })
}

pub fn accusation(of: &Identity, status: Status, incarnation: u32) -> Record {
    let witnesses = WitnessSet::from_iter([(77, Evidence::Silent)]);
    let base = member("x", status, incarnation);
    Record::Member(MemberRecord { identity: of.clone(), source: 77, witnesses, ..base })
}

pub fn identity(name: &str) -> Identity {
    alive(name).identity
}

pub fn own_identity() -> Identity {
    let me = me();
    Identity::new(&me.name, me.generation, me.instance).unwrap()
}

pub fn peer_id() -> u32 {
    identity("peer").short_id()
}

pub const fn seconds(count: u64) -> Duration {
    Duration::from_secs(count)
}

pub const fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// Returns the next number of a random sequence.
pub const fn xorshift(mut word: u64) -> u64 {
    word ^= word << 13;
    word ^= word >> 7;
    word ^ (word << 17)
}

/// Returns the tag of the default cluster name.
pub fn tag() -> u32 {
    hash::cluster_tag("seafoam")
}

pub fn datagram(message: &Message, records: &[Record]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut packet = PacketWriter::new(&mut bytes, tag(), message, 65_000);
    for record in records {
        assert!(packet.push(record), "{record:?} does not fit");
    }
    bytes
}

pub fn decode(datagram: &[u8]) -> Packet<'_> {
    Packet::decode(datagram, tag(), Carrier::Datagram).unwrap()
}

/// Encodes one side of a TCP exchange.
pub fn stream(message: &Message, records: &[Record]) -> Vec<u8> {
    let mut bytes = Vec::new();
    let mut frames = FrameWriter::new(&mut bytes, tag(), message, MAX_FRAME_BYTES);
    assert!(records.iter().all(|record| frames.push(record)));
    frames.finish();
    bytes
}

pub fn first_message(mut stream: &[u8]) -> Message {
    let mut reader = FrameReader::new();
    let Ok(FrameStep::Frame(frame)) = reader.step(&mut stream) else { panic!("no frame") };
    Packet::decode(frame, tag(), Carrier::Stream).unwrap().message
}

/// Returns the newest record about `name` that the engine sent.
pub fn newest(bench: &Bench, name: &str) -> Option<MemberRecord> {
    bench.sent.iter().rev().find_map(|(_, bytes)| {
        decode(bytes).records.flatten().find_map(|record| match record {
            Record::Member(member) if &*member.identity.name == name => Some(member),
            _ => None,
        })
    })
}

/// Returns the generation and the incarnation of the newest record that the engine sent about
/// itself.
pub fn own_claim(bench: &mut Bench) -> (u64, u32) {
    let claim = newest(bench, "me").expect("the engine sent its own record");
    (claim.identity.generation, claim.incarnation)
}

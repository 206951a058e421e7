//! Runs one engine and simulates its peers. After each input, [`crate::watch`] checks the outputs.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::net::SocketAddr;
use std::time::Duration;

use seafoam_proto::election::{ListFile, StoredTerm, TermFile};
use seafoam_proto::wire::{Carrier, Message, Packet};
use seafoam_proto::{
    Change, Engine, IoAction, LocalNode, Notice, Report, StreamFailure, TcpProbeResult, Time,
    Transmit,
};
use seafoam_proto::{Config, GroupAction, GroupRun, Node, Settings};

use crate::packets::{self, ME, Overheard, SPEAKERS};
use crate::tag;
use crate::watch::{Input, Outputs, Watch};

/// The wall clock at the start.
pub const WALL_MILLIS: u64 = 5_000_000;
/// Number of packets that are kept, so that they can be sent again.
const REMEMBERED: usize = 64;
/// Maximum number of pings that can still be answered.
const UNANSWERED: usize = 256;

/// Returns the address of the engine under test.
pub fn own_address() -> SocketAddr {
    SocketAddr::from(([127, 0, 0, 1], 1000))
}

fn resolved(config: &Config) -> Settings {
    match config.resolve() {
        Ok(settings) => settings,
        Err(error) => panic!("{error}"),
    }
}

/// A ping that the engine has sent.
#[derive(Clone, Copy)]
pub struct Ping {
    pub to: SocketAddr,
    pub sequence: u32,
    pub short_id: u32,
}

pub struct World {
    engine: Engine,
    /// Id of the group "g", to which the engine belongs.
    pub group: u64,
    config: Config,
    pub now: Time,
    watch: Watch,
    pub packets: VecDeque<Vec<u8>>,
    pub pings: VecDeque<Ping>,
    pub streams: Vec<u64>,
    pub tcp_probes: Vec<u64>,
    /// The connections of groups, including those that have ended.
    pub connections: Vec<u64>,
    /// The term of the lease that the engine has last reported.
    pub leading_term: Option<u64>,
    tickets: u64,
    /// Terms that the engine wants to store on disk.
    pub writes: Vec<TermFile>,
    /// Lists of lighthouses that the engine wants to store on disk.
    pub lists: Vec<ListFile>,
    numbers: VecDeque<u32>,
    trace: DefaultHasher,
}

impl World {
    /// Creates an engine with the default settings but without multicast.
    pub fn plain() -> Self {
        Self::with(&Config::new().multicast_enabled(false))
    }

    pub fn with(config: &Config) -> Self {
        let config = config.clone().without_env().cluster_name(crate::CLUSTER);
        let settings = resolved(&config);
        let me = LocalNode {
            name: ME.into(),
            address: own_address(),
            generation: 1000,
            instance: 1,
            seed: 7,
        };
        let mut engine = Engine::new(Time::ZERO, WALL_MILLIS, &settings, me);
        if settings.state_dir.is_some() {
            engine.restore_list(true, None);
            engine.restore_terms(Time::ZERO, StoredTerm::Missing);
        }
        let group = engine.join_group(Time::ZERO, "g", false).unwrap_or_default();
        let mut world = Self {
            engine,
            group,
            config,
            now: Time::ZERO,
            watch: Watch::new(&settings),
            packets: VecDeque::new(),
            pings: VecDeque::new(),
            streams: Vec::new(),
            tcp_probes: Vec::new(),
            connections: Vec::new(),
            leading_term: None,
            tickets: 0,
            writes: Vec::new(),
            lists: Vec::new(),
            numbers: VecDeque::new(),
            trace: DefaultHasher::new(),
        };
        world.settle(&Input::command());
        world
    }

    pub fn config(&self) -> &Config {
        &self.config
    }

    /// Changes the settings of the running engine.
    pub fn apply(&mut self, config: Config) {
        let settings = resolved(&config);
        self.config = config;
        self.watch.apply(&settings);
        self.command(|engine, now| engine.apply_settings(now, &settings));
    }

    /// Returns a hash of all outputs so far.
    pub fn trace(&self) -> u64 {
        self.trace.finish()
    }

    /// Returns the engine's view of a node.
    pub fn node(&self, name: &str) -> Option<&Node> {
        self.watch.node(name)
    }

    /// Returns what an eavesdropper knows about the engine.
    pub fn overheard(&self) -> Overheard {
        let mut me = packets::speaker(0);
        me.name = ME.into();
        me.instance = 1;
        me.generation = self.node(ME).map_or(0, |node| node.generation);
        let configuration = self.engine.election_configuration().unwrap_or(0);
        Overheard { me, sequences: self.numbers.iter().copied().collect(), configuration }
    }

    pub fn datagram(&mut self, from: SocketAddr, bytes: &[u8]) {
        self.remember(bytes);
        self.engine.handle_datagram(self.now, from, bytes);
        self.settle(&Input::datagram(from, bytes));
    }

    pub fn announcement(&mut self, from: SocketAddr, bytes: &[u8]) {
        self.engine.handle_announcement(self.now, from, bytes);
        self.settle(&Input::announcement());
    }

    /// Lets the engine answer a TCP exchange that a peer started.
    pub fn serve(&mut self, from: SocketAddr, bytes: &[u8]) {
        let answer = self.engine.serve_stream(self.now, from, bytes);
        answer.hash(&mut self.trace);
        self.settle(&Input::stream(bytes));
        if let Some(answer) = answer {
            self.watch.stream(&answer); // includes changes by the request
        }
    }

    /// Ends a TCP exchange. The engine may not have started it.
    pub fn stream_ended(&mut self, token: u64, answer: Result<Vec<u8>, StreamFailure>) {
        self.streams.retain(|other| *other != token);
        let input = Input::stream(answer.as_deref().unwrap_or_default());
        self.engine.handle_stream(self.now, token, answer);
        self.settle(&input);
    }

    /// Reports the result of the last disk writes.
    pub fn written(&mut self, written: bool) {
        if let Some(file) = self.writes.pop() {
            self.engine.handle_persisted(self.now, &file, written);
            self.settle(&Input::command());
        }
        if let Some(file) = self.lists.pop() {
            self.engine.handle_list_persisted(self.now, &file, written);
            self.settle(&Input::command());
        }
    }

    pub fn finish_tcp_probe(&mut self, token: u64, answer: TcpProbeResult) {
        self.tcp_probes.retain(|other| *other != token);
        self.engine.handle_tcp_probe(self.now, token, answer);
        self.settle(&Input::command());
    }

    /// Calls a method of the engine. The result is part of the hash.
    pub fn command<T: std::fmt::Debug>(&mut self, call: impl FnOnce(&mut Engine, Time) -> T) {
        self.call(call);
    }

    /// Does the same as [`command`](Self::command), and returns the result.
    pub fn call<T: std::fmt::Debug>(&mut self, call: impl FnOnce(&mut Engine, Time) -> T) -> T {
        let outcome = call(&mut self.engine, self.now);
        format!("{outcome:?}").hash(&mut self.trace);
        self.settle(&Input::command());
        outcome
    }

    /// Does the same as [`command`](Self::command), for a call that can send to each member of a group.
    pub fn command_group<T: std::fmt::Debug>(&mut self, call: impl FnOnce(&mut Engine, Time) -> T) {
        let outcome = call(&mut self.engine, self.now);
        format!("{outcome:?}").hash(&mut self.trace);
        self.settle(&Input::group_message());
    }

    /// Returns a ticket that no earlier call has, as the runtime does.
    pub const fn next_ticket(&mut self) -> u64 {
        self.tickets += 1;
        self.tickets
    }

    /// Passes in a batch of messages, and checks its events. Returns whether the engine has accepted it.
    pub fn batch(&mut self, token: u64, batch: GroupRun, frames: Vec<u8>) -> bool {
        let Some((group, sender)) = self.engine.handle_group_batch(self.now, token, batch, &frames)
        else {
            return false;
        };
        let notices = batch.events(sender, frames).map(|event| Notice::Group { group, event });
        let outputs = Outputs { notices: notices.collect(), ..Outputs::default() };
        self.watch.look(&Input::command(), &outputs, &self.engine);
        self.settle(&Input::command());
        true
    }

    /// Removes a node. It can then rejoin as a new one.
    pub fn remove(&mut self, node: &str) {
        if let Ok(removed) = self.engine.remove_node(self.now, node) {
            assert_ne!(&*removed.name, ME, "the local node is never removed");
            self.watch.removed(&removed.name);
        }
        self.settle(&Input::command());
    }

    /// Advances the time and handles every timeout when it is due. Each sender whose bit is set in
    /// `answering` answers pings at once.
    pub fn advance(&mut self, span: Time, answering: u8) {
        let end = self.now + Duration::from_micros(span.0);
        let mut left = self.watch.calls_within(span);
        self.answer_pings(answering);
        while self.engine.next_deadline() <= end {
            assert!(left > 0, "too many deadlines in {} us", span.0);
            left -= 1;
            self.now = self.engine.next_deadline().max(self.now);
            self.wake();
            self.answer_pings(answering);
        }
        self.now = end;
    }

    /// Advances the time without handling timeouts in between, as if the process had been paused.
    pub fn jump(&mut self, span: Time) {
        self.now = self.now + Duration::from_micros(span.0);
        if self.engine.next_deadline() <= self.now {
            self.wake();
        }
    }

    fn wake(&mut self) {
        self.engine.handle_timeout(self.now);
        // The holds advance afterwards, and can make something else due.
        let next = self.engine.next_deadline();
        self.settle(&Input::timeout());
        assert!(next > self.now, "the deadline {next:?} came at {:?} and is still there", self.now);
    }

    fn answer_pings(&mut self, answering: u8) {
        if answering == 0 {
            return;
        }
        for ping in std::mem::take(&mut self.pings) {
            let speaker = (0..SPEAKERS.len()).find(|number| packets::home(*number) == ping.to);
            let Some(number) = speaker.filter(|number| answering & 1 << number != 0) else {
                continue;
            };
            let from = match ping.short_id {
                0 => packets::speaker(number).short_id(),
                short_id => short_id,
            };
            self.answer(ping, from, 0);
        }
    }

    /// Answers a ping from the address to which it was sent.
    pub fn answer(&mut self, ping: Ping, from: u32, incarnation: u32) {
        let ack = Message::Ack { sequence: ping.sequence, from, incarnation };
        let bytes = packets::encode(&ack, &[]);
        self.datagram(ping.to, &bytes);
    }

    fn remember(&mut self, bytes: &[u8]) {
        self.packets.push_back(bytes.to_vec());
        if self.packets.len() > REMEMBERED {
            self.packets.pop_front();
        }
    }

    /// Collects and checks all outputs.
    fn settle(&mut self, input: &Input) {
        let mut outputs = Outputs::default();
        while self.engine.advance_holds(self.now).is_some() {}
        while let Some(action) = self.engine.poll_group_action() {
            format!("{action:?}").hash(&mut self.trace);
            if let GroupAction::Connect { token, .. } = action {
                self.connections.push(token);
            }
        }
        while let Some(action) = self.engine.poll_io(self.now) {
            match action {
                IoAction::Transmit(transmit) => {
                    self.take(&transmit);
                    outputs.transmits.push(transmit);
                }
                // Only a node that has completed a TCP handshake receives these.
                IoAction::Tunneled { to, packet } => (to, packet).hash(&mut self.trace),
                IoAction::Will(_) | IoAction::Watch(_) => {
                    format!("{action:?}").hash(&mut self.trace);
                }
            }
        }
        while let Some(report) = self.engine.poll_report() {
            match report {
                Report::MessageSent => {}
                Report::Change(change) => {
                    if let Change::Put { node, .. } = &change {
                        (&node.name, node.status as u8, node.generation, node.incarnation)
                            .hash(&mut self.trace);
                    }
                    outputs.changes.push(change);
                }
                Report::Notice(notice) => {
                    self.trace_notice(&notice);
                    if let Notice::Lease(lease) = notice {
                        self.leading_term = lease.map(|(term, ..)| term);
                    }
                    outputs.notices.push(notice);
                }
            }
        }
        self.watch.look(input, &outputs, &self.engine);
        for transmit in outputs.transmits {
            if let Transmit::Datagram { bytes, .. } = transmit {
                self.engine.recycle(bytes);
            }
        }
    }

    fn trace_notice(&mut self, notice: &Notice) {
        match notice {
            Notice::Event(event) => {
                (event.kind() as u8).hash(&mut self.trace);
                if let seafoam_proto::Event::Status { node, status, previous, .. } = event {
                    (&node.name, *status as u8, *previous as u8).hash(&mut self.trace);
                }
            }
            other => format!("{other:?}").hash(&mut self.trace),
        }
    }

    /// Stores what a driver and an eavesdropper need of an output.
    fn take(&mut self, transmit: &Transmit) {
        match transmit {
            Transmit::Datagram { to, bytes } => {
                (to, bytes).hash(&mut self.trace);
                self.remember(bytes);
                self.overhear(*to, bytes);
            }
            Transmit::Stream { to, token, request, .. } => {
                (to, token, request).hash(&mut self.trace);
                self.streams.push(*token);
            }
            Transmit::TcpProbe { to, token, timeout } => {
                (to, token, timeout).hash(&mut self.trace);
                self.tcp_probes.push(*token);
            }
            Transmit::Persist { file } => {
                file.render().hash(&mut self.trace);
                self.writes.push(*file);
            }
            Transmit::PersistList { file } => {
                file.render("fuzz").hash(&mut self.trace);
                self.lists.push(file.clone());
            }
            Transmit::Announce { bytes } => bytes.hash(&mut self.trace),
        }
    }

    fn overhear(&mut self, to: SocketAddr, bytes: &[u8]) {
        let Ok(packet) = Packet::decode(bytes, tag(), Carrier::Datagram) else { return };
        let number = match packet.message {
            Message::Ping { sequence, to: short_id, .. } => {
                self.pings.push_back(Ping { to, sequence, short_id });
                if self.pings.len() > UNANSWERED {
                    self.pings.pop_front();
                }
                sequence
            }
            Message::PingReq { sequence, .. } | Message::Direct { sequence, .. } => sequence,
            _ => return,
        };
        self.numbers.push_back(number);
        if self.numbers.len() > 16 {
            self.numbers.pop_front();
        }
    }
}

//! The engine.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::secure::{
    Entropy, Greeting, Key, KeyId, KeyList, KeyRing, StreamError, StreamOpener, StreamSealer,
};
use seafoam_proto::{
    Change, Goal, KeyInfo, Node, NodeStatus, Result, Settings, Size, Stats, StreamFailure, Time,
    Validity, Why, engine as now,
};

use super::leadership::{ElectionView, Kept, ListFile, TermFile};
use super::output::{KnockAnswer, Notice, Transmit};
use super::renamed::{Convert, renamed, same_methods};
use super::wire::MemberRecord;

renamed! {
    #[derive(Clone, PartialEq, Eq, Debug)]
    struct LocalNode = now::LocalNode {
        name: Arc<str>,
        address: SocketAddr,
        generation: u64,
        run as instance: u64,
        seed: u64,
    }
}

/// The present engine. Each old method is defined here, instead of a `Deref`, because programs also
/// name methods by their path, as in `map(Engine::stats)`.
pub struct Engine(now::Engine);

impl Engine {
    pub fn new(now: Time, wall_millis: u64, settings: &Settings, me: LocalNode) -> Self {
        Self(now::Engine::new(now, wall_millis, settings, me.into()))
    }

    pub fn with_entropy(
        now: Time,
        wall_millis: u64,
        settings: &Settings,
        me: LocalNode,
        entropy: Box<dyn Entropy>,
    ) -> Self {
        Self(now::Engine::with_entropy(now, wall_millis, settings, me.into(), entropy))
    }

    pub const fn validity(&self) -> &Arc<Validity> {
        self.0.validity()
    }

    /// Never had an effect.
    pub fn handle_unreachable(&mut self, now: Time, to: SocketAddr) {
        let _ = (now, to);
    }

    pub fn handle_knock(&mut self, now: Time, token: u64, answer: KnockAnswer) {
        self.0.handle_tcp_probe(now, token, answer.into());
    }

    pub fn seek_lead(&mut self, now: Time, seeks: bool) {
        self.0.set_wants_leadership(now, seeks);
    }

    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        self.0.poll_transmit().convert()
    }

    pub fn poll_notice(&mut self) -> Option<Notice> {
        self.0.poll_notice().convert()
    }

    pub fn restore_terms(&mut self, now: Time, kept: Kept) {
        self.0.restore_terms(now, kept.into());
    }

    pub fn handle_persisted(&mut self, now: Time, file: &TermFile, written: bool) {
        self.0.handle_persisted(now, &(*file).into(), written);
    }

    pub fn election_view(&self, now: Time) -> Option<ElectionView> {
        self.0.election_view(now).convert()
    }

    pub fn record_of(&self, name: &str) -> Option<MemberRecord> {
        self.0.record_of(name).convert()
    }

    pub fn bench_fill(&mut self, now: Time, records: impl Iterator<Item = MemberRecord>) {
        self.0.bench_fill(now, records.map(Into::into));
    }

    pub fn bench_record(&self) -> MemberRecord {
        self.0.bench_record().into()
    }

    same_methods! { &self:
        fn next_deadline() -> Time;
        fn has_transmits() -> bool;
        fn stats() -> Stats;
        fn sizes() -> Vec<Size>;
        fn why(now: Time, node: &str) -> Result<Why>;
        fn is_leaving() -> bool;
        fn is_valid() -> bool;
        fn valid_until() -> Time;
        fn learned() -> Vec<Arc<str>>;
        fn leader() -> Option<(Arc<str>, u64)>;
        fn lighthouse_list() -> Option<(u32, Arc<str>)>;
        fn election_configuration() -> Option<u64>;
        fn keys() -> Vec<KeyInfo>;
        fn ring() -> &KeyRing;
        fn is_sealed() -> bool;
    }

    same_methods! { &mut self:
        fn handle_timeout(now: Time);
        fn handle_datagram(now: Time, from: SocketAddr, bytes: &[u8]);
        fn handle_announcement(now: Time, from: SocketAddr, bytes: &[u8]);
        fn handle_stream(now: Time, token: u64, answer: Result<Vec<u8>, StreamFailure>);
        fn serve_stream(now: Time, from: SocketAddr, request: &[u8]) -> Option<Vec<u8>>;
        fn handle_list_persisted(now: Time, file: &ListFile, written: bool);
        fn restore_list(disk: bool, file: Option<&ListFile>);
        fn poll_change() -> Option<Change>;
        fn recycle(bytes: Vec<u8>);
        fn apply_settings(now: Time, settings: &Settings);
        fn contact(now: Time, addresses: &[SocketAddr]) -> bool;
        fn add_node(now: Time, address: &str, resolved: &[SocketAddr]) -> Result<Node>;
        fn remove_node(now: Time, node: &str) -> Result<Node>;
        fn touch_node(now: Time, node: &str) -> Result<()>;
        fn update_node_status(now: Time, node: &str, status: NodeStatus) -> Result<()>;
        fn ping(now: Time, to: SocketAddr, ticket: u64, timeout: Duration) -> Result<()>;
        fn move_to(now: Time, address: SocketAddr);
        fn leave(now: Time);
        fn broadcast(now: Time, bytes: &[u8]) -> Result<u32>;
        fn broadcast_with_receipt(
            now: Time, bytes: &[u8], ticket: u64, timeout: Duration
        ) -> Result<u32>;
        fn send(now: Time, to: SocketAddr, bytes: &[u8], ticket: u64) -> Result<()>;
        fn learn(now: Time, names: &[Arc<str>]);
        fn resign(now: Time, ticket: u64) -> Result<()>;
        fn transfer_leadership(now: Time, node: &str, ticket: u64) -> Result<()>;
        fn change_lighthouses(now: Time, items: &[String]) -> Result<()>;
        fn install_key(key: Key) -> Result<()>;
        fn use_key(id: KeyId) -> Result<()>;
        fn retire_key(id: KeyId) -> Result<()>;
        fn replace_keys(keys: &KeyList) -> Result<()>;
        fn survey_keys(now: Time, ticket: u64, goal: Goal, timeout: Duration) -> Result<()>;
        fn greet() -> Option<Greeting>;
        fn greeted(
            now: Time, from: SocketAddr, own: &Greeting, theirs: &Greeting
        ) -> Result<(StreamSealer, StreamOpener), StreamError>;
        fn called(
            now: Time, from: SocketAddr, theirs: &Greeting
        ) -> Result<(Greeting, StreamSealer, StreamOpener), StreamError>;
        fn refuse_stream(now: Time, from: SocketAddr, error: StreamError) -> StreamError;
    }
}

impl fmt::Debug for Engine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

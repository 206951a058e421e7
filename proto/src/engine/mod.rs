//! The engine: the coordinator that dispatches inputs and applies their effects, and the SWIM core.
//!
//! The rules of SWIM are mutually recursive, so they share one state: membership (`merge`,
//! `reap`), the failure detector (`probe`, `suspicion`), dissemination (`gossip`, `sync`)
//! and `datacenters`. Everything else is a component with private state.

mod absence;
mod awareness;
pub(crate) mod bench;
mod blocked_udp;
mod components;
mod datacenters;
mod departures;
mod discovery;
pub(crate) mod exit_marks;
mod flap_damping;
mod forget;
pub(crate) mod frame_path;
mod full_table;
mod gossip;
mod heartbeat;
mod hubs;
mod introductions;
mod join_wave;
mod leave;
mod leave_delivery;
mod leave_groups;
mod local_node;
mod merge;
mod multicast;
mod name_conflict;
mod pending_leaves;
mod probe;
mod reap;
mod receive;
mod reconnect;
pub(crate) mod routes;
mod shared_address;
mod sizes;
mod store_check;
mod suspicion;
mod sync;
mod tcp_probe;
mod voter_change;
mod watch_connection;
mod why;

pub use local_node::Others;
pub use sizes::Size;

pub use crate::context::LocalNode;

use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use crate::api::config::Settings;
use crate::api::node::with_meta;
use crate::api::stats::Stats;
use crate::context::Context;
use crate::coordination::arbiter::Arbiter;
use crate::coordination::claims::Claims;
use crate::coordination::election::Election;
use crate::coordination::holds::Holds;
use crate::coordination::job_leases::JobLeaseRequests;
use crate::coordination::machine::MachineLock;
use crate::coordination::quorum::Quorum;
use crate::coordination::tasks::Tasks;
use crate::coordination::will::Wills;
use crate::coordination::work::{KeyWork, Work};
use crate::coordination::work_report::WorkReports;
use crate::hash;
use crate::maps::Maps;
use crate::membership::descriptions::Descriptions;
use crate::membership::key_rotation::KeyRotation;
use crate::membership::links::LinkMonitor;
use crate::membership::members::tags::Tags;
use crate::membership::members::{Member, MemberId, SELF};
use crate::membership::rtt::PingHistory;
use crate::membership::tunnels::Tunnels;
use crate::messaging::broadcast::Broadcasts;
use crate::messaging::groups::Groups;
use crate::messaging::unicast::Unicast;
use crate::output::{Change, Notice, Transmit};
use crate::secure::{Entropy, KeyRing, SecureChannel, Seeded};
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::{Candidacy, Identity, MemberRecord, Status};
use absence::Absence;
use awareness::Awareness;
use components::encryption::with_room;
use datacenters::Datacenters;
use discovery::Discovery;
use forget::Forgotten;
use full_table::FullTable;
use gossip::Gossip;
use heartbeat::Heartbeats;
use join_wave::JoinWave;
use leave::Leaving;
use name_conflict::OwnName;
use pending_leaves::PendingLeaves;
use probe::Probing;
use reconnect::Reconnection;
use sync::Syncs;
use tcp_probe::TcpProbes;
use voter_change::VoterRequests;
use watch_connection::WatchConnections;

/// Number of notices for which the engine keeps the memory.
const FEW_NOTICES: usize = 4;

/// The membership engine of one node.
///
/// The caller passes in times that never go back, takes all outputs after each call, and calls
/// [`handle_timeout`](Self::handle_timeout) when [`next_deadline`](Self::next_deadline) has come.
/// It passes in waiting datagrams before a deadline that has passed, so that a node whose process
/// was paused receives them before it declares members dead.
pub struct Engine {
    ctx: Context,
    awareness: Awareness,
    absence: Absence,
    departures: departures::Departures,
    histories: SortedMap<u8, PingHistory>,
    probing: Probing,
    heartbeats: Heartbeats,
    tcp_probes: TcpProbes,
    watch_connections: WatchConnections,
    exit_marks: exit_marks::ExitMarks,
    links: LinkMonitor,
    tunnels: Tunnels,
    gossip: Gossip,
    join_wave: JoinWave,
    introductions: introductions::Introductions,
    broadcasts: Broadcasts,
    unicast: Unicast,
    claims: Box<Claims>,
    tasks: Tasks,
    holds: Holds,
    groups: Groups,
    /// `None` until the application opens a map.
    maps: Option<Box<Maps>>,
    work: Work,
    job_lease_requests: JobLeaseRequests,
    syncs: Syncs,
    discovery: Discovery,
    forgotten: Forgotten,
    descriptions: Descriptions,
    full_table: FullTable,
    reconnection: Reconnection,
    datacenters: Datacenters,
    /// When this node leaves the cluster, even if its groups still wait for something.
    leaves_cluster_at: Option<Time>,
    /// Time that a leave of the cluster may take after the work has stopped. `None` if it does not wait
    /// for the work.
    leave_budget: Option<Duration>,
    leaving: Option<Leaving>,
    leave_delivery: leave_delivery::LeaveDelivery,
    pending_leaves: PendingLeaves,
    quorum: Quorum,
    /// `None` in an unencrypted cluster.
    channel: Option<Box<SecureChannel>>,
    key_rotation: KeyRotation,
    work_reports: WorkReports,
    voter_requests: VoterRequests,
    /// `None` unless the driver has local sockets for wills.
    wills: Option<Box<Wills>>,
    /// `None` unless a lock of the kernel decides who leads.
    machine: Option<Box<MachineLock>>,
    /// `None` unless a store decides who leads.
    arbiter: Option<Box<Arbiter>>,
    /// `None` if there is no election.
    election: Option<Box<Election>>,
    /// The two members that were heard last, newest first, and when. Two are enough to tell when
    /// any member other than a given one was heard.
    heard: [(MemberId, Time); 2],
    /// Until when members get time to respond after this node was isolated.
    no_verdict_until: Time,
    hub: hubs::Hub,
    /// Whether other nodes may know this instance. From then on, its generation is fixed.
    established: bool,
    name_taken: bool,
    own_name: OwnName,
    /// Earliest time of the next warning about packets of another cluster, key and version.
    refusals_told: [Time; 3],
    /// Earliest time of the next warning about a shared address.
    address_told: Option<Time>,
    next_fill_check: Time,
}

impl Engine {
    /// Creates an engine for simulators, whose random bytes for encryption follow from the seed.
    /// `wall_millis` is the wall clock at `now`; it is used for timestamps and terms.
    #[must_use]
    pub fn new(now: Time, wall_millis: u64, settings: &Settings, me: LocalNode) -> Self {
        let entropy = Seeded::new(me.seed.rotate_left(32));
        Self::with_entropy(now, wall_millis, settings, me, Box::new(entropy))
    }

    /// Like [`new`](Self::new), with a source of random bytes for sessions and nonces.
    #[must_use]
    pub fn with_entropy(
        now: Time,
        wall_millis: u64,
        settings: &Settings,
        me: LocalNode,
        entropy: Box<dyn Entropy>,
    ) -> Self {
        let election = Election::new(now, settings, &me).map(Box::new);
        let LocalNode { name, address, generation, instance, seed } = me;
        let identity = Identity { name, generation, instance };
        let quorum = Quorum::new(settings, &identity.name);
        let cluster_tag = hash::cluster_tag(&settings.cluster_name);
        let secure = |ring| {
            Box::new(SecureChannel::new(now, ring, cluster_tag, &settings.cluster_name, entropy))
        };
        let channel = Some(KeyRing::new(&settings.keys)).filter(|it| !it.is_empty()).map(secure);
        let mut engine = Self {
            ctx: Context::new(with_room(settings, channel.is_some()), seed),
            awareness: Awareness::default(),
            absence: Absence::default(),
            departures: departures::Departures::default(),
            histories: SortedMap::new(),
            probing: Probing::default(),
            heartbeats: Heartbeats::default(),
            tcp_probes: TcpProbes::default(),
            watch_connections: WatchConnections::default(),
            exit_marks: exit_marks::ExitMarks::default(),
            links: LinkMonitor::default(),
            tunnels: Tunnels::default(),
            gossip: Gossip::default(),
            join_wave: JoinWave::default(),
            introductions: introductions::Introductions::default(),
            broadcasts: Broadcasts::default(),
            unicast: Unicast::new(instance),
            claims: Box::new(Claims::new(now)),
            tasks: Tasks::default(),
            holds: Holds::default(),
            groups: Groups::default(),
            maps: None,
            work: Work::default(),
            job_lease_requests: JobLeaseRequests::default(),
            syncs: Syncs::new(now),
            discovery: Discovery::new(now),
            forgotten: Forgotten::default(),
            descriptions: Descriptions::default(),
            full_table: FullTable::default(),
            reconnection: Reconnection::default(),
            datacenters: Datacenters::default(),
            leaves_cluster_at: None,
            leave_budget: None,
            leaving: None,
            leave_delivery: leave_delivery::LeaveDelivery::default(),
            pending_leaves: PendingLeaves::default(),
            quorum,
            channel,
            key_rotation: KeyRotation::default(),
            work_reports: WorkReports::default(),
            voter_requests: VoterRequests::default(),
            wills: None,
            machine: None,
            arbiter: None,
            election,
            heard: [(SELF, Time::ZERO); 2],
            no_verdict_until: Time::ZERO,
            hub: hubs::Hub::default(),
            established: false,
            name_taken: false,
            own_name: OwnName::default(),
            refusals_told: [Time::ZERO; 3],
            address_told: None,
            next_fill_check: now,
        };
        engine.ctx.wall_offset_micros =
            wall_millis.saturating_sub(now.millis()).saturating_mul(1000);
        engine.start(now, identity, address);
        engine
    }

    fn start(&mut self, now: Time, identity: Identity, address: SocketAddr) {
        let record = MemberRecord {
            datacenter: self.ctx.settings.datacenter,
            is_lighthouse: self.quorum.is_lighthouse(),
            candidacy: self.ctx.settings.candidacy(),
            ..MemberRecord::bare(identity, address, Status::Alive)
        };
        let mut member = Member::of(&record, now, self.ctx.wall_millis(now));
        let Settings { tags, meta, .. } = &self.ctx.settings;
        member.tags = Tags::own(0, &with_meta(tags.clone(), &meta.0), "");
        member.heard = Time::NEVER; // its own address always means the node itself
        self.ctx.members.insert(member);
        // A random delay keeps nodes that start together from probing at the same time.
        let phase = self.ctx.below(u64::from(self.ctx.settings.heartbeat_millis) * 1000);
        self.ctx.timers.arm(now + Duration::from_micros(phase), Timer::ProbeInterval);
        self.ctx.timers.arm(now, Timer::Election);
        if self.ctx.settings.multicast_enabled {
            self.ctx.timers.arm(now, Timer::Announce);
        }
        self.start_quorum(now);
    }

    /// Handles all deadlines that have passed.
    #[expect(clippy::too_many_lines, reason = "one arm for each timer")]
    pub fn handle_timeout(&mut self, now: Time) {
        if let Some(channel) = &mut self.channel {
            channel.set_time(now);
        }
        self.join_wave.note_timers(now, self.ctx.timers.next());
        if let Some(pause) = self.ctx.detect_pause(now) {
            self.links.restart();
            self.extend_own_probes(now, pause);
        }
        while let Some(timer) = self.ctx.timers.pop_due(now) {
            match timer {
                Timer::ProbeInterval => {
                    self.probe_tick(now);
                    self.exit_marks_tick(now);
                    self.tunnels.tick(&self.ctx, now);
                    self.watch_work(now);
                    self.warn_of_full_tables(now);
                    self.with_claims(now, |claims, ctx| claims.tick(ctx, now));
                }
                Timer::Claim(id) => self.with_claims(now, |it, ctx| it.call_timer(ctx, now, id)),
                Timer::ClaimReport(id) => self.claim_report_timer(now, id),
                Timer::ClaimCopies => self.with_claims(now, |it, ctx| it.copy_timer(ctx, now)),
                Timer::Watch => self.watch_timer(now),
                Timer::Gossip => self.gossip_round(now),
                Timer::Introductions => self.advance_introductions(now),
                Timer::JoinWave => self.join_wave_timer(now),
                Timer::ProbeTimeout(sequence) => self.probe_timer(now, sequence),
                Timer::EarlyPing(sequence) => self.early_ping_timer(now, sequence),
                Timer::EarlyTcpProbe(sequence) => self.early_tcp_probe_timer(sequence),
                Timer::Nack(sequence) => self.nack_timer(now, sequence),
                Timer::Suspicion(id) => self.suspicion_timer(now, id),
                Timer::Confirm(id) => self.confirm_timer(now, id),
                Timer::Retry => self.retry_tick(now),
                Timer::Merged => self.merged_timer(now),
                Timer::Reap => self.reap_tick(now),
                Timer::Message(sequence) => {
                    self.unicast.on_timer(&mut self.ctx, now, sequence);
                }
                Timer::Receipt(index) => {
                    self.broadcasts.receipt_timer(&mut self.ctx, now, index);
                }
                Timer::GroupEntries => self.publish_groups(now),
                Timer::MissingBroadcasts => self.broadcasts.missing_timer(&mut self.ctx, now),
                Timer::LostOrigin(id) => self.broadcasts.lost_origin_timer(&mut self.ctx, now, id),
                Timer::Repair(id) => self.broadcasts.repair_timer(&mut self.ctx, now, id),
                Timer::GroupLagged(id) => self.group_loss_timer(now, id),
                Timer::GroupAbsence(id) => {
                    self.with_groups(now, |it, env| it.absence_timer(env, id));
                }
                Timer::Departures => self.departures_timer(now),
                Timer::Roles => self.ctx.request_roles(now),
                Timer::GroupConnect => {
                    if self.is_isolated(now) {
                        self.with_groups(now, Groups::on_isolation);
                    }
                    self.group_connect_timer(now);
                }
                Timer::GroupState(id) => self.group_state_timer(now, id),
                Timer::GroupSubjects(id) => self.subjects_timer(now, id),
                Timer::GroupWork(id) => self.key_work_timer(now, id, KeyWork::division_timer),
                Timer::GroupPause(id) => self.key_work_timer(now, id, KeyWork::pause_timer),
                Timer::GroupLease(id) => self.group_lease_timer(now, id),
                Timer::GroupCopies(at) => self.with_groups(now, |it, env| it.copies_timer(env, at)),
                Timer::GroupAck(at) => self.with_groups(now, |it, env| it.ack_timer(env, at)),
                Timer::GroupLeft(id) => self.with_groups(now, |it, env| it.update_member(env, id)),
                Timer::LeaveGroups => self.continue_leaving(now),
                Timer::Leave => self.check_leave_progress(now),
                Timer::GroupAnswers => self.groups.answers_timer(&mut self.ctx, now),
                Timer::GroupRequest(ticket) => {
                    self.groups.request_timer(&mut self.ctx, now, ticket);
                }
                Timer::GroupDelivery(ticket) => {
                    self.with_groups(now, |groups, env| groups.delivery_timer(env, ticket));
                }
                Timer::GroupSlow(at) => self.with_groups(now, |it, env| it.slow_timer(env, at)),
                Timer::About => self.descriptions.round(&mut self.ctx, now),
                Timer::Announce => self.announce(now),
                Timer::Answer(to) => self.answer_announcement(now, to),
                Timer::Election => self.election_tick(now),
                Timer::MachineLock => self.update_machine(now),
                Timer::Link(id) => self.link_timer(now, id),
                Timer::Will => self.will_timer(now),
                Timer::Ended => self.send_wills(now),
                Timer::KeySurvey(ticket) => self.advance_key_survey(now, ticket),
                Timer::PendingLeave => self.pending_leave_timer(now),
                Timer::Validity => self.update_quorum(now),
                Timer::Name => self.name_timer(now),
                Timer::Arbiter => self.update_arbiter(now),
                Timer::StoreClaim(index, caller) => self.time_out_claim(now, index, caller),
                Timer::Run(id) => self.with_tasks(now, |tasks, io| tasks.on_timer(io, id)),
                Timer::Register(key) => {
                    self.with_claims(now, |claims, ctx| claims.register_timer(ctx, now, key));
                }
                Timer::StoreRegisters => self.with_tasks(now, |_, _| ()),
                Timer::Holds => self.holds.mark_all_due(),
                Timer::Maps => {} // `advance_maps` follows each input
                Timer::JobLeases => self.job_lease_timer(now),
                Timer::JobNominations => self.nominate_for_jobs(now),
            }
        }
    }

    /// Returns when [`handle_timeout`](Self::handle_timeout) is to be called next.
    #[must_use]
    pub fn next_deadline(&self) -> Time {
        self.ctx.timers.next()
    }

    /// Returns the next output for the network or the disk.
    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        if self.name_taken && !self.established {
            // Another process has the name of this node, and no member has heard of this one yet.
            self.ctx.transmits.clear();
            self.tunnels.clear_output();
            return None;
        }
        let Some(channel) = &mut self.channel else {
            return self.tunnels.pop_transmit(&mut self.ctx);
        };
        if let Some((to, bytes)) = channel.poll_out() {
            return Some(Transmit::Datagram { to, bytes });
        }
        // A packet that waits for a challenge leaves the channel later, through `poll_out`.
        while let Some(transmit) = self.tunnels.pop_transmit(&mut self.ctx) {
            let encrypted = match transmit {
                Transmit::Datagram { to, bytes } => {
                    let encrypted = channel.seal(to, &bytes, &mut self.ctx.spare);
                    self.ctx.spare.give(bytes);
                    encrypted.map(|bytes| Transmit::Datagram { to, bytes })
                }
                Transmit::Announce { bytes } => {
                    channel.seal_announcement(&bytes).map(|bytes| Transmit::Announce { bytes })
                }
                // The driver encrypts streams, a TCP probe has no content, and files stay on this
                // host.
                Transmit::Stream { .. }
                | Transmit::TcpProbe { .. }
                | Transmit::Persist { .. }
                | Transmit::PersistList { .. } => Some(transmit),
            };
            if encrypted.is_some() {
                return encrypted;
            }
        }
        None
    }

    /// Returns true if [`poll_transmit`](Self::poll_transmit) or
    /// [`poll_watch`](Self::poll_watch) may have an output.
    #[must_use]
    pub fn has_transmits(&self) -> bool {
        !self.ctx.transmits.is_empty()
            || self.tunnels.has_output()
            || self.watch_connections.has_actions()
            || self.exit_marks.has_checks()
            || self.channel.as_ref().is_some_and(|channel| channel.has_out())
    }

    /// Takes back the memory of a datagram that was sent, and uses it for a later one.
    pub fn recycle(&mut self, bytes: Vec<u8>) {
        self.ctx.spare.give(bytes);
    }

    /// Returns the next output for the host program.
    pub fn poll_notice(&mut self) -> Option<Notice> {
        let line = self.channel.as_mut().and_then(|channel| channel.poll_log());
        let line = line.map(|(level, text)| Notice::Log(level, text));
        let notice = line.or_else(|| self.ctx.notices.pop_front());
        if notice.is_none() && self.ctx.notices.capacity() > FEW_NOTICES {
            self.ctx.notices = VecDeque::new(); // after a start, it had room for all members
        }
        notice
    }

    /// Returns the next change of the member table. Take the changes before the notices, so that a
    /// reader of an event finds the table up to date.
    pub fn poll_change(&mut self) -> Option<Change> {
        if let Some(change) = self.discovery.changes.pop_front() {
            return Some(change);
        }
        while let Some(name) = self.ctx.members.pop_removed() {
            // A member of that name may have returned.
            if self.ctx.members.by_name(&name).is_none() {
                return Some(Change::Remove { name });
            }
        }
        let id = self.ctx.members.pop_dirty()?; // only members that are in the table are dirty
        let name = self.ctx.members.get(id).map(|member| &member.identity.name);
        if name.is_some_and(|name| self.discovery.named.contains_key(name)) {
            return self.poll_change(); // an added node that has not answered yet stands in its place
        }
        let heard = self.ctx.members.get(id).map_or(Time::NEVER, |member| member.heard);
        let node = self.ctx.members.snapshot(id, self.ctx.updates.left(id))?;
        Some(Change::Put { node, heard })
    }

    /// Returns the counters and gauges of the engine. Those of the runtime are 0.
    #[must_use]
    pub fn stats(&self) -> Stats {
        let count = |status| self.ctx.members.status_count(status) as u64;
        let unknown = self.discovery.named.len() as u64;
        let own = Stats {
            members: self.ctx.members.len() as u64 + unknown,
            members_unknown: unknown,
            members_alive: count(Status::Alive),
            members_suspected: count(Status::Suspected),
            members_dead: count(Status::Dead),
            members_left: count(Status::Left),
            tombstones: (self.ctx.members.tombstones() + self.forgotten.len()) as u64,
            update_queue: self.ctx.updates.len() as u64,
            messages_waiting: self.unicast.waiting() as u64,
            broadcast_queue: self.broadcasts.waiting() as u64,
            probes_waiting: self.probing.waiting.len() as u64,
            links_one_way: self.links.one_way(),
            will_deposited: u64::from(self.has_custodian()),
            group_members_stuck: self.groups.stuck().count() as u64,
            health: u64::from(self.awareness.score()),
            ..self.ctx.stats
        };
        self.channel.as_ref().map_or(own, |channel| own.plus(&channel.stats()))
    }

    /// Applies settings that were changed at run time.
    pub fn apply_settings(&mut self, now: Time, settings: &Settings) {
        let announces = |settings: &Settings| settings.multicast_announce_interval_seconds;
        let announced = announces(&self.ctx.settings);
        let frontload = self.ctx.settings.frontload_millis();
        let heartbeat = Duration::from_millis(settings.heartbeat_millis.into());
        let retagged = self.ctx.settings.tags != settings.tags;
        self.ctx.settings = with_room(settings, self.channel.is_some());
        self.defer_retirement(now);
        let before = self.ctx.me().candidacy;
        let candidacy = Candidacy { seeks: before.seeks, ..self.ctx.settings.candidacy() };
        if before != candidacy {
            self.set_candidacy(now, candidacy);
        }
        if retagged {
            self.set_tags(now, &settings.tags);
        }
        if frontload != settings.frontload_millis() {
            self.histories.clear(); // what was measured is measured again within seconds
        }
        if self.ctx.timers.when(Timer::ProbeInterval).is_some_and(|next| next > now + heartbeat) {
            self.ctx.timers.arm(now + heartbeat, Timer::ProbeInterval); // the next one may have been a minute away
        }
        if announced != announces(settings) && settings.multicast_enabled {
            self.ctx.timers.arm(now, Timer::Announce);
        }
    }

    /// Sets the wall clock at `now`, in microseconds since the epoch. Terms and timestamps follow it. The
    /// engine's own clock drifts away from it, so the driver calls this regularly.
    pub(crate) const fn set_wall_clock(&mut self, now: Time, wall_micros: u64) {
        self.ctx.wall_offset_micros = wall_micros.saturating_sub(now.0);
    }

    /// Sets whether each datagram is logged, at the level `trace`.
    pub const fn set_tracing(&mut self, traces: bool) {
        self.ctx.traces = traces;
    }

    /// Returns the record that this node sends to others about a member.
    #[must_use]
    pub fn record_of(&self, name: &str) -> Option<MemberRecord> {
        let member = self.ctx.members.by_name(name).and_then(|id| self.ctx.members.get(id));
        member.map(Member::record)
    }
}

impl std::fmt::Debug for Engine {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Engine")
            .field("local", &self.ctx.me().identity.name)
            .field("members", &self.ctx.members.len())
            .finish_non_exhaustive()
    }
}

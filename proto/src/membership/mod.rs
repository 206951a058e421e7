//! The first layer: who is in the cluster, by SWIM with Lifeguard.
//!
//! The rules of SWIM are mutually recursive, so they are methods of one type, [`Membership`]. It knows the layers above
//! it only as [`Layers`].
//!
//! | job | modules |
//! | --- | --- |
//! | the table | `members`, `merge`, `local_node`, `reap`, `forget`, `full_table`, `roles`, `descriptions` |
//! | probes | `probe`, `heartbeat`, `tcp_probe`, `watch_connection`, `exit_marks`, `shared_address`, `reconnect` |
//! | suspicion | `suspicion`, `awareness`, `flap_damping`, `pauses`, `why` |
//! | gossip | `gossip`, `sync`, `datacenters`, `receive`, `outputs` |
//! | discovery | `discovery`, `multicast`, `join_wave`, `name_conflict`, `leave` |
//! | cuts | `links`, `link_probes`, `tunnels`, `blocked_udp`, `absence`, `departures`, `disputes` |
//! | keys | `encryption`, `key_rotation`, `key_queries` |

mod absence;
mod awareness;
pub(crate) mod bench;
mod blocked_udp;
mod datacenters;
mod departures;
pub(crate) mod descriptions;
mod discovery;
mod disputes;
mod encryption;
pub(crate) mod exit_marks;
mod flap_damping;
mod forget;
mod full_table;
mod gossip;
mod heartbeat;
pub(crate) mod identities;
mod join_wave;
mod key_queries;
pub(crate) mod key_rotation;
pub(crate) mod layers;
mod leave;
mod link_probes;
pub(crate) mod links;
pub(crate) mod local_node;
pub(crate) mod members;
pub(crate) mod merge;
mod multicast;
mod name_conflict;
mod outdated;
mod outputs;
pub(crate) mod owners;
pub(crate) mod pauses;
pub(crate) mod probe;
mod reap;
mod receive;
mod reconnect;
pub(crate) mod roles;
pub(crate) mod rtt;
pub(crate) mod seed_evidence;
mod shared_address;
mod sizes;
mod suspicion;
pub(crate) mod sync;
mod tcp_probe;
#[cfg(test)]
mod tests;
pub(crate) mod tunnels;
pub(crate) mod turns;
mod watch_connection;
mod why;

use std::time::Duration;

use crate::api::config::Settings;
use crate::api::node::with_meta;
use crate::context::{Context, LocalNode};
use crate::hash;
use crate::secure::{Entropy, KeyRing, SecureChannel};
use crate::support::sorted::SortedMap;
use crate::support::token_bucket::WarningLimit;
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::{Identity, MemberRecord, Status};
use encryption::with_room;
use layers::Layers;
use members::tags::Tags;
use members::{Member, MemberId, SELF};

/// The membership of one node.
pub(crate) struct Membership {
    pub(crate) ctx: Context,
    awareness: awareness::Awareness,
    absence: absence::Absence,
    departures: departures::Departures,
    disputes: disputes::Disputes,
    /// The ping times of each datacenter.
    histories: SortedMap<u8, rtt::PingHistory>,
    probing: probe::Probing,
    heartbeats: heartbeat::Heartbeats,
    tcp_probes: tcp_probe::TcpProbes,
    watch_connections: watch_connection::WatchConnections,
    pub(crate) exit_marks: exit_marks::ExitMarks,
    pub(crate) links: links::LinkMonitor,
    pub(crate) tunnels: tunnels::Tunnels,
    gossip: gossip::Gossip,
    join_wave: join_wave::JoinWave,
    syncs: sync::Syncs,
    discovery: discovery::Discovery,
    announcers: multicast::Announcers,
    forgotten: forget::Forgotten,
    outdated: outdated::OutdatedNodes,
    pub(crate) descriptions: descriptions::Descriptions,
    full_table: full_table::FullTable,
    reconnection: reconnect::Reconnection,
    datacenters: datacenters::Datacenters,
    leaving: Option<leave::Leaving>,
    /// `None` in an unencrypted cluster.
    pub(crate) channel: Option<Box<SecureChannel>>,
    pub(crate) key_rotation: key_rotation::KeyRotation,
    /// The two members that were heard last, newest first, and when. Two are enough to tell when
    /// any member other than a given one was heard.
    heard: [(MemberId, Time); 2],
    /// Until when members get time to respond after this node was isolated.
    no_verdict_until: Time,
    /// Whether other nodes may know this instance. From then on, it is no newcomer.
    pub(crate) established: bool,
    /// Whether another process keeps this node's name.
    pub(crate) name_taken: bool,
    pub(crate) own_name: name_conflict::OwnName,
    /// The warnings about packets of another cluster, key and version.
    rejection_warnings: [WarningLimit; 3],
    shared_address_warning: WarningLimit,
}

impl Membership {
    /// Creates a node that knows only itself. `wall_millis` is the wall clock at `now`.
    pub(crate) fn new(
        now: Time,
        wall_millis: u64,
        settings: &Settings,
        me: LocalNode,
        is_lighthouse: bool,
        entropy: Box<dyn Entropy>,
    ) -> Self {
        let LocalNode { name, address, generation, instance, seed } = me;
        let cluster_tag = hash::cluster_tag(&settings.cluster_name);
        let secure = |ring| {
            Box::new(SecureChannel::new(now, ring, cluster_tag, &settings.cluster_name, entropy))
        };
        let ring = KeyRing::new(&settings.keys);
        let channel = (!ring.is_empty()).then(|| secure(ring));
        let mut ctx = Context::new(with_room(settings, channel.is_some()), seed);
        ctx.wall_offset_micros = wall_millis.saturating_sub(now.millis()).saturating_mul(1000);
        let record = MemberRecord {
            datacenter: settings.datacenter,
            is_lighthouse,
            candidacy: settings.candidacy(),
            ..MemberRecord::bare(Identity { name, generation, instance }, address, Status::Alive)
        };
        let mut member = Member::of(&record, now, ctx.wall_millis(now));
        member.tags = Tags::own(0, &with_meta(settings.tags.clone(), &settings.meta.0), "");
        member.heard = Time::NEVER; // its own address always means the node itself
        ctx.members.insert(member);
        // A random delay keeps nodes that start together from probing at the same time.
        let phase = ctx.below(u64::from(settings.heartbeat_millis) * 1000);
        ctx.timers.arm(now + Duration::from_micros(phase), MembershipTimer::ProbeInterval);
        Self {
            ctx,
            awareness: Default::default(),
            absence: Default::default(),
            departures: Default::default(),
            disputes: Default::default(),
            histories: SortedMap::new(),
            probing: Default::default(),
            heartbeats: Default::default(),
            tcp_probes: Default::default(),
            watch_connections: Default::default(),
            exit_marks: Default::default(),
            links: Default::default(),
            tunnels: tunnels::Tunnels::new(settings.udp),
            gossip: Default::default(),
            join_wave: Default::default(),
            syncs: sync::Syncs::new(now),
            discovery: discovery::Discovery::new(now),
            announcers: Default::default(),
            forgotten: Default::default(),
            outdated: Default::default(),
            descriptions: Default::default(),
            full_table: Default::default(),
            reconnection: Default::default(),
            datacenters: Default::default(),
            leaving: None,
            channel,
            key_rotation: Default::default(),
            heard: [(SELF, Time::ZERO); 2],
            no_verdict_until: Time::ZERO,
            established: false,
            name_taken: false,
            own_name: name_conflict::OwnName::new(settings.wait_for_name),
            rejection_warnings: Default::default(),
            shared_address_warning: Default::default(),
        }
    }

    /// Detects a pause of the process. Call this before the timers that are due.
    pub(crate) fn begin_timers(&mut self, layers: &mut impl Layers, now: Time) {
        if let Some(channel) = &mut self.channel {
            channel.set_time(now);
        }
        self.join_wave.note_timers(now, self.ctx.timers.next());
        if let Some(pause) = self.ctx.detect_pause(now) {
            self.awareness.note_pause();
            self.links.restart();
            self.extend_own_probes(layers, now, pause);
        }
    }

    pub(crate) fn on_timer(&mut self, layers: &mut impl Layers, now: Time, timer: MembershipTimer) {
        match timer {
            MembershipTimer::ProbeInterval => {
                self.probe_tick(layers, now);
                self.exit_marks_tick(now);
                self.tunnels.tick(&self.ctx, now);
            }
            MembershipTimer::Watch => self.watch_timer(layers, now),
            MembershipTimer::Gossip => self.gossip_round(layers, now),
            MembershipTimer::JoinWave => self.join_wave_timer(layers, now),
            MembershipTimer::ProbeTimeout(sequence) => self.probe_timer(layers, now, sequence),
            MembershipTimer::EarlyPing(sequence) => self.early_ping_timer(layers, now, sequence),
            MembershipTimer::EarlyTcpProbe(sequence) => self.early_tcp_probe_timer(sequence),
            MembershipTimer::Nack(sequence) => self.nack_timer(layers, now, sequence),
            MembershipTimer::Suspicion(id) => self.suspicion_timer(layers, now, id),
            MembershipTimer::Confirm(id) => self.confirm_timer(layers, now, id),
            MembershipTimer::Retry => self.retry_tick(layers, now),
            MembershipTimer::Merged => self.merged_timer(now),
            MembershipTimer::Reap => self.reap_tick(layers, now),
            MembershipTimer::Departures => self.departures_timer(layers, now),
            MembershipTimer::Roles => self.ctx.request_roles(now),
            MembershipTimer::Leave => self.check_leave_progress(layers, now),
            MembershipTimer::About => self.descriptions.round(&mut self.ctx, now),
            MembershipTimer::Announce => self.announce(now),
            MembershipTimer::Answer(to) => self.answer_announcement(layers.admission(), now, to),
            MembershipTimer::Link(id) => self.link_timer(layers, now, id),
            MembershipTimer::KeySurvey(ticket) => self.advance_key_survey(layers, now, ticket),
            MembershipTimer::Name => self.name_timer(layers, now),
        }
    }

    /// Stores new settings, and returns the earlier ones for [`follow_settings`](Self::follow_settings).
    pub(crate) fn replace_settings(&mut self, settings: &Settings) -> Settings {
        std::mem::replace(&mut self.ctx.settings, with_room(settings, self.channel.is_some()))
    }

    /// Applies what has changed since the `earlier` settings.
    pub(crate) fn follow_settings(&mut self, now: Time, earlier: &Settings) {
        if earlier.tags != self.ctx.settings.tags {
            self.set_tags(now, &self.ctx.settings.tags.clone());
        }
        let next_probe = now + self.probe_interval();
        let Context { settings, timers, .. } = &mut self.ctx;
        if earlier.frontload_millis() != settings.frontload_millis() {
            self.histories.clear(); // what was measured is measured again within seconds
        }
        timers.arm_by(next_probe, MembershipTimer::ProbeInterval); // it may have been a minute away
        let interval = |settings: &Settings| settings.multicast_announce_interval_seconds;
        if interval(earlier) != interval(settings) && settings.multicast_enabled {
            timers.arm(now, MembershipTimer::Announce);
        }
    }
}

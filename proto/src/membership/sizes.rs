//! The gauges of membership, and the sizes of its tables.

use super::Membership;
use super::discovery::MAX_REMEMBERED_ADDRESSES;
use crate::api::stats::Stats;
use crate::limits;
use crate::wire::Status;

impl Membership {
    /// Returns all counters, and the gauges of membership.
    pub(crate) fn stats(&self) -> Stats {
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
            probes_waiting: self.probing.waiting.len() as u64,
            links_one_way: self.links.one_way(),
            health: u64::from(self.awareness.score()),
            ..self.ctx.stats
        };
        self.channel.as_ref().map_or(own, |channel| own.plus(&channel.stats()))
    }

    /// Returns the name, the number of entries and the limit of each table.
    pub(crate) fn sizes(&self) -> Vec<(&'static str, usize, usize)> {
        let (members, probes) = (self.ctx.settings.max_members as usize, self.most_probes());
        vec![
            ("members", self.ctx.members.len(), members),
            ("named addresses", self.discovery.named.len(), members),
            ("tombstones", self.ctx.members.tombstones(), limits::TOMBSTONES),
            ("forgotten members", self.forgotten.len(), limits::TOMBSTONES),
            ("outdated nodes", self.outdated.len(), super::outdated::REMEMBERED),
            ("descriptions", self.descriptions.len(), members),
            ("addresses asked", self.discovery.asked.len(), MAX_REMEMBERED_ADDRESSES),
            ("updates", self.ctx.updates.len(), members),
            ("members to gossip to", self.gossip.order.len(), members),
            ("members to probe", self.probing.order.len(), members),
            ("probes", self.probing.waiting.len(), probes),
            ("late probes", self.probing.late.len(), probes),
            ("disputes", self.disputes.len(), members),
            ("knocks", self.tcp_probes.under_way.len(), limits::TCP_PROBES),
            ("links", self.links.len(), limits::LINKS),
            ("tunnels", self.tunnels.len(), members),
            ("exchanges", self.syncs.under_way.len(), limits::CONNECTING),
            ("records of roles", self.ctx.roles.len(), members),
            ("surveys", self.key_rotation.len(), limits::SURVEYS),
        ]
    }
}

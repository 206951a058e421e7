//! The seeds of one process, which are looked up and contacted as the runtime does it.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::unstable::SeedEvidence;

use super::dns::Dns;
use crate::run::LONGEST_PAUSE;
use crate::world::{FIRST_PAUSE, World};

struct Seed {
    host: String,
    /// The nodes that the last lookup has returned.
    found: Vec<usize>,
    next: Time,
    pause: Duration,
}

#[derive(Default)]
pub(super) struct Seeds {
    seeds: Vec<Seed>,
    /// Addresses of the members that an earlier process has stored in `state_dir`.
    pub(super) peers: Vec<SocketAddr>,
    next_peers: Time,
    /// Whether a seed was a member, or all have shown that this process is the first.
    is_settled: bool,
}

impl Seeds {
    pub(super) fn new(hosts: impl Iterator<Item = String>) -> Self {
        let seed = |host| Seed { host, found: Vec::new(), next: Time::ZERO, pause: FIRST_PAUSE };
        Self { seeds: hosts.map(seed).collect(), ..Self::default() }
    }

    /// Looks up and contacts the seeds that are due, and tells the engine whether one was reached.
    pub(super) fn follow(&mut self, world: &mut World, dns: &mut Dns, node: usize) {
        let now = world.now;
        for seed in self.seeds.iter_mut().filter(|seed| seed.next <= now) {
            seed.found = dns.look_up(now, node, &seed.host);
            let addresses: Vec<_> = seed.found.iter().map(|other| World::address(*other)).collect();
            let is_known = world.command(node, |engine, now| engine.contact(now, &addresses));
            if seed.found == [node] || is_known == Some(true) {
                (seed.next, seed.pause) = (now + LONGEST_PAUSE, FIRST_PAUSE);
            } else {
                (seed.next, seed.pause) = (now + seed.pause, (seed.pause * 2).min(LONGEST_PAUSE));
            }
        }
        if !self.peers.is_empty() && self.next_peers <= now {
            self.next_peers = now + LONGEST_PAUSE;
            world.command(node, |engine, now| engine.contact(now, &self.peers));
        }
        if !self.is_settled {
            let evidence = self.evidence(world, node);
            self.is_settled = SeedEvidence::is_conclusive(evidence.iter().copied());
            let reason = (!self.is_settled).then(|| Arc::from("no seed has responded"));
            world.command(node, |engine, now| engine.set_unreached_seeds(now, reason));
        }
    }

    fn evidence(&self, world: &World, node: usize) -> Vec<SeedEvidence> {
        let evidence = |other: &usize| {
            if world.engine(node).is_some_and(|it| it.knows_at(World::address(*other))) {
                SeedEvidence::Member
            } else if *other == node {
                SeedEvidence::OwnAddress
            } else if !world.runs(*other) && world.network.reaches(node, *other) {
                SeedEvidence::Refused
            } else {
                SeedEvidence::Inconclusive
            }
        };
        self.seeds
            .iter()
            .flat_map(|seed| {
                let unresolved = seed.found.is_empty().then_some(SeedEvidence::Inconclusive);
                seed.found.iter().map(evidence).chain(unresolved)
            })
            .collect()
    }
}

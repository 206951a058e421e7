//! The faults that every guarantee of a cluster with voters covers.

use std::time::Duration;

use crate::random::Random;
use crate::world::World;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Pause,
    Partition,
    Isolate,
    CutLink,
    OneWay,
    Clog,
    Heal,
    Clock,
    Resign,
    Transfer,
    /// Adds a node to the voter list, or removes it.
    Relist,
}

/// Injects faults within the limits of one workload.
pub(crate) struct Faults {
    /// Maximum duration of a pause or clog.
    pub(crate) longest: Duration,
    /// Maximum error of a clock's rate.
    pub(crate) drift_ppm: u64,
    pub(crate) may_relist: bool,
    /// Number of changes of the voter list that a leader has accepted.
    pub(crate) relisted: usize,
}

impl Faults {
    /// Returns all faults. Frequent ones appear several times.
    pub(crate) fn weighted() -> Vec<Fault> {
        let cuts = [Fault::Partition, Fault::Isolate, Fault::CutLink, Fault::OneWay, Fault::Clog];
        let of_nodes = [Fault::Pause, Fault::Clock, Fault::Resign, Fault::Transfer];
        [&cuts[..], &of_nodes, &[Fault::Heal; 4], &[Fault::Relist; 2]].concat()
    }

    pub(crate) fn inject_any(&mut self, node: usize, world: &mut World, random: &mut Random) {
        let faults = Self::weighted();
        self.inject(random.one_of(&faults), node, world, random);
    }

    pub(crate) fn inject(
        &mut self,
        fault: Fault,
        node: usize,
        world: &mut World,
        random: &mut Random,
    ) {
        let mut nodes: Vec<_> = (0..world.nodes()).collect();
        let other = random.place(nodes.len());
        let span = random.up_to(self.longest);
        let leader = world.leading().next().map(|(leader, _)| leader);
        let caller = leader.filter(|_| random.chance(800)).unwrap_or(node);
        match fault {
            Fault::Pause => world.pause(node, span),
            Fault::Partition => {
                random.shuffle(&mut nodes);
                world.network.partition(&nodes[..other], &nodes[other..]);
            }
            Fault::Isolate => {
                nodes.remove(node);
                world.network.partition(&[node], &nodes);
            }
            Fault::CutLink => world.network.partition(&[node], &[other]),
            Fault::OneWay => world.network.cut_one_way(node, other),
            Fault::Clog => world.network.clog(node, other, world.now + span),
            Fault::Heal => world.network.heal(),
            Fault::Clock => {
                let ppm = random.below(2 * self.drift_ppm) as i64 - self.drift_ppm as i64;
                world.set_clock(node, Duration::ZERO, ppm);
            }
            Fault::Resign => _ = world.resign(caller, None, 1),
            Fault::Transfer => {
                let name = World::name(other);
                world.resign(caller, Some(&name), 2);
            }
            Fault::Relist => {
                let Some(leader) = leader.filter(|_| self.may_relist) else { return };
                let mut list = world.listed(leader).unwrap_or_default();
                match list.iter().position(|voter| *voter == node) {
                    Some(place) => _ = list.remove(place),
                    None => list.push(node),
                }
                self.relisted += usize::from(world.relist(leader, &list).is_ok());
            }
        }
    }
}

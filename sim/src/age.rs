//! Clusters that have a past when the simulation begins.
//!
//! The first nodes get an uptime of up to ten years, and counters that are about to wrap or change their sign.
//! Except in the scenarios `swarm` and `programs`, they also know up to 300 dead members. Processes that start
//! later have no past.

use std::net::SocketAddr;
use std::time::Duration;

use seafoam_proto::unstable::age_engine;
use seafoam_proto::wire::{MemberRecord, Status};
use seafoam_proto::{Engine, Time};

use crate::random::Random;
use crate::world::World;

/// The past of the nodes that start at the first moment of a world. Later processes have none.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Age {
    /// Time for which they have run.
    pub uptime: Duration,
    /// Number of their renewals, broadcasts, probes and packets so far.
    pub count: u32,
    /// Number of dead members in their tables, whose hosts are silent.
    pub dead: u16,
}

impl Age {
    /// Returns the age of a cluster whose leaders have renewed the default lease for this number of days.
    #[must_use]
    pub const fn of_days(days: u32) -> Self {
        let seconds = days * 86_400;
        Self { uptime: Duration::from_secs(seconds as u64), count: seconds, dead: 0 }
    }

    /// Returns a random age. A third of the seeds has none. Most others are just before a point at which a
    /// counter wraps or changes its sign.
    #[must_use]
    pub fn draw(seed: u64) -> Self {
        let random = &mut Random::new(seed ^ 0xa9e);
        if random.chance(333) {
            return Self::default();
        }
        let [millis, count] = [(); 2].map(|()| {
            let any = random.between(1 << 16, 1 << 32);
            random.one_of(&[1 << 24, 1 << 31, 1 << 32, any])
        });
        let millis = random.one_of(&[millis, 3650 * 86_400_000]);
        Self {
            uptime: Duration::from_millis(millis - random.below(60_000)),
            count: (count - random.between(1, 100)) as u32,
            dead: random.one_of(&[0, 3, 300]),
        }
    }

    pub(crate) fn apply(self, engine: &mut Engine, now: Time) {
        if self.count > 0 {
            age_engine(engine, self.count);
        }
        if self.dead == 0 {
            return;
        }
        let own = engine.bench_record();
        let dead = (0..self.dead).map(|number| {
            let [a, b] = number.to_be_bytes();
            let address = SocketAddr::from(([10, 255, a, b], 7000));
            let mut identity = own.identity.clone();
            (identity.name, identity.generation) = (address.to_string().into(), 1);
            identity.instance = number.into();
            let mut record = MemberRecord::bare(identity, address, Status::Dead);
            record.datacenter = own.datacenter;
            record
        });
        // They have died in groups, one per hour.
        for (hours, group) in (1..).zip(dead.collect::<Vec<_>>().chunks(32)) {
            engine.bench_fill(now - Duration::from_secs(hours * 3600), group.iter().cloned());
        }
    }
}

impl World {
    /// Gives the nodes that start at the first moment a past.
    #[doc(hidden)]
    pub const fn set_age(&mut self, age: Age) {
        self.age = age;
    }
}

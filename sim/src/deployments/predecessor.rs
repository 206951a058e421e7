//! The check of a sole voter for a running predecessor, as the runtime makes it.

use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::Time;

use super::dns::Dns;
use crate::world::{FIRST_PAUSE, World};

/// Time after which a voter without `wait_for_name` ignores an entry that does not resolve or is silent.
/// It matches the runtime.
const PATIENCE: Duration = Duration::from_secs(15);

pub(super) struct PredecessorCheck {
    name: String,
    gives_up_at: Time,
    next: Time,
}

impl PredecessorCheck {
    pub(super) fn begin(world: &mut World, node: usize, name: &str, waits: bool) -> Self {
        let reason = Arc::from("this sole voter cannot rule out a predecessor");
        world.command(node, |engine, now| engine.set_name_doubt(now, Some(reason)));
        let gives_up_at = if waits { Time::NEVER } else { world.now + PATIENCE };
        Self { name: name.to_owned(), gives_up_at, next: world.now }
    }

    /// Looks at the addresses of the voter's own entry. Returns true when the check has ended.
    pub(super) fn advance(&mut self, world: &mut World, dns: &mut Dns, node: usize) -> bool {
        if world.now < self.next {
            return false;
        }
        self.next = world.now + FIRST_PAUSE;
        let found = dns.look_up(world.now, node, &self.name);
        let (mut is_taken, mut is_unknown) = (false, found.is_empty());
        for other in found.into_iter().filter(|other| *other != node) {
            world.command(node, |engine, now| engine.exchange_with(now, World::address(other)));
            match world.network.reaches(node, other) {
                true => is_taken |= world.runs(other),
                false => is_unknown = true,
            }
        }
        let has_ended = !is_taken && (!is_unknown || world.now >= self.gives_up_at);
        if has_ended {
            world.command(node, |engine, now| engine.set_name_doubt(now, None));
        }
        has_ended
    }
}

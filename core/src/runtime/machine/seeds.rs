//! Whether the seeds are on this machine. If one is not, the store of this machine cannot decide.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;

use crate::runtime::resolve::Target;
use crate::shared::Shared;
use crate::system::host::is_elsewhere;

impl Shared {
    /// Announces a seed or an added node. Until a name has resolved, this node does not begin to use the
    /// store.
    pub(in crate::runtime) fn expect_seed(&self, seed: &str) {
        match Target::parse(seed, self.default_port).and_then(|target| target.literal()) {
            Some(address) => self.place_seed(seed, &[address], true),
            None => self.change_unplaced(|unplaced| unplaced.insert(seed.to_owned())),
        }
    }

    /// Rules out the store if the seed has an address on another machine. Otherwise marks the seed
    /// as local, provided that all of its hosts have resolved (`is_complete`).
    pub(in crate::runtime) fn place_seed(
        &self,
        seed: &str,
        addresses: &[SocketAddr],
        is_complete: bool,
    ) {
        if self.machine.store.get().is_none() {
            return;
        }
        // A connection to the unspecified address stays on this machine.
        if addresses.iter().any(|at| !at.ip().is_unspecified() && is_elsewhere(at)) {
            self.feed(|engine, now| engine.rule_out_machine(now, seed));
            self.fail_candidates();
        } else if is_complete {
            self.change_unplaced(|unplaced| unplaced.remove(seed));
        }
    }

    /// Changes the set of unresolved seeds, and passes the first of them to the engine as the
    /// reason not to use the store. `change` returns whether it has changed the set.
    fn change_unplaced(&self, change: impl FnOnce(&mut BTreeSet<String>) -> bool) {
        self.feed(|engine, now| {
            let mut unplaced = self.machine.unplaced.lock();
            if self.machine.store.get().is_none() || !change(&mut unplaced) {
                return;
            }
            let doubt = unplaced.first().map(|seed| {
                Arc::from(format!(
                    "the seed {seed} has not resolved, so it may be on another machine: correct or \
                     remove it"
                ))
            });
            engine.set_machine_doubt(now, doubt);
        });
    }
}

//! The calls of [`Cluster`] that only the admin endpoint, the agent and the framework integrations make.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::Result;
use crate::cluster::Cluster;

impl Cluster {
    /// Returns all groups of the cluster, with the names of their healthy members, both sorted.
    #[doc(hidden)]
    pub fn groups(&self) -> Result<BTreeMap<String, Vec<Arc<str>>>> {
        self.shared.with_engine(|engine, _| Ok(engine.groups()))
    }

    /// Returns whether this node is outside the cluster, because another process has its name.
    #[doc(hidden)]
    #[must_use]
    pub fn waits_for_name(&self) -> bool {
        self.shared.name_wait().is_some()
    }

    /// Replaces `initial_hosts` by the value from other valid settings. The members that the old seeds have led to
    /// remain members.
    #[doc(hidden)]
    pub fn set_seeds(&self, seeds: &[String]) -> Result<()> {
        self.shared.check_peers("initial_hosts")?;
        self.shared.settings.write().initial_hosts = seeds.to_vec();
        self.shared.seeds.list_changed.notify_one();
        Ok(())
    }
}

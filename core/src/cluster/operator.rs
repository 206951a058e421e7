//! The call of [`Cluster`] that only the admin endpoint and the framework integrations make.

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
}

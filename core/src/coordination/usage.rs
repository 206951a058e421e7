//! What a node needs before its application may use a feature.

use std::sync::Weak;
use std::sync::atomic::Ordering;

use crate::shared::Shared;
use crate::{Error, Result};

/// What it means for an application that it runs in a container without an arbiter, and the fix.
pub(crate) const CONTAINER_ADVICE: &str = "Replicas in other containers would get the same leads, \
    claims, tasks and locks, and have separate groups, caches and maps. Set arbiter (SEAFOAM_ARBITER) as the \
    cluster's other processes do. For a new cluster, set it to the path of a directory on a volume if this is the \
    only container, and otherwise to the URL of a PostgreSQL database, or to kubernetes.";

/// The features that go wrong if a node meets strangers, or misses its own replicas.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Feature {
    Lead,
    Job,
    ExclusiveKeys,
    Task,
    Lock,
    Claim,
    Map,
    Group,
}

impl Feature {
    /// Returns how messages call one instance of the feature.
    const fn noun(self) -> &'static str {
        match self {
            Self::Lead => "the lead",
            Self::Job => "a job",
            Self::ExclusiveKeys => "exclusive work",
            Self::Task => "a task",
            Self::Lock => "a lock",
            Self::Claim => "a claim",
            Self::Map => "a map",
            Self::Group => "a group",
        }
    }
}

impl Shared {
    /// Call this before each use of a feature.
    pub(crate) fn begin_use(&self, feature: Feature) -> Result<()> {
        self.check()?;
        match (self.check_name(feature), self.check_container()) {
            // The user learns both settings from the first error.
            (Err(name), Err(container)) => {
                let text = format!("{}. Also, {}", name.message(), container.message());
                return Err(Error::invalid(text));
            }
            (name, container) => name.and(container)?,
        }
        if feature == Feature::Group { Ok(()) } else { self.join_machine_store(feature) }
    }

    /// Fails if the application would share a feature with other applications.
    fn check_name(&self, feature: Feature) -> Result<()> {
        match self.machine.store.get().and_then(Weak::upgrade) {
            // A key keeps other applications out of a group, but not out of a directory.
            Some(store) if feature != Feature::Group => store.check_name(feature.noun()),
            // Without a decider, the engine explains why the node cannot lead.
            _ if feature == Feature::Lead => Ok(()),
            _ => self.settings.read().check_identity(feature.noun()),
        }
    }

    /// Opens the store of this machine if it decides, so that the caller learns immediately why it cannot.
    fn join_machine_store(&self, feature: Feature) -> Result<()> {
        let store = self.machine.store.get().and_then(Weak::upgrade);
        // If a seed has ruled the store out, the engine explains that.
        let Some(store) = store.filter(|_| self.engine.lock().has_store()) else { return Ok(()) };
        let what = feature.noun();
        match store.join() {
            Err(why) => {
                Err(Error::not_valid(format!("{what} needs the store of this machine: {why}")))
            }
            // Work would be done again after a restart.
            Ok(Some(why)) if matches!(feature, Feature::Task | Feature::Claim) => {
                Err(Error::not_valid(format!(
                    "{what} must be remembered, but {why}: set arbiter (SEAFOAM_ARBITER) to the \
                     path of a directory that lasts"
                )))
            }
            Ok(_) => Ok(()),
        }
    }

    /// Fails on loopback inside a container, where a node cannot know whether other containers run replicas.
    fn check_container(&self) -> Result<()> {
        if !self.machine.may_miss_replicas.load(Ordering::Relaxed) {
            return Ok(());
        }
        self.machine.is_container_reported.store(true, Ordering::Relaxed);
        Err(Error::not_valid(format!("no arbiter is set inside a container. {CONTAINER_ADVICE}")))
    }
}

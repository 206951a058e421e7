//! Each key of balanced work has one worker, also while a process joins.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::Time;

use super::Promise;
use crate::swarm_groups::deeds::{Deed, Facts, Process, What};

/// Time in which the other members take over the keys of one that leaves.
const SETTLING: Duration = Duration::from_secs(3);

#[derive(Default)]
pub(super) struct Work {
    workers: BTreeMap<Arc<str>, BTreeSet<Process>>,
    /// Whether each key has had a worker since the group recovered from the last loss or leave of a
    /// member.
    is_whole: bool,
    /// When the last member was lost or left.
    left: Option<Time>,
    /// A key without a worker, and since when.
    idle: Option<(Arc<str>, Time)>,
}

impl Work {
    fn idle(&self, at: Time) -> Option<(Arc<str>, Time)> {
        let mut idle = self.workers.iter().filter(|(_, workers)| workers.is_empty());
        idle.next().map(|(key, _)| (Arc::clone(key), at))
    }
}

impl Promise for Work {
    fn name(&self) -> &'static str {
        "each key has one worker"
    }

    fn observe(&mut self, facts: &Facts, deed: &Deed) -> Result<(), String> {
        // Another member can take over the key at the same moment.
        if let Some((key, _)) = self.idle.take_if(|(_, since)| *since < deed.at)
            && std::mem::take(&mut self.is_whole)
        {
            return Err(format!("nobody works on {key:?}, although no member has gone"));
        }
        if let What::Works { added, removed } = &deed.what {
            for key in removed.iter() {
                self.workers.entry(Arc::clone(key)).or_default().remove(&deed.by);
            }
            for key in added.iter() {
                self.workers.entry(Arc::clone(key)).or_default().insert(deed.by);
            }
            // A program that hangs loses its keys before the others know, like one that leaves.
            if !removed.is_empty() && facts.life(deed.by).is_some_and(|life| life.hangs) {
                (self.is_whole, self.left) = (false, Some(deed.at));
            }
            self.idle = self.idle(deed.at);
            let is_settled = self.left.is_none_or(|left| left + SETTLING <= deed.at);
            self.is_whole |= self.idle.is_none() && is_settled && facts.is_calm_since(deed.at);
        }
        if let What::Ends { .. } = deed.what {
            self.workers.values_mut().for_each(|workers| _ = workers.remove(&deed.by));
        }
        if let What::Ends { .. } | What::Leaves | What::IsCutOff(_) | What::Loses(_) = deed.what {
            (self.is_whole, self.left) = (false, Some(deed.at));
        }
        Ok(())
    }

    fn conclude(&self, _: &Facts) -> Vec<(usize, String)> {
        let wrong = self.workers.iter().filter(|(_, workers)| workers.len() != 1);
        let wrong = wrong.map(|(key, workers)| {
            let nodes: Vec<_> = workers.iter().map(|(node, _)| *node).collect();
            (nodes.first().copied().unwrap_or(0), format!("{key:?} has the workers {nodes:?}"))
        });
        wrong.collect()
    }
}

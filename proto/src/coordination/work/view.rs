//! A snapshot of the exclusive work and the jobs of this node, for checkers in simulations.

use std::sync::Arc;

use super::assignment::token_of;
use super::jobs::job_of;
use super::{GroupKeys, Work};
use crate::time::Time;

/// The exclusive work of this node in one group, or one of its jobs.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LocalWork {
    /// Name of the group or job.
    pub name: Arc<str>,
    /// Whether this is a job. Its only key is its name.
    pub is_job: bool,
    /// The keys that the application lists, sorted.
    pub keys: Vec<LocalKey>,
    /// Whether the application takes no keys because its function `work` has failed.
    pub is_paused: bool,
    /// Whether the application takes no keys because it hangs.
    pub hangs: bool,
}

/// A key that the application lists.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LocalKey {
    /// The key.
    pub key: Arc<str>,
    /// Its fencing token and since when this node has had it, or `None` if it does not work on it.
    pub held: Option<(u64, Time)>,
}

impl Work {
    pub(crate) fn local_work(&self, now: Time) -> Vec<LocalWork> {
        let jobs = self.jobs.iter().map(|job| {
            let name = Arc::<str>::from(job_of(&job.name).unwrap_or_default());
            let held = job.tenure.filter(|_| now < job.until());
            let keys = vec![LocalKey { key: Arc::clone(&name), held }];
            LocalWork { name, is_job: true, keys, is_paused: false, hangs: false }
        });
        self.groups.values().filter_map(|group| work_of(group, now)).chain(jobs).collect()
    }
}

fn work_of(group: &GroupKeys, now: Time) -> Option<LocalWork> {
    let work = group.exclusive.as_ref()?;
    let keys = work.keys.iter().map(|(key, hash)| {
        let held = work.grant_of(now, *hash).map(|grant| (token_of(grant.version), grant.since));
        LocalKey { key: Arc::clone(key), held }
    });
    Some(LocalWork {
        name: Arc::clone(&group.name),
        is_job: false,
        keys: keys.collect(),
        is_paused: group.failures.is_paused(),
        hangs: work.hangs_since.is_some(),
    })
}

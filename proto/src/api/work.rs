//! The report on the work of a cluster: who works on each key and job, and why some have no worker.

use std::sync::Arc;

use super::words::words;

words! {
    /// Why a key or a job has no worker.
    IdleReason {
        NoLeader = 0, "no_leader", "The cluster has no leader that could assign it.";
        NewLeader = 1, "new_leader", "The leader waits for the permits of its predecessor to expire.";
        Stopping = 2, "stopping", "Its last worker is still stopping the work.";
        Silent = 3, "silent", "Its worker is silent, and the permit has not expired or no other member wants the job.";
        Unable = 4, "unable", "Every process that lists it hangs, pauses after a failure, or leaves.";
        Mixed = 5, "mixed", "Some members share the keys of the group exclusively, and others do not.";
        Lists = 6, "lists", "The lists of keys have just changed, or differ in more ways than the workers can follow.";
        Moving = 7, "moving", "It is on its way to a worker.";
        Unknown = 8, "unknown", "A member that may work on it, or the leader, did not respond.";
    }
}

words! {
    /// Whether a process takes work.
    WorkerState {
        Ready = 0, "ready", "It takes work.";
        Paused = 1, "paused", "It pauses, because its application has reported a failure.";
        Hung = 2, "hung", "Its application does not read its events.";
        Leaving = 3, "leaving", "It gives its work back.";
    }
}

/// The work of a cluster, merged from the responses of its members.
///
/// Members respond at slightly different times. A key that moves at that moment can appear with both
/// workers or with none.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct WorkReport {
    /// The member that responded as the leader.
    pub leader: Option<Arc<str>>,
    /// The groups whose members share keys, sorted by name.
    pub groups: Vec<GroupWork>,
    /// The jobs, sorted by name.
    pub jobs: Vec<JobWork>,
    /// Members that may have work and did not respond, sorted by name.
    pub unanswered: Vec<Arc<str>>,
}

impl WorkReport {
    /// Returns the number of keys and jobs without a known worker.
    #[must_use]
    pub fn idle_count(&self) -> u64 {
        let jobs = self.jobs.iter().filter(|job| job.idle.is_some()).count() as u64;
        jobs + self.groups.iter().map(|group| group.idle_count).sum::<u64>()
    }
}

/// The shared keys of one group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupWork {
    /// Name of the group.
    pub name: Arc<str>,
    /// Whether any member shares the keys exclusively.
    pub is_exclusive: bool,
    /// Number of keys that at least one member lists.
    pub key_count: u64,
    /// Number of these keys without a known worker.
    pub idle_count: u64,
    /// Number of these keys that several members report as their own.
    pub duplicate_count: u64,
    /// The members that share keys, sorted by name.
    pub workers: Vec<Worker>,
    /// Keys without a worker, then keys with several, then the others, each part sorted. The list is
    /// shorter than `key_count` if it has reached a limit.
    pub keys: Vec<KeyWork>,
}

/// A member that shares the keys of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Worker {
    /// Name of the member.
    pub name: Arc<str>,
    /// Whether it shares the keys exclusively.
    pub is_exclusive: bool,
    /// Whether it takes work.
    pub state: WorkerState,
    /// Number of keys in its list.
    pub listed_count: u64,
    /// Number of keys on which it works.
    pub held_count: u64,
}

/// One key of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct KeyWork {
    /// The key.
    pub key: Arc<str>,
    /// The members that work on it, sorted by name.
    pub holders: Vec<Holder>,
    /// Why `holders` is empty, or `None` if it is not.
    pub idle: Option<Idle>,
}

/// One job.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JobWork {
    /// Name of the job.
    pub name: Arc<str>,
    /// The members that want the job, including its holder, sorted by name.
    pub candidates: Vec<Arc<str>>,
    /// The members that hold it, sorted by name.
    pub holders: Vec<Holder>,
    /// Why `holders` is empty, or `None` if it is not.
    pub idle: Option<Idle>,
}

/// A member that works on a key or holds a job.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Holder {
    /// Name of the member.
    pub name: Arc<str>,
    /// The fencing token of the key, or the term of the job. `None` if the key is not exclusive.
    pub token: Option<u64>,
    /// Time since the member got the key or the job, in milliseconds.
    pub since_millis: u64,
}

/// Why a key or a job has no worker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Idle {
    /// The kind of reason.
    pub reason: IdleReason,
    /// The reason in words, with the members and times that it involves.
    pub message: Arc<str>,
}

/// Lists the records of a [`WorkReport`], each with the names and types of its fields.
#[doc(hidden)]
pub const WORK_RECORDS: &[(&str, &[(&str, &str)])] = &[
    (
        "WorkReport",
        &[
            ("leader", "text or none"),
            ("idle_count", "u64"),
            ("groups", "list of GroupWork"),
            ("jobs", "list of JobWork"),
            ("unanswered", "list of text"),
            // Only the response of the endpoint has these two.
            ("failing", "list of FailingFunction"),
            ("are_errors_hidden", "bool"),
        ],
    ),
    (
        "GroupWork",
        &[
            ("name", "text"),
            ("is_exclusive", "bool"),
            ("key_count", "u64"),
            ("idle_count", "u64"),
            ("duplicate_count", "u64"),
            ("workers", "list of Worker"),
            ("keys", "list of KeyWork"),
        ],
    ),
    (
        "Worker",
        &[
            ("name", "text"),
            ("is_exclusive", "bool"),
            ("state", "WorkerState"),
            ("listed_count", "u64"),
            ("held_count", "u64"),
        ],
    ),
    ("KeyWork", &[("key", "text"), ("holders", "list of Holder"), ("idle", "Idle or none")]),
    (
        "JobWork",
        &[
            ("name", "text"),
            ("candidates", "list of text"),
            ("holders", "list of Holder"),
            ("idle", "Idle or none"),
        ],
    ),
    ("Holder", &[("name", "text"), ("token", "u64 or none"), ("since_millis", "u64")]),
    ("Idle", &[("reason", "IdleReason"), ("message", "text")]),
];

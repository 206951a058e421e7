//! What the programs of a group do and learn, as the checkers see it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use seafoam_proto::{ErrorCode, Time};

/// A node, and the number of the process on it. Each process joins the group once.
pub type Process = (usize, u64);

/// Time after a fault in which its consequences can still be seen.
const AFTERMATH: Duration = Duration::from_secs(60);
/// Time that calls need to be as fast as usual again, after a process was killed or cut off.
const RECOVERY: Duration = Duration::from_secs(10);

/// An action or observation of one program.
#[derive(Clone, Debug)]
pub struct Deed {
    /// Time of the action.
    pub at: Time,
    /// The process of the program.
    pub by: Process,
    /// The action.
    pub what: What,
}

/// Kinds of actions and observations.
#[derive(Clone, Debug)]
pub enum What {
    /// The program joins the group.
    Joins,
    /// The program has `ready` members, and the state of the group.
    IsReady,
    /// The program begins to leave the group in order.
    Leaves,
    /// The process ends, after it has left in order (`has_left`), or because it is killed.
    Ends {
        /// Whether the process has left the group and the cluster.
        has_left: bool,
    },
    /// A cut of the network or a pause of the process begins or ends.
    IsCutOff(bool),
    /// The program stops to read, or reads again.
    Hangs(bool),
    /// Another process is a member of the group from now on.
    Lists(Process),
    /// Another process is no longer a member of the group.
    Loses(Process),
    /// The engine accepts a message to all other members, or to one.
    Sends {
        /// Number of the message. Each has its own.
        number: u64,
        /// The only receiver.
        to: Option<Process>,
        /// Whether a call waits for the outcome.
        is_awaited: bool,
    },
    /// The call that sent a message ends. These members have confirmed it.
    Sent {
        /// Number of the message.
        number: u64,
        /// Members that have confirmed the message.
        confirmed: Vec<Process>,
    },
    /// The program sends a message although its earlier ones may fill the queue for a member.
    FillsQueue,
    /// A message arrives in the queue of the program.
    Receives {
        /// Number of the message.
        number: u64,
    },
    /// The program's function for a message returns or fails.
    Handles {
        /// Number of the message.
        number: u64,
    },
    /// The program learns that it has missed messages of the group.
    Lagged,
    /// The program asks another member.
    Asks {
        /// Number of the request.
        number: u64,
        /// The member that is asked.
        to: Process,
    },
    /// The program gets the answer, or an error.
    IsAnswered {
        /// Number of the request.
        number: u64,
        /// Why there is no answer.
        error: Option<String>,
    },
    /// The caller or the receiver of a stream takes a step.
    Streams {
        /// Number of the request.
        number: u64,
        /// The step.
        step: Step,
    },
    /// TCP repeats lost segments for another process for a second or longer.
    Stalls {
        /// The receiver.
        to: Process,
        /// When the segments arrive.
        until: Time,
    },
    /// The program adds messages to its state.
    Stores(Vec<u64>),
    /// The program's share of the work changes.
    Works {
        /// Keys on which the program works from now on.
        added: Arc<[Arc<str>]>,
        /// Keys on which it no longer works.
        removed: Arc<[Arc<str>]>,
    },
    /// The program sends a broadcast to the cluster.
    Broadcasts(u64),
    /// A broadcast arrives.
    Hears(u64),
    /// The origin of this broadcast has not found the process yet. Unused: it excuses no loss.
    IsUnknownAt(u64),
    /// The program learns that it has missed events of the cluster.
    LaggedInCluster,
    /// The size of a queue or table.
    Holds {
        /// Name of its entries.
        what: &'static str,
        /// Number of entries.
        now: usize,
        /// Maximum number.
        most: usize,
    },
}

/// What happens to a stream.
#[derive(Clone, Debug)]
pub enum Step {
    /// The caller sends the request.
    Opens {
        /// The receiver.
        to: Process,
    },
    /// The receiver starts no handler.
    Declines,
    /// The handler starts.
    Starts,
    /// The handler returns.
    Completes {
        /// The number of parts that it has sent.
        parts: u64,
    },
    /// The handler fails.
    Fails,
    /// The handler is told to stop.
    Stops,
    /// A part arrives.
    GetsPart {
        /// Its position among those that the handler has sent.
        index: u64,
    },
    /// The caller cancels the request.
    Cancels,
    /// The caller gets the end.
    Ends {
        /// The code and the text of the error, unless the stream is complete.
        error: Option<(ErrorCode, String)>,
    },
}

/// A process and its faults.
#[derive(Clone, Copy, Debug)]
pub struct Life {
    /// When the program joined the group.
    pub since: Time,
    /// When the program began to leave.
    pub leaves: Option<Time>,
    /// When the process ended, and whether it had left.
    pub ended: Option<(Time, bool)>,
    /// Whether the program is cut off.
    pub is_cut_off: bool,
    /// Whether the program does not read.
    pub hangs: bool,
    /// Last time at which the program was cut off or did not read.
    trouble: Option<Time>,
}

impl Life {
    /// Returns whether the program is cut off or does not read.
    #[must_use]
    pub const fn has_trouble(&self) -> bool {
        self.is_cut_off || self.hangs
    }
}

/// The processes of a run, and the time of the last fault.
#[derive(Clone, Debug, Default)]
pub struct Facts {
    /// Current time.
    pub now: Time,
    /// Whether packets are lost at random.
    pub is_lossy: bool,
    /// Last time at which a process was killed or cut off.
    disturbed: Time,
    cut_off: BTreeSet<Process>,
    lives: BTreeMap<Process, Life>,
}

impl Facts {
    /// Returns what is known about a process.
    #[must_use]
    pub fn life(&self, process: Process) -> Option<&Life> {
        self.lives.get(&process)
    }

    /// Returns the processes that run, with those that are leaving.
    pub fn running(&self) -> impl Iterator<Item = (Process, &Life)> {
        self.lives.iter().filter(|(_, life)| life.ended.is_none()).map(|(it, life)| (*it, life))
    }

    /// Returns whether a process runs, is not leaving and has no trouble.
    #[must_use]
    pub fn is_well(&self, process: Process) -> bool {
        let life = self.life(process);
        life.is_some_and(|it| it.ended.is_none() && it.leaves.is_none() && !it.has_trouble())
    }

    /// Returns whether a process has or had trouble of which it can still see consequences.
    #[must_use]
    pub fn had_trouble(&self, process: Process) -> bool {
        self.had_trouble_since(process, Time(self.now.0.saturating_sub(micros(AFTERMATH))))
    }

    /// Returns whether a process has had trouble since a given time.
    #[must_use]
    pub fn had_trouble_since(&self, process: Process, then: Time) -> bool {
        let life = self.life(process);
        life.is_some_and(|it| it.has_trouble() || it.trouble.is_some_and(|last| last >= then))
    }

    /// Returns whether no process was killed or cut off since a given time, or shortly before.
    #[must_use]
    pub fn is_calm_since(&self, then: Time) -> bool {
        self.disturbed + RECOVERY <= then
    }

    pub(super) fn observe(&mut self, deed: &Deed) {
        self.now = deed.at;
        if !self.cut_off.is_empty() {
            self.disturbed = deed.at;
        }
        if let What::Joins = deed.what {
            let (since, leaves, ended) = (deed.at, None, None);
            let (is_cut_off, hangs, trouble) = (false, false, None);
            self.lives.insert(deed.by, Life { since, leaves, ended, is_cut_off, hangs, trouble });
        }
        if let What::Loses(other) = deed.what
            && let Some(life) = self.lives.get_mut(&other)
            && life.leaves.is_none()
        {
            // This member takes the other one for dead, whatever the cause.
            (life.trouble, self.disturbed) = (Some(deed.at), deed.at);
        }
        let Some(life) = self.lives.get_mut(&deed.by) else { return };
        match deed.what {
            What::Leaves => life.leaves = Some(deed.at),
            What::Ends { has_left } => {
                life.ended = Some((deed.at, has_left));
                self.cut_off.remove(&deed.by);
                if !has_left {
                    self.disturbed = deed.at;
                }
            }
            What::Hangs(begins) => (life.hangs, life.trouble) = (begins, Some(deed.at)),
            What::IsCutOff(begins) => {
                (life.is_cut_off, life.trouble) = (begins, Some(deed.at));
                self.disturbed = deed.at;
                match begins {
                    true => self.cut_off.insert(deed.by),
                    false => self.cut_off.remove(&deed.by),
                };
            }
            What::Joins
            | What::IsReady
            | What::Lists(_)
            | What::Loses(_)
            | What::Sends { .. }
            | What::Sent { .. }
            | What::FillsQueue
            | What::Receives { .. }
            | What::Handles { .. }
            | What::Lagged
            | What::Asks { .. }
            | What::IsAnswered { .. }
            | What::Streams { .. }
            | What::Stalls { .. }
            | What::Stores(_)
            | What::Works { .. }
            | What::Broadcasts(_)
            | What::Hears(_)
            | What::IsUnknownAt(_)
            | What::LaggedInCluster
            | What::Holds { .. } => {}
        }
    }
}

fn micros(span: Duration) -> u64 {
    u64::try_from(span.as_micros()).unwrap_or(u64::MAX)
}

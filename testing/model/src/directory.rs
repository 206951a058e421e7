//! A model of one record of the machine's store. It restates the protocol of `core/src/arbiter/directory/record.rs`, with
//! a step for each system call.
//!
//! Processes read, and then write the next number, with or without a sync. One that is suspended or killed takes no
//! steps. A listing may miss or include each file that is created or deleted meanwhile. A power cut returns the directory
//! to any state since its last sync, as a journal does, and tears each file that was not synced.

use stateright::{HasDiscoveries, Model, Property};

/// Name of the property that a successful write has replaced the newest value.
pub const ONE_WRITER: &str = "one writer gets each number";
/// Name of the property that a read returns no value that was outdated when it began.
pub const FRESH_READ: &str = "a read returns the last write";
/// Name of the property that a power cut undoes no synced value that a read or a write has returned.
pub const VALUE_LASTS: &str = "a synced value survives a power cut";

/// A rule of the protocol that the model breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenDirectoryRule {
    /// A writer does not check the newest number again after it has created its draft.
    NoSecondCheck,
    /// The cleanup deletes values before drafts.
    ValuesBeforeDrafts,
    /// The cleanup deletes the higher values first.
    DescendingCleanup,
    /// An empty listing always means that the record is missing.
    EmptyIsMissing,
    /// The cleanup of an unsynced write deletes the last synced value.
    SyncedIsDeleted,
    /// A draft is not synced.
    NoFileSync,
    /// The directory is not synced.
    NoDirectorySync,
    /// A reader returns a value that its writer has not yet made last.
    ReaderDoesNotSync,
}

/// The limits of one exploration.
#[derive(Clone, Copy, Debug)]
pub struct Directory {
    /// Number of processes that write.
    pub writers: usize,
    /// Number of processes that only read.
    pub readers: usize,
    /// Number of successful writes, at most 7.
    pub writes: u8,
    /// Whether writes can be synced.
    pub has_syncs: bool,
    /// The rule that is broken, if any.
    pub broken: Option<BrokenDirectoryRule>,
}

/// A set of the numbers from 1 to 7, as bits.
type Numbers = u8;

const fn bit(number: u8) -> Numbers {
    1 << number
}

/// Returns the highest number, or 0 if there is none.
fn highest(numbers: Numbers) -> u8 {
    (1..8).rfind(|number| numbers & bit(*number) != 0).unwrap_or(0)
}

/// The next system call of a process.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
enum Call {
    BeginListing,
    /// `always` are the values that have existed throughout the listing, and `ever` those that have existed during it.
    EndListing {
        always: Numbers,
        ever: Numbers,
    },
    /// Opens a value, or looks for the file `written` if the number is 0.
    Open(u8),
    FindDraft(u8),
    LinkSynced(u8),
    SyncDirectory(u8),
    CreateDraft,
    Link,
    /// Lists the directory for the cleanup, and creates the file `written`.
    BeginCleanup,
    Delete {
        values: Numbers,
        synced: Numbers,
    },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
struct Process {
    is_writer: bool,
    next: Call,
    /// The newest number when the present read began.
    newest_before: u8,
    /// The number that it tries to write, or 0 during its first read.
    target: u8,
    must_last: bool,
    has_draft: bool,
    has_linked: bool,
    /// Whether its draft existed when the cleanup of this number began, for each number.
    listed_by: Numbers,
}

impl Process {
    const fn idle(is_writer: bool) -> Self {
        Self {
            is_writer,
            next: Call::BeginListing,
            newest_before: 0,
            target: 0,
            must_last: false,
            has_draft: false,
            has_linked: false,
            listed_by: 0,
        }
    }

    const fn finish(&mut self) {
        *self = Self::idle(self.is_writer);
    }
}

/// A state of the model.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct DirectoryState {
    /// Sorted, because their order makes no difference.
    processes: Vec<Process>,
    values: Numbers,
    synced: Numbers,
    has_written_file: bool,
    /// The values that must last.
    lasting: Numbers,
    /// The highest number that was ever linked.
    newest: u8,
    /// The highest of the values that must last that an operation has returned.
    promised: u8,
    /// The lowest value that a read can return after a power cut.
    after_power_cut: u8,
    has_second_writer: bool,
    has_stale_read: bool,
    has_deleted_rival_draft: bool,
}

/// A step of the model: a process makes its next call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirectoryStep {
    process: usize,
    /// The highest value in a listing, whether a draft must last, or the owner of the draft to delete.
    choice: u8,
}

impl Model for Directory {
    type State = DirectoryState;
    type Action = DirectoryStep;

    fn init_states(&self) -> Vec<DirectoryState> {
        let processes =
            (0..self.readers + self.writers).map(|it| Process::idle(it >= self.readers));
        vec![DirectoryState { processes: processes.collect(), ..DirectoryState::default() }]
    }

    fn actions(&self, state: &DirectoryState, steps: &mut Vec<DirectoryStep>) {
        for (process, own) in state.processes.iter().enumerate() {
            let is_possible = |choice: &u8| match own.next {
                Call::EndListing { always, ever } => {
                    *choice >= highest(always) && (*choice == 0 || ever & bit(*choice) != 0)
                }
                Call::CreateDraft => *choice <= u8::from(self.has_syncs),
                Call::Delete { .. } => usize::from(*choice) < state.processes.len(),
                Call::BeginListing
                | Call::Open(_)
                | Call::FindDraft(_)
                | Call::LinkSynced(_)
                | Call::SyncDirectory(_)
                | Call::Link
                | Call::BeginCleanup => *choice == 0,
            };
            steps
                .extend((0..8).filter(is_possible).map(|choice| DirectoryStep { process, choice }));
        }
    }

    fn next_state(&self, last: &DirectoryState, step: DirectoryStep) -> Option<DirectoryState> {
        let mut state = last.clone();
        self.apply(&mut state, step)?;
        for process in &mut state.processes {
            if let Call::EndListing { always, ever } = &mut process.next {
                (*always, *ever) = (*always & state.values, *ever | state.values);
            }
        }
        state.after_power_cut = state.after_power_cut.min(self.recovered(&state));
        state.processes.sort_unstable();
        Some(state)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONE_WRITER, |_, state: &DirectoryState| !state.has_second_writer),
            Property::always(FRESH_READ, |_, state: &DirectoryState| !state.has_stale_read),
            Property::always(VALUE_LASTS, |_, state: &DirectoryState| {
                state.after_power_cut >= state.promised
            }),
            // Without these, a model in which nothing is written or deleted would pass.
            Property::sometimes("only the last value remains", |model, state: &DirectoryState| {
                state.values == bit(model.writes)
            }),
            Property::sometimes("a cleanup stops a writer", |_, state: &DirectoryState| {
                state.has_deleted_rival_draft
            }),
        ]
    }
}

impl Directory {
    fn breaks(&self, rule: BrokenDirectoryRule) -> bool {
        self.broken == Some(rule)
    }

    /// Returns the value that a read returns if the directory is in this state, and all unsynced files are torn.
    fn recovered(&self, state: &DirectoryState) -> u8 {
        match highest(state.values) {
            _ if self.breaks(BrokenDirectoryRule::NoFileSync) => 0,
            newest if state.lasting & bit(newest) != 0 => newest,
            _ => highest(state.synced),
        }
    }

    /// Takes a step. Returns `None` if it is not possible in this state.
    fn apply(&self, state: &mut DirectoryState, step: DirectoryStep) -> Option<()> {
        use BrokenDirectoryRule::*;
        let mut own = state.processes[step.process];
        match own.next {
            Call::BeginListing => {
                own.newest_before = state.newest;
                own.next = Call::EndListing { always: state.values, ever: state.values };
            }
            Call::EndListing { .. } => own.next = Call::Open(step.choice),
            Call::Open(number) => self.open(state, &mut own, number),
            Call::FindDraft(number) => {
                let is_its = |it: &Process| it.has_linked && it.has_draft && it.target == number;
                if state.processes.iter().any(is_its) && !self.breaks(ReaderDoesNotSync) {
                    own.next = Call::LinkSynced(number);
                } else {
                    self.return_value(state, &mut own, number);
                }
            }
            Call::LinkSynced(number) if state.values & bit(number) == 0 => {
                self.return_value(state, &mut own, number);
            }
            Call::LinkSynced(number) => {
                state.synced |= bit(number);
                own.next = Call::SyncDirectory(number);
            }
            Call::SyncDirectory(number) => {
                if !self.breaks(NoDirectorySync) {
                    state.after_power_cut = self.recovered(state);
                }
                self.return_value(state, &mut own, number);
            }
            Call::CreateDraft => {
                (own.has_draft, own.must_last) = (true, step.choice == 1);
                own.next = if self.breaks(NoSecondCheck) { Call::Link } else { Call::BeginListing };
            }
            Call::Link if !own.has_draft || state.values & bit(own.target) != 0 => own.finish(),
            Call::Link => {
                state.has_second_writer |= own.target != state.newest + 1;
                state.newest = state.newest.max(own.target);
                state.values |= bit(own.target);
                state.lasting |= if own.must_last { bit(own.target) } else { 0 };
                own.has_linked = true;
                own.next =
                    if own.must_last { Call::LinkSynced(own.target) } else { Call::BeginCleanup };
            }
            Call::BeginCleanup | Call::Delete { .. } => return self.clean(state, step),
        }
        state.processes[step.process] = own;
        Some(())
    }

    fn open(&self, state: &mut DirectoryState, own: &mut Process, number: u8) {
        let is_found = match number {
            0 => !state.has_written_file || self.breaks(BrokenDirectoryRule::EmptyIsMissing),
            _ => state.values & bit(number) != 0,
        };
        state.has_stale_read |= is_found && number < own.newest_before;
        own.newest_before = 0;
        if !is_found {
            own.next = Call::BeginListing;
        } else if state.lasting & bit(number) != 0 {
            own.next = Call::FindDraft(number);
        } else {
            self.return_value(state, own, number);
        }
    }

    /// Continues after a process has read a value, or has made its own one last.
    fn return_value(&self, state: &mut DirectoryState, own: &mut Process, number: u8) {
        if state.lasting & bit(number) != 0 {
            state.promised = state.promised.max(number);
        }
        if own.has_linked {
            own.next = Call::BeginCleanup;
        } else if own.target > number {
            own.next = Call::Link;
        } else if own.target == 0 && own.is_writer && number < self.writes {
            (own.target, own.next) = (number + 1, Call::CreateDraft);
        } else {
            own.finish();
        }
    }

    fn clean(&self, state: &mut DirectoryState, step: DirectoryStep) -> Option<()> {
        use BrokenDirectoryRule::*;
        let Process { next, target, must_last, .. } = state.processes[step.process];
        let Call::Delete { mut values, mut synced } = next else {
            // The listing misses all drafts that are created from now on, which is the worst case.
            for process in state.processes.iter_mut().filter(|it| it.has_draft) {
                process.listed_by |= if process.target <= target { bit(target) } else { 0 };
            }
            state.has_written_file |= target > 1;
            let older = bit(target) - 1;
            let synced = if must_last || self.breaks(SyncedIsDeleted) { state.synced } else { 0 };
            state.processes[step.process].next =
                Call::Delete { values: state.values & older, synced: synced & older };
            return Some(());
        };
        let is_listed = |process: &Process| process.listed_by & bit(target) != 0;
        let is_postponed = values != 0 && self.breaks(ValuesBeforeDrafts);
        if state.processes.iter().any(is_listed) && !is_postponed {
            let owner =
                Some(&mut state.processes[usize::from(step.choice)]).filter(|it| is_listed(it))?;
            (owner.has_draft, owner.listed_by) = (false, 0);
            state.has_deleted_rival_draft |= !owner.has_linked;
            return Some(());
        }
        let lowest = |numbers: Numbers| numbers.isolate_lowest_one();
        if values != 0 {
            let value =
                if self.breaks(DescendingCleanup) { bit(highest(values)) } else { lowest(values) };
            state.values &= !value;
            values &= !value;
        } else if synced != 0 {
            state.synced &= !lowest(synced);
            synced &= !lowest(synced);
        } else {
            state.processes[step.process].finish();
            return Some(());
        }
        state.processes[step.process].next = Call::Delete { values, synced };
        Some(())
    }

    /// Explores all states, or stops when the property `until` fails. Returns the number of states
    /// and the names of the properties that do not hold.
    #[must_use]
    pub fn explore(self, until: Option<&'static str>) -> (usize, Vec<&'static str>) {
        let enough = until.map_or(HasDiscoveries::All, |name| HasDiscoveries::AnyOf([name].into()));
        crate::explore::violated(self, enough)
    }
}

//! Commands for the task that serves the shared connection with one member.

use std::sync::atomic::{AtomicU64, Ordering};
use std::task::Waker;

use crate::sync::Mutex;
use seafoam_proto::Time;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Command {
    /// The engine's actions, with their tokens. It repeats none before the task has carried it out.
    Write(u64),
    Read(u64),
    Close(u64),
    /// A new stream or an accepted connection waits.
    Collect,
    /// A key was removed.
    CheckKey,
    /// The process needs the file descriptor.
    Release,
}

pub(crate) struct Mailbox {
    /// Instance id of the member.
    pub(crate) instance: u64,
    /// The commands, and the waker while the task sleeps. So the task never wakes itself.
    state: Mutex<(Vec<Command>, Option<Waker>)>,
    /// When the connection was last used, in microseconds.
    used: AtomicU64,
}

impl Mailbox {
    pub(crate) fn new(instance: u64) -> Self {
        Self { instance, state: Mutex::default(), used: AtomicU64::new(0) }
    }

    pub(crate) fn post(&self, command: Command) {
        let waker = {
            let (commands, waker) = &mut *self.state.lock();
            commands.push(command);
            waker.take()
        };
        waker.into_iter().for_each(Waker::wake);
    }

    /// Moves the commands to an empty list.
    pub(crate) fn take(&self, into: &mut Vec<Command>) {
        let (commands, waker) = &mut *self.state.lock();
        std::mem::swap(commands, into);
        *waker = None;
    }

    /// Lets the next command wake the task. Returns false if one is waiting.
    pub(crate) fn sleep(&self, task: &Waker) -> bool {
        let (commands, waker) = &mut *self.state.lock();
        *waker = commands.is_empty().then(|| task.clone());
        waker.is_some()
    }

    pub(crate) fn note_use(&self, now: Time) {
        self.used.store(now.0, Ordering::Relaxed);
    }

    pub(crate) fn used(&self) -> Time {
        Time(self.used.load(Ordering::Relaxed))
    }
}

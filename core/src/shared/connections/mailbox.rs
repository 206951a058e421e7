//! Commands for the task that serves the shared connection with one member.

use std::future::poll_fn;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};

use crate::sync::Mutex;
use crate::system::executor::Task;
use seafoam_proto::Time;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Command {
    /// The engine's actions, with their tokens. It repeats none before the task has carried it out.
    Write(u64),
    Read(u64),
    Close(u64),
    /// A new stream or an accepted connection waits.
    Collect,
    /// A key was removed, or a certificate is no longer valid.
    CheckKey,
    /// The process needs the file descriptor.
    Release,
}

pub(crate) struct Mailbox {
    /// Instance id of the member.
    pub(crate) instance: u64,
    /// The commands, and the waker while the task sleeps. So the task never wakes itself.
    state: Mutex<(Vec<Command>, Option<Waker>)>,
    /// The task is kept here, so that [`write_now`](Self::write_now) can poll it.
    task: Mutex<Option<Task>>,
    /// When the connection was last used, in microseconds.
    used: AtomicU64,
}

impl Mailbox {
    pub(crate) fn new(instance: u64) -> Self {
        Self { instance, state: Mutex::default(), task: Mutex::default(), used: AtomicU64::new(0) }
    }

    /// Returns the future that the runtime polls for `task`. Dropping it drops the task.
    pub(crate) fn host(self: Arc<Self>, task: Task) -> impl Future<Output = ()> {
        struct Host(Arc<Mailbox>);
        impl Drop for Host {
            fn drop(&mut self) {
                let task = self.0.task.lock().take();
                drop(task);
                // A closed cluster can keep its mailboxes, and a waker keeps the runtime's descriptors open.
                let waker = self.0.state.lock().1.take();
                drop(waker);
            }
        }
        *self.task.lock() = Some(task);
        let host = Host(self);
        poll_fn(move |context| {
            let mut task = host.0.task.lock();
            task.as_mut().map_or(Poll::Ready(()), |task| task.as_mut().poll(context))
        })
    }

    /// Posts [`Command::Write`]. If the task sleeps, this thread polls it instead of waking it.
    pub(crate) fn write_now(&self, token: u64) {
        let Some(mut task) = self.task.try_lock() else { return self.post(Command::Write(token)) };
        if let Some((waker, task)) = self.push(Command::Write(token)).zip(task.as_mut()) {
            let polled = task.as_mut().poll(&mut Context::from_waker(&waker));
            debug_assert!(polled.is_pending(), "only the engine thread ends the task");
        }
    }

    pub(crate) fn post(&self, command: Command) {
        self.push(command).into_iter().for_each(Waker::wake);
    }

    /// Queues a command. Returns the task's waker if the task sleeps.
    fn push(&self, command: Command) -> Option<Waker> {
        let (commands, waker) = &mut *self.state.lock();
        commands.push(command);
        waker.take()
    }

    pub(crate) fn has_commands(&self) -> bool {
        !self.state.lock().0.is_empty()
    }

    /// Moves the commands to the end of a list.
    pub(crate) fn take(&self, into: &mut Vec<Command>) {
        let (commands, waker) = &mut *self.state.lock();
        into.append(commands);
        *waker = None;
    }

    /// Registers the task's waker for the next command. Returns false, and registers nothing, if a
    /// command is already queued.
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

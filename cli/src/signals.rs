//! The signals that a service receives.

#[cfg(unix)]
pub use unix::{Signals, exit_as_first_process};
#[cfg(windows)]
pub use windows::Signals;

/// Reload the configuration.
pub const HUP: i32 = 1;
/// End, from a terminal.
pub const INT: i32 = 2;
/// End with a core dump, from a terminal.
pub const QUIT: i32 = 3;
/// End, from a service manager.
pub const TERM: i32 = 15;

/// Signals that ask a program to end.
const ENDING: [i32; 4] = [HUP, INT, QUIT, TERM];
#[cfg(unix)]
const OTHERS: [i32; 2] = [libc::SIGUSR1, libc::SIGUSR2];
#[cfg(not(unix))]
const OTHERS: [i32; 0] = [];

/// The signals that `lead` and `once` pass on to their command.
pub struct PassedOn {
    received: Signals,
    has_ended: bool,
}

impl PassedOn {
    pub fn open() -> crate::outcome::Outcome<Self> {
        Ok(Self { received: Signals::open(&[&ENDING[..], &OTHERS].concat())?, has_ended: false })
    }

    /// Returns whether a signal has asked this process to end.
    pub const fn has_ended(&self) -> bool {
        self.has_ended
    }

    pub async fn next(&mut self) -> i32 {
        let number = self.received.next().await;
        self.has_ended |= ENDING.contains(&number);
        number
    }

    /// Waits for a signal that asks this process to end, while no command runs.
    pub async fn ending(&mut self) -> i32 {
        loop {
            let number = self.next().await;
            if ENDING.contains(&number) {
                return number;
            }
        }
    }
}

#[cfg(unix)]
mod unix {
    use std::pin::Pin;
    use std::sync::atomic::{AtomicBool, Ordering};
    use std::sync::{Arc, LazyLock};

    use futures_core::Stream;

    use super::ENDING;
    use crate::outcome::{Failure, Outcome, REFUSED, by_signal};
    use crate::system::is_ignored;

    /// For each signal that ends programs: whether no [`Signals`] has taken it over.
    static UNHANDLED: LazyLock<[(i32, Arc<AtomicBool>); ENDING.len()]> =
        LazyLock::new(|| ENDING.map(|number| (number, Arc::new(AtomicBool::new(true)))));

    /// Makes the first process of a container exit on the signals that would end any other process. The
    /// kernel drops them unless that process has a handler (`pid_namespaces(7)`).
    pub fn exit_as_first_process() -> Outcome<()> {
        if rustix::process::getpid().is_init() {
            for (number, unhandled) in UNHANDLED.iter().filter(|(number, _)| !is_ignored(*number)) {
                let (code, unhandled) = (by_signal(*number).into(), Arc::clone(unhandled));
                signal_hook::flag::register_conditional_shutdown(*number, code, unhandled)
                    .map_err(|error| cannot_receive(&error))?;
            }
        }
        Ok(())
    }

    fn cannot_receive(error: &std::io::Error) -> Failure {
        Failure::new(REFUSED, format!("cannot receive signals: {error}"))
    }

    /// Receives signals instead of their default reaction.
    pub struct Signals(signal_hook_tokio::Signals);

    impl Signals {
        /// Receives these signals from now on. One that is ignored stays so: `nohup` ignores SIGHUP
        /// for the programs that it starts.
        pub fn open(numbers: &[i32]) -> Outcome<Self> {
            let wanted = numbers.iter().filter(|number| !is_ignored(**number));
            let signals =
                signal_hook_tokio::Signals::new(wanted).map_err(|error| cannot_receive(&error))?;
            for (_, unhandled) in UNHANDLED.iter().filter(|(number, _)| numbers.contains(number)) {
                unhandled.store(false, Ordering::SeqCst);
            }
            Ok(Self(signals))
        }

        /// Receives SIGCHLD from now on, even if it was ignored.
        pub fn of_children() -> std::io::Result<Self> {
            signal_hook_tokio::Signals::new([libc::SIGCHLD]).map(Self)
        }

        /// Waits for the next signal and returns its number.
        pub async fn next(&mut self) -> i32 {
            match std::future::poll_fn(|context| Pin::new(&mut self.0).poll_next(context)).await {
                Some(number) => number,
                None => std::future::pending().await,
            }
        }
    }
}

#[cfg(windows)]
mod windows {
    use tokio::signal::windows::{
        CtrlBreak, CtrlC, CtrlClose, CtrlShutdown, ctrl_break, ctrl_c, ctrl_close, ctrl_shutdown,
    };

    use super::{INT, TERM};
    use crate::outcome::{Failure, Outcome, REFUSED};

    /// Receives the events of the console that ask a program to end. After its window is closed,
    /// the process has 5 s by default (Microsoft's "`HandlerRoutine` callback function").
    pub struct Signals(Option<(CtrlC, CtrlBreak, CtrlClose, CtrlShutdown)>);

    impl Signals {
        /// The system has no other signals than those that end programs.
        pub fn open(numbers: &[i32]) -> Outcome<Self> {
            if !numbers.contains(&TERM) {
                return Ok(Self(None));
            }
            let open =
                || Ok(Self(Some((ctrl_c()?, ctrl_break()?, ctrl_close()?, ctrl_shutdown()?))));
            open().map_err(|error: std::io::Error| {
                Failure::new(REFUSED, format!("cannot receive console events: {error}"))
            })
        }

        pub async fn next(&mut self) -> i32 {
            let Some((c, pause, close, shutdown)) = &mut self.0 else {
                return std::future::pending().await;
            };
            tokio::select! {
                _ = c.recv() => INT,
                _ = pause.recv() => TERM,
                _ = close.recv() => TERM,
                _ = shutdown.recv() => TERM,
            }
        }
    }
}

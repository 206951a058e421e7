//! The terminal belongs to the command while it runs, so that it can read from it, and Ctrl-C
//! reaches it.

use std::io::{IsTerminal, stdin};

use rustix::process::{Pid, Signal, kill_process_group};
use rustix::termios::{tcgetpgrp, tcsetpgrp};

use crate::system;

/// The terminal was given to the command. It returns when this value is dropped.
pub struct Lent {
    owner: Pid,
}

impl Lent {
    /// Gives the terminal to a process group, if this process has it.
    pub fn to(group: Pid) -> Option<Self> {
        let (input, owner) = (stdin(), system::process_group()?);
        let is_ours = input.is_terminal() && tcgetpgrp(&input).ok() == Some(owner);
        if !is_ours || tcsetpgrp(&input, group).is_err() {
            return None;
        }
        // A process that has read too early was stopped.
        let _ = kill_process_group(group, Signal::CONT);
        Some(Self { owner })
    }
}

impl Drop for Lent {
    fn drop(&mut self) {
        // The system stops a background process that does this, unless it ignores the signal.
        let ignored = system::ignore(&[libc::SIGTTOU]);
        let _ = tcsetpgrp(stdin(), self.owner); // fails if the terminal was closed
        system::restore(&ignored);
    }
}

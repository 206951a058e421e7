//! System calls that need `unsafe`.

#![allow(unsafe_code)]

use std::io;
use std::os::fd::{FromRawFd, OwnedFd, RawFd};
use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::process::{Pid, getpid, getppid};

/// Returns whether this process ignores a signal.
pub fn is_ignored(signal: i32) -> bool {
    // SAFETY: an all-zero `sigaction` is valid, and the call only writes to it.
    unsafe {
        let mut action: libc::sigaction = std::mem::zeroed();
        libc::sigaction(signal, std::ptr::null(), &raw mut action) == 0
            && action.sa_sigaction == libc::SIG_IGN
    }
}

/// Ignores these signals from now on. Returns those that were not ignored before.
pub fn ignore(signals: &[i32]) -> Vec<i32> {
    let signals: Vec<i32> = signals.iter().copied().filter(|signal| !is_ignored(*signal)).collect();
    for signal in &signals {
        set_handler(*signal, libc::SIG_IGN);
    }
    signals
}

/// Restores the default reaction to these signals.
pub fn restore(signals: &[i32]) {
    for signal in signals {
        set_handler(*signal, libc::SIG_DFL);
    }
}

fn set_handler(signal: i32, handler: libc::sighandler_t) {
    // SAFETY: both handlers in use are constants of the system, and no function of this program.
    unsafe { libc::signal(signal, handler) };
}

/// Returns the process group of this process, or `None` if its leader is outside of this process namespace.
/// The function of rustix assumes that it has a number.
pub fn process_group() -> Option<Pid> {
    // SAFETY: the call has no arguments, and cannot fail.
    Pid::from_raw(unsafe { libc::getpgrp() })
}

/// Returns a child that has ended, without reaping it.
pub fn ended_child() -> Option<Pid> {
    let options = libc::WEXITED | libc::WNOHANG | libc::WNOWAIT;
    // SAFETY: an all-zero `siginfo_t` is valid, and the call only writes to it. The process id stays 0
    // if no child has ended (waitid(2)).
    let pid = unsafe {
        let mut info: libc::siginfo_t = std::mem::zeroed();
        (libc::waitid(libc::P_ALL, 0, &raw mut info, options) == 0).then(|| info.si_pid())
    };
    Pid::from_raw(pid?)
}

/// Takes over a descriptor that the parent process has passed.
///
/// # Errors
/// The number is not that of an open descriptor.
pub fn adopt(descriptor: RawFd) -> io::Result<OwnedFd> {
    // SAFETY: the call only reads the flags of the descriptor.
    if descriptor <= 2 || unsafe { libc::fcntl(descriptor, libc::F_GETFD) } == -1 {
        return Err(io::Error::from_raw_os_error(libc::EBADF));
    }
    // SAFETY: it is open, and nothing else in this process knows of it.
    Ok(unsafe { OwnedFd::from_raw_fd(descriptor) })
}

/// Prepares a command whose process is killed when this thread ends, and which gets the default
/// reaction to the signals in `restored`. If `is_late` returns true, it does not start. That function
/// must only read a clock.
pub fn bind_to_this_thread(
    command: &mut Command,
    restored: Vec<i32>,
    is_late: impl Fn() -> bool + Send + Sync + 'static,
) {
    let parent = getpid();
    let in_child = move || {
        restore(&restored);
        // Other systems have no such signal.
        #[cfg(any(target_os = "linux", target_os = "android"))]
        rustix::process::set_parent_process_death_signal(Some(rustix::process::Signal::KILL))?;
        // The parent may have ended before that.
        if getppid() != Some(parent) {
            return Err(io::Error::from_raw_os_error(libc::ESRCH));
        }
        if is_late() { Err(io::Error::from_raw_os_error(libc::ETIMEDOUT)) } else { Ok(()) }
    };
    // SAFETY: between fork and exec, the function only makes system calls that are allowed there. It
    // allocates nothing and takes no lock.
    unsafe { command.pre_exec(in_child) };
}

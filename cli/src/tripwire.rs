//! Lets the kernel kill a process group when this process ends, even by SIGKILL.
//!
//! The parent-death signal of prctl(2) reaches one process only, and the kernel clears it when that
//! process executes a program with file capabilities or the set-user-ID bit. Signal-driven I/O
//! (fcntl(2)) has neither limit: when one end of a pipe is closed, the kernel signals the owner of the
//! other end, and `F_SETSIG` chooses SIGKILL. This process holds both ends, and closes them in an
//! unknown order, so both are armed. Other systems than Linux cannot choose the signal.

#[cfg(target_os = "linux")]
pub use linux::Tripwire;

/// Does nothing on this system.
#[cfg(not(target_os = "linux"))]
pub struct Tripwire;

#[cfg(not(target_os = "linux"))]
impl Tripwire {
    pub const fn attach(_: &mut std::process::Command) -> std::io::Result<Self> {
        Ok(Self)
    }

    pub const fn release(self) {}
}

#[cfg(target_os = "linux")]
#[allow(unsafe_code)]
mod linux {
    use std::io::{self, PipeReader, PipeWriter};
    use std::os::fd::{AsRawFd, RawFd};
    use std::os::unix::process::CommandExt;
    use std::process::Command;

    /// From `asm-generic/fcntl.h`. The crate libc does not have it.
    const F_SETSIG: i32 = 10;

    /// Kills the process group of a command when it is dropped, or when this process ends.
    pub struct Tripwire(PipeReader, PipeWriter);

    impl Tripwire {
        /// Prepares a command that starts a process group. Spawn it while the result lives.
        pub fn attach(command: &mut Command) -> io::Result<Self> {
            let (reader, writer) = io::pipe()?;
            let wire = Self(reader, writer);
            let ends = wire.ends();
            // The child shares the open files until it executes the program. It arms them itself, so
            // the program never runs without protection.
            let arm = move || {
                let group = -rustix::process::getpid().as_raw_nonzero().get();
                ends.into_iter().try_for_each(|end| {
                    control(end, F_SETSIG, libc::SIGKILL)?;
                    control(end, libc::F_SETOWN, group)?;
                    control(end, libc::F_SETFL, libc::O_ASYNC)
                })
            };
            // SAFETY: between fork and exec, the function only calls getpid and fcntl, which are
            // allowed there. It allocates nothing and takes no lock.
            unsafe { command.pre_exec(arm) };
            Ok(wire)
        }

        /// Lets the process group live on.
        pub fn release(self) {
            for end in self.ends() {
                let _ = control(end, libc::F_SETFL, 0); // cannot fail for an open pipe
            }
        }

        fn ends(&self) -> [RawFd; 2] {
            [self.0.as_raw_fd(), self.1.as_raw_fd()]
        }
    }

    fn control(descriptor: RawFd, operation: i32, value: i32) -> io::Result<()> {
        // SAFETY: all operations in use take an integer, and access no memory of this process.
        let result = unsafe { libc::fcntl(descriptor, operation, value) };
        if result == -1 { Err(io::Error::last_os_error()) } else { Ok(()) }
    }
}

//! An exit handler that is safe inside a signal handler.
//!
//! A host such as uWSGI calls `exit` in its signal handler, so the interrupted thread can hold any
//! lock, including that of `malloc`. The exit handler therefore only wakes a task, and waits for it
//! with a timeout. It uses nothing but atomics and async-signal-safe system calls.

use std::ffi::c_int;
use std::io;
use std::mem::forget;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::sync::Once;
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering};
use std::time::Duration;

use crate::unix::Inherited;
use crate::without_signals;

const NO_SOCKET: c_int = -1;

/// The process that has an [`ExitWatch`]. A forked child does not have its task.
static PROCESS: AtomicU32 = AtomicU32::new(0);
/// The socket through which the exit handler wakes that task. The handler and the destructor of the watch each swap
/// it out atomically, so the destructor never closes a socket that the handler polls.
static SOCKET: AtomicI32 = AtomicI32::new(NO_SOCKET);
static TIMEOUT_MILLIS: AtomicI32 = AtomicI32::new(0);

/// Delays `exit` until this value is dropped. Only the latest one of a process has an effect.
#[derive(Debug)]
pub struct ExitWatch {
    _inherited: [Inherited; 2], // dropped first
    of_task: tokio::net::UnixStream,
    of_handler: Option<UnixStream>,
}

impl ExitWatch {
    /// Makes `exit` wait for at most `timeout`. Must be called within a runtime.
    ///
    /// # Errors
    /// The process has no file descriptors left, or may not open Unix sockets.
    pub fn new(timeout: Duration) -> io::Result<Self> {
        static REGISTER: Once = Once::new();
        let (of_handler, of_task) = UnixStream::pair()?;
        of_task.set_nonblocking(true)?;
        let _inherited = [Inherited::new(&of_handler), Inherited::new(&of_task)];
        let of_task = tokio::net::UnixStream::from_std(of_task)?;
        let millis = c_int::try_from(timeout.as_millis()).unwrap_or(c_int::MAX);
        TIMEOUT_MILLIS.store(millis, Ordering::Relaxed);
        SOCKET.store(of_handler.as_raw_fd(), Ordering::Release);
        PROCESS.store(std::process::id(), Ordering::Release);
        REGISTER.call_once(|| {
            // SAFETY: the C library runs or removes the handlers of a library before it unloads that.
            unsafe { libc::atexit(wake_and_wait) };
        });
        Ok(Self { _inherited, of_task, of_handler: Some(of_handler) })
    }

    /// Waits until the process calls `exit`.
    pub async fn exiting(&self) {
        while self.of_task.readable().await.is_ok() {
            match self.of_task.try_read(&mut [0]) {
                Ok(1) => return,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Ok(_) | Err(_) => break, // the application has closed a descriptor that it does not own
            }
        }
        std::future::pending::<()>().await;
    }
}

impl Drop for ExitWatch {
    fn drop(&mut self) {
        let own = self.of_handler.as_ref().map_or(NO_SOCKET, AsRawFd::as_raw_fd);
        let before = SOCKET.compare_exchange(own, NO_SOCKET, Ordering::AcqRel, Ordering::Acquire);
        if before == Err(IN_USE) {
            forget(self.of_handler.take()); // the handler may be polling it
        }
    }
}

/// Returns whether the exit handler has begun to wait for an [`ExitWatch`].
pub fn is_exiting() -> bool {
    SOCKET.load(Ordering::Acquire) == IN_USE
}

/// The value of [`SOCKET`] once the handler has taken it.
const IN_USE: c_int = -2;

extern "C" fn wake_and_wait() {
    if PROCESS.load(Ordering::Acquire) != std::process::id() {
        return;
    }
    let fd = SOCKET.swap(IN_USE, Ordering::AcqRel);
    if fd < 0 {
        return;
    }
    // The socket becomes readable when the task closes its end.
    let mut end = libc::pollfd { fd, events: libc::POLLIN, revents: 0 };
    // A second signal would interrupt the wait, or call `exit` again.
    // SAFETY: both pointers refer to one local value.
    without_signals(|| unsafe {
        if libc::send(fd, [0_u8].as_ptr().cast(), 1, libc::MSG_NOSIGNAL) == 1 {
            libc::poll(&raw mut end, 1, TIMEOUT_MILLIS.load(Ordering::Relaxed));
        }
    });
}

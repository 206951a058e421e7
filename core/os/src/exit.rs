//! An exit handler that is safe inside a signal handler.
//!
//! A host such as uWSGI calls `exit` in its signal handler, so the interrupted thread can hold any
//! lock, including that of `malloc`. The exit handler therefore only wakes another thread, and waits
//! for it with a timeout. It uses nothing but atomics and async-signal-safe system calls.

use std::ffi::c_int;
use std::io::{self, Read, Write};
use std::os::fd::IntoRawFd;
use std::os::unix::net::UnixStream;
use std::sync::Once;
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering};
use std::thread::Builder;
use std::time::Duration;

use crate::without_signals;

/// The process whose thread waits for the exit. A forked child does not have that thread.
static PROCESS: AtomicU32 = AtomicU32::new(0);
/// The handler's end of the connection to that thread.
static SOCKET: AtomicI32 = AtomicI32::new(-1);
static TIMEOUT_MILLIS: AtomicI32 = AtomicI32::new(0);

/// Calls `action` on a thread of its own when this process calls `exit`, which waits for it at most
/// for `timeout`. Only the first successful call in a process has an effect. Calls must not overlap.
///
/// # Errors
/// The system has no thread or no file descriptors left.
pub fn call_at_exit(action: fn(), timeout: Duration) -> io::Result<()> {
    static REGISTER: Once = Once::new();
    if PROCESS.load(Ordering::Acquire) == std::process::id() {
        return Ok(());
    }
    let (of_handler, mut of_thread) = UnixStream::pair()?;
    let run = move || {
        if of_thread.read_exact(&mut [0]).is_ok() {
            action();
            let _ = of_thread.write_all(&[0]); // otherwise the handler's wait times out
        }
    };
    // The thread inherits the mask.
    without_signals(|| Builder::new().name("seafoam-exit".to_owned()).spawn(run))?;
    TIMEOUT_MILLIS
        .store(c_int::try_from(timeout.as_millis()).unwrap_or(c_int::MAX), Ordering::Relaxed);
    SOCKET.store(of_handler.into_raw_fd(), Ordering::Relaxed);
    PROCESS.store(std::process::id(), Ordering::Release);
    REGISTER.call_once(|| {
        // SAFETY: the C library runs or removes the handlers of a library before it unloads that.
        unsafe { libc::atexit(wake_and_wait) };
    });
    Ok(())
}

extern "C" fn wake_and_wait() {
    if PROCESS.load(Ordering::Acquire) != std::process::id() {
        return;
    }
    let fd = SOCKET.load(Ordering::Relaxed);
    let mut response = libc::pollfd { fd, events: libc::POLLIN, revents: 0 };
    // A second signal would interrupt the wait, or call `exit` again.
    // SAFETY: both pointers refer to one local value.
    without_signals(|| unsafe {
        if libc::write(fd, [0_u8].as_ptr().cast(), 1) == 1 {
            libc::poll(&raw mut response, 1, TIMEOUT_MILLIS.load(Ordering::Relaxed));
        }
    });
}

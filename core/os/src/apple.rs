//! macOS and the other systems of Apple.

use std::ffi::c_int;
use std::io::{self, Read, Write};
use std::net::UdpSocket;
use std::os::fd::AsRawFd;
use std::os::unix::net::UnixStream;
use std::ptr::{null, null_mut};
use std::time::Duration;

use socket2::Socket;

use crate::Inbox;
pub(crate) use crate::sleep::Alarm;
pub use crate::unix::*;

pub(crate) use libc::PTHREAD_CANCEL_DISABLE;

pub(crate) const NO_SIGPIPE: c_int = 0;

/// `CLOCK_MONOTONIC` also includes suspension here, but it follows adjustments of the wall clock.
/// `CLOCK_MONOTONIC_RAW` does not (clock_gettime(3)). rustix has no name for it.
pub(crate) fn boot_time() -> Duration {
    let mut at = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `at` is a local variable.
    let failed = unsafe { libc::clock_gettime(libc::CLOCK_MONOTONIC_RAW, &raw mut at) };
    debug_assert_eq!(failed, 0, "every version has this clock");
    // This clock is never negative.
    let seconds = u64::try_from(at.tv_sec).unwrap_or(0);
    let nanos = u32::try_from(at.tv_nsec).unwrap_or(0);
    Duration::new(seconds, nanos)
}

#[derive(Debug)]
pub(crate) struct Signal {
    sender: UnixStream,
    receiver: UnixStream,
}

impl Signal {
    pub(crate) fn new() -> io::Result<Self> {
        let (sender, receiver) = UnixStream::pair()?; // both have the close-on-exec flag
        sender.set_nonblocking(true)?;
        receiver.set_nonblocking(true)?;
        Ok(Self { sender, receiver })
    }

    pub(crate) fn raise(&self) {
        let _ = (&self.sender).write(&[1]); // fails only if the buffer is full of earlier bytes
    }

    pub(crate) fn clear(&self) {
        let mut bytes = [0; 64];
        while (&self.receiver).read(&mut bytes).is_ok_and(|count| count == bytes.len()) {}
    }

    pub(crate) fn descriptor(&self) -> i32 {
        self.receiver.as_raw_fd()
    }
}

/// poll(2) without events never returns here, because the kernel makes one kqueue filter of each
/// requested event. The filter for writing reports `EV_EOF` when the reader is gone (kqueue(2)).
pub(crate) fn wait_until_unread() {
    if wait_for_end_of_reader().is_err() {
        loop {
            std::thread::park(); // standard output has no such filter, and so no reader
        }
    }
}

/// Blocks until the reader of standard output has closed it.
fn wait_for_end_of_reader() -> io::Result<()> {
    let queue = rustix::event::kqueue::kqueue()?;
    // With `EV_CLEAR`, free room is reported once for each change, and not all the time.
    let change = libc::kevent {
        ident: 1, // standard output
        filter: libc::EVFILT_WRITE,
        flags: libc::EV_ADD | libc::EV_CLEAR,
        fflags: 0,
        data: 0,
        udata: null_mut(),
    };
    // SAFETY: the queue is open, and the call reads one event from a local variable.
    if unsafe { libc::kevent(queue.as_raw_fd(), &raw const change, 1, null_mut(), 0, null()) } < 0 {
        return Err(io::Error::last_os_error());
    }
    let mut event = change;
    while event.flags & libc::EV_EOF == 0 {
        // SAFETY: the queue is open, and the call writes at most one event to a local variable.
        if unsafe { libc::kevent(queue.as_raw_fd(), null(), 0, &raw mut event, 1, null()) } < 0 {
            let error = io::Error::last_os_error();
            if error.kind() != io::ErrorKind::Interrupted {
                return Err(error);
            }
        }
    }
    Ok(())
}

pub(crate) fn path_mtu(_: &UdpSocket) -> Option<u32> {
    None
}

pub(crate) fn prepare_multicast(socket: &Socket) -> io::Result<()> {
    socket.set_reuse_address(true)?;
    socket.set_reuse_port(true) // SO_REUSEADDR alone does not let two processes bind one port here
}

#[allow(clippy::unnecessary_wraps, reason = "the function can fail on other systems")]
pub(crate) fn choose_port_at_connect(_: &Socket) -> io::Result<()> {
    Ok(())
}

pub(crate) fn prefer_public_source(socket: &Socket) -> io::Result<()> {
    /// From `netinet6/in6.h`. The crate `libc` lacks it.
    const IPV6_PREFER_TEMPADDR: c_int = 63;
    set_option(socket, libc::IPPROTO_IPV6, IPV6_PREFER_TEMPADDR, 0)
}

/// Reads a datagram. Returns whether there may be more of them.
pub(crate) fn read_datagrams(socket: &UdpSocket, inbox: &mut Inbox) -> io::Result<bool> {
    inbox.read_one(|buffer| socket.recv_from(buffer)).map(|()| true)
}

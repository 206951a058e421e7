//! Linux.

use std::ffi::c_int;
use std::io;
use std::net::UdpSocket;
use std::os::fd::{AsRawFd, OwnedFd};
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustix::event::{EventfdFlags, PollFd, PollFlags, eventfd, poll};
use rustix::io::Errno;
use rustix::time::{
    ClockId, Itimerspec, TimerfdClockId, TimerfdFlags, TimerfdTimerFlags, Timespec, clock_gettime,
    timerfd_create, timerfd_settime,
};
use socket2::{SockAddr, SockAddrStorage, Socket};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::Inbox;

pub use crate::unix::*;

pub(crate) use libc::MSG_NOSIGNAL as NO_SIGPIPE;

/// Value of the constant in glibc and musl.
pub(crate) const PTHREAD_CANCEL_DISABLE: c_int = 1;

/// `CLOCK_BOOTTIME` includes suspension, but it follows NTP, which can speed a clock up or slow it
/// down by far more than leases tolerate (chrony: up to 8 % by default). `CLOCK_MONOTONIC_RAW` does
/// not follow NTP (clock_gettime(2)), so the suspension is added to it.
pub(crate) fn boot_time() -> Duration {
    /// Longest suspension measured so far, in nanoseconds. It never decreases, and neither does the
    /// sum.
    static SUSPENDED: AtomicU64 = AtomicU64::new(0);
    // In this order: if the thread is paused between the two calls, it measures too little
    // suspension, never too much.
    let with_suspension = nanos_of(ClockId::Boottime);
    let measured = with_suspension.saturating_sub(nanos_of(ClockId::Monotonic));
    let mut suspended = SUSPENDED.load(Ordering::Relaxed);
    if measured > suspended {
        // Rare, so that the threads do not compete for this cache line.
        suspended = SUSPENDED.fetch_max(measured, Ordering::Relaxed).max(measured);
    }
    Duration::from_nanos(nanos_of(ClockId::MonotonicRaw) + suspended)
}

/// Calls getrandom(2) by its number, because glibc has the function only since 2.25.
pub(crate) fn fill_random(mut bytes: &mut [u8]) -> bool {
    while !bytes.is_empty() {
        // SAFETY: the kernel writes at most `len` bytes to the buffer, which is borrowed mutably.
        let result =
            unsafe { libc::syscall(libc::SYS_getrandom, bytes.as_mut_ptr(), bytes.len(), 0) };
        match usize::try_from(result) {
            Ok(count) if count > 0 => bytes = &mut bytes[count..],
            Err(_) if io::Error::last_os_error().kind() == io::ErrorKind::Interrupted => {}
            _ => return false,
        }
    }
    true
}

fn nanos_of(clock: ClockId) -> u64 {
    let at = clock_gettime(clock);
    // These clocks are never negative, and the kernel also keeps them as 64 bits of nanoseconds.
    u64::try_from(at.tv_sec).unwrap_or(0) * 1_000_000_000 + u64::try_from(at.tv_nsec).unwrap_or(0)
}

/// A timerfd(2). It is never read: setting it again makes it unreadable, and epoll reports only the
/// next time that it goes off.
#[derive(Debug)]
pub(crate) struct Alarm {
    timer: AsyncFd<OwnedFd>,
    clock: ClockId,
}

impl Alarm {
    pub(crate) fn new() -> io::Result<Self> {
        let flags = TimerfdFlags::CLOEXEC | TimerfdFlags::NONBLOCK;
        let (timer, clock) = match timerfd_create(TimerfdClockId::Boottime, flags) {
            // Linux before 3.15
            Err(Errno::INVAL) => {
                (timerfd_create(TimerfdClockId::Monotonic, flags)?, ClockId::Monotonic)
            }
            created => (created?, ClockId::Boottime),
        };
        // SAFETY: the timer keeps its descriptor until it is dropped.
        let timer = unsafe { AsyncFd::register_with_interest(timer, Interest::READABLE) };
        Ok(Self { timer: timer?, clock })
    }

    pub(crate) fn set(&mut self, delay: Option<Duration>) {
        // The time is rounded up to a millisecond, so that the alarms of several clusters in one
        // process wake the thread together. Zero would turn the timer off.
        let time = delay.map_or(Duration::ZERO, |delay| {
            let time = Duration::from_nanos(nanos_of(self.clock)).saturating_add(delay);
            Duration::from_millis(u64::try_from(time.as_millis()).unwrap_or(u64::MAX - 1) + 1)
        });
        let value = Timespec {
            tv_sec: i64::try_from(time.as_secs()).unwrap_or(i64::MAX),
            tv_nsec: time.subsec_nanos().into(),
        };
        let once = Itimerspec { it_interval: Timespec { tv_sec: 0, tv_nsec: 0 }, it_value: value };
        // Fails only for values that no time has (timerfd_settime(2)).
        let _ = timerfd_settime(self.timer.get_ref(), TimerfdTimerFlags::ABSTIME, &once);
    }

    pub(crate) fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if let Ok(mut guard) = ready!(self.timer.poll_read_ready(context)) {
            guard.clear_ready();
        }
        Poll::Ready(())
    }
}

#[derive(Debug)]
pub(crate) struct Signal(OwnedFd);

impl Signal {
    pub(crate) fn new() -> io::Result<Self> {
        Ok(Self(eventfd(0, EventfdFlags::CLOEXEC | EventfdFlags::NONBLOCK)?))
    }

    pub(crate) fn raise(&self) {
        // Fails only if the counter is full. The descriptor is readable in that case.
        let _ = rustix::io::write(&self.0, &1_u64.to_ne_bytes());
    }

    pub(crate) fn clear(&self) {
        let _ = rustix::io::read(&self.0, &mut [0_u8; 8]); // fails only if the counter is 0 already
    }

    pub(crate) fn descriptor(&self) -> i32 {
        self.0.as_raw_fd()
    }
}

pub(crate) fn wait_until_unread() {
    let out = io::stdout();
    // Without any flag, it returns when the other end is closed. Files have no other end.
    while poll(&mut [PollFd::new(&out, PollFlags::empty())], None) == Err(Errno::INTR) {}
}

pub(crate) fn prepare_multicast(socket: &Socket) -> io::Result<()> {
    socket.set_reuse_address(true)?;
    // Some kernels and emulators do not have these options. The socket then receives more packets of
    // other clusters, which the engine drops. The option of the other address family always fails.
    let _ = socket.set_multicast_all_v4(false);
    let _ = socket.set_multicast_all_v6(false);
    Ok(())
}

pub(crate) fn path_mtu(socket: &UdpSocket) -> Option<u32> {
    let (level, option) = if socket.local_addr().ok()?.is_ipv4() {
        (libc::IPPROTO_IP, libc::IP_MTU)
    } else {
        (libc::IPPROTO_IPV6, libc::IPV6_MTU)
    };
    let mut mtu: c_int = 0;
    let mut length = libc::socklen_t::try_from(size_of::<c_int>()).ok()?;
    // SAFETY: `socket` is open, and the pointers are to local variables of the described length.
    let failed = unsafe {
        let value = (&raw mut mtu).cast();
        libc::getsockopt(socket.as_raw_fd(), level, option, value, &raw mut length)
    };
    if failed == 0 { u32::try_from(mtu).ok() } else { None }
}

pub(crate) fn choose_port_at_connect(socket: &Socket) -> io::Result<()> {
    set_option(socket, libc::IPPROTO_IP, libc::IP_BIND_ADDRESS_NO_PORT, 1)
}

pub(crate) fn prefer_public_source(socket: &Socket) -> io::Result<()> {
    let public = libc::IPV6_PREFER_SRC_PUBLIC; // RFC 5014
    set_option(socket, libc::IPPROTO_IPV6, libc::IPV6_ADDR_PREFERENCES, public)
}

/// Reads datagrams with recvmmsg(2). Returns whether more may be queued: if the inbox is not full,
/// the queue was empty, which saves a second call.
pub(crate) fn read_datagrams(socket: &UdpSocket, inbox: &mut Inbox) -> io::Result<bool> {
    let mut senders = [(); Inbox::DATAGRAMS].map(|()| SockAddrStorage::zeroed());
    // SAFETY: these structures of numbers and pointers may be zero.
    let (mut parts, mut messages): (
        [libc::iovec; Inbox::DATAGRAMS],
        [libc::mmsghdr; Inbox::DATAGRAMS],
    ) = unsafe { std::mem::zeroed() };
    let slots = inbox.memory.chunks_mut(inbox.longest);
    for (((message, part), sender), slot) in
        messages.iter_mut().zip(&mut parts).zip(&mut senders).zip(slots)
    {
        *part = libc::iovec { iov_base: slot.as_mut_ptr().cast(), iov_len: slot.len() };
        message.msg_hdr.msg_iov = part;
        message.msg_hdr.msg_iovlen = 1;
        message.msg_hdr.msg_name = (&raw mut *sender).cast();
        message.msg_hdr.msg_namelen = sender.size_of();
    }
    // SAFETY: every message points to local variables and to its own part of the inbox, with their
    // lengths. There is no timeout.
    let count = unsafe {
        let (first, all) = (messages.as_mut_ptr(), Inbox::DATAGRAMS as libc::c_uint);
        libc::recvmmsg(socket.as_raw_fd(), first, all, 0, std::ptr::null_mut())
    };
    let count = usize::try_from(count).map_err(|_| io::Error::last_os_error())?;
    for (message, sender) in messages.iter().zip(senders).take(count) {
        // SAFETY: the system has written an address of this length.
        let from = unsafe { SockAddr::new(sender, message.msg_hdr.msg_namelen) };
        let from = from.as_socket().ok_or(io::ErrorKind::InvalidData)?;
        inbox.received.push((message.msg_len as usize, from));
    }
    Ok(count == Inbox::DATAGRAMS)
}

//! The functions of seafoam that differ between operating systems, or that need `unsafe`.
//!
//! Each system has one file, and all of them have the same functions: `linux.rs`, `apple.rs` and
//! `windows.rs`. The first two share `unix.rs`. The functions are documented here, and the other
//! crates of seafoam have no code for a particular system.

#![allow(unsafe_code)]

use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::path::Path;
use std::process::Command;
use std::task::{Context, Poll};
use std::time::Duration;

use socket2::{Domain, Socket, Type};

pub mod disk;
#[cfg(unix)]
mod exit;
mod files;
mod named;
mod owners;
mod signals;
#[cfg(not(target_os = "linux"))]
mod sleep;
#[doc(hidden)]
pub mod sync;
#[cfg_attr(target_os = "linux", path = "linux.rs")]
#[cfg_attr(target_vendor = "apple", path = "apple.rs")]
#[cfg_attr(windows, path = "windows.rs")]
mod system;
#[cfg(unix)]
mod unix;
pub mod will;

#[cfg(unix)]
pub use exit::{ExitWatch, is_exiting};
#[doc(hidden)]
pub use files::read_into;
pub use named::{NamedSocket, PeerProcess, TEST_LOCK_DIR, user_id};
pub use owners::{Owner, SocketOwners, SocketQuery, User};
pub use signals::{SignalMask, leave_signals, with_application_signals, without_signals};
pub use system::Descriptor;

// Clocks and threads

/// Maximum delay of a timer on an idle system, which is the resolution of the system's timers and
/// of those of Tokio.
pub const TIMER_DELAY: Duration = system::TIMER_DELAY;

/// Returns the time since an arbitrary moment, such as the start of the system. It includes the
/// time for which the system was suspended, and the clock is never adjusted.
#[must_use]
pub fn boot_time() -> Duration {
    system::boot_time()
}

/// Wakes a task at a time that can be changed.
///
/// On Linux this is a timer of its own, which wakes the thread once for each deadline. Tokio's timers
/// wake it up to three times: their wheel rounds distant deadlines down to 64 ms and to 4 s.
#[derive(Debug)]
pub struct Alarm(system::Alarm);

impl Alarm {
    /// Creates an alarm that is not set. Must be called within a runtime.
    ///
    /// # Errors
    /// The process or the system has no free file descriptors.
    pub fn new() -> io::Result<Self> {
        system::Alarm::new().map(Self)
    }

    /// Sets the alarm to go off after a delay, which replaces the earlier time. `None` turns it off.
    /// On Linux since 3.15, the delay includes the time for which the system is suspended.
    pub fn set(&mut self, delay: Option<Duration>) {
        self.0.set(delay);
    }

    /// Returns `Ready` once after the alarm went off, and wakes the task then. It can also return
    /// `Ready` if the alarm went off right before it was set again.
    pub fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        self.0.poll(context)
    }
}

/// Returns the size of the stack that the system gives a thread by default: on Unix the limit
/// `RLIMIT_STACK`, or 8 MiB if there is no limit. The result is at least 2 MiB and at least
/// `RUST_MIN_STACK`, as for threads of Rust's standard library.
#[must_use]
pub fn usual_stack_bytes() -> usize {
    const LEAST: usize = 2 << 20;
    const UNLIMITED: usize = 8 << 20;
    let least = std::env::var("RUST_MIN_STACK").ok().and_then(|bytes| bytes.parse().ok());
    system::stack_limit().unwrap_or(UNLIMITED).max(least.unwrap_or(LEAST)).max(LEAST)
}

/// Postpones the cancellation of this thread (`pthread_cancel`) until the returned value is
/// dropped. Cancellation unwinds the stack, which aborts the process if it has frames of Rust.
/// Windows has no cancellation.
#[must_use]
pub fn postpone_cancellation() -> CancellationGuard {
    CancellationGuard { _guard: system::CancellationGuard::new() }
}

/// Restores the cancellation state of its thread when it is dropped.
#[derive(Debug)]
pub struct CancellationGuard {
    _guard: system::CancellationGuard,
}

/// Writes to standard error, and waits for room even if it is non-blocking. On Unix, this does not take the lock of the standard library: in a
/// forked child, a thread that exists only in the parent may hold it.
///
/// # Errors
/// The error of the system.
pub fn write_to_stderr(text: &[u8]) -> io::Result<()> {
    system::write_to_stderr(text)
}

// Random bytes

/// Fills a buffer with random bytes by a system call, without a file and without the C library's
/// function, which a static program cannot look up. Returns `false` if the system has no such call.
#[must_use]
pub fn fill_random(bytes: &mut [u8]) -> bool {
    #[cfg(target_os = "linux")]
    return system::fill_random(bytes);
    #[cfg(not(target_os = "linux"))]
    return bytes.is_empty();
}

// Forks

/// Returns the number of forks between the first process that called this function and the current
/// one. Always 0 on Windows, which has no fork.
#[must_use]
pub fn forks() -> u32 {
    system::forks()
}

/// Closes a file or socket in forked child processes. Without this, a child that outlives its
/// parent would keep the port of the parent, and the kernel would answer for a process that has
/// ended.
///
/// This applies until the returned value is dropped. Drop it before the file is closed, because the
/// number of a closed file can be reused. At most 1024 files are closed. Does nothing on Windows.
#[must_use]
pub fn inherited(file: &impl Descriptor) -> Inherited {
    Inherited { _entry: system::Inherited::new(file) }
}

/// A file that is closed in forked child processes, see [`inherited`].
#[derive(Debug)]
pub struct Inherited {
    _entry: system::Inherited,
}

// Programs

/// Makes the process of a command the first one of a new process group, to which everything belongs
/// that it starts. Does nothing on Windows, which has no such groups.
pub fn start_group(command: &mut Command) {
    system::start_group(command);
}

/// Sends SIGTERM to a process group that [`start_group`] has prepared, or SIGKILL if `at_once` is
/// set. Returns false if it has ended, and always on Windows.
pub fn end_group(process: u32, at_once: bool) -> bool {
    system::end_group(process, at_once)
}

/// Waits until nobody reads the standard output of this process any more, as after `| head -1`. It
/// never returns if that is a file, and never on Windows.
pub fn wait_until_unread() {
    system::wait_until_unread();
}

// Wake-ups

/// A flag that an event loop can wait for together with its own sockets.
///
/// This is an eventfd on Linux, a pair of Unix sockets on Apple's systems, and a UDP socket that is
/// connected to itself on Windows, where event loops can only wait for sockets.
#[derive(Debug)]
pub struct Signal(system::Signal);

impl Signal {
    /// Creates a flag that is not raised.
    ///
    /// # Errors
    /// The process or the system has no free file descriptors. On Windows, also when another program
    /// blocks the loopback interface.
    pub fn new() -> io::Result<Self> {
        system::Signal::new().map(Self)
    }

    /// Makes the descriptor readable. Never blocks.
    pub fn raise(&self) {
        self.0.raise();
    }

    /// Makes the descriptor unreadable, no matter how often the flag was raised. Never blocks.
    ///
    /// On Windows, the descriptor can become readable again without a call of [`raise`](Self::raise)
    /// if another thread raised the flag at the same time.
    pub fn clear(&self) {
        self.0.clear();
    }

    /// Returns the descriptor to wait for: a file descriptor, or a `SOCKET` on Windows. It belongs
    /// to this object.
    #[must_use]
    pub fn descriptor(&self) -> i32 {
        self.0.descriptor()
    }
}

// Files

/// Creates a folder and its missing parents, to which only the current user has access. On Windows,
/// administrators and the system have access too. Does nothing if the folder exists.
///
/// # Errors
/// The error of the system.
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    system::create_private_folder(path)
}

/// Checks that other users cannot read or change a file.
///
/// # Errors
/// Returns who has access and how to change this, or why the system does not report it.
pub fn check_private(file: &File) -> Result<(), String> {
    system::check_private(file)
}

/// Renames a file and replaces the target if it exists. After a crash, either the old or the new
/// file has the name. To make the new name survive a crash, call [`sync_folder`] afterwards.
///
/// On Windows, other programs such as virus scanners often open new files for a moment, which makes
/// the call fail. It is then repeated for up to a second.
///
/// # Errors
/// The error of the system.
pub fn replace_file(from: &Path, to: &Path) -> io::Result<()> {
    system::replace_file(from, to)
}

/// Syncs a folder, so that the names in it survive a crash.
///
/// Some file systems do not support this: Linux returns `EINVAL` for folders that VirtualBox shares
/// and, before 4.17, for SMB, and some file systems in user space return `EOPNOTSUPP`. This counts
/// as success, because nothing else can be done. Does nothing on Windows, where [`replace_file`]
/// itself waits for the disk.
///
/// # Errors
/// The folder cannot be opened, or the disk failed.
pub fn sync_folder(path: &Path) -> io::Result<()> {
    system::sync_folder(path)
}

// Sockets

/// The flags with which a write to a closed connection raises no SIGPIPE on Linux. They are 0 on
/// other systems, so on macOS only a thread that blocks the signal may write.
pub const NO_SIGPIPE: i32 = system::NO_SIGPIPE;

/// A Unix socket in the file system that only the current user can open. Its file is removed when
/// this value is dropped. Tokio has no such sockets on Windows.
#[derive(Debug)]
pub struct LocalListener(system::LocalListener);

/// A connection to a [`LocalListener`].
pub use system::LocalStream;

impl LocalListener {
    /// Creates the socket. Replaces the file of a process that has ended. Must be called within the
    /// runtime that accepts the connections.
    ///
    /// # Errors
    /// `AddrInUse` if another process listens or if the file is not a socket; `Unsupported` on
    /// Windows.
    pub fn bind(path: &Path) -> io::Result<Self> {
        system::LocalListener::bind(path).map(Self)
    }

    /// Returns the next connection.
    ///
    /// # Errors
    /// The error of the system, for example if the process has no free file descriptors.
    pub async fn accept(&self) -> io::Result<LocalStream> {
        self.0.accept().await
    }
}

/// Connects to a [`LocalListener`], or to another Unix socket.
///
/// # Errors
/// The error of the system; `Unsupported` on Windows.
pub async fn connect_local(path: &Path) -> io::Result<LocalStream> {
    system::connect_local(path).await
}

/// Room for datagrams that are read together.
#[derive(Debug)]
pub struct Inbox {
    memory: Vec<u8>,
    /// Number of bytes for each datagram.
    longest: usize,
    /// Lengths and senders of the datagrams.
    received: Vec<(usize, SocketAddr)>,
}

impl Inbox {
    /// Number of datagrams that fit in. The memory of each one is another page or two.
    const DATAGRAMS: usize = 4;

    /// Creates an inbox. Longer datagrams are cut off, or are an error on Windows
    /// ([`is_truncated`]).
    #[must_use]
    pub fn new(longest: usize) -> Self {
        let memory = vec![0; longest * Self::DATAGRAMS];
        Self { memory, longest, received: Vec::with_capacity(Self::DATAGRAMS) }
    }

    /// Returns the datagrams and their senders, in the order in which they arrived.
    pub fn datagrams(&self) -> impl Iterator<Item = (&[u8], SocketAddr)> {
        let slots = self.memory.chunks(self.longest).zip(&self.received);
        slots.map(|(slot, (length, from))| (slot.get(..*length).unwrap_or(slot), *from))
    }

    /// Reads one datagram with a function that returns its length and its sender.
    #[cfg(not(target_os = "linux"))]
    fn read_one(
        &mut self,
        read: impl FnOnce(&mut [u8]) -> io::Result<(usize, SocketAddr)>,
    ) -> io::Result<()> {
        let slot = self.memory.get_mut(..self.longest).unwrap_or_default();
        self.received.push(read(slot)?);
        Ok(())
    }
}

/// A bound UDP socket of the runtime.
///
/// On Unix, the runtime waits only for datagrams that arrive. Tokio's own socket also waits until it
/// can send, so each sent datagram wakes the thread again when it has left.
#[derive(Debug)]
pub struct Datagrams(system::Datagrams);

impl Datagrams {
    /// Registers a bound socket that does not block. Must be called within a runtime.
    ///
    /// # Errors
    /// The process or the system has no free file descriptors.
    pub fn new(socket: UdpSocket) -> io::Result<Self> {
        system::Datagrams::new(socket).map(Self)
    }

    /// Waits until datagrams can be sent for the first time.
    pub async fn ready(&self) {
        self.0.ready().await;
    }

    /// Returns `Ready` if a datagram may have arrived, and otherwise wakes the task when one does.
    pub fn poll_arrived(&self, context: &mut Context<'_>) -> Poll<()> {
        self.0.poll_arrived(context)
    }

    /// Replaces the content of the inbox with the next datagrams. Linux reads several of them with
    /// one system call, the other systems one at a time.
    ///
    /// # Errors
    /// `WouldBlock` if none has arrived, or an error of the system. The inbox is empty then.
    pub fn receive(&self, inbox: &mut Inbox) -> io::Result<()> {
        inbox.received.clear();
        self.0.receive(inbox)
    }

    /// Sends a datagram.
    ///
    /// # Errors
    /// `WouldBlock` if the system has no room for it, or an error of the system.
    pub fn try_send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
        self.0.try_send_to(bytes, to)
    }

    /// Returns the address to which the socket is bound.
    ///
    /// # Errors
    /// The error of the system.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

/// Returns the size of the largest packet, with its IP header, that the first network on the way to
/// the peer of a connected socket carries. Only Linux knows it.
#[must_use]
pub fn path_mtu(socket: &UdpSocket) -> Option<u32> {
    system::path_mtu(socket)
}

/// Prepares a UDP socket before it is bound.
///
/// On Windows, this prevents other programs from binding the same port, and the system from
/// reporting datagrams that did not arrive as errors of later calls. Does nothing on Unix, where
/// this is the default.
///
/// # Errors
/// The error of the system.
pub fn prepare_udp(socket: &Socket) -> io::Result<()> {
    system::prepare_udp(socket)
}

/// Prepares a listening TCP socket before it is bound, so that it can use the port of a process that
/// has just ended. Does nothing on Windows, where this is the default.
///
/// # Errors
/// The error of the system.
pub fn prepare_listener(socket: &Socket) -> io::Result<()> {
    system::prepare_listener(socket)
}

/// Checks that no TCP socket listens on all addresses with the port of `address`. Call it before a
/// listener is bound there.
///
/// With `SO_REUSEADDR`, macOS reports a conflict only between equal addresses (xnu, `in_pcbbind`), and
/// so does Windows by default ("Using `SO_REUSEADDR` and `SO_EXCLUSIVEADDRUSE`"). A listener on
/// 127.0.0.1 would then take the local connections of another application.
///
/// # Errors
/// The port is in use.
pub fn check_wildcard(mut address: SocketAddr) -> io::Result<()> {
    if cfg!(any(target_vendor = "apple", windows)) {
        address.set_ip(if address.is_ipv4() { [0; 4].into() } else { [0_u8; 16].into() });
        let probe = Socket::new(Domain::for_address(address), Type::STREAM, None)?;
        let _ = probe.set_only_v6(true); // fails for IPv4
        prepare_listener(&probe)?;
        probe.bind(&address.into())?;
    }
    Ok(())
}

/// Prepares a UDP socket for multicast before it is bound. All nodes of a machine can bind the same
/// port. The socket receives only packets to groups that it has joined, if the system supports this
/// (Linux does since version 4.20 for IPv6). By default, Linux delivers packets to every group that
/// any process of the machine has joined.
///
/// # Errors
/// The port cannot be shared.
pub fn prepare_multicast(socket: &Socket) -> io::Result<()> {
    system::prepare_multicast(socket)
}

/// Returns the address to which a socket binds to exchange packets with a multicast group. On Linux
/// this is the group itself, which keeps other packets away. Elsewhere it is 0.0.0.0: Windows does not
/// allow the group, and macOS would use it as the source and fail each send (xnu, `udp_output`).
#[must_use]
pub fn multicast_bind_ip(group: Ipv4Addr) -> Ipv4Addr {
    if cfg!(target_os = "linux") { group } else { Ipv4Addr::UNSPECIFIED }
}

/// Lets the system choose the local port of an outgoing TCP connection when it connects and not when
/// the socket is bound. Connections to different targets can then share a port, so `bind` does not
/// fail on a host whose ports are all in use.
///
/// Uses `IP_BIND_ADDRESS_NO_PORT` (ip(7)) on Linux and `SO_REUSE_UNICASTPORT` on Windows. Does
/// nothing on Apple's systems, which have no such option.
///
/// # Errors
/// The system does not support the option, for example Linux before 4.2 and Windows before 10.
pub fn choose_port_at_connect(socket: &Socket) -> io::Result<()> {
    system::choose_port_at_connect(socket)
}

/// Makes a TCP socket report at once that the peer refused the connection.
///
/// By default, Windows repeats the attempt twice and reports the refusal after about 2 s. With this
/// option it also does not repeat the attempt if a packet is lost. Does nothing on Unix, where a
/// refusal is always reported at once.
///
/// # Errors
/// The system does not support the option, for example Windows before 10 version 1709.
pub fn report_refusal_at_once(socket: &Socket) -> io::Result<()> {
    system::report_refusal_at_once(socket)
}

/// Prefers a stable IPv6 address to a temporary one as the source of this socket. Temporary
/// addresses end after some days (RFC 8981). Does nothing on Windows, which has no such option.
///
/// # Errors
/// The error of the system.
pub fn prefer_public_source(socket: &Socket) -> io::Result<()> {
    system::prefer_public_source(socket)
}

/// Returns whether `bind` failed because the port is in use. On Windows, also when the system reserves
/// the port for others (`netsh interface ipv4 show excludedportrange`).
#[must_use]
pub fn is_port_in_use(error: &io::Error) -> bool {
    system::is_port_in_use(error)
}

/// Returns whether the process or the system has run out of file descriptors or of memory for
/// sockets.
#[must_use]
pub fn is_exhausted(error: &io::Error) -> bool {
    system::is_exhausted(error)
}

/// Returns the number of file descriptors that the process may have, the soft limit `RLIMIT_NOFILE`.
/// Returns `None` if there is no limit, as on Windows.
#[must_use]
pub fn descriptor_limit() -> Option<usize> {
    system::descriptor_limit()
}

/// Returns whether a datagram was longer than the buffer that should receive it. Unix reports no
/// error in this case, but fills the buffer.
#[must_use]
pub fn is_truncated(error: &io::Error) -> bool {
    system::is_truncated(error)
}

/// Opens a file for reading without waiting for the writer of a named pipe. Reading a pipe then
/// returns 0 bytes while it has no writer, and `WouldBlock` while it is empty.
///
/// # Errors
/// The error of the system.
pub fn open_at_once(path: &Path) -> io::Result<File> {
    system::open_at_once(path)
}

/// Returns whether a file is a pipe of Unix, with or without a name.
#[must_use]
pub fn is_pipe(data: &std::fs::Metadata) -> bool {
    system::is_pipe(data)
}

/// Returns the name of this host, or `None` if the system has none.
#[must_use]
pub fn host_name() -> Option<String> {
    system::host_name()
}

/// Returns the name of the user that this process runs as, or `None` if the user has none.
#[must_use]
pub fn user_name() -> Option<String> {
    system::user_name()
}

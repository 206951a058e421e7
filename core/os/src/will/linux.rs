//! Sequenced-packet sockets in the abstract namespace (unix(7)). They leave no files behind, and a
//! frame arrives whole or not at all, even if its sender is killed.

use std::ffi::c_int;
use std::io::{self, IoSlice, IoSliceMut};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, FromRawFd, OwnedFd};
use std::os::unix::fs::MetadataExt;
use std::task::{Context, Poll};

use rustix::io::{FdFlags, fcntl_setfd};
use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, ReturnFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use socket2::{Domain, SockAddr, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::unix::{Inherited, is_exhausted};

/// Size of a sender's buffer, and its size while the reserve is used. The kernel doubles both.
const BUFFER_BYTES: usize = 48 << 10;
const RESERVE_BYTES: usize = 64 << 10;
/// Number of connections that wait for `accept`.
const BACKLOG: c_int = 64;

/// Returns a text that is equal for the processes that share abstract sockets with this thread: the
/// boot id of the kernel, and the network namespace. Returns `None` without `/proc`, or if nothing
/// distinguishes this host from others.
#[must_use]
pub fn place() -> Option<String> {
    let host = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok().or_else(host_id)?;
    let namespace = std::fs::metadata("/proc/thread-self/ns/net").ok()?;
    Some(format!("{} {}", host.trim(), namespace.ino()))
}

/// Replaces the boot id, which systemd's `ProcSubset=pid` hides.
fn host_id() -> Option<String> {
    const DIGITS: usize = 32; // an image has an empty file, or a placeholder (machine-id(5))
    let text = std::fs::read_to_string("/etc/machine-id").ok()?;
    let machine = Some(text.trim()).filter(|machine| machine.len() == DIGITS)?;
    // Cloned virtual machines often keep the machine id.
    Some(format!("{machine} {}", crate::unix::host_name()?))
}

/// A descriptor that the runtime watches, and that forked children close.
#[derive(Debug)]
struct Watched<T: AsRawFd> {
    _inherited: Inherited, // dropped first
    file: AsyncFd<T>,
}

impl<T: AsFd + AsRawFd> Watched<T> {
    /// `file` must own its descriptor.
    fn new(file: T, interest: Interest) -> io::Result<Self> {
        let _inherited = Inherited::new(&file);
        // SAFETY: a `Socket` or an `OwnedFd` keeps its descriptor until it is dropped.
        let file = unsafe { AsyncFd::register_with_interest(file, interest) }?;
        Ok(Self { _inherited, file })
    }
}

/// Returns a non-blocking socket that is closed on exec, and the address with this name.
fn socket(name: &str) -> io::Result<(Socket, SockAddr)> {
    let socket = Socket::new(Domain::UNIX, Type::SEQPACKET.nonblocking(), None)?;
    Ok((socket, SockAddr::unix(format!("\0{name}"))?))
}

/// Reads an option that socket2 does not have. Every bit pattern must be a valid `T`.
fn option<T: Copy>(socket: &Socket, option: c_int, mut value: T) -> io::Result<T> {
    let mut length = libc::socklen_t::try_from(size_of::<T>()).map_err(io::Error::other)?;
    let (descriptor, pointer) = (socket.as_raw_fd(), (&raw mut value).cast());
    // SAFETY: the pointer and the length describe a local variable that consists of integers.
    let outcome =
        unsafe { libc::getsockopt(descriptor, libc::SOL_SOCKET, option, pointer, &raw mut length) };
    if outcome == 0 { Ok(value) } else { Err(io::Error::last_os_error()) }
}

/// Returns the id of the process at the other end, or 0 if this PID namespace does not show it.
fn peer(socket: &Socket) -> io::Result<libc::pid_t> {
    Ok(option(socket, libc::SO_PEERCRED, libc::ucred { pid: 0, uid: 0, gid: 0 })?.pid)
}

/// Returns a pidfd of the process at the other end, or `None` if the kernel gives none.
/// `SO_PEERPIDFD` needs Linux 6.5; pidfd_open(2) needs 5.3, and a process that this one can see.
fn peer_process(socket: &Socket) -> io::Result<Option<OwnedFd>> {
    let opened = option::<c_int>(socket, libc::SO_PEERPIDFD, -1).or_else(|_| {
        let pid = peer(socket)?;
        // SAFETY: the call takes two integers, and only opens a descriptor.
        let outcome = unsafe { libc::syscall(libc::SYS_pidfd_open, pid, 0) };
        c_int::try_from(outcome)
            .ok()
            .filter(|descriptor| *descriptor >= 0)
            .ok_or_else(io::Error::last_os_error)
    });
    match opened {
        // SAFETY: the kernel has just opened the descriptor, and nothing else owns it.
        Ok(descriptor) => Ok(Some(unsafe { OwnedFd::from_raw_fd(descriptor) })),
        Err(error) if is_exhausted(&error) => Err(error),
        Err(_) => Ok(None),
    }
}

/// A pipe whose writing end all later child processes inherit, also across exec. Its reading end
/// shows when this process and all of them have ended, or have closed it.
#[derive(Debug)]
pub struct Children {
    reader: io::PipeReader,
    _writer: io::PipeWriter,
}

impl Children {
    /// Opens the pipe.
    ///
    /// # Errors
    /// The process or the system has no free file descriptors.
    pub fn new() -> io::Result<Self> {
        let (reader, writer) = io::pipe()?;
        fcntl_setfd(&writer, FdFlags::empty())?;
        Ok(Self { reader, _writer: writer })
    }
}

/// The end of a connection in the process that is watched.
#[derive(Debug)]
pub struct Sender(Watched<Socket>);

impl Sender {
    /// Connects to the [`Listener`] with this name. Never blocks. Must be called within a runtime.
    ///
    /// # Errors
    /// No other process listens there, or the system allows no reserve.
    pub fn connect(name: &str) -> io::Result<Self> {
        let (socket, address) = socket(name)?;
        socket.connect(&address)?;
        if u32::try_from(peer(&socket)?) == Ok(std::process::id()) {
            return Err(io::Error::other("the listener ends together with this process"));
        }
        // A revocation must fit even if the buffer is full, so check now that the kernel grants the
        // reserve.
        socket.set_send_buffer_size(RESERVE_BYTES)?;
        if socket.send_buffer_size()? < 2 * RESERVE_BYTES {
            return Err(io::Error::other("net.core.wmem_max is too small"));
        }
        socket.set_send_buffer_size(BUFFER_BYTES)?;
        Watched::new(socket, Interest::READABLE | Interest::WRITABLE).map(Self)
    }

    /// Sends a frame. With `children`, the receiver also watches them from then on.
    ///
    /// # Errors
    /// `WouldBlock` if the buffer is full; `BrokenPipe` or `ConnectionReset` if the receiver has
    /// closed the connection.
    pub fn send(&self, frame: &[u8], children: Option<&Children>) -> io::Result<()> {
        let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
        let mut control = SendAncillaryBuffer::new(&mut space);
        let reader = children.map(|children| [children.reader.as_fd()]);
        if reader
            .as_ref()
            .is_some_and(|files| !control.push(SendAncillaryMessage::ScmRights(files)))
        {
            return Err(io::Error::other("no room for the descriptor"));
        }
        sendmsg(self.0.file.get_ref(), &[IoSlice::new(frame)], &mut control, SendFlags::NOSIGNAL)?;
        Ok(())
    }

    /// Sends a short frame even if the buffer is full, by enlarging the buffer for this call. The
    /// reserve holds dozens of such frames.
    ///
    /// # Errors
    /// Those of [`send`](Self::send).
    pub fn send_from_reserve(&self, frame: &[u8]) -> io::Result<()> {
        let socket = self.0.file.get_ref();
        socket.set_send_buffer_size(RESERVE_BYTES)?;
        let sent = self.send(frame, None);
        socket.set_send_buffer_size(BUFFER_BYTES).and(sent)
    }

    /// Returns `Ready` once after the buffer got room, and wakes the task then.
    pub fn poll_room(&self, context: &mut Context<'_>) -> Poll<()> {
        let ready = self.0.file.poll_write_ready(context);
        ready.map(|ready| ready.into_iter().for_each(|mut guard| guard.clear_ready()))
    }

    /// Returns `Ready` if the receiver has closed the connection, and wakes the task then.
    pub fn poll_closed(&self, context: &mut Context<'_>) -> Poll<()> {
        self.0.file.poll_read_ready(context).map(drop) // a receiver never writes
    }
}

/// A socket that accepts the connections of [`Sender`]s.
#[derive(Debug)]
pub struct Listener(Watched<Socket>);

impl Listener {
    /// Listens under this name. Must be called within a runtime.
    ///
    /// # Errors
    /// The name is in use, or the process may not open Unix sockets.
    pub fn bind(name: &str) -> io::Result<Self> {
        let (socket, address) = socket(name)?;
        socket.bind(&address)?;
        socket.listen(BACKLOG)?;
        Watched::new(socket, Interest::READABLE).map(Self)
    }

    /// Waits for the next connection.
    ///
    /// # Errors
    /// The process or the system has no free file descriptors.
    pub async fn accept(&self) -> io::Result<Receiver> {
        let (socket, _) = self.0.file.async_io(Interest::READABLE, Socket::accept).await?;
        socket.set_nonblocking(true)?;
        let process = peer_process(&socket)?.map(|pidfd| Watched::new(pidfd, Interest::READABLE));
        let socket = Watched::new(socket, Interest::READABLE)?;
        Ok(Receiver { socket, process: process.transpose()?, children: None })
    }
}

/// The end of a connection in the process that watches.
#[derive(Debug)]
pub struct Receiver {
    socket: Watched<Socket>,
    process: Option<Watched<OwnedFd>>,
    children: Option<Watched<OwnedFd>>,
}

impl Receiver {
    /// Waits for the next frame and returns its length, or 0 after the last one.
    ///
    /// # Errors
    /// The frame is longer than `buffer`, or there is no free descriptor to watch the children.
    pub async fn receive(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = |socket: &Socket| {
            let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
            let mut control = RecvAncillaryBuffer::new(&mut space);
            let parts = &mut [IoSliceMut::new(buffer)];
            let frame = recvmsg(socket, parts, &mut control, RecvFlags::CMSG_CLOEXEC)?;
            if frame.flags.intersects(ReturnFlags::TRUNC | ReturnFlags::CTRUNC) {
                return Err(io::Error::other("a frame is incomplete"));
            }
            let pipe = control.drain().find_map(|message| {
                let RecvAncillaryMessage::ScmRights(mut files) = message else { return None };
                files.next()
            });
            Ok((frame.bytes, pipe))
        };
        let (length, pipe) = self.socket.file.async_io(Interest::READABLE, read).await?;
        if let Some(pipe) = pipe {
            self.children = Some(Watched::new(pipe, Interest::READABLE)?);
        }
        Ok(length)
    }

    /// Waits until the sender's process has ended. Returns at once if the kernel does not show that.
    ///
    /// # Errors
    /// The runtime ends.
    pub async fn process_ended(&self) -> io::Result<()> {
        let Some(process) = &self.process else { return Ok(()) };
        process.file.readable().await.map(drop)
    }

    /// Waits until the sender's [`Children`] have ended. Returns at once if it has sent none.
    ///
    /// # Errors
    /// The runtime ends.
    pub async fn children_ended(&self) -> io::Result<()> {
        let Some(children) = &self.children else { return Ok(()) };
        loop {
            let mut guard = children.file.readable().await?;
            if guard.ready().is_read_closed() {
                return Ok(());
            }
            guard.clear_ready(); // a child has written to the pipe
        }
    }
}

//! The functions that are the same on Linux and on Apple's systems.

use std::ffi::c_int;
use std::fs::{self, DirBuilder, File, Permissions};
use std::io;
use std::net::{SocketAddr, UdpSocket};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd};
use std::os::unix::fs::{DirBuilderExt, FileTypeExt, MetadataExt, OpenOptionsExt, PermissionsExt};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Once;
use std::sync::atomic::{AtomicI32, AtomicU32, Ordering};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use rustix::event::{PollFd, PollFlags, poll};
use rustix::io::Errno;
use socket2::{Domain, SockAddr, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use crate::Inbox;
use crate::system::{PTHREAD_CANCEL_DISABLE, read_datagrams};

pub use std::os::fd::AsFd as Descriptor;

/// The resolution of Tokio's timers is 1 ms. Those of the system are much more accurate.
pub(crate) const TIMER_DELAY: Duration = Duration::from_millis(3);

/// Returns the soft limit that `read` writes, or `None` if it is unlimited.
fn soft_limit(read: impl FnOnce(*mut libc::rlimit) -> c_int) -> Option<usize> {
    let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
    let failed = read(&raw mut limit) != 0;
    let unlimited = failed || limit.rlim_cur == libc::RLIM_INFINITY;
    if unlimited { None } else { usize::try_from(limit.rlim_cur).ok() }
}

pub(crate) fn stack_limit() -> Option<usize> {
    // SAFETY: `soft_limit` passes a pointer to a local variable.
    soft_limit(|limit| unsafe { libc::getrlimit(libc::RLIMIT_STACK, limit) })
}

pub(crate) fn descriptor_limit() -> Option<usize> {
    // SAFETY: `soft_limit` passes a pointer to a local variable.
    soft_limit(|limit| unsafe { libc::getrlimit(libc::RLIMIT_NOFILE, limit) })
}

pub(crate) fn host_name() -> Option<String> {
    let mut name = [0_u8; 256]; // POSIX limits a name to 255 bytes
    // SAFETY: the call writes at most the given number of bytes into the buffer.
    let failed = unsafe { libc::gethostname(name.as_mut_ptr().cast(), name.len()) } != 0;
    let name = std::ffi::CStr::from_bytes_until_nul(&name).ok().filter(|_| !failed)?;
    Some(name.to_string_lossy().into_owned())
}

#[allow(clippy::unnecessary_wraps, reason = "the function can fail on other systems")]
pub(crate) fn is_current_user(user: u32) -> io::Result<bool> {
    // SAFETY: the call has no arguments and cannot fail.
    Ok(user == unsafe { libc::geteuid() })
}

pub(crate) fn user_name() -> Option<String> {
    let mut entry = std::mem::MaybeUninit::uninit();
    let mut texts = vec![0; 16 << 10];
    let mut found = std::ptr::null_mut();
    // SAFETY: the call writes at most the given number of bytes into `texts`. `found` stays null, or
    // points to the filled `entry`, whose name is a C string in `texts`.
    let name = unsafe {
        let user = libc::geteuid();
        libc::getpwuid_r(user, entry.as_mut_ptr(), texts.as_mut_ptr(), texts.len(), &raw mut found);
        std::ffi::CStr::from_ptr(found.as_ref()?.pw_name)
    };
    Some(name.to_string_lossy().into_owned())
}

pub(crate) type SignalSet = libc::sigset_t;

pub(crate) fn set_signal_mask(mask: &SignalSet) {
    // SAFETY: the set is initialized, and the previous one is not requested.
    unsafe { libc::pthread_sigmask(libc::SIG_SETMASK, mask, std::ptr::null_mut()) };
}

/// Returns the previous mask.
pub(crate) fn block_signals() -> SignalSet {
    const SYNCHRONOUS: [c_int; 7] = [
        libc::SIGSEGV,
        libc::SIGBUS,
        libc::SIGFPE,
        libc::SIGILL,
        libc::SIGTRAP,
        libc::SIGABRT,
        libc::SIGSYS,
    ];
    // SAFETY: the sets are local variables, for which all zeros are valid.
    unsafe {
        let (mut signals, mut previous) = std::mem::zeroed();
        libc::sigfillset(&raw mut signals);
        for signal in SYNCHRONOUS {
            libc::sigdelset(&raw mut signals, signal);
        }
        libc::pthread_sigmask(libc::SIG_BLOCK, &raw const signals, &raw mut previous);
        previous
    }
}

#[derive(Debug)]
pub(crate) struct CancellationGuard {
    previous: c_int,
}

impl CancellationGuard {
    pub(crate) fn new() -> Self {
        let mut previous = 0;
        // SAFETY: `previous` is a local variable.
        unsafe { pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &raw mut previous) };
        Self { previous }
    }
}

impl Drop for CancellationGuard {
    fn drop(&mut self) {
        let mut ignored = 0;
        // SAFETY: the state came from the same function, and `ignored` is a local variable.
        unsafe { pthread_setcancelstate(self.previous, &raw mut ignored) };
    }
}

// The crate `libc` lacks this function.
unsafe extern "C" {
    fn pthread_setcancelstate(state: c_int, previous: *mut c_int) -> c_int;
}

pub(crate) fn write_to_stderr(text: &[u8]) -> io::Result<()> {
    write_all(io::stderr().as_fd(), text)
}

/// Writes all bytes, and waits if the file is non-blocking and full.
fn write_all(file: BorrowedFd<'_>, mut text: &[u8]) -> io::Result<()> {
    while !text.is_empty() {
        match rustix::io::write(file, text) {
            Ok(written) => text = text.get(written..).unwrap_or_default(),
            // Node makes pipes non-blocking, for all processes that share them.
            Err(Errno::AGAIN) => match poll(&mut [PollFd::new(&file, PollFlags::OUT)], None) {
                Ok(_) | Err(Errno::INTR) => {}
                Err(error) => return Err(error.into()),
            },
            Err(Errno::INTR) => {}
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

static FORKS: AtomicU32 = AtomicU32::new(0);

const FREE: c_int = -1;
/// Descriptors that a forked child closes. If there is no free place for another one, the child
/// keeps it open.
static DESCRIPTORS: [AtomicI32; 1024] = [const { AtomicI32::new(FREE) }; 1024];

pub(crate) fn forks() -> u32 {
    static ONCE: Once = Once::new();
    ONCE.call_once(|| {
        // SAFETY: `in_child` has the required signature and lives as long as this code is loaded,
        // because the C library removes the handlers of a library that is unloaded. It does only
        // what is allowed between fork and exec: atomics and close(2).
        let refused = unsafe { libc::pthread_atfork(None, None, Some(in_child)) };
        debug_assert_eq!(refused, 0, "pthread_atfork fails only without memory");
    });
    FORKS.load(Ordering::Relaxed)
}

/// Runs in the child after each fork: counts the fork, and closes the registered descriptors.
extern "C" fn in_child() {
    FORKS.fetch_add(1, Ordering::Relaxed);
    for place in &DESCRIPTORS {
        let descriptor = place.swap(FREE, Ordering::Relaxed);
        if descriptor != FREE {
            // SAFETY: this is the child's copy of a file that nothing in the child uses. Its owner
            // in memory belongs to the parent's engine and is never dropped here.
            unsafe { libc::close(descriptor) };
        }
    }
}

#[derive(Debug)]
pub(crate) struct Inherited {
    home: u32,
    place: Option<usize>,
}

impl Inherited {
    pub(crate) fn new(file: &impl AsFd) -> Self {
        let descriptor = file.as_fd().as_raw_fd();
        let take = |place: &AtomicI32| {
            let (order, failed) = (Ordering::Relaxed, Ordering::Relaxed);
            place.compare_exchange(FREE, descriptor, order, failed).is_ok()
        };
        Self { home: forks(), place: DESCRIPTORS.iter().position(take) }
    }
}

impl Drop for Inherited {
    fn drop(&mut self) {
        // In a forked child, the place was released at the fork and may have another owner.
        if self.home == forks()
            && let Some(place) = self.place.and_then(|place| DESCRIPTORS.get(place))
        {
            place.store(FREE, Ordering::Relaxed);
        }
    }
}

pub(crate) fn start_group(command: &mut Command) {
    command.process_group(0);
}

pub(crate) fn end_group(process: u32, at_once: bool) -> bool {
    let signal = if at_once { libc::SIGKILL } else { libc::SIGTERM };
    // 0 and 1 would stand for the own group and for all processes.
    let Some(group) = libc::pid_t::try_from(process).ok().filter(|id| *id > 1) else {
        return false;
    };
    // SAFETY: the call only sends a signal.
    unsafe { libc::kill(-group, signal) == 0 }
}

pub(crate) fn open_at_once(path: &Path) -> io::Result<File> {
    File::options().read(true).custom_flags(libc::O_NONBLOCK).open(path)
}

pub(crate) fn is_pipe(data: &fs::Metadata) -> bool {
    data.file_type().is_fifo()
}

pub(crate) fn create_private_folder(path: &Path) -> io::Result<()> {
    DirBuilder::new().recursive(true).mode(0o700).create(path)
}

pub(crate) fn check_private(file: &File) -> Result<(), String> {
    let data = file.metadata().map_err(|error| error.to_string())?;
    match data.mode() & 0o777 {
        mode if mode & 0o077 == 0 => Ok(()),
        // No other process can open a pipe without a name. macOS reports the mode 0660 for it.
        _ if is_pipe(&data) && data.nlink() == 0 => Ok(()),
        // The usual mode of secrets in containers: owned by root, and readable by a group of the
        // process.
        mode if mode & 0o037 == 0 && data.uid() == 0 => Ok(()),
        mode => Err(format!(
            "its mode is {mode:04o}, so other users may read it: chmod 600, or mount the secret with mode \
             0400 (`mode` in Docker, `defaultMode` in Kubernetes)"
        )),
    }
}

pub(crate) fn replace_file(from: &Path, to: &Path) -> io::Result<()> {
    std::fs::rename(from, to)
}

pub(crate) fn sync_folder(path: &Path) -> io::Result<()> {
    match File::open(path).and_then(|folder| folder.sync_all()) {
        Err(error) if is_unsupported(&error) => Ok(()),
        synced => synced,
    }
}

/// Returns whether an error means that the file system cannot sync a directory.
fn is_unsupported(error: &io::Error) -> bool {
    // The last two differ on macOS.
    let codes = [libc::EINVAL, libc::EBADF, libc::ENOSYS, libc::EOPNOTSUPP, libc::ENOTSUP];
    error.raw_os_error().is_some_and(|code| codes.contains(&code))
}

#[allow(clippy::unnecessary_wraps, reason = "the function can fail on Windows")]
pub(crate) fn prepare_udp(_: &Socket) -> io::Result<()> {
    Ok(())
}

pub(crate) fn prepare_listener(socket: &Socket) -> io::Result<()> {
    socket.set_reuse_address(true)
}

#[allow(clippy::unnecessary_wraps, reason = "the function can fail on Windows")]
pub(crate) fn report_refusal_at_once(_: &Socket) -> io::Result<()> {
    Ok(())
}

/// Sets an option that socket2 does not have.
pub(crate) fn set_option(
    socket: &Socket,
    level: c_int,
    option: c_int,
    value: c_int,
) -> io::Result<()> {
    let length = libc::socklen_t::try_from(size_of::<c_int>()).map_err(io::Error::other)?;
    // SAFETY: `socket` is open, and the pointer and the length describe a local variable, which the
    // system only reads.
    let outcome = unsafe {
        libc::setsockopt(socket.as_raw_fd(), level, option, (&raw const value).cast(), length)
    };
    if outcome == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

pub(crate) fn is_port_in_use(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::AddrInUse
}

pub(crate) fn is_exhausted(error: &io::Error) -> bool {
    let codes = [libc::EMFILE, libc::ENFILE, libc::ENOBUFS, libc::ENOMEM];
    error.raw_os_error().is_some_and(|code| codes.contains(&code))
}

pub(crate) fn is_truncated(_: &io::Error) -> bool {
    false
}

pub use tokio::net::UnixStream as LocalStream;

pub(crate) async fn connect_local(path: &Path) -> io::Result<LocalStream> {
    LocalStream::connect(path).await
}

#[derive(Debug)]
pub(crate) struct LocalListener {
    listener: tokio::net::UnixListener,
    path: PathBuf,
    _inherited: Inherited,
}

impl LocalListener {
    pub(crate) fn bind(path: &Path) -> io::Result<Self> {
        const WAITING: c_int = 128;
        let socket = Socket::new(Domain::UNIX, Type::STREAM, None)?;
        let address = SockAddr::unix(path)?;
        if let Err(error) = socket.bind(&address) {
            if error.kind() != io::ErrorKind::AddrInUse || !is_abandoned(path) {
                return Err(error);
            }
            // The file was left by a process that has exited.
            fs::remove_file(path)?;
            socket.bind(&address)?;
        }
        // Nobody can connect before the socket listens, so the mode applies to every client.
        let listens = fs::set_permissions(path, Permissions::from_mode(0o600))
            .and_then(|()| socket.listen(WAITING))
            .and_then(|()| socket.set_nonblocking(true))
            .and_then(|()| tokio::net::UnixListener::from_std(socket.into()));
        match listens {
            Ok(listener) => {
                let _inherited = Inherited::new(&listener);
                Ok(Self { listener, path: path.to_owned(), _inherited })
            }
            Err(error) => {
                let _ = fs::remove_file(path); // a file that stays is replaced by the next attempt
                Err(error)
            }
        }
    }

    pub(crate) async fn accept(&self) -> io::Result<LocalStream> {
        Ok(self.listener.accept().await?.0)
    }
}

impl Drop for LocalListener {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path); // a file that stays is replaced at the next start
    }
}

/// Returns whether the file is a socket of a process that has ended.
fn is_abandoned(path: &Path) -> bool {
    // Linux also refuses connections to files that are not sockets.
    if !fs::symlink_metadata(path).is_ok_and(|data| data.file_type().is_socket()) {
        return false;
    }
    let refused = |error: io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
    std::os::unix::net::UnixStream::connect(path).is_err_and(refused)
}

#[cfg(test)]
mod tests {
    use std::io::{Read, Write};
    use std::os::unix::net::UnixStream;

    use super::{AsFd, io, is_unsupported, write_all};

    #[test]
    fn a_full_non_blocking_stream_loses_nothing() -> io::Result<()> {
        let (mut writer, mut reader) = UnixStream::pair()?;
        writer.set_nonblocking(true)?;
        while writer.write(&[0; 4096]).is_ok() {}
        let writes = std::thread::spawn(move || write_all(writer.as_fd(), &vec![1; 1 << 20]));
        let mut bytes = Vec::new();
        reader.read_to_end(&mut bytes)?;
        assert_eq!(bytes.into_iter().map(usize::from).sum::<usize>(), 1 << 20);
        writes.join().expect("it does not panic")
    }

    #[test]
    fn a_failed_disk_is_not_an_unsupported_operation() {
        assert!(is_unsupported(&io::Error::from_raw_os_error(libc::EINVAL)));
        assert!(is_unsupported(&io::Error::from_raw_os_error(libc::ENOTSUP)));
        assert!(!is_unsupported(&io::Error::from_raw_os_error(libc::EIO)));
    }
}

#[derive(Debug)]
pub(crate) struct Datagrams(AsyncFd<UdpSocket>);

impl Datagrams {
    pub(crate) fn new(socket: UdpSocket) -> io::Result<Self> {
        // SAFETY: the socket keeps its descriptor until it is dropped.
        let registered = unsafe { AsyncFd::register_with_interest(socket, Interest::READABLE) };
        registered.map(Self).map_err(io::Error::from)
    }

    pub(crate) async fn ready(&self) {}

    pub(crate) fn poll_arrived(&self, context: &mut Context<'_>) -> Poll<()> {
        // An error means that the runtime ends, and the next call of the system reports the reason.
        if let Ok(mut guard) = ready!(self.0.poll_read_ready(context)) {
            guard.retain_ready(); // until a call finds nothing to read
        }
        Poll::Ready(())
    }

    pub(crate) fn receive(&self, inbox: &mut Inbox) -> io::Result<()> {
        let mut outcome = Err(io::ErrorKind::WouldBlock.into());
        let _ = self.0.try_io(Interest::READABLE, |socket| {
            let more = read_datagrams(socket, inbox);
            let is_empty = match &more {
                Ok(more) => !more,
                Err(error) => error.kind() == io::ErrorKind::WouldBlock,
            };
            outcome = more.map(drop);
            // With this error, the runtime waits for the next datagram before it calls again.
            if is_empty { Err(io::ErrorKind::WouldBlock.into()) } else { Ok(()) }
        });
        outcome
    }

    pub(crate) fn try_send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
        self.0.get_ref().send_to(bytes, to)
    }

    pub(crate) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.get_ref().local_addr()
    }
}

impl AsFd for crate::Datagrams {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.0.as_fd()
    }
}

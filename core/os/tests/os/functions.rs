//! Every function of the crate, on every system. `forked_child.rs` has the tests of forks.

use std::fs::{self, File};
use std::future::poll_fn;
use std::io::{self, Write};
use std::mem::MaybeUninit;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream, UdpSocket};
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::Command;
use std::time::{Duration, Instant};

use seafoam_os::{
    Alarm, Datagrams, Inbox, LocalListener, Signal, TIMER_DELAY, boot_time, check_private,
    choose_port_at_connect, create_private_folder, forks, is_exhausted, is_port_in_use,
    is_truncated, multicast_bind_ip, prefer_public_source, prepare_listener, prepare_multicast,
    prepare_udp, replace_file, report_refusal_at_once, sync_folder, usual_stack_bytes,
    write_to_stderr,
};
use socket2::{Domain, Protocol, Socket, Type};

/// More than any of these operations takes on a busy machine.
const LONG: Duration = Duration::from_secs(20);

#[test]
fn the_kernel_of_linux_fills_a_whole_buffer_with_random_bytes() {
    let mut bytes = vec![0; 1 << 16];
    let filled = seafoam_os::fill_random(&mut bytes);
    assert_eq!(filled, cfg!(target_os = "linux"));
    assert_eq!(bytes.chunks(32).all(|part| part != [0; 32]), filled);
}

/// A folder that is removed at the end of the test.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("seafoam-os-{name}-{}", std::process::id()));
        create_private_folder(&path).expect("a new folder");
        Self(path)
    }

    fn file(&self, name: &str, text: &str) -> PathBuf {
        let path = self.0.join(name);
        fs::write(&path, text).expect("a new file");
        path
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn loopback(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

fn port_of(socket: &Socket) -> u16 {
    socket.local_addr().unwrap().as_socket().unwrap().port()
}

fn udp() -> Socket {
    Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP)).unwrap()
}

fn tcp() -> Socket {
    Socket::new(Domain::IPV4, Type::STREAM, Some(Protocol::TCP)).unwrap()
}

#[test]
fn the_clock_advances_as_fast_as_time() {
    let (before, first) = (Instant::now(), boot_time());
    std::thread::sleep(Duration::from_millis(50));
    let (second, after) = (boot_time(), Instant::now());
    let passed = second.checked_sub(first).expect("it never goes back");
    assert!(passed >= Duration::from_millis(45), "{passed:?}");
    assert!(passed <= (after - before).mul_f64(1.1), "{passed:?}");
}

#[test]
fn an_idle_timer_is_not_later_than_its_usual_delay() {
    let wait = Duration::from_millis(5);
    let in_time = || {
        let begun = Instant::now();
        std::thread::sleep(wait);
        begun.elapsed() <= wait + TIMER_DELAY
    };
    assert!((0..1000).any(|_| in_time())); // other processes delay some of them
}

#[test]
fn a_thread_can_have_the_usual_stack() {
    let bytes = usual_stack_bytes();
    assert!(bytes >= 2 << 20, "{bytes}");
    let thread = std::thread::Builder::new().stack_size(bytes).spawn(|| 7).expect("a thread");
    assert_eq!(thread.join().unwrap(), 7);
}

#[test]
fn a_process_that_was_not_forked_counts_no_forks() {
    assert_eq!((forks(), forks()), (0, 0));
}

#[test]
fn text_for_standard_error_arrives_there() {
    const CHILD: &str = "SEAFOAM_OS_TEST_CHILD";
    const TEXT: &str = "a line of the child\n";
    if std::env::var_os(CHILD).is_some() {
        return write_to_stderr(TEXT.as_bytes()).unwrap();
    }
    let mut child = Command::new(std::env::current_exe().unwrap());
    child.args(["--exact", "functions::text_for_standard_error_arrives_there"]).env(CHILD, "1");
    let output = child.output().expect("it starts");
    assert!(String::from_utf8_lossy(&output.stderr).contains(TEXT), "{output:?}");
}

/// Returns whether the descriptor is readable within the time limit.
#[cfg(unix)]
fn is_readable(signal: &Signal, timeout: Duration) -> bool {
    let mut entry = libc::pollfd { fd: signal.descriptor(), events: libc::POLLIN, revents: 0 };
    let millis = timeout.as_millis().try_into().unwrap();
    // SAFETY: `entry` is a local variable, and the signal is open.
    let found = unsafe { libc::poll(&raw mut entry, 1, millis) };
    assert!(found >= 0, "{}", io::Error::last_os_error());
    found == 1
}

/// Returns whether the descriptor is readable within the time limit.
#[cfg(windows)]
fn is_readable(signal: &Signal, timeout: Duration) -> bool {
    use windows_sys::Win32::Networking::WinSock::{POLLRDNORM, WSAPOLLFD, WSAPoll};
    let fd = signal.descriptor().try_into().unwrap();
    let mut entry = WSAPOLLFD { fd, events: POLLRDNORM, revents: 0 };
    let millis = timeout.as_millis().try_into().unwrap();
    // SAFETY: `entry` is a local variable, and the signal is open.
    let found = unsafe { WSAPoll(&raw mut entry, 1, millis) };
    assert!(found >= 0, "{}", io::Error::last_os_error());
    found == 1
}

#[test]
fn a_signal_is_readable_from_raise_to_clear() {
    let signal = Signal::new().expect("a descriptor");
    signal.clear(); // does not wait
    assert!(!is_readable(&signal, Duration::ZERO));
    // More often than the buffer of a socket has room for.
    for _ in 0..100_000 {
        signal.raise();
    }
    assert!(is_readable(&signal, LONG));
    assert!(is_readable(&signal, LONG), "waiting does not clear it");
    signal.clear();
    assert!(!is_readable(&signal, Duration::from_millis(20)));
    std::thread::scope(|scope| {
        scope.spawn(|| signal.raise());
        assert!(is_readable(&signal, LONG));
    });
}

#[test]
fn private_folders_are_created_with_their_parents() {
    let folder = Folder::new("private");
    let inner = folder.0.join("a").join("b");
    create_private_folder(&inner).expect("it and its parent are created");
    create_private_folder(&inner).expect("it exists");
    assert!(inner.is_dir());
    let file = folder.file("file", "");
    assert!(create_private_folder(&file).is_err(), "a file has the name");
    assert!(create_private_folder(&file.join("c")).is_err(), "the parent is a file");
    #[cfg(unix)]
    for path in [inner.parent().unwrap(), &inner] {
        use std::os::unix::fs::PermissionsExt;
        assert_eq!(fs::metadata(path).unwrap().permissions().mode() & 0o777, 0o700);
    }
}

/// Creates a file with an access control list, in the form that Windows uses for text.
#[cfg(windows)]
fn file_with_rights(path: &Path, rights: &str) -> File {
    use std::os::windows::ffi::OsStrExt;
    use std::os::windows::io::FromRawHandle;
    use std::ptr::null_mut;

    use windows_sys::Win32::Foundation::{GENERIC_READ, GENERIC_WRITE, INVALID_HANDLE_VALUE};
    use windows_sys::Win32::Security::Authorization::ConvertStringSecurityDescriptorToSecurityDescriptorW;
    use windows_sys::Win32::Security::SECURITY_ATTRIBUTES;
    use windows_sys::Win32::Storage::FileSystem::{CREATE_ALWAYS, CreateFileW};

    let rights: Vec<u16> = rights.encode_utf16().chain([0]).collect();
    let path: Vec<u16> = path.as_os_str().encode_wide().chain([0]).collect();
    let mut attributes = SECURITY_ATTRIBUTES {
        nLength: size_of::<SECURITY_ATTRIBUTES>() as u32,
        lpSecurityDescriptor: null_mut(),
        bInheritHandle: 0,
    };
    // SAFETY: the texts end with NUL, and the descriptor is never freed.
    unsafe {
        let descriptor = &raw mut attributes.lpSecurityDescriptor;
        let converted = ConvertStringSecurityDescriptorToSecurityDescriptorW(
            rights.as_ptr(),
            1,
            descriptor,
            null_mut(),
        );
        assert_ne!(converted, 0, "{}", io::Error::last_os_error());
        let access = GENERIC_READ | GENERIC_WRITE;
        let handle =
            CreateFileW(path.as_ptr(), access, 0, &attributes, CREATE_ALWAYS, 0, null_mut());
        assert_ne!(handle, INVALID_HANDLE_VALUE, "{}", io::Error::last_os_error());
        File::from_raw_handle(handle)
    }
}

/// Creates two files: one for the current user, and one that everyone may read.
fn private_and_public(folder: &Folder) -> (File, File) {
    let (private, public) = (folder.0.join("private"), folder.0.join("public"));
    #[cfg(unix)]
    let create = |path: &Path, mode: u32| {
        use std::os::unix::fs::PermissionsExt;
        let file = File::create(path).unwrap();
        file.set_permissions(fs::Permissions::from_mode(mode)).unwrap();
        file
    };
    #[cfg(unix)]
    return (create(&private, 0o600), create(&public, 0o644));
    #[cfg(windows)]
    (
        file_with_rights(&private, "D:P(A;;FA;;;OW)(A;;FA;;;SY)"),
        file_with_rights(&public, "D:P(A;;FA;;;OW)(A;;FR;;;WD)"),
    )
}

#[test]
fn only_private_files_pass_the_check() {
    let folder = Folder::new("rights");
    let (private, public) = private_and_public(&folder);
    assert_eq!(check_private(&private), Ok(()));
    let error = check_private(&public).expect_err("everyone may read it");
    assert!(error.contains(if cfg!(windows) { "Everyone" } else { "0644" }), "{error}");
}

#[test]
fn a_file_replaces_another_one() {
    let folder = Folder::new("replace");
    let (old, new) = (folder.file("file", "old"), folder.file("file.new", "new"));
    replace_file(&new, &old).expect("it is renamed");
    sync_folder(&folder.0).expect("it is synced");
    assert_eq!(fs::read_to_string(&old).unwrap(), "new");
    assert!(!new.exists());
    let error = replace_file(&new, &old).expect_err("it is gone");
    assert_eq!(error.kind(), io::ErrorKind::NotFound);
    assert_eq!(fs::read_to_string(&old).unwrap(), "new");
}

#[test]
fn a_file_with_a_long_path_is_replaced() {
    let folder = Folder::new("long");
    let inner =
        ["a", "b", "c"].iter().fold(folder.0.clone(), |path, name| path.join(name.repeat(120)));
    create_private_folder(&inner).expect("a folder");
    let (old, new) = (inner.join("file"), inner.join("file.new"));
    fs::write(&new, "new").unwrap();
    replace_file(&new, &old).expect("it is renamed");
    assert_eq!(fs::read_to_string(&old).unwrap(), "new");
}

#[test]
fn a_file_that_another_program_reads_is_replaced() {
    let folder = Folder::new("held");
    let (old, new) = (folder.file("file", "old"), folder.file("file.new", "new"));
    let mut options = File::options();
    options.read(true);
    #[cfg(windows)]
    std::os::windows::fs::OpenOptionsExt::share_mode(&mut options, 1); // FILE_SHARE_READ
    let reader = options.open(&old).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(move || {
            std::thread::sleep(Duration::from_millis(100));
            drop(reader);
        });
        replace_file(&new, &old).expect("it waits for the other program");
    });
    assert_eq!(fs::read_to_string(&old).unwrap(), "new");
}

/// Some file systems, such as `/proc`, return `EINVAL` when a folder is synced.
#[cfg(target_os = "linux")]
#[test]
fn a_folder_that_cannot_be_synced_is_not_an_error() {
    sync_folder(Path::new("/proc")).expect("it counts as synced");
    assert!(sync_folder(Path::new("/proc/nowhere")).is_err());
}

#[test]
fn a_udp_socket_has_its_port_alone() {
    let first = udp();
    prepare_udp(&first).unwrap();
    first.bind(&loopback(0).into()).unwrap();
    let second = udp();
    second.set_reuse_address(true).unwrap();
    let error = second.bind(&loopback(port_of(&first)).into()).expect_err("the port is in use");
    assert!(is_port_in_use(&error), "{error}");
}

#[test]
fn a_datagram_to_a_closed_port_causes_no_error() {
    let socket = udp();
    prepare_udp(&socket).unwrap();
    socket.bind(&loopback(0).into()).unwrap();
    socket.set_read_timeout(Some(LONG)).unwrap();
    let closed = UdpSocket::bind(loopback(0)).unwrap().local_addr().unwrap();
    for _ in 0..3 {
        socket.send_to(b"lost", &closed.into()).unwrap();
    }
    std::thread::sleep(Duration::from_millis(20)); // the system may report it late
    let sender = UdpSocket::bind(loopback(0)).unwrap();
    sender.send_to(b"hello", loopback(port_of(&socket))).unwrap();
    let mut buffer = [MaybeUninit::uninit(); 9];
    assert_eq!(socket.recv(&mut buffer).expect("the next datagram"), 5);
}

#[test]
fn a_long_datagram_is_recognised() {
    let receiver = UdpSocket::bind(loopback(0)).unwrap();
    receiver.set_read_timeout(Some(LONG)).unwrap();
    let sender = UdpSocket::bind(loopback(0)).unwrap();
    sender.send_to(&[7; 100], receiver.local_addr().unwrap()).unwrap();
    let mut buffer = [0; 10];
    match receiver.recv_from(&mut buffer) {
        Ok((length, _)) => assert_eq!(length, buffer.len()),
        Err(error) => assert!(is_truncated(&error), "{error}"),
    }
    assert!(!is_truncated(&io::ErrorKind::WouldBlock.into()));
}

#[test]
fn a_listener_takes_the_port_of_an_earlier_one_at_once() {
    let listen = |port: u16| {
        let socket = tcp();
        prepare_listener(&socket).unwrap();
        socket.bind(&loopback(port).into()).expect("the port is free");
        socket.listen(1).unwrap();
        TcpListener::from(socket)
    };
    let first = listen(0);
    let address = first.local_addr().unwrap();
    let mut client = TcpStream::connect(address).unwrap();
    let (server, _) = first.accept().unwrap();
    // The side that closes first keeps the port in the state TIME_WAIT.
    drop((server, first));
    let _ = client.write(&[1]);
    drop(client);
    drop(listen(address.port()));
}

#[test]
#[cfg(unix)]
fn a_listener_on_loopback_cannot_take_the_port_of_one_on_all_addresses() {
    let other = TcpListener::bind("0.0.0.0:0").unwrap();
    let (socket, address) = (tcp(), loopback(other.local_addr().unwrap().port()));
    prepare_listener(&socket).unwrap();
    let bound = seafoam_os::check_wildcard(address).and_then(|()| socket.bind(&address.into()));
    assert_eq!(bound.unwrap_err().kind(), io::ErrorKind::AddrInUse);
}

#[test]
fn a_socket_for_multicast_can_send_to_its_group() {
    let (group, socket) = (Ipv4Addr::new(239, 255, 77, 1), udp());
    prepare_multicast(&socket).unwrap();
    socket.bind(&SocketAddr::from((multicast_bind_ip(group), 0)).into()).unwrap();
    socket.set_multicast_if_v4(&Ipv4Addr::LOCALHOST).unwrap();
    socket.send_to(&[1], &SocketAddr::from((group, port_of(&socket))).into()).unwrap();
}

#[test]
fn sockets_for_multicast_share_a_port() {
    let group = Ipv4Addr::new(239, 255, 77, 1);
    let bind = |port: u16| {
        let socket = udp();
        prepare_multicast(&socket).unwrap();
        socket.bind(&SocketAddr::new(IpAddr::V4(multicast_bind_ip(group)), port).into()).unwrap();
        socket
    };
    let first = bind(0);
    assert_eq!(port_of(&bind(port_of(&first))), port_of(&first));
}

#[test]
fn a_connection_can_choose_its_port_late() {
    let listener = TcpListener::bind(loopback(0)).unwrap();
    let socket = tcp();
    let chosen = choose_port_at_connect(&socket); // older systems do not have the option
    socket.bind(&loopback(0).into()).unwrap();
    if cfg!(target_os = "linux") && chosen.is_ok() {
        assert_eq!(port_of(&socket), 0);
    }
    socket.connect(&listener.local_addr().unwrap().into()).expect("it connects");
    assert_ne!(port_of(&socket), 0);
}

#[test]
fn a_refused_connection_is_reported_at_once() {
    let closed = TcpListener::bind(loopback(0)).unwrap().local_addr().unwrap();
    let socket = tcp();
    let supported = report_refusal_at_once(&socket); // older systems do not have the option
    let begun = Instant::now();
    let error = socket.connect(&closed.into()).expect_err("the port is closed");
    assert_eq!(error.kind(), io::ErrorKind::ConnectionRefused);
    assert!(
        supported.is_err() || begun.elapsed() < Duration::from_secs(1),
        "{:?}",
        begun.elapsed()
    );
}

#[test]
fn a_stable_source_address_can_be_preferred() {
    match Socket::new(Domain::IPV6, Type::DGRAM, Some(Protocol::UDP)) {
        Ok(socket) => prefer_public_source(&socket).expect("the option exists"),
        #[cfg(unix)]
        Err(error) => crate::net_support::skip(&format!("this machine has no IPv6: {error}")),
        #[cfg(not(unix))]
        Err(error) => panic!("Windows always has IPv6 sockets: {error}"),
    }
}

#[test]
fn other_errors_are_not_those_of_a_full_system() {
    #[cfg(unix)]
    let full = [libc::EMFILE, libc::ENFILE, libc::ENOBUFS, libc::ENOMEM];
    #[cfg(windows)]
    let full = [10_024, 10_055]; // WSAEMFILE, WSAENOBUFS
    assert!(full.into_iter().all(|code| is_exhausted(&io::Error::from_raw_os_error(code))));
    let error = TcpListener::bind("192.0.2.1:0").expect_err("no address of this machine");
    assert!(!is_exhausted(&error) && !is_port_in_use(&error), "{error}");
}

#[cfg(unix)]
#[test]
fn a_local_socket_has_its_file_alone() {
    use std::os::unix::fs::PermissionsExt;
    use std::os::unix::net::{UnixListener, UnixStream};

    let runtime = tokio::runtime::Builder::new_current_thread().enable_io().build().unwrap();
    let _entered = runtime.enter();
    let folder = Folder::new("local");
    let path = folder.0.join("socket");
    let first = LocalListener::bind(&path).expect("the file is new");
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    let in_use = LocalListener::bind(&path).expect_err("it has a listener");
    assert_eq!(in_use.kind(), io::ErrorKind::AddrInUse);
    let _client = UnixStream::connect(&path).unwrap();
    runtime.block_on(first.accept()).expect("a connection");
    drop(first);
    assert!(!path.exists());

    drop(UnixListener::bind(&path).unwrap()); // leaves its file, as a process that was killed does
    drop(LocalListener::bind(&path).expect("the file is replaced"));
    let file = folder.file("file", "text");
    let no_socket = LocalListener::bind(&file).expect_err("it is not a socket");
    assert_eq!(no_socket.kind(), io::ErrorKind::AddrInUse);
    assert_eq!(fs::read_to_string(file).unwrap(), "text");
}

#[cfg(windows)]
#[test]
fn there_are_no_local_sockets() {
    let error = LocalListener::bind(Path::new("socket")).expect_err("they are not supported");
    assert_eq!(error.kind(), io::ErrorKind::Unsupported);
}

#[cfg(unix)]
mod threads {
    use std::mem::MaybeUninit;
    use std::ptr::null;

    #[test]
    fn a_thread_that_leaves_signals_blocks_all_but_its_own() {
        let blocked = |signal: i32| {
            let mut mask = MaybeUninit::uninit();
            // SAFETY: the call without a new set writes the current one.
            unsafe {
                libc::pthread_sigmask(libc::SIG_BLOCK, null(), mask.as_mut_ptr());
                libc::sigismember(mask.as_ptr(), signal) == 1
            }
        };
        let thread = std::thread::spawn(move || {
            let before = blocked(libc::SIGUSR1);
            seafoam_os::leave_signals();
            (before, blocked(libc::SIGUSR1), blocked(libc::SIGINT), blocked(libc::SIGSEGV))
        });
        assert_eq!(thread.join().unwrap(), (false, true, true, false));
        assert!(!blocked(libc::SIGUSR1), "other threads receive them");
    }

    /// If the constants of the system are wrong, the thread is cancelled, which ends the process.
    #[test]
    fn a_cancelled_thread_continues_until_the_guard_is_dropped() {
        let thread = std::thread::spawn(|| {
            let outer = seafoam_os::postpone_cancellation();
            drop(seafoam_os::postpone_cancellation()); // restores the state of the outer one
            // SAFETY: the thread runs, and `usleep` is a cancellation point without arguments that
            // could be wrong.
            unsafe {
                libc::pthread_cancel(libc::pthread_self());
                libc::usleep(1000);
            }
            std::mem::forget(outer); // the thread ends before it can be cancelled
            7
        });
        assert_eq!(thread.join().unwrap(), 7);
    }
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

#[test]
fn an_alarm_goes_off_once_at_the_last_time_that_was_set() {
    const DELAY: Duration = Duration::from_millis(40);
    runtime().block_on(async {
        let mut alarm = Alarm::new().unwrap();
        for earlier in [None, Some(Duration::ZERO), Some(DELAY / 4), Some(LONG)] {
            alarm.set(earlier);
            let begun = Instant::now();
            alarm.set(Some(DELAY));
            poll_fn(|context| alarm.poll(context)).await;
            assert!(begun.elapsed() >= DELAY, "{:?} after {earlier:?}", begun.elapsed());
            assert!(begun.elapsed() < LONG, "{:?} after {earlier:?}", begun.elapsed());
            let again = poll_fn(|context| alarm.poll(context));
            assert!(tokio::time::timeout(DELAY * 2, again).await.is_err(), "it went off twice");
        }
        alarm.set(Some(DELAY));
        alarm.set(None);
        let off = poll_fn(|context| alarm.poll(context));
        assert!(tokio::time::timeout(DELAY * 2, off).await.is_err(), "it was turned off");
    });
}

#[test]
fn datagrams_wake_the_task_that_waits_for_them() {
    let bound = || {
        let socket = udp();
        socket.set_nonblocking(true).unwrap();
        socket.bind(&loopback(0).into()).unwrap();
        Datagrams::new(socket.into()).unwrap()
    };
    runtime().block_on(async {
        let (sender, receiver) = (bound(), bound());
        sender.ready().await;
        let mut inbox = Inbox::new(8);
        let none = receiver.receive(&mut inbox).unwrap_err();
        assert_eq!(none.kind(), io::ErrorKind::WouldBlock);
        for count in [1, 1, 3, 4, 5, 20_u8] {
            let mut arrived = pin!(poll_fn(|context| receiver.poll_arrived(context)));
            let at_once = tokio::time::timeout(Duration::ZERO, arrived.as_mut()).await;
            assert!(at_once.is_err(), "nothing was sent");
            let (to, from) = (receiver.local_addr().unwrap(), sender.local_addr().unwrap());
            for number in 0..count {
                sender.try_send_to(&[number, count], to).unwrap();
            }
            tokio::time::timeout(LONG, arrived).await.expect("the datagrams");
            let mut received = Vec::new();
            while receiver.receive(&mut inbox).is_ok() {
                received.extend(inbox.datagrams().map(|(bytes, from)| (bytes.to_vec(), from)));
            }
            assert_eq!(inbox.datagrams().count(), 0, "after an error");
            let sent: Vec<_> = (0..count).map(|number| (vec![number, count], from)).collect();
            assert_eq!(received, sent);
        }
    });
}

//! Windows.

use std::ffi::c_void;
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr, UdpSocket};
use std::os::windows::ffi::OsStrExt;
use std::os::windows::io::{AsRawHandle, AsRawSocket};
use std::path::{Component, Path, Prefix};
use std::process::Command;
use std::ptr::null_mut;
use std::sync::OnceLock;
use std::task::{Context, Poll};
use std::time::{Duration, Instant};

use socket2::{Domain, Protocol, Socket, Type};
use windows_sys::Win32::Foundation::{
    ERROR_ACCESS_DENIED, ERROR_LOCK_VIOLATION, ERROR_SHARING_VIOLATION, ERROR_SUCCESS, GENERIC_ALL,
    GENERIC_READ, GENERIC_WRITE, LocalFree,
};
use windows_sys::Win32::Networking::WinSock;
use windows_sys::Win32::Security::Authorization::{
    ConvertSidToStringSidW, ConvertStringSecurityDescriptorToSecurityDescriptorW, GetSecurityInfo,
    SDDL_REVISION_1, SE_FILE_OBJECT,
};
use windows_sys::Win32::Security::{
    ACCESS_ALLOWED_ACE, ACL, DACL_SECURITY_INFORMATION, GetAce, INHERIT_ONLY_ACE,
    PSECURITY_DESCRIPTOR, PSID, SECURITY_ATTRIBUTES,
};
use windows_sys::Win32::Storage::FileSystem::{
    CreateDirectoryW, FILE_APPEND_DATA, FILE_READ_DATA, FILE_WRITE_DATA, MOVEFILE_REPLACE_EXISTING,
    MOVEFILE_WRITE_THROUGH, MoveFileExW, WRITE_DAC, WRITE_OWNER,
};
use windows_sys::Win32::System::SystemServices::{
    ACCESS_ALLOWED_ACE_TYPE, ACCESS_ALLOWED_CALLBACK_ACE_TYPE,
};

use crate::Inbox;
pub(crate) use crate::sleep::Alarm;

// ring calls this function through getrandom 0.2, which expects `-lbcrypt`. This declaration puts the import
// into the static library, so that applications link without that flag.
#[cfg(all(target_env = "gnu", target_arch = "x86_64"))]
#[link(name = "bcrypt", kind = "raw-dylib")]
unsafe extern "system" {
    #[expect(dead_code, reason = "only the import is needed")]
    fn BCryptGenRandom(algorithm: *mut c_void, buffer: *mut u8, length: u32, flags: u32) -> i32;
}

pub(crate) const NO_SIGPIPE: i32 = 0;

/// The clock that ends waits advances every 15.6 ms. Tokio's timers add 1 ms.
///
/// `timeBeginPeriod` could change this, but for the whole process, which belongs to the program.
pub(crate) const TIMER_DELAY: Duration = Duration::from_millis(18);

/// `Instant` is the performance counter here. It includes suspension and is never adjusted.
pub(crate) fn boot_time() -> Duration {
    static FIRST: OnceLock<Instant> = OnceLock::new();
    FIRST.get_or_init(Instant::now).elapsed()
}

pub(crate) fn stack_limit() -> Option<usize> {
    None
}

pub(crate) fn descriptor_limit() -> Option<usize> {
    None
}

pub(crate) fn open_at_once(path: &Path) -> io::Result<File> {
    File::open(path)
}

pub(crate) fn is_pipe(_: &std::fs::Metadata) -> bool {
    false
}

pub(crate) fn host_name() -> Option<String> {
    std::env::var("COMPUTERNAME").ok()
}

pub(crate) fn user_name() -> Option<String> {
    std::env::var("USERNAME").ok()
}

#[derive(Clone, Copy)]
pub(crate) struct SignalSet;

pub(crate) fn set_signal_mask(_: &SignalSet) {}

pub(crate) fn block_signals() -> SignalSet {
    SignalSet
}

#[derive(Debug)]
pub(crate) struct CancellationGuard;

impl CancellationGuard {
    pub(crate) fn new() -> Self {
        Self
    }
}

pub(crate) fn write_to_stderr(text: &[u8]) -> io::Result<()> {
    io::stderr().write_all(text)
}

pub(crate) fn forks() -> u32 {
    0
}

pub(crate) fn start_group(_: &mut Command) {}

pub(crate) fn end_group(_: u32, _: bool) -> bool {
    false
}

pub(crate) fn wait_until_unread() {
    loop {
        std::thread::park();
    }
}

/// Any file or socket.
pub trait Descriptor {}

impl<T> Descriptor for T {}

#[derive(Debug)]
pub(crate) struct Inherited;

impl Inherited {
    pub(crate) fn new(_: &impl Descriptor) -> Self {
        Self
    }
}

#[derive(Debug)]
pub(crate) struct Signal {
    socket: Socket,
    descriptor: i32,
}

impl Signal {
    pub(crate) fn new() -> io::Result<Self> {
        let socket = Socket::new(Domain::IPV4, Type::DGRAM, Some(Protocol::UDP))?;
        set_option(&socket, WinSock::SO_EXCLUSIVEADDRUSE)?;
        socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())?;
        socket.connect(&socket.local_addr()?)?; // from now on, it receives only its own datagrams
        socket.set_nonblocking(true)?;
        // Handles have at most 32 significant bits ("Interprocess Communication Between 32-bit and
        // 64-bit Applications" in Microsoft's documentation).
        let descriptor = i32::try_from(socket.as_raw_socket()).map_err(io::Error::other)?;
        Ok(Self { socket, descriptor })
    }

    pub(crate) fn raise(&self) {
        let _ = self.socket.send(&[1]); // fails only if the buffer is full of earlier datagrams
    }

    pub(crate) fn clear(&self) {
        while (&self.socket).read(&mut [0; 8]).is_ok() {}
    }

    pub(crate) fn descriptor(&self) -> i32 {
        self.descriptor
    }
}

pub(crate) fn create_private_folder(path: &Path) -> io::Result<()> {
    if path.is_dir() || path.as_os_str().is_empty() {
        return Ok(());
    }
    if let Some(parent) = path.parent() {
        create_private_folder(parent)?;
    }
    match create_folder(path) {
        Err(_) if path.is_dir() => Ok(()), // another process created it meanwhile
        outcome => outcome,
    }
}

/// Creates one directory that only its owner, the system and administrators can access.
fn create_folder(path: &Path) -> io::Result<()> {
    /// Full access for the owner, the system and administrators, also to new files in the folder.
    /// Nothing is inherited from the parent (P). CPython uses the same text for `os.mkdir` with mode
    /// 0700.
    const RIGHTS: &str = "D:P(A;OICI;FA;;;OW)(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)";
    let descriptor = descriptor_of(RIGHTS)?;
    let attributes = SECURITY_ATTRIBUTES {
        nLength: size_of::<SECURITY_ATTRIBUTES>() as u32,
        lpSecurityDescriptor: descriptor.0,
        bInheritHandle: 0,
    };
    let path = wide(path)?;
    // SAFETY: the path ends with NUL, and the descriptor is valid until the end of this function.
    let created = unsafe { CreateDirectoryW(path.as_ptr(), &raw const attributes) };
    if created != 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Parses a security descriptor in its text form.
fn descriptor_of(rights: &str) -> io::Result<LocalMemory> {
    let rights: Vec<u16> = rights.encode_utf16().chain([0]).collect();
    let mut descriptor = LocalMemory(null_mut());
    // SAFETY: the text ends with NUL, and the result is a local variable.
    let converted = unsafe {
        ConvertStringSecurityDescriptorToSecurityDescriptorW(
            rights.as_ptr(),
            SDDL_REVISION_1,
            &raw mut descriptor.0,
            null_mut(),
        )
    };
    if converted != 0 { Ok(descriptor) } else { Err(io::Error::last_os_error()) }
}

/// Memory that a function of Windows has allocated.
struct LocalMemory(PSECURITY_DESCRIPTOR);

impl Drop for LocalMemory {
    fn drop(&mut self) {
        // SAFETY: the pointer is NULL, or came from a function whose result must be freed this way.
        unsafe { LocalFree(self.0) };
    }
}

/// Converts a path for functions of Windows, which accept long paths only with the prefix `\\?\`.
fn wide(path: &Path) -> io::Result<Vec<u16>> {
    /// Longest path that `CreateDirectoryW` accepts without the prefix.
    const SHORT: usize = 247;
    let mut text: Vec<u16> = path.as_os_str().encode_wide().collect();
    if text.contains(&0) {
        return Err(io::Error::new(io::ErrorKind::InvalidInput, "the path contains NUL"));
    }
    if text.len() > SHORT {
        let absolute = std::path::absolute(path)?;
        text = absolute.as_os_str().encode_wide().collect();
        if let Some(Component::Prefix(prefix)) = absolute.components().next() {
            match prefix.kind() {
                Prefix::Disk(_) => drop(text.splice(..0, r"\\?\".encode_utf16())),
                Prefix::UNC(..) => drop(text.splice(..1, r"\\?\UNC".encode_utf16())),
                Prefix::Verbatim(_)
                | Prefix::VerbatimUNC(..)
                | Prefix::VerbatimDisk(_)
                | Prefix::DeviceNS(_) => {}
            }
        }
    }
    text.push(0);
    Ok(text)
}

pub(crate) fn check_private(file: &File) -> Result<(), String> {
    let mut list: *mut ACL = null_mut();
    let mut descriptor = LocalMemory(null_mut());
    // SAFETY: the file is open, and the results are local variables. Those that are not needed can
    // be NULL.
    let code = unsafe {
        GetSecurityInfo(
            file.as_raw_handle(),
            SE_FILE_OBJECT,
            DACL_SECURITY_INFORMATION,
            null_mut(),
            null_mut(),
            &raw mut list,
            null_mut(),
            &raw mut descriptor.0,
        )
    };
    if code != ERROR_SUCCESS {
        let error = io::Error::from_raw_os_error(code.cast_signed());
        return Err(format!("the system does not report who may read it: {error}"));
    }
    // SAFETY: the list is part of the descriptor, which is valid until the end of this function.
    let group = match unsafe { list.as_ref() } {
        Some(list) => group_with_access(list),
        None => Some("Everyone"), // a file without a list
    };
    match group {
        None => Ok(()),
        Some(group) => Err(format!(
            "the group {group:?} may read or change it: allow access only to the user that runs this program, \
             for example with icacls FILE /inheritance:r /grant:r USER:R"
        )),
    }
}

/// Returns a group with access to a file to which every user of the machine or of its domain
/// belongs.
fn group_with_access(list: &ACL) -> Option<&'static str> {
    const ACCESS: u32 = FILE_READ_DATA
        | FILE_WRITE_DATA
        | FILE_APPEND_DATA
        | WRITE_DAC
        | WRITE_OWNER
        | GENERIC_READ
        | GENERIC_WRITE
        | GENERIC_ALL;
    (0..u32::from(list.AceCount)).find_map(|index| {
        let mut entry: *mut c_void = null_mut();
        // SAFETY: the list is valid, and `entry` is a local variable.
        if unsafe { GetAce(list, index, &raw mut entry) } == 0 {
            return None;
        }
        let entry: *const ACCESS_ALLOWED_ACE = entry.cast();
        // SAFETY: entries of every type begin with these fields.
        let (header, mask) = unsafe { ((*entry).Header, (*entry).Mask) };
        let allows = [ACCESS_ALLOWED_ACE_TYPE, ACCESS_ALLOWED_CALLBACK_ACE_TYPE];
        if !allows.contains(&u32::from(header.AceType))
            || u32::from(header.AceFlags) & INHERIT_ONLY_ACE != 0
            || mask & ACCESS == 0
        {
            return None;
        }
        // SAFETY: entries of these two types have a SID at this place.
        let sid = unsafe { (&raw const (*entry).SidStart).cast_mut().cast() };
        // SAFETY: the SID is valid as long as the list.
        name_of_group(&unsafe { text_of(sid) }?)
    })
}

/// Returns the text form of a SID.
///
/// # Safety
/// `sid` is valid.
unsafe fn text_of(sid: PSID) -> Option<String> {
    let mut text: *mut u16 = null_mut();
    // SAFETY: the caller's contract, and the result is a local variable.
    if unsafe { ConvertSidToStringSidW(sid, &raw mut text) } == 0 {
        return None;
    }
    let _memory = LocalMemory(text.cast());
    let mut units = Vec::new();
    // SAFETY: the text ends with NUL.
    while let unit @ 1.. = unsafe { *text.add(units.len()) } {
        units.push(unit);
    }
    Some(String::from_utf16_lossy(&units))
}

/// Returns the English name of a group to which every user of the machine or of its domain belongs.
fn name_of_group(sid: &str) -> Option<&'static str> {
    Some(match sid {
        "S-1-1-0" => "Everyone",
        "S-1-5-2" => "NETWORK",
        "S-1-5-4" => "INTERACTIVE",
        "S-1-5-7" => "ANONYMOUS LOGON",
        "S-1-5-11" => "Authenticated Users",
        "S-1-5-32-545" => "Users",
        "S-1-5-32-546" => "Guests",
        _ if sid.starts_with("S-1-5-21-") && sid.ends_with("-513") => "Domain Users",
        _ => return None,
    })
}

/// `MOVEFILE_WRITE_THROUGH` makes the function return only when the new name is on disk.
pub(crate) fn replace_file(from: &Path, to: &Path) -> io::Result<()> {
    const LONGEST_PAUSE: Duration = Duration::from_millis(512); // about 1 s in total
    let (from, to) = (wide(from)?, wide(to)?);
    let flags = MOVEFILE_REPLACE_EXISTING | MOVEFILE_WRITE_THROUGH;
    let mut pause = Duration::from_millis(1);
    loop {
        // SAFETY: both paths end with NUL.
        if unsafe { MoveFileExW(from.as_ptr(), to.as_ptr(), flags) } != 0 {
            return Ok(());
        }
        let error = io::Error::last_os_error();
        if !is_held(&error) || pause > LONGEST_PAUSE {
            return Err(error);
        }
        std::thread::sleep(pause);
        pause *= 2;
    }
}

/// Returns whether another program may have the file open. Missing rights cause the same error.
fn is_held(error: &io::Error) -> bool {
    let codes = [ERROR_ACCESS_DENIED, ERROR_SHARING_VIOLATION, ERROR_LOCK_VIOLATION];
    error.raw_os_error().is_some_and(|code| codes.contains(&code.cast_unsigned()))
}

#[allow(clippy::unnecessary_wraps, reason = "the function can fail on Unix")]
pub(crate) fn sync_folder(_: &Path) -> io::Result<()> {
    Ok(())
}

pub(crate) fn prepare_udp(socket: &Socket) -> io::Result<()> {
    set_option(socket, WinSock::SO_EXCLUSIVEADDRUSE)?;
    // By default, the next receive fails with WSAECONNRESET after a datagram to a closed port, and
    // with WSAENETRESET after one whose time to live has expired. Without these settings, the errors
    // are logged and receiving continues.
    let _ = control(socket, WinSock::SIO_UDP_CONNRESET, &0_u32);
    let _ = control(socket, WinSock::SIO_UDP_NETRESET, &0_u32);
    Ok(())
}

/// Sets nothing: `SO_REUSEADDR` would let another process take the port, and with
/// `SO_EXCLUSIVEADDRUSE` a restarted process would have to wait for the end of old connections.
#[allow(clippy::unnecessary_wraps, reason = "the function can fail on Unix")]
pub(crate) fn prepare_listener(_: &Socket) -> io::Result<()> {
    Ok(())
}

pub(crate) fn prepare_multicast(socket: &Socket) -> io::Result<()> {
    socket.set_reuse_address(true)
}

pub(crate) fn choose_port_at_connect(socket: &Socket) -> io::Result<()> {
    set_option(socket, WinSock::SO_REUSE_UNICASTPORT)
}

pub(crate) fn report_refusal_at_once(socket: &Socket) -> io::Result<()> {
    let once = WinSock::TCP_INITIAL_RTO_PARAMETERS {
        Rtt: u16::MAX, // TCP_INITIAL_RTO_UNSPECIFIED_RTT, which keeps the default
        // The constant is a byte in `mstcpip.h`.
        MaxSynRetransmissions: WinSock::TCP_INITIAL_RTO_NO_SYN_RETRANSMISSIONS as u8,
    };
    control(socket, WinSock::SIO_TCP_INITIAL_RTO, &once)
}

#[allow(clippy::unnecessary_wraps, reason = "the function can fail on Unix")]
pub(crate) fn prefer_public_source(_: &Socket) -> io::Result<()> {
    Ok(())
}

/// Switches an option of a socket on.
fn set_option(socket: &Socket, option: i32) -> io::Result<()> {
    let (socket, yes) = (socket.as_raw_socket() as WinSock::SOCKET, 1_i32);
    let (value, length) = ((&raw const yes).cast::<u8>(), size_of::<i32>() as i32);
    // SAFETY: the socket is open, and the pointer and the length describe a local variable.
    let failed = unsafe { WinSock::setsockopt(socket, WinSock::SOL_SOCKET, option, value, length) };
    if failed == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Sets a mode of a socket with `WSAIoctl`.
fn control<T>(socket: &Socket, code: u32, value: &T) -> io::Result<()> {
    let socket = socket.as_raw_socket() as WinSock::SOCKET;
    let (input, length) = (std::ptr::from_ref(value).cast(), size_of::<T>() as u32);
    let mut answered = 0;
    // SAFETY: the socket is open, the pointer and the length describe `value`, and there is no
    // output. Without an OVERLAPPED structure, the call is synchronous.
    let failed = unsafe {
        WinSock::WSAIoctl(
            socket,
            code,
            input,
            length,
            null_mut(),
            0,
            &raw mut answered,
            null_mut(),
            None,
        )
    };
    if failed == 0 { Ok(()) } else { Err(io::Error::last_os_error()) }
}

/// Hyper-V and other services reserve ranges of ports. Binding a port in such a range fails with
/// WSAEACCES, for which Rust returns `PermissionDenied`.
pub(crate) fn is_port_in_use(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::AddrInUse | io::ErrorKind::PermissionDenied)
}

pub(crate) fn is_exhausted(error: &io::Error) -> bool {
    let codes = [WinSock::WSAEMFILE, WinSock::WSAENOBUFS];
    error.raw_os_error().is_some_and(|code| codes.contains(&code))
}

pub(crate) fn is_truncated(error: &io::Error) -> bool {
    error.raw_os_error() == Some(WinSock::WSAEMSGSIZE)
}

pub(crate) fn path_mtu(_: &UdpSocket) -> Option<u32> {
    None
}

pub use tokio::net::TcpStream as LocalStream;

pub(crate) async fn connect_local(_: &Path) -> io::Result<LocalStream> {
    Err(io::Error::new(io::ErrorKind::Unsupported, "this system has no Unix sockets"))
}

/// Tokio has no Unix sockets on Windows, so there is no value of this type.
#[derive(Debug)]
pub(crate) enum LocalListener {}

impl LocalListener {
    pub(crate) fn bind(_: &Path) -> io::Result<Self> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(crate) async fn accept(&self) -> io::Result<LocalStream> {
        match *self {}
    }
}

#[derive(Debug)]
pub(crate) struct Datagrams(tokio::net::UdpSocket);

impl Datagrams {
    pub(crate) fn new(socket: UdpSocket) -> io::Result<Self> {
        tokio::net::UdpSocket::from_std(socket).map(Self)
    }

    pub(crate) async fn ready(&self) {
        let _ = self.0.writable().await; // until then, Tokio refuses to send
    }

    pub(crate) fn poll_arrived(&self, context: &mut Context<'_>) -> Poll<()> {
        self.0.poll_recv_ready(context).map(drop)
    }

    pub(crate) fn receive(&self, inbox: &mut Inbox) -> io::Result<()> {
        inbox.read_one(|buffer| self.0.try_recv_from(buffer))
    }

    pub(crate) fn try_send_to(&self, bytes: &[u8], to: SocketAddr) -> io::Result<usize> {
        self.0.try_send_to(bytes, to)
    }

    pub(crate) fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

#[cfg(test)]
mod tests {
    use windows_sys::Win32::Security::GetSecurityDescriptorDacl;

    use super::*;

    /// Returns the group with access if a file has this access control list.
    fn group_of(rights: &str) -> Option<&'static str> {
        let descriptor = descriptor_of(rights).expect("valid rights");
        let (mut exists, mut default, mut list) = (0, 0, null_mut());
        // SAFETY: the descriptor is valid, and the results are local variables.
        let found = unsafe {
            GetSecurityDescriptorDacl(
                descriptor.0,
                &raw mut exists,
                &raw mut list,
                &raw mut default,
            )
        };
        assert!(found != 0 && exists != 0);
        // SAFETY: the list is part of the descriptor.
        group_with_access(unsafe { list.as_ref() }.expect("a list"))
    }

    #[test]
    fn groups_to_which_all_users_belong_are_found() {
        for (rights, group) in [
            ("D:(A;;FA;;;SY)(A;;FA;;;BA)(A;;FR;;;WD)", Some("Everyone")),
            ("D:(A;;FR;;;AU)", Some("Authenticated Users")),
            ("D:(A;;GR;;;BU)", Some("Users")),
            ("D:(A;ID;0x1200a9;;;BU)", Some("Users")), // inherited: read and execute
            ("D:(A;;FW;;;IU)", Some("INTERACTIVE")),
            ("D:(A;;WD;;;NU)", Some("NETWORK")), // may change the list
            ("D:(A;;FR;;;S-1-5-21-1-2-3-513)", Some("Domain Users")),
            ("D:(A;;FR;;;S-1-5-21-1-2-3-1001)", None), // one user
            ("D:(A;;FA;;;SY)(A;;FA;;;BA)(A;;FA;;;OW)", None),
            ("D:(A;OICIIO;FA;;;WD)", None), // only for files in a folder
            ("D:(A;;RC;;;WD)", None),       // may read the list, but not the file
            ("D:(D;;FA;;;WD)", None),       // denied
            ("D:", None),
        ] {
            assert_eq!(group_of(rights), group, "{rights}");
        }
    }

    #[test]
    fn long_paths_get_the_prefix() {
        let long = "x".repeat(250);
        for (path, expected) in [
            (r"C:\short".to_owned(), r"C:\short".to_owned()),
            (format!(r"C:\{long}"), format!(r"\\?\C:\{long}")),
            (format!(r"\\server\share\{long}"), format!(r"\\?\UNC\server\share\{long}")),
            (format!(r"\\?\C:\{long}"), format!(r"\\?\C:\{long}")),
        ] {
            let text = wide(Path::new(&path)).expect("a path");
            assert_eq!(String::from_utf16_lossy(&text), format!("{expected}\0"));
        }
        assert!(wide(Path::new("a\0b")).is_err());
    }
}

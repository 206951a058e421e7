//! Windows: the tables of IP Helper name the process of each socket, and its token names the user.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::os::windows::io::{AsRawHandle, FromRawHandle, OwnedHandle};
use std::ptr::null_mut;

use windows_sys::Win32::Foundation::{
    ERROR_INSUFFICIENT_BUFFER, ERROR_INVALID_PARAMETER, NO_ERROR,
};
use windows_sys::Win32::NetworkManagement::IpHelper::{
    GetExtendedTcpTable, GetExtendedUdpTable, MIB_TCP_STATE_LISTEN, MIB_TCP6ROW_OWNER_PID,
    MIB_TCPROW_OWNER_PID, MIB_UDP6ROW_OWNER_PID, MIB_UDPROW_OWNER_PID, TCP_TABLE_OWNER_PID_ALL,
    UDP_TABLE_OWNER_PID,
};
use windows_sys::Win32::Networking::WinSock::{AF_INET, AF_INET6};
use windows_sys::Win32::Security::{
    EqualSid, GetTokenInformation, TOKEN_QUERY, TOKEN_USER, TokenUser,
};
use windows_sys::Win32::System::LibraryLoader::{GetModuleHandleA, GetProcAddress};
use windows_sys::Win32::System::Threading::{
    OpenProcess, OpenProcessToken, PROCESS_QUERY_LIMITED_INFORMATION,
};

use super::{Row, SocketQuery};

#[derive(Debug)]
pub(super) struct Source;

impl Source {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        [Self].into_iter()
    }

    #[expect(clippy::unused_self, reason = "it depends on the source on Linux")]
    pub(super) const fn shows_other_users(&self) -> bool {
        true
    }

    /// Returns the id of the process.
    pub(super) fn find(&mut self, query: &SocketQuery) -> io::Result<Option<u32>> {
        let rows = if query.is_tcp { tcp_rows()? } else { udp_rows()? };
        Ok(match query.select(rows.into_iter()) {
            // Wine names no process until a socket has carried data, so it cannot keep users apart.
            Some(0) if is_wine() => Some(std::process::id()),
            // On Windows, process 0 has the connections that have been closed. Until then, a connection keeps
            // the id of a process that has exited, which must not count as another user's.
            process => process.filter(|process| *process != 0 && !has_exited(*process)),
        })
    }
}

/// `OpenProcess` reports an unknown id as an invalid parameter, and a process of another user as "access denied".
fn has_exited(process: u32) -> bool {
    let unknown = Some(ERROR_INVALID_PARAMETER.cast_signed());
    user_of(process).is_err_and(|error| error.raw_os_error() == unknown)
}

fn is_wine() -> bool {
    // SAFETY: both names end with NUL, and every process has this library.
    unsafe {
        let library = GetModuleHandleA(c"ntdll.dll".as_ptr().cast());
        GetProcAddress(library, c"wine_get_version".as_ptr().cast()).is_some()
    }
}

fn tcp_rows() -> io::Result<Vec<Row>> {
    // The remote port of a listener is undefined.
    let remote_port = |state, port| if state == MIB_TCP_STATE_LISTEN as u32 { 0 } else { port };
    let v4 = read_table(true, AF_INET)?.into_iter().map(|row: MIB_TCPROW_OWNER_PID| Row {
        local: address(row.dwLocalAddr.to_ne_bytes(), row.dwLocalPort),
        remote: address(row.dwRemoteAddr.to_ne_bytes(), remote_port(row.dwState, row.dwRemotePort)),
        owner: row.dwOwningPid,
    });
    let v6 = read_table(true, AF_INET6)?.into_iter().map(|row: MIB_TCP6ROW_OWNER_PID| Row {
        local: address(row.ucLocalAddr, row.dwLocalPort),
        remote: address(row.ucRemoteAddr, remote_port(row.dwState, row.dwRemotePort)),
        owner: row.dwOwningPid,
    });
    Ok(v4.chain(v6).collect())
}

fn udp_rows() -> io::Result<Vec<Row>> {
    let unconnected = |local, owner| Row { local, remote: address([0; 4], 0), owner };
    let v4 = read_table(false, AF_INET)?.into_iter().map(|row: MIB_UDPROW_OWNER_PID| {
        unconnected(address(row.dwLocalAddr.to_ne_bytes(), row.dwLocalPort), row.dwOwningPid)
    });
    let v6 = read_table(false, AF_INET6)?.into_iter().map(|row: MIB_UDP6ROW_OWNER_PID| {
        unconnected(address(row.ucLocalAddr, row.dwLocalPort), row.dwOwningPid)
    });
    Ok(v4.chain(v6).collect())
}

/// The low 16 bits of `port` are in network order.
fn address(ip: impl Into<IpAddr>, port: u32) -> SocketAddr {
    SocketAddr::new(ip.into(), u16::from_be(port as u16))
}

/// Reads a table, which is a count followed by rows. `T` must be the row of that protocol and family.
fn read_table<T: Copy>(is_tcp: bool, family: u16) -> io::Result<Vec<T>> {
    let mut words = vec![0_u32; 1024];
    loop {
        let (table, mut bytes) = (words.as_mut_ptr().cast(), size_of_val(&*words) as u32);
        let (size, family) = (&raw mut bytes, family.into());
        // SAFETY: the buffer has the size that `bytes` states.
        let outcome = unsafe {
            match is_tcp {
                true => GetExtendedTcpTable(table, size, 0, family, TCP_TABLE_OWNER_PID_ALL, 0),
                false => GetExtendedUdpTable(table, size, 0, family, UDP_TABLE_OWNER_PID, 0),
            }
        };
        match outcome {
            NO_ERROR => break,
            // Twice the required size, because the table can grow before the next call.
            ERROR_INSUFFICIENT_BUFFER => words.resize(bytes as usize / 2, 0),
            code => return Err(io::Error::from_raw_os_error(code as i32)),
        }
    }
    // SAFETY: the rows consist of integers, and are aligned to 4 bytes.
    let (_, rows, _) = unsafe { words[1..].align_to::<T>() };
    Ok(rows.iter().take(words[0] as usize).copied().collect())
}

/// Returns whether a process runs as the user of this one. One that cannot be inspected does not.
pub(super) fn is_current_user(process: u32) -> io::Result<bool> {
    let own = user_of(std::process::id())?;
    let Ok(other) = user_of(process) else { return Ok(false) };
    // SAFETY: each buffer begins with a `TOKEN_USER` whose SID is in the same buffer.
    Ok(unsafe { EqualSid(own[0].User.Sid, other[0].User.Sid) } != 0)
}

/// Returns the user of a process. The further elements only provide the memory for its SID.
fn user_of(process: u32) -> io::Result<Vec<TOKEN_USER>> {
    let check = |is_done: bool| if is_done { Ok(()) } else { Err(io::Error::last_os_error()) };
    // A SID has at most 68 bytes.
    let mut user = vec![TOKEN_USER::default(); 16];
    let (mut token, mut bytes) = (null_mut(), size_of_val(&*user) as u32);
    // SAFETY: each handle is new and was checked, and the buffer has the size that `bytes` states.
    unsafe {
        let process = OpenProcess(PROCESS_QUERY_LIMITED_INFORMATION, 0, process);
        check(!process.is_null())?;
        let process = OwnedHandle::from_raw_handle(process);
        check(OpenProcessToken(process.as_raw_handle(), TOKEN_QUERY, &raw mut token) != 0)?;
        let _owned = OwnedHandle::from_raw_handle(token);
        let buffer = user.as_mut_ptr().cast();
        check(GetTokenInformation(token, TokenUser, buffer, bytes, &raw mut bytes) != 0)?;
    }
    Ok(user)
}

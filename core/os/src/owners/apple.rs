//! Apple's systems: the tables that `netstat` reads (xnu, `get_pcblist_n`).

use std::ffi::CStr;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ptr::null_mut;

use super::{Row, SocketQuery};
pub(super) use crate::unix::is_current_user;

/// Kinds of records, from `sys/socketvar.h`.
const XSO_SOCKET: u32 = 0x01;
const XSO_INPCB: u32 = 0x10;
/// Offsets in `xinpcb_n` (`netinet/in_pcb.h`), whose fields are aligned to at most 4 bytes.
const REMOTE_PORT: usize = 16;
const LOCAL_PORT: usize = 18;
const VERSIONS: usize = 44;
const REMOTE_IP: usize = 48;
const LOCAL_IP: usize = 64;
/// The flag in `VERSIONS` of a socket whose addresses are IPv6.
const INP_IPV6: u8 = 2;
/// Offsets in `xsocket_n` (`sys/socketvar.h`), which is aligned in the same way.
const SOCKET_TYPE: usize = 16;
const UID: usize = 64;

#[derive(Debug)]
pub(super) struct Source;

impl Source {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        [Self].into_iter()
    }

    /// Returns the user id.
    pub(super) fn find(&self, query: &SocketQuery) -> io::Result<Option<u32>> {
        let name = if query.is_tcp { c"net.inet.tcp.pcblist_n" } else { c"net.inet.udp.pcblist_n" };
        let table = read_table(name)?;
        let pairs = records(&table).zip(records(&table).skip(1));
        Ok(query.select(pairs.filter_map(|(addresses, socket)| parse_row(addresses, socket))))
    }
}

fn read_table(name: &CStr) -> io::Result<Vec<u8>> {
    let read = |buffer: *mut u8, mut length: usize| {
        // SAFETY: the name ends with NUL, and the buffer is null or has this length.
        let failed = unsafe {
            libc::sysctlbyname(name.as_ptr(), buffer.cast(), &raw mut length, null_mut(), 0)
        };
        if failed == 0 { Ok(length) } else { Err(io::Error::last_os_error()) }
    };
    // The table can grow between the two calls.
    let mut table = vec![0; 2 * read(null_mut(), 0)?];
    let length = read(table.as_mut_ptr(), table.len())?;
    table.truncate(length);
    Ok(table)
}

/// Returns the records after the table's header. Each begins with its length and its kind, and is
/// padded to 8 bytes.
fn records(mut table: &[u8]) -> impl Iterator<Item = &[u8]> {
    let next = move || {
        let length = u32::from_ne_bytes(field(table, 0)?) as usize;
        let (record, rest) = table.split_at_checked(length.next_multiple_of(8))?;
        table = rest;
        (length > 0).then_some(record)
    };
    std::iter::from_fn(next).skip(1)
}

/// Parses two consecutive records, if they are the addresses and the owner of one socket.
fn parse_row(addresses: &[u8], socket: &[u8]) -> Option<Row> {
    let kind = |record| field(record, 4).map(u32::from_ne_bytes);
    // If the socket is gone, its record has only zeros, which must not count as root.
    let exists = field(socket, SOCKET_TYPE)? != [0; 2];
    if kind(addresses)? != XSO_INPCB || kind(socket)? != XSO_SOCKET || !exists {
        return None;
    }
    let address = |ip: usize, port: usize| {
        let ip = match addresses.get(VERSIONS)? & INP_IPV6 {
            0 => IpAddr::from(field::<4>(addresses, ip + 12)?),
            _ => IpAddr::from(field::<16>(addresses, ip)?),
        };
        Some(SocketAddr::new(ip, u16::from_be_bytes(field(addresses, port)?)))
    };
    Some(Row {
        local: address(LOCAL_IP, LOCAL_PORT)?,
        remote: address(REMOTE_IP, REMOTE_PORT)?,
        owner: u32::from_ne_bytes(field(socket, UID)?),
    })
}

fn field<const N: usize>(record: &[u8], offset: usize) -> Option<[u8; N]> {
    record.get(offset..)?.first_chunk().copied()
}

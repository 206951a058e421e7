//! macOS: searches the descriptors of this user's processes with `libproc.h`, as `lsof` does.
//!
//! The table of all sockets is of no use: since macOS 27, it shows a process only its own. Linux runs
//! this file in tests, for which `tools/checks/apple_rules.c` provides the three functions.

use std::ffi::{c_int, c_void};
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::ptr::null_mut;

use super::{Row, SocketQuery};
#[cfg(target_vendor = "apple")]
pub(super) use crate::unix::is_current_user;

/// From `sys/proc_info.h`, like the structs below.
const PROC_UID_ONLY: u32 = 4;
const PROC_PIDLISTFDS: c_int = 1;
const PROC_PIDFDSOCKETINFO: c_int = 3;
const PROX_FDTYPE_SOCKET: u32 = 2;
const SOCKINFO_IN: c_int = 1;
const SOCKINFO_TCP: c_int = 2;
const INI_IPV6: u8 = 2;
const TSI_S_LISTEN: c_int = 1;

/// `proc_fdinfo`.
#[derive(Clone, Copy, Default)]
#[repr(C)]
struct Descriptor {
    number: c_int,
    kind: u32,
}

/// `socket_fdinfo` of an Internet socket. The crate `libc` lacks it.
#[repr(C, align(8))]
struct SocketInfo {
    _file_and_handles: [u8; 180],
    protocol: c_int,
    _options_and_buffers: [u8; 72],
    kind: c_int,
    _reserved: u32,
    /// The low 16 bits of a port are in network order.
    remote_port: u32,
    local_port: u32,
    _generation_and_flags: [u8; 16],
    versions: u8,
    _time_to_live: [u8; 7],
    /// An IPv4 address is in the last four bytes.
    remote_ip: [u8; 16],
    local_ip: [u8; 16],
    _ip_options: [u8; 16],
    tcp_state: c_int,
    _other_families: [u8; 444],
}

const SOCKET_INFO_BYTES: c_int = 792;
const _: () = assert!(size_of::<SocketInfo>() == SOCKET_INFO_BYTES as usize);

/// Each function returns the number of bytes that it has written, or 0 after an error.
#[derive(Debug)]
struct Functions {
    listpids: unsafe extern "C" fn(u32, u32, *mut c_void, c_int) -> c_int,
    pidinfo: unsafe extern "C" fn(c_int, c_int, u64, *mut c_void, c_int) -> c_int,
    pidfdinfo: unsafe extern "C" fn(c_int, c_int, c_int, *mut c_void, c_int) -> c_int,
}

impl Functions {
    #[cfg(target_vendor = "apple")]
    #[expect(clippy::unnecessary_wraps, reason = "the functions can be missing on Linux")]
    fn find() -> Option<Self> {
        Some(Self {
            listpids: libc::proc_listpids,
            pidinfo: libc::proc_pidinfo,
            pidfdinfo: libc::proc_pidfdinfo,
        })
    }

    #[cfg(target_os = "linux")]
    #[expect(clippy::missing_transmute_annotations, reason = "the fields have the types")]
    fn find() -> Option<Self> {
        use std::mem::transmute;

        // SAFETY: each name ends with NUL, and a function with that name has the signature of `libproc.h`.
        unsafe {
            let find = |name: &std::ffi::CStr| {
                std::ptr::NonNull::new(libc::dlsym(libc::RTLD_DEFAULT, name.as_ptr()))
            };
            Some(Self {
                listpids: transmute(find(c"proc_listpids")?),
                pidinfo: transmute(find(c"proc_pidinfo")?),
                pidfdinfo: transmute(find(c"proc_pidfdinfo")?),
            })
        }
    }
}

#[derive(Debug)]
pub(super) struct Source {
    functions: Functions,
    /// The running processes in which a socket was found. They are searched first, because a user has hundreds of others.
    peers: Vec<c_int>,
}

impl Source {
    pub(super) fn all() -> impl Iterator<Item = Self> {
        Functions::find().map(|functions| Self { functions, peers: Vec::new() }).into_iter()
    }

    #[expect(clippy::unused_self, reason = "it depends on the source on Linux")]
    pub(super) const fn shows_other_users(&self) -> bool {
        false
    }

    /// Returns the effective user id if a process of that user has the socket.
    pub(super) fn find(&mut self, query: &SocketQuery) -> io::Result<Option<u32>> {
        // SAFETY: the call has no arguments and cannot fail.
        let user = unsafe { libc::geteuid() };
        let processes = self.processes_of(user)?;
        // Another user's process can get the id of a peer that has exited, and root may inspect it.
        self.peers.retain(|peer| processes.contains(peer));
        if self.peers.iter().any(|peer| self.has_socket(*peer, query)) {
            return Ok(Some(user));
        }
        let mut others = processes.into_iter().filter(|process| !self.peers.contains(process));
        let found = others.find(|process| self.has_socket(*process, query));
        self.peers.extend(found);
        Ok(found.map(|_| user))
    }

    fn processes_of(&self, user: u32) -> io::Result<Vec<c_int>> {
        // SAFETY: `read_list` passes a buffer with its size.
        let processes = read_list(|buffer, bytes| unsafe {
            (self.functions.listpids)(PROC_UID_ONLY, user, buffer, bytes)
        });
        // The list has at least this process.
        if processes.is_empty() { Err(io::Error::last_os_error()) } else { Ok(processes) }
    }

    /// Returns false for a process that has exited, or that a sandbox hides.
    fn has_socket(&self, process: c_int, query: &SocketQuery) -> bool {
        // SAFETY: `read_list` passes a buffer with its size.
        let descriptors: Vec<Descriptor> = read_list(|buffer, bytes| unsafe {
            (self.functions.pidinfo)(process, PROC_PIDLISTFDS, 0, buffer, bytes)
        });
        let sockets = descriptors.iter().filter(|descriptor| descriptor.kind == PROX_FDTYPE_SOCKET);
        let sockets = sockets.filter_map(|socket| self.inspect(process, socket.number));
        query.select(sockets.filter_map(|socket| socket.row(query.is_tcp))).is_some()
    }

    fn inspect(&self, process: c_int, descriptor: c_int) -> Option<SocketInfo> {
        // SAFETY: the struct consists of integers, and has the size that the call gets.
        unsafe {
            let mut info: SocketInfo = std::mem::zeroed();
            let (flavor, buffer) = (PROC_PIDFDSOCKETINFO, (&raw mut info).cast());
            let bytes =
                (self.functions.pidfdinfo)(process, descriptor, flavor, buffer, SOCKET_INFO_BYTES);
            (bytes > 0).then_some(info)
        }
    }
}

impl SocketInfo {
    /// Returns the addresses, if the socket has this protocol.
    fn row(&self, is_tcp: bool) -> Option<Row> {
        let has_protocol = match is_tcp {
            // A socket that is neither connected nor listening must not pass for a listener.
            true => {
                self.kind == SOCKINFO_TCP
                    && (self.remote_port != 0 || self.tcp_state == TSI_S_LISTEN)
            }
            false => self.kind == SOCKINFO_IN && self.protocol == libc::IPPROTO_UDP,
        };
        let address = |ip: [u8; 16], port: u32| {
            let ip = match (self.versions & INI_IPV6, ip) {
                (0, [.., a, b, c, d]) => IpAddr::from([a, b, c, d]),
                _ => IpAddr::from(ip),
            };
            SocketAddr::new(ip, u16::from_be(port as u16))
        };
        has_protocol.then(|| Row {
            local: address(self.local_ip, self.local_port),
            remote: address(self.remote_ip, self.remote_port),
            owner: 0, // the caller knows it
        })
    }
}

/// Calls a function that fills a buffer with integers. Without a buffer, it must return the size that it needs.
fn read_list<T: Clone + Default>(read: impl Fn(*mut c_void, c_int) -> c_int) -> Vec<T> {
    let count = |bytes| usize::try_from(bytes).unwrap_or(0) / size_of::<T>();
    // Twice the required size, because the list can grow before the second call.
    let mut list = vec![T::default(); 2 * count(read(null_mut(), 0))];
    if let Ok(bytes @ 1..) = c_int::try_from(size_of_val(&*list)) {
        let written = read(list.as_mut_ptr().cast(), bytes);
        list.truncate(count(written));
    }
    list
}

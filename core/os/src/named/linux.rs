//! Unix sockets in the abstract namespace (unix(7)). A name belongs to the network namespace, as the
//! loopback interface does, and has no file and no permissions.

use std::io::{self, ErrorKind};
use std::os::fd::AsRawFd;

use socket2::{Domain, SockAddr, Socket, Type};

use super::{NamedSocket, Namespace, PeerProcess};
use crate::inherited;

pub(super) struct AbstractNames;

impl Namespace for AbstractNames {
    fn take(&self, name: &str, backlog: i32) -> io::Result<NamedSocket> {
        let (socket, address) = create(name)?;
        // A child that is forked from here on cannot keep the name. This entry must be dropped before the socket.
        let closed_in_child = inherited(&socket);
        socket.bind(&address)?;
        socket.listen(backlog)?;
        Ok(NamedSocket { _holder: Box::new((closed_in_child, socket)) })
    }

    fn is_listening(&self, name: &str) -> io::Result<bool> {
        match connect(name) {
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => Ok(false),
            Err(error) if error.kind() != ErrorKind::WouldBlock => Err(error),
            // `WouldBlock` means a full backlog, so a socket listens.
            Ok(_) | Err(_) => Ok(true),
        }
    }

    fn owner(&self, name: &str) -> Option<PeerProcess> {
        match connect(name) {
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => None,
            socket => Some(socket.ok().and_then(|socket| peer_of(&socket)).unwrap_or_default()),
        }
    }
}

fn create(name: &str) -> io::Result<(Socket, SockAddr)> {
    let socket = Socket::new(Domain::UNIX, Type::STREAM.nonblocking(), None)?;
    Ok((socket, SockAddr::unix(format!("\0{name}"))?))
}

fn connect(name: &str) -> io::Result<Socket> {
    let (socket, address) = create(name)?;
    socket.connect(&address).map(|()| socket)
}

fn peer_of(socket: &Socket) -> Option<PeerProcess> {
    let mut peer = libc::ucred { pid: 0, uid: 0, gid: 0 };
    let mut length = libc::socklen_t::try_from(size_of_val(&peer)).ok()?;
    let (level, option) = (libc::SOL_SOCKET, libc::SO_PEERCRED);
    // SAFETY: `socket` is open, and the pointers and the length describe local variables.
    let is_known = unsafe {
        let value = (&raw mut peer).cast();
        libc::getsockopt(socket.as_raw_fd(), level, option, value, &raw mut length) == 0
    };
    // SAFETY: the call has no arguments and cannot fail.
    let other_user = Some(peer.uid).filter(|user| *user != unsafe { libc::geteuid() });
    let id = u32::try_from(peer.pid).ok().filter(|id| *id != 0);
    is_known.then_some(PeerProcess { id, other_user })
}

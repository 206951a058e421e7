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
        let socket = create()?;
        // A child that is forked from here on cannot keep the name. This entry must be dropped before the socket.
        let closed_in_child = inherited(&socket);
        socket.bind(&address(name)?)?;
        socket.listen(backlog)?;
        Ok(NamedSocket { _holder: Box::new((closed_in_child, socket)) })
    }

    fn first_taken(&self, names: &mut dyn Iterator<Item = String>) -> io::Result<Option<usize>> {
        // A Unix socket can connect again after a refusal, and creating one costs more than the attempt.
        let socket = create()?;
        for (position, name) in names.enumerate() {
            match socket.connect(&address(&name)?) {
                Err(error) if error.kind() == ErrorKind::ConnectionRefused => {}
                Err(error) if error.kind() != ErrorKind::WouldBlock => return Err(error),
                // `WouldBlock` means a full backlog, so a socket listens.
                Ok(()) | Err(_) => return Ok(Some(position)),
            }
        }
        Ok(None)
    }

    fn owner(&self, name: &str) -> Option<PeerProcess> {
        match create().and_then(|socket| socket.connect(&address(name)?).map(|()| socket)) {
            Err(error) if error.kind() == ErrorKind::ConnectionRefused => None,
            socket => Some(socket.ok().and_then(|socket| peer_of(&socket)).unwrap_or_default()),
        }
    }
}

fn create() -> io::Result<Socket> {
    Socket::new(Domain::UNIX, Type::STREAM.nonblocking(), None).map_err(|error| {
        if error.raw_os_error() != Some(libc::EAFNOSUPPORT) {
            return error;
        }
        let remedy = "in a systemd unit, add AF_UNIX to RestrictAddressFamilies";
        io::Error::new(error.kind(), format!("Unix sockets are not allowed ({error}): {remedy}"))
    })
}

fn address(name: &str) -> io::Result<SockAddr> {
    SockAddr::unix(format!("\0{name}"))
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

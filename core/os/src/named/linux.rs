//! Unix sockets in the abstract namespace (unix(7)). A name belongs to the network namespace, as the
//! loopback interface does, and has no file and no permissions.

use std::io;
use std::os::fd::AsRawFd;
use std::task::{Context, Poll, ready};

use socket2::{Domain, SockAddr, SockRef, Socket, Type};
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

use super::{
    BACKLOG, Endpoint, InheritableSocket, NamedSocket, Namespace, PeerProcess, inheritable,
};
use crate::{Inherited, inherited};

pub(super) struct AbstractNames;

impl Namespace for AbstractNames {
    fn listen(&self, name: &str) -> io::Result<NamedSocket> {
        listen(name, BACKLOG)
    }

    fn mark(&self, name: &str) -> io::Result<NamedSocket> {
        listen(name, 0)
    }

    fn is_listening(&self, name: &str) -> io::Result<bool> {
        let (socket, address) = create(name)?;
        match socket.connect(&address) {
            Err(error) if error.kind() == io::ErrorKind::ConnectionRefused => Ok(false),
            Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
            // `WouldBlock` means a full backlog, so a socket listens.
            Ok(()) | Err(_) => Ok(true),
        }
    }

    fn connect(&self, name: &str) -> io::Result<NamedSocket> {
        let (socket, address) = create(name)?;
        socket.connect(&address)?;
        register(inherited(&socket), socket)
    }
}

fn create(name: &str) -> io::Result<(Socket, SockAddr)> {
    let socket = Socket::new(Domain::UNIX, Type::STREAM.nonblocking(), None)?;
    Ok((socket, SockAddr::unix(format!("\0{name}"))?))
}

fn listen(name: &str, backlog: i32) -> io::Result<NamedSocket> {
    let (socket, address) = create(name)?;
    // A child that is forked from here on cannot keep the name.
    let closed_in_child = inherited(&socket);
    socket.bind(&address)?;
    socket.listen(backlog)?;
    // The runtime would regard a socket that does not listen yet as closed.
    register(closed_in_child, socket)
}

fn register(closed_in_child: Inherited, socket: Socket) -> io::Result<NamedSocket> {
    // SAFETY: the socket keeps its descriptor until it is dropped.
    let socket = unsafe { AsyncFd::register_with_interest(socket, Interest::READABLE) }?;
    Ok(NamedSocket(Box::new(UnixSocket { _inherited: closed_in_child, socket })))
}

#[derive(Debug)]
struct UnixSocket {
    // Declared before the socket, so that it is dropped first.
    _inherited: Inherited,
    socket: AsyncFd<Socket>,
}

impl Endpoint for UnixSocket {
    fn stream(&self) -> io::Result<SockRef<'_>> {
        Ok(self.socket.get_ref().into())
    }

    fn accept(&self) -> io::Result<NamedSocket> {
        let (socket, _) = self.socket.get_ref().accept()?;
        socket.set_nonblocking(true)?;
        register(inherited(&socket), socket)
    }

    fn poll_arrived(&self, context: &mut Context<'_>) -> Poll<()> {
        // An error means that the runtime ends.
        if let Ok(mut guard) = ready!(self.socket.poll_read_ready(context)) {
            guard.clear_ready();
        }
        Poll::Ready(())
    }

    fn stop_listening(&self) {
        let _ = self.socket.get_ref().shutdown(std::net::Shutdown::Both); // cannot fail for a Unix socket
    }

    fn inheritable(&self) -> io::Result<InheritableSocket> {
        Ok(InheritableSocket { _file: None, _socket: Some(inheritable(self.socket.get_ref())?) })
    }

    fn peer(&self) -> io::Result<PeerProcess> {
        let mut peer = libc::ucred { pid: 0, uid: 0, gid: 0 };
        let mut length = libc::socklen_t::try_from(size_of_val(&peer)).map_err(io::Error::other)?;
        let (level, option) = (libc::SOL_SOCKET, libc::SO_PEERCRED);
        // SAFETY: `socket` is open, and the pointers and the length describe local variables.
        let failed = unsafe {
            let value = (&raw mut peer).cast();
            libc::getsockopt(self.socket.as_raw_fd(), level, option, value, &raw mut length) != 0
        };
        if failed {
            return Err(io::Error::last_os_error());
        }
        // SAFETY: the call has no arguments and cannot fail.
        let is_same_user = peer.uid == unsafe { libc::geteuid() };
        Ok(PeerProcess { id: peer.pid, user: peer.uid, is_same_user })
    }
}

//! Names for systems without an abstract namespace. A name is a locked file, which tells others the TCP port
//! of its owner on loopback. Only the lock decides whether a name is taken.
//!
//! | content of a locked file | meaning |
//! | --- | --- |
//! | nothing | The owner accepts no connections, or not yet. |
//! | `PORT PID` and a line feed | It listens on that port. |
//! | a last line `closed` | It has stopped listening, but its children may keep the lock. |

use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::task::{Context, Poll, ready};
use std::time::Duration;

use socket2::{Domain, SockRef, Socket, Type};
use tokio::io::ReadBuf;
use tokio::net::{TcpListener, TcpStream};

use super::lock_file::{LockFile, open_if_locked};
use super::{
    BACKLOG, Endpoint, InheritableSocket, NamedSocket, Namespace, PeerProcess, inheritable,
};
use crate::{Inherited, inherited};

const CLOSED: &str = "closed\n";
const MAX_FILE_BYTES: u64 = 64;
/// The kernel completes a connection on loopback in microseconds, unless it drops the packet.
const CONNECT_TIMEOUT: Duration = Duration::from_millis(50);

pub(super) struct LockFiles {
    pub(super) directory: PathBuf,
}

impl LockFiles {
    /// Calls a function with the path of a name, and adds that path to its error.
    fn at<T>(&self, name: &str, call: impl FnOnce(&Path) -> io::Result<T>) -> io::Result<T> {
        let path = self.directory.join(name.replace('/', "_") + ".lock");
        call(&path)
            .map_err(|error| io::Error::new(error.kind(), format!("{}: {error}", path.display())))
    }

    /// Returns the content of a name's file, or `None` if nobody listens on the name.
    fn read(&self, name: &str) -> io::Result<Option<String>> {
        self.at(name, |path| {
            let Some(file) = open_if_locked(path)? else { return Ok(None) };
            let mut content = String::new();
            file.take(MAX_FILE_BYTES).read_to_string(&mut content)?;
            Ok((!content.ends_with(CLOSED)).then_some(content))
        })
    }
}

impl Namespace for LockFiles {
    fn uses_files(&self) -> bool {
        true
    }

    fn listen(&self, name: &str) -> io::Result<NamedSocket> {
        self.at(name, |path| {
            let lock = LockFile::take(path)?;
            let listener = Listener::bind()?;
            let line = format!("{} {}\n", listener.socket.local_addr()?.port(), std::process::id());
            lock.file().write_all(line.as_bytes())?;
            Ok(NamedSocket(Box::new(Name { lock, listener: Some(listener) })))
        })
    }

    fn mark(&self, name: &str) -> io::Result<NamedSocket> {
        Ok(NamedSocket(Box::new(Name { lock: self.at(name, LockFile::take)?, listener: None })))
    }

    fn is_listening(&self, name: &str) -> io::Result<bool> {
        Ok(self.read(name)?.is_some())
    }

    fn connect(&self, name: &str) -> io::Result<NamedSocket> {
        let content = self.read(name)?.ok_or(io::ErrorKind::ConnectionRefused)?;
        // The owner has the lock, but has not written a port.
        let (port, process) = parse_owner(&content).ok_or(io::ErrorKind::WouldBlock)?;
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
        let _ = crate::report_refusal_at_once(&socket); // without it, a refusal is a timeout
        let address = SocketAddr::from((Ipv4Addr::LOCALHOST, port));
        match socket.connect_timeout(&address.into(), CONNECT_TIMEOUT) {
            // The owner is exiting, or its backlog is full. The name is not free yet.
            Err(error) if has_peer_closed(&error) => Err(io::ErrorKind::WouldBlock.into()),
            result => Ok(Connection::wrap(result.and_then(|()| register(socket))?, process)),
        }
    }
}

/// Returns the port and the process id.
fn parse_owner(content: &str) -> Option<(u16, i32)> {
    let (port, process) = content.strip_suffix('\n')?.split_once(' ')?;
    Some((port.parse().ok()?, process.parse().unwrap_or(0)))
}

fn has_peer_closed(error: &io::Error) -> bool {
    use io::ErrorKind::{ConnectionAborted, ConnectionRefused, ConnectionReset};
    matches!(error.kind(), ConnectionAborted | ConnectionRefused | ConnectionReset)
}

fn register(socket: Socket) -> io::Result<TcpStream> {
    socket.set_nonblocking(true)?;
    TcpStream::from_std(socket.into())
}

/// A name that this process holds. The lock is declared first, so that the name is free when others
/// see their connections end.
#[derive(Debug)]
struct Name {
    lock: LockFile,
    listener: Option<Listener>,
}

impl Endpoint for Name {
    fn accept(&self) -> io::Result<NamedSocket> {
        self.lock.check_exists()?;
        let stream = self.listener.as_ref().ok_or(io::ErrorKind::WouldBlock)?.accept()?;
        Ok(Connection::wrap(stream, 0))
    }

    fn poll_arrived(&self, context: &mut Context<'_>) -> Poll<()> {
        self.listener.as_ref().map_or(Poll::Pending, |listener| listener.poll_arrived(context))
    }

    fn stop_listening(&self) {
        // After a failure, others wait until the children have ended.
        let _ = self.lock.file().write_all(CLOSED.as_bytes());
    }

    fn inheritable(&self) -> io::Result<InheritableSocket> {
        // The copy of the socket keeps other programs from getting the port that the file names.
        let socket =
            self.listener.as_ref().map(|listener| inheritable(&SockRef::from(&listener.socket)));
        Ok(InheritableSocket {
            _file: Some(self.lock.inheritable()?),
            _socket: socket.transpose()?,
        })
    }
}

#[derive(Debug)]
struct Listener {
    _inherited: Inherited,
    socket: TcpListener,
    /// Tokio can wait for a connection only by accepting it.
    accepted: Mutex<Option<TcpStream>>,
}

impl Listener {
    fn bind() -> io::Result<Self> {
        let socket = Socket::new(Domain::IPV4, Type::STREAM, None)?;
        socket.bind(&SocketAddr::from((Ipv4Addr::LOCALHOST, 0)).into())?;
        socket.listen(BACKLOG)?;
        socket.set_nonblocking(true)?;
        let socket = TcpListener::from_std(socket.into())?;
        Ok(Self { _inherited: inherited(&socket), socket, accepted: Mutex::default() })
    }

    fn accept(&self) -> io::Result<TcpStream> {
        if let Some(stream) = self.accepted.lock().unwrap_or_else(PoisonError::into_inner).take() {
            return Ok(stream);
        }
        // Ask the kernel: after a pause, the runtime does not know yet what has arrived.
        loop {
            match SockRef::from(&self.socket).accept() {
                Err(error) if has_peer_closed(&error) => {}
                result => return register(result?.0),
            }
        }
    }

    fn poll_arrived(&self, context: &mut Context<'_>) -> Poll<()> {
        let mut accepted = self.accepted.lock().unwrap_or_else(PoisonError::into_inner);
        if accepted.is_none() {
            // `accept` reports a lasting error.
            *accepted = ready!(self.socket.poll_accept(context)).ok().map(|(stream, _)| stream);
        }
        Poll::Ready(())
    }
}

#[derive(Debug)]
struct Connection {
    _inherited: Inherited,
    stream: TcpStream,
    peer_process: i32,
}

impl Connection {
    fn wrap(stream: TcpStream, peer_process: i32) -> NamedSocket {
        let _ = stream.set_nodelay(true); // fails on macOS if the peer has closed
        NamedSocket(Box::new(Self { _inherited: inherited(&stream), stream, peer_process }))
    }
}

impl Endpoint for Connection {
    fn stream(&self) -> io::Result<SockRef<'_>> {
        Ok(SockRef::from(&self.stream))
    }

    fn peer(&self) -> io::Result<PeerProcess> {
        Ok(PeerProcess { id: self.peer_process, user: u32::MAX, is_same_user: false })
    }

    fn poll_arrived(&self, context: &mut Context<'_>) -> Poll<()> {
        self.stream.poll_peek(context, &mut ReadBuf::new(&mut [0])).map(drop)
    }

    fn inheritable(&self) -> io::Result<InheritableSocket> {
        Ok(InheritableSocket {
            _file: None,
            _socket: Some(inheritable(&SockRef::from(&self.stream))?),
        })
    }
}

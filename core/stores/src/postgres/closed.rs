//! Ends the sessions that a node has closed while the server was unreachable.
//!
//! The kernel retransmits the close with a growing delay, and gives up after some minutes. Until it arrives, the
//! server keeps the session. A node therefore keeps such sockets, and resets them as soon as it connects again.

use std::io;
use std::net::Shutdown;
use std::sync::Arc;
use std::time::Duration;

use socket2::{SockRef, Socket};
use tokio::net::TcpStream;

use seafoam_os::sync::Mutex;

/// Each new connection empties this, so it has at most as many sockets as were open together.
#[derive(Clone, Default)]
pub(super) struct ClosedSockets(Arc<Mutex<Vec<Socket>>>);

/// A second handle of a connection's socket. Dropping it closes the connection.
pub(super) struct CloseGuard {
    socket: Option<Socket>,
    closed: ClosedSockets,
}

impl ClosedSockets {
    /// Resets the sockets that were closed earlier, and returns the guard of a new connection.
    pub(super) fn on_connected(&self, stream: &TcpStream) -> io::Result<CloseGuard> {
        for socket in self.0.lock().drain(..) {
            // A linger time of zero makes the drop send a reset. It sends nothing, or fails, if the
            // server has confirmed the close.
            let _ = socket.set_linger(Some(Duration::ZERO));
        }
        Ok(CloseGuard { socket: Some(SockRef::from(stream).try_clone()?), closed: self.clone() })
    }
}

impl Drop for CloseGuard {
    fn drop(&mut self) {
        let connected = self.socket.take().filter(|socket| socket.shutdown(Shutdown::Both).is_ok());
        self.closed.0.lock().extend(connected);
    }
}

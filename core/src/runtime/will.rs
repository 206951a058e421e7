//! The connection on which this node gives its last will to a custodian.
//!
//! The custodian executes the will when the connection closes, so a process that lives on must revoke
//! the will first. This includes `close` and panics: the application may still be working then, and
//! keeps the rest of its lease to stop. A cluster that closes because its process exits keeps the will.

use std::io;
use std::mem::forget;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::task::{Context, Poll};

use seafoam_os::will::{Children, Listener, Sender, place};
use seafoam_proto::will::{DROP_NOTE, REVOKE, WillAction};

use crate::Error;
use crate::log::logged;
use crate::shared::Shared;

/// Enables wills if the configuration and the system allow them, and makes this node a custodian.
pub(super) fn start(shared: &Arc<Shared>) -> OwnWill {
    let open = || -> io::Result<_> {
        let name =
            place().and_then(|place| shared.feed(|engine, _| engine.enable_wills(&place))?);
        let Some(name) = name else { return Ok((None, None)) };
        let awaits_children = shared.settings.read().last_will_awaits_children;
        let children = awaits_children.then(Children::new).transpose()?;
        Ok((children, Some(Listener::bind(&name)?)))
    };
    let (children, listener) = open().unwrap_or_else(|error| {
        let name = shared.local_name();
        logged!(Info, "{name}: gives and keeps no last wills: no local socket: {error}");
        (None, None)
    });
    let is_enabled = listener.is_some();
    if let Some(listener) = listener {
        super::spawn(shared, super::custodian::listen(Arc::clone(shared), listener));
    }
    OwnWill { shared: Arc::clone(shared), is_enabled, children, link: None, is_irrevocable: false }
}

/// The will of this node.
pub(super) struct OwnWill {
    shared: Arc<Shared>,
    is_enabled: bool,
    children: Option<Children>,
    link: Option<Link>,
    /// Whether a custodian has a will that could neither be corrected nor revoked.
    is_irrevocable: bool,
}

/// The connection to the custodian.
struct Link {
    sender: Sender,
    /// Whether the custodian has received a will.
    has_will: bool,
    /// The latest frame, while the buffer is full. The custodian has no note meanwhile.
    waiting: Option<Vec<u8>>,
}

impl Link {
    /// Sends a frame. If the buffer is full, stores the frame for later, and makes the custodian
    /// drop its outdated note.
    fn write(&mut self, frame: Vec<u8>, children: Option<&Children>) -> io::Result<()> {
        // The custodian needs the descriptor for the children only once, with the first will.
        match self.sender.send(&frame, children.filter(|_| !self.has_will)) {
            Ok(()) => (self.has_will, self.waiting) = (true, None),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                // Once per stall is enough: the custodian gets no new note meanwhile.
                if self.waiting.replace(frame).is_none() {
                    self.sender.send_from_reserve(DROP_NOTE)?;
                }
            }
            Err(error) => return Err(error),
        }
        Ok(())
    }
}

impl OwnWill {
    /// Completes an output of the engine. Its result can cause further outputs.
    pub(super) fn act(&mut self, shared: &Shared, action: WillAction) {
        match action {
            WillAction::Connect(names) => self.connect(shared, &names),
            WillAction::Write(frame) => self.write(shared, frame),
            WillAction::Revoke => self.revoke(shared),
        }
    }

    /// Revokes the current will, and connects to the first custodian that accepts. The engine gets its index.
    fn connect(&mut self, shared: &Shared, names: &[String]) {
        self.revoke(shared);
        let connect = |(index, name): (usize, &String)| {
            Sender::connect(name).ok().map(|sender| (index, sender))
        };
        let names = names.iter().filter(|_| self.is_enabled);
        let (index, sender) = names.enumerate().find_map(connect).unzip();
        self.link = sender.map(|sender| Link { sender, has_will: false, waiting: None });
        shared.feed(|engine, _| engine.handle_witness(index));
    }

    /// Returns whether no packet may leave the process, because the will might not cover it.
    pub(super) const fn forbids_packets(&self) -> bool {
        self.is_irrevocable
    }

    /// Returns `Ready` after the custodian has closed the connection or a waiting frame was written.
    pub(super) fn poll(&mut self, shared: &Shared, context: &mut Context<'_>) -> Poll<()> {
        let Some(link) = &self.link else { return Poll::Pending };
        if link.sender.poll_closed(context).is_ready() {
            self.on_link_failed(shared);
            return Poll::Ready(());
        }
        match link.waiting.clone() {
            Some(frame) => link.sender.poll_room(context).map(|()| self.write(shared, frame)),
            None => Poll::Pending,
        }
    }

    fn write(&mut self, shared: &Shared, frame: Vec<u8>) {
        let Some(link) = &mut self.link else { return };
        if link.write(frame, self.children.as_ref()).is_err() {
            self.on_link_failed(shared);
        }
    }

    /// Closes a connection that does not work, and lets the engine choose another custodian.
    fn on_link_failed(&mut self, shared: &Shared) {
        self.revoke(shared);
        shared.feed(|engine, now| engine.handle_witness_closed(now));
    }

    /// Revokes the will. If that fails, closes the cluster, because the will would not cover later
    /// permits.
    fn revoke(&mut self, shared: &Shared) {
        if let Err(error) = self.close() {
            self.is_irrevocable = true;
            let text = format!("the last will of this node cannot be revoked: {error}");
            shared.shut(Some(Error::internal(text)));
        }
    }

    /// Revokes the will and closes the connection. If the revocation fails, the connection stays open
    /// until the process ends.
    fn close(&mut self) -> io::Result<()> {
        use io::ErrorKind::{BrokenPipe, ConnectionRefused, ConnectionReset, NotConnected};
        let custodian_has_closed = [BrokenPipe, ConnectionRefused, ConnectionReset, NotConnected];
        let Some(link) = self.link.take().filter(|link| link.has_will) else { return Ok(()) };
        match link.sender.send_from_reserve(REVOKE) {
            Err(error) if !custodian_has_closed.contains(&error.kind()) => {
                // A custodian whose kernel does not show it the exit of this process would take a
                // closed connection for that exit, and execute the will.
                forget((link, self.children.take()));
                Err(error)
            }
            Ok(()) | Err(_) => Ok(()),
        }
    }
}

impl Drop for OwnWill {
    fn drop(&mut self) {
        if self.shared.leaving.is_exiting.load(Ordering::Acquire) {
            // The kernel closes the connection when the process has exited.
            forget((self.link.take(), self.children.take()));
        }
        let _ = self.close(); // the cluster has closed, so it grants nothing that the will lacks
    }
}

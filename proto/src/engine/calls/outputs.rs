//! The outputs that a driver takes after an input, and their order.

use std::net::SocketAddr;

use crate::coordination::will::WillAction;
use crate::engine::Engine;
use crate::output::{Change, Notice, Transmit, WatchAction};
use crate::time::Time;

/// Work for the driver on its sockets and files. Returned by [`Engine::poll_io`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum IoAction {
    /// Work on the connection to this node's custodian. Complete it before any later action, because a permit must
    /// be in the will before it leaves the process.
    Will(WillAction),
    /// Work on a watch connection.
    Watch(WatchAction),
    /// A datagram, a TCP exchange or a file.
    Transmit(Transmit),
    /// A packet for a tunnel.
    Tunneled {
        /// Receiver.
        to: SocketAddr,
        /// The packet, which the driver encrypts.
        packet: Vec<u8>,
    },
}

/// An output for the application's side of the driver. Returned by [`Engine::poll_report`].
#[derive(Clone, PartialEq, Debug)]
pub enum Report {
    /// The application has sent at least one message to a group or to all members. The driver detects bursts by this.
    MessageSent,
    /// A change of the member table.
    Change(Change),
    /// An event, or the result of a call.
    Notice(Notice),
}

impl Engine {
    /// Returns the next work for the network or the disk. Perform the actions in this order.
    pub fn poll_io(&mut self, now: Time) -> Option<IoAction> {
        let Self { membership, coordination, .. } = self;
        if let Some(action) = coordination.poll_will(membership, now) {
            return Some(IoAction::Will(action));
        }
        if let Some(action) = membership.poll_watch() {
            return Some(IoAction::Watch(action));
        }
        // This also moves packets to the queue of the tunnels, so that queue comes last.
        if let Some(transmit) = membership.poll_transmit() {
            return Some(IoAction::Transmit(transmit));
        }
        let (to, packet) = membership.tunnels.poll_tunneled()?;
        Some(IoAction::Tunneled { to, packet })
    }

    /// Returns true if [`poll_io`](Self::poll_io) or [`poll_exit_mark`](Self::poll_exit_mark) may have an output. A
    /// change of the will does not count, because it can wait for the next packet.
    #[must_use]
    pub fn has_transmits(&self) -> bool {
        self.membership.has_transmits()
    }

    /// Returns the next output for the application. Changes precede notices, so that the reader of an event finds the
    /// member table up to date.
    pub fn poll_report(&mut self) -> Option<Report> {
        if std::mem::take(&mut self.messaging.has_sent) {
            return Some(Report::MessageSent);
        }
        if let Some(change) = self.membership.poll_change() {
            return Some(Report::Change(change));
        }
        if let Some(notice) = self.membership.poll_notice() {
            return Some(Report::Notice(notice));
        }
        // A claim that the store has granted would be lost with this node, so its caller gets the result first.
        if self.coordination.arbiter.as_ref().is_some_and(|it| !it.claims.is_idle()) {
            return None;
        }
        let reason = self.membership.take_reason_to_close()?;
        Some(Report::Notice(Notice::OutdatedCluster { reason }))
    }
}

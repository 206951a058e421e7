//! Last wills: the calls of the driver for its local sockets.

use crate::coordination::will::{Will, WillFrame};
use crate::engine::Engine;
use crate::time::Time;

impl Engine {
    /// Lets this node give and keep wills. Returns the name of the local socket on which the driver
    /// listens, or `None` if the node has no use for wills. Listen before the first packet is sent.
    ///
    /// `place` is equal for the processes that can connect to each other's local sockets, and
    /// differs for all others.
    pub fn enable_wills(&mut self, place: &str) -> Option<String> {
        self.coordination.enable_wills(&mut self.membership.ctx, place)
    }

    /// Handles the result of [`WillAction::Connect`](crate::will::WillAction::Connect): the index of the socket that
    /// accepted the connection, or `None`.
    pub fn handle_witness(&mut self, index: Option<usize>) {
        if let Some(wills) = &mut self.coordination.wills {
            wills.own.on_connected(&mut self.membership.ctx, index);
        }
    }

    /// Reports that the custodian has closed the connection.
    pub fn handle_witness_closed(&mut self, now: Time) {
        if let Some(wills) = &mut self.coordination.wills {
            wills.own.on_closed(&mut self.membership.ctx, now);
        }
    }

    /// Reads a frame that arrived on a connection to this node's local socket. If the result is
    /// `None`, the frame was counted; close the connection and execute nothing.
    pub fn read_will(&mut self, frame: &[u8]) -> Option<WillFrame> {
        let frame = self.coordination.wills.as_ref()?.place.read(
            &self.membership.ctx,
            self.membership.channel.as_deref(),
            frame,
        );
        self.membership.ctx.stats.wills_refused += u64::from(frame.is_none());
        frame
    }

    /// Executes the will of a process that has ended.
    pub fn execute_will(&mut self, now: Time, will: Will) {
        self.coordination.execute_will(&mut self.membership, now, will);
    }
}

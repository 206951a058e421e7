//! The outputs for the driver: packets, which are encrypted here, notices, and changes of the table.

use std::collections::VecDeque;

use super::Membership;
use crate::output::{Change, Notice, Transmit};
use crate::time::Time;

/// Number of notices for which the memory is kept.
const FEW_NOTICES: usize = 4;

impl Membership {
    /// Returns the next output for the network or the disk.
    pub(crate) fn poll_transmit(&mut self) -> Option<Transmit> {
        if self.has_lost_as_newcomer() {
            self.ctx.transmits.clear();
            self.tunnels.clear_output();
            return None;
        }
        let Some(channel) = &mut self.channel else {
            return self.tunnels.pop_transmit(&mut self.ctx);
        };
        if let Some((to, bytes)) = channel.poll_out() {
            return Some(Transmit::Datagram { to, bytes });
        }
        // A packet that waits for a challenge leaves the channel later, through `poll_out`.
        while let Some(transmit) = self.tunnels.pop_transmit(&mut self.ctx) {
            let encrypted = match transmit {
                Transmit::Datagram { to, bytes } => {
                    let encrypted = channel.seal(to, &bytes, &mut self.ctx.spare);
                    self.ctx.spare.give(bytes);
                    encrypted.map(|bytes| Transmit::Datagram { to, bytes })
                }
                Transmit::Announce { bytes } => {
                    channel.seal_announcement(&bytes).map(|bytes| Transmit::Announce { bytes })
                }
                // The driver encrypts streams, a TCP probe has no content, and files stay on this
                // host.
                Transmit::Stream { .. }
                | Transmit::TcpProbe { .. }
                | Transmit::Persist { .. }
                | Transmit::PersistList { .. } => Some(transmit),
            };
            if encrypted.is_some() {
                return encrypted;
            }
        }
        None
    }

    /// Returns true if `poll_transmit` or `poll_watch` may have an output.
    pub(crate) fn has_transmits(&self) -> bool {
        !self.ctx.transmits.is_empty()
            || self.tunnels.has_output()
            || self.watch_connections.has_actions()
            || self.exit_marks.has_checks()
            || self.channel.as_ref().is_some_and(|channel| channel.has_out())
    }

    /// Returns the next output for the application.
    pub(crate) fn poll_notice(&mut self) -> Option<Notice> {
        let line = self.channel.as_mut().and_then(|channel| channel.poll_log());
        let line = line.map(|(level, text)| Notice::Log(level, text));
        let notice = line.or_else(|| self.ctx.notices.pop_front());
        if notice.is_none() && self.ctx.notices.capacity() > FEW_NOTICES {
            self.ctx.notices = VecDeque::new(); // a join grows it to one entry for each member
        }
        notice
    }

    /// Returns the next change of the member table.
    pub(crate) fn poll_change(&mut self) -> Option<Change> {
        if let Some(change) = self.discovery.changes.pop_front() {
            return Some(change);
        }
        while let Some(name) = self.ctx.members.pop_removed() {
            // A member of that name may have returned.
            if self.ctx.members.by_name(&name).is_none() {
                return Some(Change::Remove { name });
            }
        }
        let id = self.ctx.members.pop_dirty()?; // only members that are in the table are dirty
        let name = self.ctx.members.get(id).map(|member| &member.identity.name);
        if name.is_some_and(|name| self.discovery.named.contains_key(name)) {
            return self.poll_change(); // an added node that has not responded yet is listed instead
        }
        let heard = self.ctx.members.get(id).map_or(Time::NEVER, |member| member.heard);
        let node = self.ctx.members.snapshot(id, self.ctx.updates.left(id))?;
        Some(Change::Put { node, heard })
    }
}

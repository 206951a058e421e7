//! The other members that have opened a map, and whether this node is on the larger side of a partition.

use std::time::Duration;

use super::io::{MapIo, is_healthy, member};
use super::packet::{Abilities, MapPacket};
use crate::coordination::map_record::MapRecord;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::Status;

/// Time for which the smaller side lets the larger one change the record first.
const HEAD_START: Duration = Duration::from_secs(2);
/// Time for which a DEAD member still counts, because it may be on the other side.
const DEAD_PEER_KEPT: Duration = Duration::from_secs(5);

#[derive(Default)]
struct MapPeer {
    machine: u64,
    /// When it was last found healthy.
    healthy_at: Time,
    has_responded: bool,
    /// The epoch whose final log it has.
    final_log: Option<u64>,
}

#[derive(Default)]
pub(super) struct MapPeers {
    /// Equal for the processes of one kernel, or 0 if that is unknown.
    pub(super) own_machine: u64,
    own_abilities: Abilities,
    peers: PagedMap<u32, MapPeer>,
    /// When this node began to ask who responds.
    polled_at: Option<Time>,
}

impl MapPeers {
    pub(super) fn on_machine(own_machine: u64) -> Self {
        Self { own_machine, ..Self::default() }
    }

    pub(super) fn peer_ids(&self) -> impl Iterator<Item = u32> {
        self.peers.keys().copied()
    }

    pub(super) fn machine_of(&self, id: u32) -> Option<u64> {
        self.peers.get(&id).map(|peer| peer.machine)
    }

    pub(super) fn note_status(&mut self, now: Time, id: u32, machine: u64, final_log: Option<u64>) {
        self.peers.insert(id, MapPeer { machine, healthy_at: now, has_responded: true, final_log });
    }

    /// Returns whether a healthy member can continue the map after this epoch, even if no listed copy remains.
    pub(super) fn has_successor(&self, io: &MapIo<'_>, epoch: u64) -> bool {
        self.peers.iter().any(|(id, peer)| peer.final_log == Some(epoch) && is_healthy(io.ctx, *id))
    }

    /// Updates what this node reports in its status. A change of the final log goes to all members,
    /// because they must not start the map empty while a healthy member has that log.
    pub(super) fn set_abilities(
        &mut self,
        io: &mut MapIo<'_>,
        record: &MapRecord,
        abilities: Abilities,
    ) {
        let before = std::mem::replace(&mut self.own_abilities, abilities);
        if before.has_final_log != abilities.has_final_log {
            self.send_status_to_all(io, record, false);
        }
    }

    pub(super) fn send_status(
        &self,
        io: &mut MapIo<'_>,
        to: u32,
        record: &MapRecord,
        is_request: bool,
    ) {
        let (abilities, machine, record) = (self.own_abilities, self.own_machine, record.clone());
        io.send_packet(to, &MapPacket::Status { is_request, abilities, machine, record });
    }

    pub(super) fn send_status_to_all(
        &self,
        io: &mut MapIo<'_>,
        record: &MapRecord,
        is_request: bool,
    ) {
        self.peer_ids().for_each(|id| self.send_status(io, id, record, is_request));
    }

    /// Removes the members that have left, or have not been healthy for [`DEAD_PEER_KEPT`].
    pub(super) fn forget_departed(&mut self, io: &MapIo<'_>) {
        self.peers.retain(|id, peer| {
            if is_healthy(io.ctx, *id) {
                peer.healthy_at = io.now;
            }
            let may_run = member(io.ctx, *id).is_some_and(|member| member.status != Status::Left);
            may_run && io.now < peer.healthy_at + DEAD_PEER_KEPT
        });
    }

    /// Returns whether this node may remove a silent copy from the record now. Safety does not depend on it, but a
    /// node that is cut off from all others would otherwise take the map with it.
    pub(super) fn may_exclude_silent_copy(
        &mut self,
        io: &mut MapIo<'_>,
        record: &MapRecord,
    ) -> bool {
        if self.polled_at.is_none() {
            self.peers.values_mut().for_each(|peer| peer.has_responded = false);
            self.send_status_to_all(io, record, true);
        }
        let polled_at = *self.polled_at.get_or_insert(io.now);
        let this_side = 1 + self.peers.values().filter(|peer| peer.has_responded).count();
        // `peers` lacks this node, so exactly half of all members is enough too.
        let is_larger_side = 2 * this_side > self.peers.len();
        is_larger_side || io.has_come(polled_at + HEAD_START)
    }

    /// Ends the count of responding members that [`may_exclude_silent_copy`](Self::may_exclude_silent_copy) has
    /// begun.
    pub(super) const fn end_poll(&mut self) {
        self.polled_at = None;
    }
}

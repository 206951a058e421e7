//! What the parts of a map use, and their outputs.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use super::bytes::Body;
use super::packet::{MapPacket, Route};
use super::table::Table;
use crate::api::error::Result;
use crate::api::map::MapReply;
use crate::context::Context;
use crate::coordination::map_record::MapRequest;
use crate::membership::members::Member;
use crate::output::Notice;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::ClaimKey;

/// Interval of heartbeats, and of everything that checks for silence.
pub(super) const TICK: Duration = Duration::from_millis(250);
/// Pause between two slices of long work, in which the engine handles other inputs.
const SLICE_PAUSE: Duration = Duration::from_micros(200);

/// Identifies a map. It is the checksum of its name.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct MapId(pub(crate) u64);

/// What the maps need to know about the coordination of this node.
#[derive(Default)]
pub(crate) struct LocalFacts {
    /// How the records of holds name this node to operators.
    pub(crate) label: Arc<str>,
    /// Whether requests to the store have failed shortly before its last response.
    pub(crate) follows_outage: bool,
    /// Whether all processes of the cluster run on this machine.
    pub(crate) is_one_machine: bool,
}

pub(crate) enum RegisterAccess {
    Submit {
        request: Box<MapRequest>,
        has_written: bool,
    },
    /// Asks why the open request has no result.
    Explain,
}

#[derive(Default)]
pub(crate) struct Outputs {
    /// The payloads of frames, each with the short id of its receiver.
    pub(crate) packets: VecDeque<(u32, Arc<[u8]>)>,
    pub(crate) accesses: VecDeque<(MapId, ClaimKey, RegisterAccess)>,
    /// The packets of a primary's session with itself.
    pub(super) local_packets: VecDeque<Arc<[u8]>>,
    /// For each member that a map does not reach directly, the one that forwards its packets.
    pub(super) relays: PagedMap<(MapId, u32), u32>,
    /// Outdated tables, which are freed in slices.
    pub(super) discarded: Vec<Table>,
    /// Number of entries that this node has evicted as a primary.
    pub(crate) evictions: u64,
    /// When all maps advance next.
    pub(super) wake_at: Time,
}

impl Outputs {
    /// Schedules the next slice of long work.
    pub(super) fn continue_soon(&mut self, now: Time) {
        self.wake_at = self.wake_at.min(now + SLICE_PAUSE);
    }
}

pub(super) struct MapIo<'a> {
    pub(super) ctx: &'a mut Context,
    pub(super) now: Time,
    pub(super) map: MapId,
    pub(super) out: &'a mut Outputs,
    pub(super) local: &'a LocalFacts,
}

impl MapIo<'_> {
    /// Queues a packet for this node's own session, for the relay to `to`, or for `to` directly.
    pub(super) fn send_packet(&mut self, to: u32, packet: &MapPacket<Body>) {
        let (from, map) = (self.ctx.short_id(), self.map.0);
        if to == from {
            self.out.local_packets.push_back(packet.encode(map, None));
        } else if let Some(&relay) = self.out.relays.get(&(self.map, to)) {
            self.out.packets.push_back((relay, packet.encode(map, Some(Route { from, to }))));
        } else {
            self.out.packets.push_back((to, packet.encode(map, None)));
        }
    }

    pub(super) fn complete_call(&mut self, ticket: u64, result: Result<MapReply>) {
        self.ctx.notices.push_back(Notice::MapResult { ticket, result });
    }

    /// Returns whether `time` has been reached. If not, schedules a step of the maps for that time.
    pub(super) fn has_come(&mut self, time: Time) -> bool {
        if self.now < time {
            self.out.wake_at = self.out.wake_at.min(time);
        }
        time <= self.now
    }
}

pub(super) fn member(ctx: &Context, id: u32) -> Option<&Member> {
    ctx.members.with_short_id(id)
}

pub(super) fn is_healthy(ctx: &Context, id: u32) -> bool {
    member(ctx, id).is_some_and(Member::is_healthy)
}

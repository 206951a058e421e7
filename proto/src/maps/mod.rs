//! Shared maps. `docs/internals/maps.md` describes the protocol.
//!
//! Inputs only change state. [`Maps::advance`] then sends what follows from all of them together.

mod arguments;
mod backups;
mod bytes;
mod calls;
mod change;
mod executor;
mod feed;
mod io;
mod layer;
mod map;
mod packet;
mod peers;
mod primary;
mod reads;
mod register;
mod relay;
mod replica;
mod row;
mod session;
mod succession;
mod table;
mod watches;

use std::sync::Arc;

use crate::api::error::{Error, Result};
use crate::api::fill::{Fill, FilledTable};
use crate::api::map::{MapEntry, MapInfo, MapOptions};
use crate::context::Context;
use crate::hash;
use crate::ids::GroupId;
use crate::limits::map::MAPS;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::MAP_FRAME;
use bytes::FramePart;
use io::{MapIo, Outputs};
use map::OpenMap;
use packet::MapPacket;

pub(crate) use arguments::check_options;
pub use arguments::{MapCall, is_valid_map_key};
pub use change::MapOperation;
pub use io::MapId;
pub(crate) use map::{LeaveStage, has_left};
pub use reads::{ListedCopies, MapPage};

/// The group that carries the packets of all maps.
pub(crate) const GROUP: &str = "seafoam.maps";
/// Number of times that one step passes packets between a primary and its own session.
const LOCAL_TURNS: usize = 4;

/// The maps that this node has opened.
pub(crate) struct Maps {
    pub(crate) group: GroupId,
    pub(crate) out: Outputs,
    pub(crate) local: io::LocalFacts,
    open: PagedMap<MapId, OpenMap>,
    /// The short ids of the other members of the group, sorted.
    members: Vec<u32>,
    /// The time of [`Timer::Maps`].
    armed: Time,
}

impl Maps {
    pub(crate) fn in_group(group: GroupId) -> Self {
        Self {
            local: Default::default(),
            group,
            out: Outputs::default(),
            open: PagedMap::new(),
            members: Vec::new(),
            armed: Time::NEVER,
        }
    }

    /// Passes an input to a map, and marks the map as due for a step. Returns `None` if it is not
    /// open.
    fn with_map<R>(
        &mut self,
        ctx: &mut Context,
        now: Time,
        id: MapId,
        input: impl FnOnce(&mut OpenMap, &mut MapIo<'_>) -> R,
    ) -> Option<R> {
        let map = self.open.get_mut(&id)?;
        map.is_due = true;
        Some(input(map, &mut MapIo { ctx, now, map: id, out: &mut self.out, local: &self.local }))
    }

    /// Passes an input to all maps, and marks them as due for a step.
    fn with_each(
        &mut self,
        ctx: &mut Context,
        now: Time,
        mut input: impl FnMut(&mut OpenMap, &mut MapIo<'_>),
    ) {
        for (id, map) in self.open.iter_mut() {
            map.is_due = true;
            input(map, &mut MapIo { ctx, now, map: *id, out: &mut self.out, local: &self.local });
        }
    }

    /// Opens a map, or returns the id of the open one. The name and the options must have passed
    /// [`check_options`].
    pub(crate) fn add_map(
        &mut self,
        ctx: &mut Context,
        now: Time,
        name: &str,
        options: MapOptions,
        machine: u64,
    ) -> Result<MapId> {
        let id = MapId(hash::checksum(name.as_bytes()));
        if let Some(map) = self.open.get(&id) {
            // Only the timeout may differ from the options of the first call.
            if map.options.timeout(options.timeout) == options {
                return Ok(id);
            }
            let MapOptions { max_bytes, evict, copy, lease, .. } = map.options;
            let text = format!(
                "this node has opened the map {name:?} with other options: max_bytes {max_bytes}, evict {evict}, copy {copy}, lease {lease:?}"
            );
            return Err(Error::conflict(text));
        }
        if self.open.len() >= MAPS {
            let text = format!(
                "this node has {MAPS} maps, which is the limit, and cannot open {name:?}; use prefixes in one map"
            );
            return Err(Error::busy(text));
        }
        self.open.insert(id, OpenMap::opened_at(now, name, options, machine));
        let members = self.members.clone();
        self.with_map(ctx, now, id, |map, io| map.review_members(io, &members));
        Ok(id)
    }

    pub(crate) fn mark_cache(&mut self, id: MapId, has_terminal: bool) {
        if let Some(map) = self.open.get_mut(&id) {
            (map.is_cache, map.has_terminal) = (true, has_terminal);
        }
    }

    /// Returns how full each map is that rejects writes at its capacity. Only a node with a copy
    /// has the options that decide this, so other maps are omitted.
    pub(crate) fn fills(&self) -> impl Iterator<Item = Fill> {
        self.open.values().filter(|map| map.can_be_listed() && !map.options.evict).map(|map| Fill {
            table: FilledTable::Map(Arc::clone(&map.register.name)),
            used: map.session.latest.bytes,
            limit: map.session.latest.max_bytes,
        })
    }

    pub(crate) fn call_map(
        &mut self,
        ctx: &mut Context,
        now: Time,
        id: MapId,
        ticket: u64,
        call: MapCall<'_>,
    ) -> Result<()> {
        self.with_map(ctx, now, id, |map, io| map.begin_call(io, ticket, call))
            .ok_or_else(has_left)?
    }

    pub(crate) fn cancel_waits(&mut self, now: Time, ticket: u64) {
        self.open.values_mut().for_each(|map| map.cancel_wait(now, ticket));
    }

    pub(crate) fn local_entry(&self, now: Time, id: MapId, key: &str) -> Result<Option<MapEntry>> {
        self.open.get(&id).ok_or_else(has_left)?.peek_entry(now, key)
    }

    pub(crate) fn local_page(
        &self,
        now: Time,
        id: MapId,
        prefix: &str,
        after: &str,
    ) -> Result<MapPage> {
        self.open.get(&id).ok_or_else(has_left)?.page_after(now, prefix, after)
    }

    pub(crate) fn copies_of(&self, id: MapId) -> Option<ListedCopies> {
        self.open.get(&id).map(OpenMap::known_copies)
    }

    pub(crate) fn infos(&self, ctx: &Context, now: Time) -> Vec<MapInfo> {
        let mut infos: Vec<_> = self
            .open
            .values()
            .map(|map| map.map_info(ctx, now, self.local.follows_outage))
            .collect();
        infos.sort_unstable_by(|one, other| one.name.cmp(&other.name));
        infos
    }

    pub(crate) fn has_primary(&self) -> bool {
        self.open.values().any(OpenMap::is_primary)
    }

    /// Updates the maps after any change of a member. `members` has the short ids of those in the
    /// group.
    fn set_members(&mut self, ctx: &mut Context, now: Time, mut members: Vec<u32>) {
        members.sort_unstable();
        let met: Vec<_> =
            members.iter().copied().filter(|id| self.members.binary_search(id).is_err()).collect();
        self.members = members;
        self.with_each(ctx, now, |map, io| map.review_members(io, &met));
    }

    fn receive_frame(&mut self, ctx: &mut Context, now: Time, from: u32, frame: Arc<[u8]>) {
        let frame = FramePart::whole(frame);
        let [MAP_FRAME, packet @ ..] = &*frame else { return };
        let handled = MapPacket::decode(&frame.tail(packet.len())).and_then(|(id, packet)| {
            self.with_map(ctx, now, MapId(id), |map, io| map.route_packet(io, from, packet))
                .unwrap_or(Ok(()))
        });
        ctx.stats.dropped_malformed += u64::from(handled.is_err());
    }

    pub(crate) fn on_refused_probe(&mut self, ctx: &mut Context, now: Time, token: u64) {
        self.with_each(ctx, now, |map, _| map.succession.note_refusal(token));
    }

    /// Steps each map that has had an input, or all of them if the timer is due, and sets the
    /// timer.
    fn advance_all(&mut self, ctx: &mut Context, now: Time) {
        if self.out.wake_at <= now {
            self.out.wake_at = Time::NEVER;
            self.with_each(ctx, now, |_, _| ()); // marks all maps as due
            if let Some(mut table) = self.out.discarded.pop() {
                table.free_slice();
                if table.len() > 0 {
                    self.out.discarded.push(table);
                }
                self.out.continue_soon(now);
            }
        }
        // A primary exchanges packets with its own session. Several turns let a local call complete
        // in one step, and their limit lets the engine handle other inputs.
        for turn in 1..=LOCAL_TURNS {
            while let Some(frame) = self.out.local_packets.pop_front() {
                self.receive_frame(ctx, now, ctx.short_id(), frame);
            }
            for (id, map) in self.open.iter_mut().filter(|(_, map)| map.is_due) {
                map.is_due = false;
                map.step(&mut MapIo { ctx, now, map: *id, out: &mut self.out, local: &self.local });
            }
            if self.out.local_packets.is_empty() {
                break;
            } else if turn == LOCAL_TURNS {
                self.out.continue_soon(now);
            }
        }
        if self.armed != self.out.wake_at {
            self.armed = self.out.wake_at;
            ctx.timers.arm(self.armed, Timer::Maps);
        }
    }

    /// Returns whether the leave must still wait for a handover or a call.
    pub(crate) fn continue_leave(
        &mut self,
        ctx: &mut Context,
        now: Time,
        stage: LeaveStage,
    ) -> bool {
        let mut waits = false;
        self.with_each(ctx, now, |map, io| waits |= map.advance_leave(io, stage));
        waits
    }

    pub(crate) fn end_all(&mut self, ctx: &mut Context, now: Time) {
        for (id, map) in std::mem::take(&mut self.open) {
            map.end_map(&mut MapIo { ctx, now, map: id, out: &mut self.out, local: &self.local });
        }
    }
}

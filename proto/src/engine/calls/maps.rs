//! The calls of the engine that concern shared maps.

use crate::api::error::Result;
use crate::api::map::{MapEntry, MapInfo, MapOptions};
use crate::engine::Engine;
use crate::ids::GroupId;
use crate::maps::{
    GROUP, LeaveStage, ListedCopies, MapCall, MapId, MapPage, Maps, check_options, has_left,
};
use crate::time::Time;

impl Engine {
    /// Opens a map until this node leaves. `machine` is equal for processes that fail together.
    pub fn open_map(
        &mut self,
        now: Time,
        name: &str,
        options: MapOptions,
        machine: u64,
    ) -> Result<MapId> {
        check_options(name, &options)?;
        self.coordination.check_decider(&self.membership.ctx, &format!("the map {name:?}"))?;
        if self.membership.has_left() {
            return Err(has_left());
        }
        let group = match &self.maps {
            Some(maps) => maps.group,
            // The first map joins the group that carries the packets of all maps.
            None => GroupId(self.join_group_for_sending(now, GROUP)?),
        };
        let maps = self.maps.get_or_insert_with(|| Box::new(Maps::in_group(group)));
        maps.local.label = self.coordination.tasks.label(&self.membership.ctx);
        maps.local.is_one_machine = self.coordination.has_machine_store();
        maps.add_map(&mut self.membership.ctx, now, name, options, machine)
    }

    /// Keeps this node from creating its open maps, and from becoming their backup.
    pub fn only_observe_maps(&mut self, now: Time) {
        self.hands_over_maps(now, LeaveStage::Retiring);
    }

    /// Marks a map as one that an adapter uses as its cache.
    pub fn serve_map_as_cache(&mut self, map: MapId, has_terminal: bool) {
        if let Some(maps) = &mut self.maps {
            maps.mark_cache(map, has_terminal);
        }
    }

    /// Starts a call, whose result is a [`Notice::MapResult`](crate::Notice::MapResult).
    pub fn map_call(
        &mut self,
        now: Time,
        map: MapId,
        ticket: u64,
        call: MapCall<'_>,
    ) -> Result<()> {
        self.maps.as_mut().ok_or_else(has_left)?.call_map(
            &mut self.membership.ctx,
            now,
            map,
            ticket,
            call,
        )
    }

    /// Returns an entry from this node's copy of a map.
    pub fn peek_map(&self, now: Time, map: MapId, key: &str) -> Result<Option<MapEntry>> {
        self.maps.as_ref().ok_or_else(has_left)?.local_entry(now, map, key)
    }

    /// Returns the first local entries with a prefix whose keys are above `after`.
    pub fn list_map(&self, now: Time, map: MapId, prefix: &str, after: &str) -> Result<MapPage> {
        self.maps.as_ref().ok_or_else(has_left)?.local_page(now, map, prefix, after)
    }

    /// Returns the members that the record of a map lists as its copies.
    pub fn listed_copies(&self, map: MapId) -> Option<ListedCopies> {
        self.maps.as_ref()?.copies_of(map)
    }

    /// Describes each map that this node has opened.
    pub fn map_infos(&self, now: Time) -> Vec<MapInfo> {
        self.maps.as_ref().map(|maps| maps.infos(&self.membership.ctx, now)).unwrap_or_default()
    }

    /// Lets the maps act. Call this after any inputs, and only then take the outputs.
    pub fn advance_maps(&mut self, now: Time) {
        if let Self { membership, messaging, coordination, maps: Some(maps), .. } = self {
            maps.advance(&mut membership.ctx, &mut messaging.groups, coordination, now);
        }
    }

    /// Returns whether a leave should still wait for the maps.
    pub(in crate::engine) fn hands_over_maps(&mut self, now: Time, stage: LeaveStage) -> bool {
        self.maps
            .as_mut()
            .is_some_and(|maps| maps.continue_leave(&mut self.membership.ctx, now, stage))
    }
}

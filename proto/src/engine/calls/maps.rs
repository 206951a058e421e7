//! The calls of the engine that concern shared maps, and their connection to groups and registers.

use crate::api::error::{Error, ErrorCode, Result};
use crate::api::map::{MapEntry, MapInfo, MapOptions};
use crate::coordination::lead::Decider;
use crate::engine::Engine;
use crate::ids::{GroupId, PeerRef};
use crate::maps::{
    GROUP, LeaveStage, ListedCopies, MapCall, MapDecider, MapId, MapPage, MapReply, Maps,
    RegisterAccess, check_options, has_left,
};
use crate::messaging::groups::map_frames;
use crate::messaging::transport::Extension;
use crate::time::Time;

impl Engine {
    /// Opens a map until this node leaves. `machine` is equal for processes that fail together.
    pub(crate) fn open_map(
        &mut self,
        now: Time,
        name: &str,
        options: MapOptions,
        machine: u64,
    ) -> Result<MapId> {
        check_options(name, &options)?;
        let settings = &self.membership.ctx.settings;
        let has_voters = !settings.lighthouses.is_empty() && !settings.fallback;
        if !has_voters && self.coordination.arbiter.is_none() && !self.has_machine_lock() {
            let why =
                if settings.fallback { "fallback is set".into() } else { self.lacks_lighthouses() };
            let text = format!("nobody can decide who has the map {name:?}: {why}");
            return Err(Error::new(ErrorCode::NotValid, text));
        }
        if self.membership.has_left() {
            return Err(has_left());
        }
        let group = match &self.maps {
            Some(maps) => maps.group,
            None => {
                self.coordination.join_machine(&mut self.membership, now);
                GroupId(self.join_group_for_sending(now, GROUP)?)
            }
        };
        let maps = self.maps.get_or_insert_with(|| Box::new(Maps::in_group(group)));
        maps.local.label = self.coordination.tasks.label(&self.membership.ctx);
        maps.add_map(&mut self.membership.ctx, now, name, options, machine)
    }

    /// Keeps this node from creating its open maps, and from becoming their backup.
    pub(crate) fn only_observe_maps(&mut self, now: Time) {
        self.hands_over_maps(now, LeaveStage::Retiring);
    }

    pub(crate) fn serve_map_as_cache(&mut self, map: MapId) {
        self.maps.iter_mut().for_each(|maps| maps.mark_cache(map));
    }

    /// Starts a call, whose result [`poll_map_result`](Self::poll_map_result) returns.
    pub(crate) fn map_call(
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

    pub(crate) fn poll_map_result(&mut self) -> Option<(u64, Result<MapReply>)> {
        self.maps.as_mut()?.out.results.pop_front()
    }

    pub(crate) fn peek_map(&self, now: Time, map: MapId, key: &str) -> Result<Option<MapEntry>> {
        self.maps.as_ref().ok_or_else(has_left)?.local_entry(now, map, key)
    }

    /// Returns the first local entries with a prefix whose keys are above `after`.
    pub(crate) fn list_map(
        &self,
        now: Time,
        map: MapId,
        prefix: &str,
        after: &str,
    ) -> Result<MapPage> {
        self.maps.as_ref().ok_or_else(has_left)?.local_page(now, map, prefix, after)
    }

    pub(crate) fn listed_copies(&self, map: MapId) -> Option<ListedCopies> {
        self.maps.as_ref()?.copies_of(map)
    }

    pub(crate) fn map_infos(&self, now: Time) -> Vec<MapInfo> {
        self.maps.as_ref().map(|maps| maps.infos(&self.membership.ctx, now)).unwrap_or_default()
    }

    /// Lets the maps act. Call this after any inputs, and only then take the outputs.
    pub(crate) fn advance_maps(&mut self, now: Time) {
        let Some(mut maps) = self.maps.take() else { return };
        maps.local.follows_outage =
            self.coordination.arbiter.as_ref().is_some_and(|it| it.follows_outage());
        if std::mem::take(&mut map_frames::inbox(&mut self.messaging.groups).has_member_change) {
            let members = self
                .messaging
                .other_members(maps.group)
                .filter_map(|id| self.membership.ctx.members.get(id));
            let members = members.map(|member| member.short_id).collect();
            maps.set_members(&mut self.membership.ctx, now, members);
        }
        while let Some((from, frame)) =
            map_frames::inbox(&mut self.messaging.groups).frames.pop_front()
        {
            if let Some(Extension::Map(packet)) = Extension::decode(&frame) {
                maps.receive_packet(&mut self.membership.ctx, now, from, packet);
            }
        }
        let decider = match &self.coordination.machine {
            None => MapDecider::ArbiterOrVoters,
            Some(machine) if machine.reported().is_none() => MapDecider::MembersWithoutLeader,
            Some(machine) if machine.misses_process(&self.membership.ctx) => {
                MapDecider::SomeMembers
            }
            Some(_) => MapDecider::Members,
        };
        loop {
            while let Some((map, response)) = self.coordination.tasks.poll_map_response() {
                maps.receive_response(&mut self.membership.ctx, now, MapId(map), response);
            }
            maps.advance_all(&mut self.membership.ctx, now, decider);
            let Some((map, key, access)) = maps.out.accesses.pop_front() else { break };
            self.with_tasks(now, |tasks, io| match access {
                RegisterAccess::Submit { request, has_written } => {
                    tasks.submit_for_map(io, map.0, key, request, has_written);
                }
                RegisterAccess::Explain => {
                    maps.set_trouble(map, io.registers.explain(io.ctx, now, key));
                }
            });
        }
        while let Some((to, packet)) = maps.out.packets.pop_front() {
            if let Some(member) = self.membership.ctx.members.by_short_id(to) {
                let peer = PeerRef { group: maps.group, member };
                self.with_groups(now, |groups, env| map_frames::send(groups, env, peer, &packet));
            }
        }
        self.maps = Some(maps);
    }

    /// Returns whether a leave should still wait for the maps.
    pub(in crate::engine) fn hands_over_maps(&mut self, now: Time, stage: LeaveStage) -> bool {
        self.maps
            .as_mut()
            .is_some_and(|maps| maps.continue_leave(&mut self.membership.ctx, now, stage))
    }

    pub(in crate::engine) fn is_group_of_maps(&self, group: GroupId) -> bool {
        self.maps.as_ref().is_some_and(|maps| maps.group == group)
    }

    pub(in crate::engine) fn end_maps(&mut self, now: Time) {
        if let Some(maps) = &mut self.maps {
            maps.end_all(&mut self.membership.ctx, now);
            let group = maps.group;
            self.leave_group_now(now, group);
        }
    }
}

//! Attaches the maps to the layers below: a group carries their packets, and coordination has their registers.
//!
//! All maps of a node share one group. A group loses frames when a member is declared dead, so each member has a
//! numbered session with the primary, and begins another one after a gap. The primary has a session with itself.
//!
//! Maps do not use the log of presence. That log skips replaced changes, so a backup could not commit a prefix of
//! it, and it would store each key twice more.

use super::io::RegisterAccess;
use super::{MapId, Maps};
use crate::context::Context;
use crate::coordination::Coordination;
use crate::ids::PeerRef;
use crate::messaging::groups::{Env, Group, Groups, map_frames};
use crate::time::Time;

impl Maps {
    /// Takes the inputs that the lower layers have collected, lets the maps act, and passes their outputs down.
    pub(crate) fn advance(
        &mut self,
        ctx: &mut Context,
        groups: &mut Groups,
        coordination: &mut Coordination,
        now: Time,
    ) {
        self.local.follows_outage =
            coordination.arbiter.as_ref().is_some_and(|arbiter| arbiter.follows_outage());
        if std::mem::take(&mut map_frames::inbox(groups).has_member_change) {
            let ids = groups.get(self.group).into_iter().flat_map(Group::members);
            let members = ids.filter_map(|id| Some(ctx.members.get(id)?.short_id)).collect();
            self.set_members(ctx, now, members);
        }
        while let Some((from, frame)) = map_frames::inbox(groups).frames.pop_front() {
            self.receive_frame(ctx, now, from, frame);
        }
        loop {
            while let Some((id, response)) = coordination.tasks.poll_map_response() {
                self.with_map(ctx, now, MapId(id), |map, io| {
                    map.on_register_response(io, response);
                });
            }
            self.advance_all(ctx, now);
            let Some((id, key, access)) = self.out.accesses.pop_front() else { break };
            coordination.with_tasks(ctx, now, |tasks, io| match access {
                RegisterAccess::Submit { request, has_written } => {
                    tasks.submit_for_map(io, id.0, key, request, has_written);
                }
                RegisterAccess::Explain => {
                    if let Some(map) = self.open.get_mut(&id) {
                        map.register.trouble = Some(io.registers.explain(io.ctx, now, key));
                    }
                }
            });
        }
        while let Some((to, frame)) = self.out.packets.pop_front() {
            if let Some(member) = ctx.members.by_short_id(to) {
                let env = Env { ctx, now, work: &mut coordination.work };
                map_frames::send(groups, env, PeerRef { group: self.group, member }, frame);
            }
        }
    }
}

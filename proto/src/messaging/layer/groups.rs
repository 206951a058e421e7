//! Groups: the calls of the application, and those of the driver for their connections.

use std::collections::BTreeMap;
use std::sync::Arc;

use super::Messaging;
use crate::api::error::Result;
use crate::api::node::Node;
use crate::context::Context;
use crate::ids::{ConnectionId, GroupId};
use crate::membership::Membership;
use crate::membership::layers::ForeignMessage;
use crate::membership::members::tags::Tags;
use crate::membership::members::{MemberId, SELF};
use crate::messaging::groups::{Env, Group, GroupIo, Groups, SharedWork, report};
use crate::messaging::transport::{Copied, Copies, GroupRun};
use crate::output::StreamFailure;
use crate::time::Time;
use crate::wire::Message;
use crate::wire::roles::RoleRecord;

impl Messaging {
    /// Publishes the entries of this node's groups, if they have changed.
    pub(crate) fn publish_groups(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
    ) {
        if let Some(tag) = membership
            .ctx
            .set_own_roles(&self.groups.roles(work), report::troubles(&self.groups).min())
        {
            membership.update_self(now, |me| {
                me.tags = Tags::own(me.tags.version(), me.tags.map(), &tag.text);
            });
        }
    }

    /// Handles the end of a TCP exchange. Returns false if it was no request for the roles of a member.
    pub(crate) fn on_roles_stream(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
        token: u64,
        response: &Result<Vec<u8>, StreamFailure>,
    ) -> bool {
        let Some(id) = membership.ctx.role_source(token) else { return false };
        let record = membership.read_report(response).map(|payload| RoleRecord::decode(&payload));
        let record = record
            .and_then(|decoded| decoded.map_err(|error| membership.count_refused(error)).ok());
        membership.ctx.on_role_record(now, id, record);
        self.with_groups(&mut membership.ctx, work, now, |groups, env| {
            groups.update_member(env, id);
        });
        true
    }

    pub(crate) fn other_members(&self, group: GroupId) -> impl Iterator<Item = MemberId> {
        self.groups.get(group).into_iter().flat_map(Group::members)
    }

    /// Returns all groups of the cluster, with the names of their healthy members, both sorted.
    pub(crate) fn groups(&self, ctx: &Context) -> BTreeMap<String, Vec<Arc<str>>> {
        let mut groups: BTreeMap<String, Vec<Arc<str>>> = BTreeMap::new();
        let others = ctx.members.healthy_others().map(|(id, _)| id);
        for id in std::iter::once(SELF).chain(others) {
            let Some(member) = ctx.members.get(id) else { continue };
            for name in ctx.roles_of(id).names() {
                groups.entry(name.to_string()).or_default().push(Arc::clone(&member.identity.name));
            }
        }
        groups.values_mut().for_each(|members| members.sort_unstable());
        groups
    }

    /// Handles a datagram with frames of a group, if it is for this instance and from a member.
    pub(crate) fn on_group_datagram(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
        incoming: &ForeignMessage<'_>,
    ) {
        let ForeignMessage { from, sender, message, payload, .. } = *incoming;
        let Some(id) = sender.filter(|id| membership.speaks_at(*id, from)) else { return };
        if !membership.ctx.identities.bind_to_tunnel(&membership.ctx.members, id) {
            membership.ctx.stats.dropped_forged += 1;
            return;
        }
        let me = membership.ctx.short_id();
        let handled = if let Message::GroupCopy { to, epoch, acknowledged, .. } = *message
            && to == me
        {
            let copies = Copies::read(epoch, acknowledged, payload);
            copies.map(|copies| {
                self.with_groups(&mut membership.ctx, work, now, |groups, env| {
                    groups.on_copies(env, id, copies);
                });
            })
        } else if let Message::GroupCopied { to, epoch, delivered, .. } = *message
            && to == me
        {
            let copied = Copied::read(epoch, delivered, payload);
            copied.map(|copied| {
                self.with_groups(&mut membership.ctx, work, now, |groups, env| {
                    groups.on_copied(env, id, copied);
                });
            })
        } else {
            return;
        };
        membership.ctx.stats.dropped_malformed += u64::from(handled.is_none());
    }

    /// Counts a batch as delivered, and returns its group and its sender. Returns `None` if its
    /// frames must be handled one by one.
    pub(crate) fn on_group_batch(
        &mut self,
        ctx: &mut Context,
        now: Time,
        token: u64,
        batch: GroupRun,
        frames: &[u8],
    ) -> Option<(u64, Arc<Node>)> {
        if !ctx.notices.is_empty() {
            return None; // the messages would overtake these
        }
        let (group, sender) = self.groups.on_batch(ctx, now, ConnectionId(token), batch, frames)?;
        Some((group.0, sender))
    }

    /// Checks the connections of groups. The link to an unreachable member is examined without waiting for its turn,
    /// which also informs that member.
    pub(super) fn group_connect_timer(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
    ) {
        if membership.is_isolated(now) {
            self.with_groups(&mut membership.ctx, work, now, Groups::on_isolation);
        }
        self.with_groups(&mut membership.ctx, work, now, Groups::connect_timer);
        for id in self.groups.unreachable() {
            membership.links.watch(&mut membership.ctx, now, id);
        }
    }

    pub(crate) fn with_groups<R>(
        &mut self,
        ctx: &mut Context,
        work: &mut dyn SharedWork,
        now: Time,
        call: impl FnOnce(&mut Groups, Env<'_>) -> R,
    ) -> R {
        call(&mut self.groups, Env { ctx, now, work })
    }

    /// Calls a group. Returns `None` if this node has left it.
    pub(crate) fn with_group<R>(
        &mut self,
        ctx: &mut Context,
        work: &mut dyn SharedWork,
        now: Time,
        id: GroupId,
        call: impl FnOnce(&mut Group, &mut GroupIo<'_>) -> R,
    ) -> Option<R> {
        self.with_groups(ctx, work, now, |groups, env| groups.with(env, id, call))
    }
}

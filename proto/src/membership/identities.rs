//! The identities that the driver has verified by certificates.
//!
//! A member chooses its name and its instance id itself, so neither proves anything. The first identity that carries
//! frames of a group for an instance is bound to it, and no other identity can speak for it afterwards. The sender of
//! a group's event therefore has the identity of the connection on which the event arrived.

use std::sync::Arc;

use super::members::{MemberId, Members, SELF};
use crate::api::node::{Node, with_tls_identity};
use crate::support::sorted::SortedMap;

#[derive(Default)]
pub(crate) struct Identities {
    /// `None` unless certificates are the only way to reach this node. The holder of a key could speak for any member.
    own: Option<Arc<str>>,
    /// The instance id and the identity for each place in the member table.
    bound: SortedMap<MemberId, (u64, Arc<str>)>,
    /// The identity of the tunnel whose packet is being handled.
    pub(crate) tunnel: Option<Arc<str>>,
    /// Ids of the trusted authorities, which stand for those of keys in the arbiter's record.
    pub(crate) authorities: Vec<u16>,
}

impl Identities {
    pub(crate) fn enable(&mut self, own: Arc<str>) {
        self.own = Some(own);
    }

    /// Returns whether a connection with this identity may carry the frames of a member, and binds the member to it.
    pub(crate) fn bind(
        &mut self,
        members: &Members,
        id: MemberId,
        identity: Option<&Arc<str>>,
    ) -> bool {
        if self.own.is_none() {
            return true;
        }
        let Some((member, identity)) = members.get(id).zip(identity) else { return false };
        if let Some(bound) = self.of(members, id) {
            return bound == identity;
        }
        self.bound.insert(id, (member.identity.instance, Arc::clone(identity)));
        true
    }

    /// Calls [`bind`](Self::bind) for the packet that is being handled.
    pub(crate) fn bind_to_tunnel(&mut self, members: &Members, id: MemberId) -> bool {
        let identity = self.tunnel.clone();
        self.bind(members, id, identity.as_ref())
    }

    fn of(&self, members: &Members, id: MemberId) -> Option<&Arc<str>> {
        let own = self.own.as_ref()?;
        if id == SELF {
            return Some(own);
        }
        let (instance, identity) = self.bound.get(&id)?;
        (members.get(id)?.identity.instance == *instance).then_some(identity)
    }

    /// Returns whether a snapshot was taken before its member was bound.
    pub(crate) fn is_missing_in(&self, node: &Node) -> bool {
        self.own.is_some() && node.tls_identity().is_none()
    }

    /// Adds the identity of a member to its snapshot. Only the senders of a group's frames may get it, because any
    /// member can relay or invent the other events.
    pub(crate) fn add_to(&self, members: &Members, id: MemberId, node: Node) -> Node {
        match self.of(members, id) {
            Some(identity) => with_tls_identity(node, identity),
            None => node,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::context::Context;
    use crate::membership::members::tags::Tags;

    #[test]
    fn no_other_identity_speaks_for_a_bound_instance() {
        let mut ctx = Context::for_test(&["peer"]);
        let peer = ctx.members.by_name("peer").expect("a member");
        let [own, first, second] = ["own", "first", "second"].map(Arc::<str>::from);
        let shown = |ctx: &Context, id| Some(ctx.sender(id)?.tls_identity()?.to_owned());
        assert!(ctx.identities.bind(&ctx.members, peer, Some(&second)));
        assert_eq!(shown(&ctx, peer), None, "a node with a key reports no identities");
        ctx.identities.enable(own);
        for (identity, expected) in
            [(None, false), (Some(&first), true), (Some(&second), false), (Some(&first), true)]
        {
            assert_eq!(ctx.identities.bind(&ctx.members, peer, identity), expected);
            ctx.identities.tunnel = identity.cloned();
            assert_eq!(ctx.identities.bind_to_tunnel(&ctx.members, peer), expected);
        }
        assert_eq!(shown(&ctx, peer).as_deref(), Some("first"));
        assert_eq!(shown(&ctx, SELF).as_deref(), Some("own"));
        assert_eq!(ctx.node(peer).expect("a member").tls_identity(), None);
    }

    #[test]
    fn a_member_cannot_publish_an_identity_as_a_tag() {
        let node = Context::for_test(&[]).members.snapshot(SELF, 0).expect("a member");
        let forged = Tags::own(1, &with_tls_identity(node, "forged").tags, "");
        assert_eq!(forged.map().len(), 1);
        assert!(Tags::of(forged.bytes()).map().is_empty());
    }
}

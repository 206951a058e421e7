//! Finding, changing and removing members.

use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::Result;
use crate::api::node::{Node, NodeStatus};
use crate::api::validity::Why;
use crate::engine::Engine;
use crate::membership::local_node::Others;
use crate::time::Time;

impl Engine {
    /// Returns why the outside arbiter does not let this node start a cluster alone.
    #[must_use]
    pub fn why_not_first(&self) -> Option<String> {
        self.coordination.outside_arbiter()?.why_not_first(&self.membership.ctx)
    }

    /// Ends the search of a node whose only seeds are the members that the arbiter lists.
    pub fn end_arbiter_search(&mut self, now: Time) {
        self.with_layers(|membership, layers| membership.end_arbiter_search(layers, now));
    }

    /// Starts a table exchange with each address that is neither this node's own nor that of a
    /// healthy member. Returns whether such a member uses any of them, or has responded there. The driver
    /// calls this with the addresses of a seed, repeatedly and with back-off, and resolves the name each time.
    ///
    /// Among more than ten members, it usually skips an address that has led to a member before.
    pub fn contact(&mut self, now: Time, addresses: &[SocketAddr]) -> bool {
        self.membership.contact_seed(&mut self.coordination, now, addresses)
    }

    /// Sets why this node has reached none of its seeds, or clears the reason.
    pub fn set_unreached_seeds(&mut self, now: Time, reason: Option<Arc<str>>) {
        self.with_layers(|membership, layers| membership.set_unreached_seeds(layers, now, reason));
    }

    /// Sets whether the first search of this node has not ended. It then gets no shared keys, and no work if its name may
    /// be taken.
    pub fn set_searching(&mut self, is_searching: bool) {
        self.coordination.set_searching(&mut self.membership.ctx, is_searching);
    }

    /// Returns whether this node must close because its name is taken, or still asks the process that had the name.
    #[must_use]
    pub fn is_name_contested(&self, now: Time) -> bool {
        self.membership.is_name_contested(now)
    }

    /// Returns the value of [`set_searching`](Self::set_searching).
    #[must_use]
    pub const fn is_searching(&self) -> bool {
        self.coordination.is_searching
    }

    /// Returns why this node cannot know yet whether other members exist.
    #[must_use]
    pub fn unreached_seeds(&self) -> Option<&str> {
        self.membership.unreached_seeds().map(AsRef::as_ref)
    }

    /// Starts a table exchange with an address, even if a member uses it. Returns whether one is in
    /// progress. Otherwise too many others are.
    pub fn exchange_with(&mut self, now: Time, address: SocketAddr) -> bool {
        self.membership.exchange_with(&mut self.coordination, now, address)
    }

    /// Returns the name of the member that uses an address or last responded there. This can be this
    /// node itself.
    #[must_use]
    pub fn name_at(&self, address: SocketAddr) -> Option<Arc<str>> {
        self.membership.name_at(address)
    }

    /// Returns whether a healthy member other than this node uses `address`.
    #[must_use]
    pub fn knows_at(&self, address: SocketAddr) -> bool {
        self.membership.knows_at(address)
    }

    /// Adds a node that the application named. It is listed as UNKNOWN under the text of `address`
    /// until it responds.
    /// `resolved` is empty while a host name has not been resolved; a later call with the same text
    /// and its
    /// addresses continues with those.
    ///
    /// # Errors
    /// `busy` if the table is full.
    pub fn add_node(&mut self, now: Time, address: &str, resolved: &[SocketAddr]) -> Result<Node> {
        self.membership.add_node(&mut self.coordination, now, address, resolved)
    }

    /// Removes a node from the table and leaves a tombstone for its generation.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_address` for the local node.
    pub fn remove_node(&mut self, now: Time, node: &str) -> Result<Node> {
        self.with_layers(|membership, layers| membership.remove_node(layers, now, node))
    }

    /// Sets the local timestamp of a node.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn touch_node(&mut self, now: Time, node: &str) -> Result<()> {
        self.membership.touch_node(now, node)
    }

    /// Returns whether a table exchange is in progress with an address that no healthy member uses, such
    /// as a seed that has not responded yet.
    #[must_use]
    pub fn awaits_seed(&self) -> bool {
        self.membership.awaits_seed()
    }

    /// Removes a DEAD or LEFT member from the tables of all members, and returns it. A node that was
    /// added and has never responded is in this table only.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_config` if the member is healthy.
    pub fn forget(&mut self, now: Time, node: &str) -> Result<Node> {
        self.with_layers(|membership, layers| membership.forget(layers, now, node))
    }

    /// Returns when another node last rejected this one, because its table was full, and the reason as
    /// text.
    #[must_use]
    pub fn refusal(&self) -> Option<(Time, Arc<str>)> {
        self.membership.refusal()
    }

    /// Changes this node's metadata. The caller has checked its length.
    pub fn set_meta(&mut self, now: Time, meta: &[u8]) {
        self.membership.set_meta(now, meta);
    }

    /// Returns at most `most` members on other hosts.
    #[must_use]
    pub fn others(&self, most: usize) -> Others {
        self.membership.others(most)
    }

    /// Changes this node's address. Other members learn of it as they learn of changed tags.
    pub fn move_to(&mut self, now: Time, address: SocketAddr) {
        self.membership.move_to(now, address);
    }

    /// Sets why another process may have this node's name. Until `None`, the node does not vote, lead or decide claims.
    pub fn set_name_doubt(&mut self, now: Time, reason: Option<Arc<str>>) {
        self.with_layers(|membership, layers| membership.set_name_doubt(layers, now, reason));
    }

    /// Describes a node of an incompatible release that is a member, or has recently tried to become one.
    pub fn outdated_node(&self, now: Time) -> Option<Arc<str>> {
        self.membership.outdated_node(now)
    }

    /// Returns whether the last response from this address came from another process with this name.
    pub fn is_namesake_at(&self, address: SocketAddr) -> bool {
        self.membership.is_namesake_at(address)
    }

    /// Pings the process that responds at an address. The outcome follows as [`Notice::Pong`] within
    /// `timeout`.
    ///
    /// # Errors
    /// `busy` if too many pings wait.
    pub fn ping(
        &mut self,
        now: Time,
        to: SocketAddr,
        ticket: u64,
        timeout: Duration,
    ) -> Result<()> {
        self.with_layers(|membership, layers| membership.ping(layers, now, to, ticket, timeout))
    }

    /// Pings a member by its name: another process at the member's address does not respond, a new
    /// process of the same name does. An address, also as a name, means the process that is there. The
    /// outcome follows as [`Notice::Pong`] within `timeout`.
    ///
    /// # Errors
    /// `unknown_node`; `busy` if too many pings wait.
    pub fn ping_member(
        &mut self,
        now: Time,
        node: &str,
        ticket: u64,
        timeout: Duration,
    ) -> Result<()> {
        self.with_layers(|membership, layers| {
            membership.ping_member(layers, now, node, ticket, timeout)
        })
    }

    /// Reports a member's status. SUSPECTED and DEAD raise a suspicion that the member can refute;
    /// ALIVE starts a probe.
    ///
    /// # Errors
    /// `unknown_node`; `invalid_config` for UNKNOWN and LEFT, and for the local node.
    pub fn update_node_status(&mut self, now: Time, node: &str, status: NodeStatus) -> Result<()> {
        self.with_layers(|membership, layers| {
            membership.update_node_status(layers, now, node, status)
        })
    }

    /// Returns why a node is suspected or dead.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn why(&self, now: Time, node: &str) -> Result<Why> {
        let mut why = self.membership.explain_status(now, node)?;
        let id = self.membership.ctx.members.by_name(&why.node.name);
        let stuck = self.stuck_members().into_iter().filter(|(member, _)| Some(*member) == id);
        why.stuck_groups = stuck.map(|(_, name)| name).collect();
        Ok(why)
    }
}

/// Returns why a node stays outside the cluster, if it waits for its name.
#[must_use]
pub fn name_wait(engine: &Engine) -> Option<String> {
    engine.membership.outside_reason().map(str::to_owned)
}

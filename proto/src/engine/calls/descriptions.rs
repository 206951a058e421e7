//! Descriptions of the processes behind members: the calls of the application.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::api::about::About;
use crate::api::error::Result;
use crate::engine::Engine;
use crate::membership::{Membership, members::Member};
use crate::time::Time;
use crate::timers::MembershipTimer;
use crate::wire::is_valid_name;

/// **Processes of members**
impl Engine {
    /// Sets the description that this node sends to members that ask for it.
    pub fn set_about(&mut self, about: &About) {
        self.membership.descriptions.set_own(about);
        let me = self.membership.ctx.me();
        // A node that is named by its address is easier to recognise by its host.
        let is_unnamed = me.identity.name.starts_with(&me.address.to_string());
        self.coordination.set_host(
            (is_unnamed && is_valid_name(&about.host)).then(|| about.host.as_str().into()),
        );
    }

    /// Asks the healthy members whose description is missing, and from now on each new member.
    pub fn collect_abouts(&mut self, now: Time) {
        self.membership.descriptions.collect(&mut self.membership.ctx, now);
    }

    /// Returns whether requests for descriptions are still to be sent or answered.
    #[must_use]
    pub fn awaits_abouts(&self) -> bool {
        self.membership.ctx.timers.when(MembershipTimer::About).is_some()
    }

    /// Returns the description of a member, or `None` if this node has none.
    ///
    /// # Errors
    /// `unknown_node`.
    pub fn about(&self, node: &str) -> Result<Option<About>> {
        if self.membership.is_unanswered(node) {
            return Ok(None);
        }
        Ok(self.membership.descriptions.get(&self.membership.ctx, self.membership.find(node)?))
    }

    /// Returns all descriptions that this node has, by the name of the member.
    #[must_use]
    pub fn abouts(&self) -> BTreeMap<Arc<str>, About> {
        let Membership { ctx, descriptions, .. } = &self.membership;
        let named = |(id, member): (_, &Member)| {
            Some((Arc::clone(&member.identity.name), descriptions.get(ctx, id)?))
        };
        ctx.members.iter().filter_map(named).collect()
    }
}

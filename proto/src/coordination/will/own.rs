//! The will of this node: the choice of a custodian, and when the will must be written again.

use std::collections::VecDeque;
use std::time::Duration;

use super::Place;
use crate::api::level::LogLevel;
use crate::context::Context;
use crate::limits;
use crate::membership::members::{Member, MemberId, SELF};
use crate::time::Time;
use crate::timers::CoordinationTimer;
use crate::wire::Status;

/// Interval between two checks of the custodian.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// Interval between two searches for a custodian while the member table does not change.
const SEARCH_INTERVAL: Duration = Duration::from_secs(30);

/// Work for the driver on the connection to this node's custodian.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WillAction {
    /// Connect to the first of these local sockets that another process listens on, and report its
    /// index to [`Engine::handle_witness`](crate::Engine::handle_witness).
    Connect(Vec<String>),
    /// Write this frame. If the socket is full, write [`DROP_NOTE`](crate::coordination::will::DROP_NOTE)
    /// instead, and the latest frame when it is writable again.
    Write(Vec<u8>),
    /// Write [`REVOKE`](crate::coordination::will::REVOKE), then close the connection.
    Revoke,
}

/// A member, and its instance id.
type Custodian = (MemberId, u64);

#[derive(Default)]
enum Link {
    /// This node has neither led nor worked.
    #[default]
    Unneeded,
    Missing,
    Connecting(Vec<Custodian>),
    Open {
        custodian: Custodian,
        /// The revision of the handover note in the last will that was written.
        written: Option<u64>,
    },
}

/// The state of this node's own will.
#[derive(Default)]
pub(crate) struct OwnWill {
    link: Link,
    actions: VecDeque<WillAction>,
    /// The digest of the member table at the last search.
    searched: Option<[u8; 16]>,
    /// Instances that closed the connection, and that are not tried again before `retry_at`.
    refused: Vec<u64>,
    retry_at: Time,
}

impl OwnWill {
    /// Starts to look for a custodian. From then on, this node keeps a will until it closes.
    pub(crate) fn require(&mut self, ctx: &mut Context, now: Time) {
        if matches!(self.link, Link::Unneeded) {
            self.link = Link::Missing;
            ctx.timers.arm(now, CoordinationTimer::Will);
        }
    }

    /// Replaces a custodian that is not ALIVE, and looks for one if there is none.
    pub(crate) fn on_timer(&mut self, ctx: &mut Context, now: Time, place: &Place) {
        ctx.timers.arm(now + CHECK_INTERVAL, CoordinationTimer::Will);
        if let Link::Open { custodian: (id, instance), .. } = &self.link {
            let is_same = |member: &Member| member.identity.instance == *instance;
            if !ctx
                .members
                .get(*id)
                .is_some_and(|member| is_same(member) && member.status == Status::Alive)
            {
                self.revoke();
            }
        }
        if now >= self.retry_at {
            self.refused.clear();
            (self.searched, self.retry_at) = (None, now + SEARCH_INTERVAL);
        }
        // A search is repeated only after a change of the member table, or after `SEARCH_INTERVAL`.
        let digest = Some(ctx.members.digest());
        if matches!(self.link, Link::Missing) && self.searched != digest {
            self.searched = digest;
            self.search(ctx, place);
        }
    }

    /// Tries the members with this node's IP address first, and the oldest of them, which is least
    /// likely to end together with this process. Others can be on this host too.
    fn search(&mut self, ctx: &Context, place: &Place) {
        let own_ip = ctx.members.get(SELF).map(|me| me.address().ip());
        let others = ctx.members.healthy_others().filter(|(_, member)| {
            member.status == Status::Alive && !self.refused.contains(&member.identity.instance)
        });
        let mut others: Vec<_> = others
            .map(|(id, member)| {
                let is_far = Some(member.address().ip()) != own_ip;
                (is_far, member.identity.generation, (id, member.identity.instance))
            })
            .collect();
        others.sort_unstable();
        let tried = others.into_iter().take(limits::WITNESSES_TRIED);
        let tried: Vec<_> = tried.map(|(.., custodian)| custodian).collect();
        if !tried.is_empty() {
            let names = tried.iter().map(|(_, instance)| place.socket_of(ctx, *instance));
            self.actions.push_back(WillAction::Connect(names.collect()));
            self.link = Link::Connecting(tried);
        }
    }

    /// Handles the result of [`WillAction::Connect`].
    pub(crate) fn on_connected(&mut self, ctx: &mut Context, index: Option<usize>) {
        let Link::Connecting(tried) = &self.link else { return };
        let Some(custodian) = index.and_then(|index| tried.get(index)).copied() else {
            self.link = Link::Missing;
            return;
        };
        self.link = Link::Open { custodian, written: None };
        if let Some(member) = ctx.members.get(custodian.0) {
            let (own, name) = (ctx.name(), &member.identity.name);
            ctx.log(LogLevel::Debug, format!("{own}: gives its last will to {name}"));
        }
    }

    /// Handles a connection that the custodian has closed.
    pub(crate) fn on_closed(&mut self, ctx: &mut Context, now: Time) {
        let Link::Open { custodian: (_, instance), .. } = self.link else { return };
        (self.link, self.searched) = (Link::Missing, None);
        // If the list is full, an immediate search could choose the same instance again and again. The next
        // regular check searches instead.
        if self.refused.len() < limits::WITNESSES_TRIED {
            self.refused.push(instance);
            ctx.timers.arm(now, CoordinationTimer::Will);
        }
    }

    /// Gives the custodian up. The next check looks for another one.
    pub(crate) fn revoke(&mut self) {
        self.actions.push_back(WillAction::Revoke);
        (self.link, self.searched) = (Link::Missing, None);
    }

    /// Returns whether a will was written to a custodian.
    pub(crate) const fn has_custodian(&self) -> bool {
        matches!(self.link, Link::Open { written: Some(_), .. })
    }

    pub(crate) fn poll_action(&mut self) -> Option<WillAction> {
        self.actions.pop_front()
    }

    /// Returns the instance id of the custodian if it needs a will with this revision of the handover
    /// note. The caller writes that will.
    pub(crate) fn update(&mut self, revision: u64) -> Option<u64> {
        let Link::Open { custodian, written } = &mut self.link else { return None };
        if *written == Some(revision) {
            return None;
        }
        *written = Some(revision);
        let (_, instance) = *custodian;
        Some(instance)
    }
}

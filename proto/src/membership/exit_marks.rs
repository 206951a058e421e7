//! Exit marks: the kernel's proof that a member on the same host has exited.
//!
//! Each node holds a name that the kernel frees with its process. If this node has seen the mark of an
//! instance and no longer finds it, that instance cannot refute a suspicion. No firewall, proxy or pause
//! removes a mark.
//!
//! A member that leaves also gives up its mark, possibly before its LEFT arrives. So the mark is checked
//! only after a lost watch connection or a DEAD record, neither of which follows from a leave.
//!
//! A node looks for the mark of each new member that has its IP address or a loopback address.
//! While members keep joining, it defers most of these lookups, and the exits of those members take
//! the usual time. So do the exits of members in other network namespaces, and of those that
//! started before the key changed.

use std::time::Duration;

use super::Membership;
use super::layers::Layers;
use super::members::{Member, MemberId, SELF};
use crate::api::validity::Hint;
use crate::support::paged::PagedSet;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::Evidence;

/// Maximum number of members to which an exit is reported directly.
const MAX_EXIT_REPORTS: usize = 64;
/// Number of marks that a node looks for while members still join. Each lookup opens a socket, so n
/// processes that start together would otherwise open n² while their host is busiest.
const EARLY_MARKS: usize = 64;
/// Time without a new member on this host after which a node looks for further marks.
const QUIET_PERIOD: Duration = Duration::from_secs(5);
/// Time after which it does so even if members keep joining, as recycled workers do.
const MAX_DEFERRAL: Duration = Duration::from_secs(30);
/// Number of such lookups per probe interval.
const LATE_MARKS: usize = 8;

/// A mark that the driver must look for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ExitMark {
    member: MemberId,
    instance: u64,
    /// The number in the mark's name.
    number: u64,
    /// Whether the last lookup has found the mark.
    was_seen: bool,
}

impl ExitMark {
    /// Returns the name of the local socket.
    #[must_use]
    pub fn name(&self) -> String {
        format!("seafoam-node-{:016x}", self.number)
    }
}

#[derive(Default)]
pub(crate) struct ExitMarks {
    is_enabled: bool,
    /// The marks of the healthy members that may be on this host.
    known: SortedMap<MemberId, ExitMark>,
    /// The members whose marks the driver must look for next.
    due: PagedSet<MemberId>,
    /// Further members that may be on this host. Their lookups begin at `quiet_from` or `overdue_from`.
    deferred: PagedSet<MemberId>,
    /// When no member will have joined on this host for [`QUIET_PERIOD`].
    quiet_from: Time,
    /// When the oldest deferred lookup reaches [`MAX_DEFERRAL`].
    overdue_from: Time,
    /// Members whose marks are gone, but whose last messages may still be unread.
    draining: PagedSet<MemberId>,
    /// The member whose watch connection was lost last. This node reports its exit to the whole host.
    pub(super) watched: Option<MemberId>,
}

impl ExitMarks {
    pub(super) fn has_checks(&self) -> bool {
        !self.due.is_empty()
    }

    /// Looks again for the marks of members whose messages were still unread. Call it when the
    /// connection of a group has ended.
    pub(crate) fn on_disconnected(&mut self) {
        self.due.extend(std::mem::take(&mut self.draining));
    }

    /// Looks for the mark of a member again, if it was there.
    pub(super) fn recheck(&mut self, id: MemberId) {
        if self.known.get(&id).is_some_and(|mark| mark.was_seen) {
            self.due.insert(id);
        }
    }
}

impl Membership {
    /// Returns the mark of an instance. With a key, its name is derived from that key, so other
    /// users of the host cannot compute the mark of a member that runs elsewhere.
    fn exit_mark(&self, member: MemberId, instance: u64) -> ExitMark {
        let secret =
            self.ring().first().map(|key| key.derive(&format!("seafoam mark 1 {instance}")));
        let number = secret
            .and_then(|bytes| bytes.first_chunk().copied())
            .map_or(instance, u64::from_be_bytes);
        ExitMark { member, instance, number, was_seen: false }
    }

    /// Follows a change of a member: plans the first lookup of its mark if it is a new instance on
    /// this host, and drops the mark if it is no longer healthy or local.
    pub(super) fn follow_exit_mark(&mut self, now: Time, id: MemberId) {
        if !self.exit_marks.is_enabled || id == SELF {
            return;
        }
        let own_ip = self.ctx.members.address_of(SELF).map(|me| me.ip());
        let is_local = |member: &Member| {
            member.address().ip().is_loopback() || Some(member.address().ip()) == own_ip
        };
        let member =
            self.ctx.members.get(id).filter(|member| member.is_healthy() && is_local(member));
        let Some(instance) = member.map(|member| member.identity.instance) else {
            self.exit_marks.known.remove(&id);
            self.exit_marks.draining.remove(&id);
            self.exit_marks.deferred.remove(&id);
            return;
        };
        let ExitMarks { known, deferred, quiet_from, overdue_from, .. } = &mut self.exit_marks;
        // This instance already has its lookup, or a place among the deferred ones.
        if known.get(&id).is_some_and(|mark| mark.instance == instance) || deferred.contains(&id) {
            return;
        }
        known.remove(&id);
        let was_quiet = now >= *quiet_from;
        *quiet_from = now + QUIET_PERIOD;
        // A join after a quiet period is no part of a mass start, so its lookup is not deferred.
        if was_quiet || known.len() < EARLY_MARKS {
            self.look_for_mark(id);
        } else {
            if deferred.is_empty() {
                *overdue_from = now + MAX_DEFERRAL;
            }
            deferred.insert(id);
        }
    }

    /// Looks for some of the deferred marks. Must be called once per probe interval.
    pub(super) fn exit_marks_tick(&mut self, now: Time) {
        if now < self.exit_marks.quiet_from.min(self.exit_marks.overdue_from) {
            return;
        }
        for _ in 0..LATE_MARKS {
            let Some(id) = self.exit_marks.deferred.pop_first() else { return };
            self.look_for_mark(id);
        }
    }

    /// Schedules the first lookup of a member's mark.
    fn look_for_mark(&mut self, id: MemberId) {
        let Some(member) = self.ctx.members.get(id) else { return };
        let mark = self.exit_mark(id, member.identity.instance);
        self.exit_marks.known.insert(id, mark);
        self.exit_marks.due.insert(id);
    }

    /// Returns the next mark to look for. [`has_transmits`](Self::has_transmits) is true while there is one.
    pub(crate) fn poll_exit_mark(&mut self) -> Option<ExitMark> {
        let ExitMarks { known, due, .. } = &mut self.exit_marks;
        std::iter::from_fn(|| due.pop_first()).find_map(|id| known.get(&id).copied())
    }

    /// Handles the kernel's response. The driver reports nothing if the kernel has returned an error.
    pub(crate) fn handle_exit_mark(
        &mut self,
        layers: &mut impl Layers,
        now: Time,
        mark: ExitMark,
        exists: bool,
    ) {
        let id = mark.member;
        let Some(known) = self.exit_marks.known.get_mut(&id).filter(|known| **known == mark) else {
            return; // the response is for an earlier instance or lookup
        };
        // The process has exited, but its last messages must be delivered before its death.
        if mark.was_seen && !exists && layers.is_connected(id) {
            self.exit_marks.draining.insert(id);
            return;
        }
        known.was_seen = exists;
        let is_healthy = |membership: &Self| {
            let member = membership.ctx.members.get(id);
            member.is_some_and(|member| {
                member.is_healthy() && member.identity.instance == mark.instance
            })
        };
        // A mark that was never seen proves nothing: the member may run in another namespace.
        let has_exited = mark.was_seen && !exists;
        if !has_exited || self.leaving.is_some() || !is_healthy(self) {
            return;
        }
        // Members on other hosts count this node as a witness.
        self.suspect(layers, now, id, Evidence::Gone);
        self.ctx.members.update(id, |member| {
            if let Some(report) = &mut member.fault_state().report {
                (report.own_probe_failed, report.own_hint) = (true, Hint::Gone);
            }
        });
        // `suspect` may already have declared the death.
        if is_healthy(self) {
            self.declare_dead(layers, now, id);
        }
        if self.exit_marks.watched.take_if(|watched| *watched == id).is_some() {
            self.report_exit(layers, now, id);
        }
    }

    /// Sends the record of a member that has exited to the members that can verify it. The first round of gossip
    /// would miss some of them.
    fn report_exit(&mut self, layers: &mut impl Layers, now: Time, id: MemberId) {
        let local =
            self.exit_marks.known.values().filter(|mark| mark.was_seen).take(MAX_EXIT_REPORTS);
        let addresses: Vec<_> =
            local.filter_map(|mark| self.ctx.members.address_of(mark.member)).collect();
        for to in addresses {
            self.send_update(layers, now, to, id);
        }
    }

    /// Returns the mark of this node. The driver takes it before the first packet and keeps it until after
    /// the last one.
    pub(crate) fn enable_exit_marks(&mut self) -> ExitMark {
        self.exit_marks.is_enabled = true;
        self.exit_mark(SELF, self.ctx.me().identity.instance)
    }
}

//! The number of entries in each table and queue of the engine, and their limits.

use std::sync::Arc;
use std::time::Duration;

use super::Engine;
use crate::api::fill::{Fill, FilledTable};
use crate::api::stats::Stats;
use crate::coordination::Coordination;
use crate::coordination::arbiter::Arbiter;
use crate::limits;
use crate::membership::links::LinkFault;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::Status;

const FILL_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const FILL_WARNING_INTERVAL: Duration = Duration::from_secs(600);

/// Limits of the remaining timers: of key surveys and links, those that exist once, and those of
/// announcements, of which two per second are answered within the longest probe interval of a
/// minute.
const OTHER_TIMERS: usize = limits::SURVEYS + limits::LINKS + 10 + 128;

/// Limits the warnings about each table that fills up.
#[derive(Default)]
pub(super) struct FillWarnings {
    next_check: Time,
    /// The existing tables that were reported, and until when they are not reported again.
    muted: Vec<(FilledTable, Time)>,
}

/// One table or queue.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Size {
    /// Name of its entries.
    pub name: &'static str,
    /// Number of entries.
    pub now: usize,
    /// Maximum number with the current settings.
    pub most: usize,
}

fn stored_claims(coordination: &Coordination) -> usize {
    match &coordination.arbiter {
        Some(arbiter) => arbiter.claims.stored_claims(),
        None => coordination.claims.table().len(),
    }
}

impl Engine {
    /// Returns the counters and gauges of the engine. Those of the runtime are 0.
    #[must_use]
    pub fn stats(&self) -> Stats {
        let arbiter = self.coordination.arbiter.as_deref();
        let (arbiter_requests, arbiter_failures) = arbiter.map_or((0, 0), |arbiter| arbiter.counts);
        let faults = self.link_faults();
        let without_udp = faults.iter().filter(|(_, fault)| !fault.is_severe()).count();
        let wills = self.coordination.wills.as_ref();
        Stats {
            messages_waiting: self.messaging.unicast.waiting() as u64,
            broadcast_queue: self.messaging.broadcasts.queue.len() as u64,
            group_members_stuck: self.stuck_members().len() as u64,
            will_deposited: wills.is_some_and(|wills| wills.own.has_custodian()).into(),
            links_broken: (faults.len() - without_udp) as u64,
            links_without_udp: without_udp as u64,
            claims: stored_claims(&self.coordination) as u64,
            map_evictions: self.maps.as_ref().map_or(0, |maps| maps.out.evictions),
            requests_open: self.messaging.groups.sizes().open_requests as u64,
            claims_limit: limits::CLAIMS as u64,
            arbiter_requests,
            arbiter_failures,
            arbiter_failing: arbiter.is_some_and(Arbiter::is_failing).into(),
            ..self.membership.stats()
        }
    }

    /// Returns the tables that the application fills.
    pub fn fills(&self) -> Vec<Fill> {
        self.iter_fills().collect()
    }

    fn iter_fills(&self) -> impl Iterator<Item = Fill> {
        [
            (FilledTable::Claims, stored_claims(&self.coordination), limits::CLAIMS),
            (
                FilledTable::Registers,
                self.coordination.claims.registers_in_use(),
                limits::REGISTERS,
            ),
        ]
        .into_iter()
        .map(|(table, used, limit)| Fill { table, used: used as u64, limit: limit as u64 })
        .chain(self.maps.iter().flat_map(|maps| maps.fills()))
    }

    /// Warns of each table that is nearly full, at most once per [`FILL_WARNING_INTERVAL`].
    pub(super) fn warn_of_full_tables(&mut self, now: Time) {
        if now < self.fill_warnings.next_check {
            return;
        }
        self.fill_warnings.next_check = now + FILL_CHECK_INTERVAL;
        // Filters first, so that an idle engine allocates nothing.
        let fills: Vec<_> = self.iter_fills().filter(Fill::is_nearly_full).collect();
        let mut muted = std::mem::take(&mut self.fill_warnings.muted);
        muted.retain(|(table, until)| {
            now < *until && self.iter_fills().any(|fill| fill.table == *table)
        });
        for fill in fills {
            if muted.iter().all(|(table, _)| *table != fill.table) {
                let (_, detail, fix) = fill.explain();
                let text = format!("the {fill} is {} % full. {detail}: {fix}", fill.percent());
                self.membership.ctx.warn(text);
                muted.push((fill.table, now + FILL_WARNING_INTERVAL));
            }
        }
        self.fill_warnings.muted = muted;
    }

    /// Returns every table and queue whose size depends on received packets.
    #[must_use]
    pub fn sizes(&self) -> Vec<Size> {
        let Self { membership, messaging, coordination, .. } = self;
        let members = membership.ctx.settings.max_members as usize;
        let probes = membership.most_probes();
        let messages = limits::MESSAGES_WAITING;
        let groups = limits::GROUPS;
        let of_groups = messaging.groups.sizes();
        let requests = limits::GROUP_REQUESTS.saturating_mul(of_groups.groups * members);
        let rows = [
            ("broadcasts", messaging.broadcasts.queue.len(), 2 * limits::BROADCAST_QUEUE),
            ("postponed leaves", messaging.pending_leaves.len(), members),
            ("broadcasts kept", messaging.broadcasts.recent(), limits::BROADCASTS_KEPT),
            ("origins", messaging.broadcasts.origins(), limits::BROADCAST_ORIGINS + members),
            ("messages", messaging.unicast.waiting(), messages),
            ("streams of messages", messaging.unicast.open_streams(), 2 * messages),
            ("senders", messaging.unicast.senders(), limits::BROADCAST_ORIGINS + members),
            ("groups", of_groups.groups, groups),
            ("connections of groups", of_groups.connections, 3 * groups * members),
            ("absent members of groups", of_groups.absent, limits::GROUP_FORMER_MEMBERS),
            ("requests to groups", of_groups.requests, requests),
            ("requests without a reply", of_groups.questions, requests),
            ("answers kept", of_groups.kept_answers, 2 * limits::GROUP_ANSWERS_KEPT),
            ("rows of claims", coordination.claims.table().len(), limits::CLAIM_ROWS),
            ("votes on claims", coordination.claims.pending_votes(), limits::CLAIM_ANSWERS),
            ("registers", coordination.claims.registers(), limits::REGISTER_ROWS),
            ("calls for tasks and locks", coordination.tasks.len(), limits::ALL_RUN_CALLS),
            (
                "records of jobs",
                coordination.election.as_ref().map_or(0, |election| election.job_records()),
                limits::JOB_RECORDS,
            ),
            ("lighthouses", coordination.quorum.len(), limits::LIGHTHOUSES),
            (
                "timers",
                membership.ctx.timers.len(),
                (3 + 2 * groups) * members
                    + 2 * probes
                    + 2 * limits::CLAIM_CALLS
                    + 2 * limits::ALL_RUN_CALLS
                    + messages
                    + 2 * requests
                    + OTHER_TIMERS,
            ),
        ];
        membership
            .sizes()
            .into_iter()
            .chain(rows)
            .map(|(name, now, most)| Size { name, now, most })
            .collect()
    }

    /// Returns the members that are ALIVE although the link to them has a fault, each with the worst one.
    pub fn link_faults(&self) -> Vec<(Arc<str>, LinkFault)> {
        let members = &self.membership.ctx.members;
        let blocked =
            self.membership.tunnels.blocked().filter_map(|address| members.by_address(address));
        let sender =
            self.membership.tunnels.blocked_sender.and_then(|address| members.by_address(address));
        // From the mildest fault to the worst, because a later entry replaces an earlier one.
        let mut faults = PagedMap::new();
        faults.extend(sender.map(|id| (id, LinkFault::NoInboundUdp)));
        faults.extend(blocked.map(|id| (id, LinkFault::NoUdp)));
        faults.extend(self.messaging.groups.unreachable().map(|id| (id, LinkFault::NoTcp)));
        faults.extend(self.membership.links.cut().map(|id| (id, LinkFault::Cut)));
        let named = faults.into_iter().filter_map(|(id, fault)| {
            let member = members.get(id).filter(|member| member.status == Status::Alive)?;
            Some((Arc::clone(&member.identity.name), fault))
        });
        named.collect()
    }
}

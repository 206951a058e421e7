//! The time until a node has joined its cluster, or knows that it is the first member.
//!
//! Failed discovery is not an empty cluster. A node that has found no member starts a cluster alone only if
//!
//! - its arbiter lists its address, so that later nodes find it, and shows no other running leader; or
//! - it has no arbiter, and is a voter, is one of its own seeds, or has no seeds.
//!
//! Seeds that refuse the connection do not suffice: they can be restarting, while other members run.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use seafoam_proto::Time;
use seafoam_proto::unstable::SeedEvidence;

use super::{Finding, SeedAddress};
use crate::shared::Shared;
use crate::shared::search::Found;
use crate::sync::Mutex;

/// Ends the explanation for a node whose seeds lead to no member.
const OWN_SEED_REMEDY: &str =
    "if this node may start the cluster alone, add its own address to initial_hosts";

/// Progress towards the first contact with a seed. A node without seeds and arbiter has the default.
#[derive(Default)]
pub(crate) struct FirstContact {
    /// Whether the evidence about the seeds is still inconclusive. Cleared under the engine's lock.
    is_open: AtomicBool,
    /// Whether the seeds or the arbiter may lead to members that the node has not reached.
    is_in_doubt: AtomicBool,
    /// Why the node may not start a cluster alone. It is stored, because the callers that report it must not lock
    /// the engine.
    obstacle: Mutex<Option<String>>,
}

impl FirstContact {
    /// Returns whether the node has neither reached a seed nor found that it is the first.
    pub(crate) fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Acquire)
    }

    fn is_in_doubt(&self) -> bool {
        self.is_in_doubt.load(Ordering::Acquire)
    }
}

impl Shared {
    /// Marks all seeds as unreached. Call this before the application can use the cluster.
    pub(crate) fn await_seeds(&self, seeds: &BTreeSet<String>) {
        for seed in seeds {
            self.seeds.note_unresolved(seed, "the lookup has not ended".to_owned());
        }
        self.seeds.first_contact.is_open.store(!seeds.is_empty(), Ordering::Release);
        self.engine.lock().set_searching(true);
        let has_source = !seeds.is_empty() || self.engine.lock().has_arbiter();
        self.seeds.first_contact.is_in_doubt.store(has_source, Ordering::Release);
        self.advance_search();
    }

    /// Returns whether new evidence about the seeds or the members can still change anything.
    pub(crate) fn needs_evidence(&self) -> bool {
        let state = &self.seeds.first_contact;
        !self.search.has_ended() || state.is_open() || state.is_in_doubt()
    }

    /// Returns whether the node should contact seeds and stored peers. One that leaves does so only
    /// while messages can still wait for the search.
    pub(crate) fn seeks_members(&self) -> bool {
        !self.waiters.has_begun_leave() || self.backlog.is_open()
    }

    /// Ends the first search if the evidence allows that, and fails the messages that have waited too long. Returns
    /// when it must run again even without new evidence. Must run without locks.
    pub(crate) fn advance_search(&self) -> Time {
        let obstacle = self.review_seeds();
        if self.search.has_ended() {
            return Time::NEVER;
        }
        let age = self.now().since(Time::ZERO);
        // The seeds of a node that waits for its name respond, but it adds no members.
        let obstacle = self.name_wait().or(obstacle);
        self.search.set_may_be_first(age, obstacle.is_none());
        *self.seeds.first_contact.obstacle.lock() = obstacle;
        let may_end =
            self.judge_search(|awaits_seeds, found| self.search.may_end(awaits_seeds, found));
        // A node that checks its name ignores all members, and must not take itself for the first one.
        if may_end && !self.is_name_contested() {
            self.end_search();
            self.check_waiters().deliver();
            return Time::NEVER;
        }
        let limit = self.search.next_limit(age).map_or(Time::NEVER, |limit| Time::ZERO + limit);
        limit.min(self.expire_backlog())
    }

    /// Returns whether this node's table may not be that of its cluster, so that it would take itself for the owner of
    /// other members' keys. Must run without locks.
    pub(crate) fn misses_cluster(&self) -> bool {
        // The application can learn of the first member before the task of the search does.
        if !self.search.has_ended() && self.view.read().healthy_count() > 1 {
            self.advance_search();
        }
        !self.search.has_ended() || self.is_name_contested()
    }

    /// Returns whether a seed or the arbiter may still lead to members.
    fn awaits_seeds(&self) -> bool {
        self.search.awaits_seeds() || self.seeds.first_contact.is_in_doubt()
    }

    /// Ends the first search, and sends the messages that have waited for it. Must run without locks.
    pub(in crate::shared) fn end_search(&self) {
        if !self.search.has_ended() {
            self.send_backlog();
            self.search.end();
        }
    }

    /// Returns whether the seeds, the arbiter and multicast have responded, or have had their time. This can become
    /// false again during an exchange in the first seconds.
    pub(crate) fn has_waited_for_members(&self) -> bool {
        self.judge_search(|awaits_seeds, found| self.search.has_waited(awaits_seeds, found))
    }

    /// Applies a rule to the members found so far, and to whether a seed may still respond.
    fn judge_search(&self, rule: impl FnOnce(bool, &Found<'_>) -> bool) -> bool {
        let now = self.now();
        // Read before the members, because an exchange adds its members before it ends.
        let awaits_seeds = self.awaits_seeds();
        let view = self.view.read();
        let Some(me) = view.find(&self.name, now) else { return false };
        let (age, generation) = (now.since(Time::ZERO), me.generation);
        let oldest = &|| {
            let healthy = view.nodes().filter(|node| node.is_healthy());
            healthy.map(|node| node.generation).fold(generation, u64::min)
        };
        rule(awaits_seeds, &Found { age, generation, members: view.healthy_count(), oldest })
    }

    /// Passes the evidence about the seeds on to the engine. A conclusion is final: losing the
    /// seeds later is an ordinary partition. Returns why this node may not start a cluster alone.
    fn review_seeds(&self) -> Option<String> {
        let state = &self.seeds.first_contact;
        let addresses = self.seeds.all_addresses().into_iter();
        let (members, has_arbiter) = {
            let engine = self.engine.lock();
            let members = addresses.filter(|at| engine.knows_at(*at)).collect();
            (members, engine.has_arbiter())
        };
        let evidence = self.seeds.evidence(&members);
        let is_conclusive = SeedEvidence::is_conclusive(evidence.iter().copied());
        let are_seeds_settled = self.report_seeds_to_engine(is_conclusive);
        let (listing, why_not_first) = {
            let engine = self.engine.lock();
            (engine.listed_members(), engine.why_not_first())
        };
        let arbiter_doubt = listing.map_or_else(Some, |listed| self.doubt_about(listed));
        let is_listing_clear = arbiter_doubt.is_none();
        let has_others = self.view.read().healthy_count() > 1;
        // Without seeds, only the arbiter's list can show that the members found so far are the
        // cluster.
        let has_joined =
            are_seeds_settled && has_others && (is_listing_clear || !evidence.is_empty());
        let is_first_member = are_seeds_settled && !has_others && is_listing_clear;
        if has_joined || is_first_member {
            let was_in_doubt = state.is_in_doubt.swap(false, Ordering::AcqRel);
            // With seeds, `set_unreached_seeds` has told the engine that the search is over.
            if was_in_doubt && evidence.is_empty() {
                self.feed(seafoam_proto::Engine::end_arbiter_search);
            }
        }
        if has_arbiter {
            let why = why_not_first?;
            let doubt = arbiter_doubt.filter(|doubt| *doubt != why);
            let seeds = (!evidence.is_empty()).then(|| self.explain_seeds());
            let parts: Vec<_> = [Some(why), doubt, seeds].into_iter().flatten().collect();
            return Some(parts.join("; "));
        }
        let is_own_seed = evidence.contains(&SeedEvidence::OwnAddress) || self.is_listed_voter();
        (!is_own_seed && !evidence.is_empty())
            .then(|| format!("{}; {OWN_SEED_REMEDY}", self.explain_seeds()))
    }

    /// Passes on to the engine whether the evidence about the seeds is conclusive, unless it was so before. Returns
    /// whether the engine no longer waits for a seed.
    fn report_seeds_to_engine(&self, is_conclusive: bool) -> bool {
        let state = &self.seeds.first_contact;
        let reason = (state.is_open() && !is_conclusive).then(|| Arc::from(self.explain_seeds()));
        let are_seeds_settled = self.feed(|engine, now| {
            if state.is_open() {
                state.is_open.store(!is_conclusive, Ordering::Release);
                engine.set_unreached_seeds(now, reason);
            }
            engine.unreached_seeds().is_none()
        });
        are_seeds_settled == Some(true)
    }

    /// Returns whether the voter list names this node. The voters are seeds, but a node does not contact its own entry.
    fn is_listed_voter(&self) -> bool {
        self.settings.read().lighthouse_entries().iter().any(|entry| *entry.name == *self.name)
    }

    /// Returns why the addresses that the arbiter lists may have members that this node has not reached.
    fn doubt_about(&self, listed: Vec<SocketAddr>) -> Option<String> {
        let (own, members) = (self.advertised(), self.healthy_addresses());
        let address = |at| SeedAddress { at, finding: (at == own).then_some(Finding::Own) };
        let addresses: Vec<_> = listed.into_iter().map(address).collect();
        let evidence = |address: &SeedAddress| self.seeds.finding(address, &members).evidence();
        if SeedEvidence::is_conclusive(addresses.iter().map(evidence)) {
            return None;
        }
        let open =
            addresses.iter().find(|address| evidence(address) == SeedEvidence::Inconclusive)?;
        let name = format!("{}, which the arbiter lists,", open.at);
        Some(self.seeds.describe((&name, &[*open]), own, &members))
    }

    /// Returns why the first search has not ended.
    pub(in crate::shared) fn explain_search(&self) -> String {
        if self.is_name_contested() {
            return format!("another process may have the name of this node, {}", self.name);
        }
        let obstacle = self.seeds.first_contact.obstacle.lock().clone();
        let why = obstacle.as_deref().unwrap_or("members can still respond");
        format!("this node has not found its cluster: {why}")
    }

    /// Returns why this node stays outside the cluster, if another process has its name.
    pub(crate) fn name_wait(&self) -> Option<String> {
        self.view.read().name_wait.clone()
    }

    /// Returns whether this node must close because its name is taken, or still asks the process that had the name.
    pub(crate) fn is_name_contested(&self) -> bool {
        self.is_name_contested.load(Ordering::Acquire)
    }

    /// Describes the state of each seed.
    pub(crate) fn explain_seeds(&self) -> String {
        if let Some(reason) = self.name_wait() {
            return reason; // the seeds respond, but this node adds no members
        }
        let healthy = self.healthy_addresses();
        self.seeds.explain(self.advertised(), &healthy, self.search.has_announced())
    }
}

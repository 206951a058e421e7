//! The time until a node has joined its cluster, or knows that it is the first member.
//!
//! Failed discovery is not an empty cluster. Whether the addresses come from seeds, DNS or the arbiter, the first
//! search continues until the evidence about them is conclusive, and a message before that causes a warning.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use super::{Finding, SeedAddress};
use crate::log::{flush_log, logged};
use crate::shared::Shared;
use seafoam_proto::unstable::SeedEvidence;

/// Maximum time that a call waits until the logger has the warning about a lost message. A
/// short-lived sender may exit immediately afterwards.
const FLUSH_TIME: Duration = Duration::from_millis(50);

/// Progress towards the first contact with a seed. A node without seeds and arbiter has the default.
#[derive(Default)]
pub(crate) struct FirstContact {
    /// Whether the evidence about the seeds is still inconclusive. Cleared under the engine's lock.
    is_open: AtomicBool,
    /// Whether the seeds or the arbiter may lead to members that the node has not reached.
    is_in_doubt: AtomicBool,
    /// Whether a message can still cause the warning.
    may_warn: AtomicBool,
    /// Whether the application has sent a message while `may_warn` was set.
    has_sent: AtomicBool,
    /// Whether that was a message to a group, and the node knew no other member.
    has_sent_alone: AtomicBool,
}

impl FirstContact {
    /// Returns whether the node has neither reached a seed nor found that it is the first.
    pub(crate) fn is_open(&self) -> bool {
        self.is_open.load(Ordering::Acquire)
    }

    pub(crate) fn is_in_doubt(&self) -> bool {
        self.is_in_doubt.load(Ordering::Acquire)
    }

    /// Returns whether new evidence about the seeds can still change anything.
    pub(crate) fn needs_review(&self) -> bool {
        self.is_open() || self.is_in_doubt() || self.may_warn.load(Ordering::Acquire)
    }
}

impl Shared {
    /// Marks all seeds as unreached. Call this before the application can use the cluster.
    pub(crate) fn await_seeds(&self, seeds: &BTreeSet<String>) {
        for seed in seeds {
            self.seeds.note_unresolved(seed, "the lookup has not ended".to_owned());
        }
        self.seeds.first_contact.is_open.store(!seeds.is_empty(), Ordering::Release);
        let has_source = !seeds.is_empty() || self.engine.lock().has_arbiter();
        self.seeds.first_contact.is_in_doubt.store(has_source, Ordering::Release);
        self.seeds.first_contact.may_warn.store(has_source, Ordering::Release);
        self.review_seeds();
    }

    /// Passes the evidence about the seeds on to the engine. A conclusion is final: losing the
    /// seeds later is an ordinary partition.
    fn review_seeds(&self) {
        let state = &self.seeds.first_contact;
        if !state.needs_review() {
            return;
        }
        let addresses = self.seeds.all_addresses().into_iter();
        let members = {
            let engine = self.engine.lock();
            addresses.filter(|at| engine.knows_at(*at)).collect()
        };
        let evidence = self.seeds.evidence(&members);
        let is_conclusive = SeedEvidence::is_conclusive(evidence.iter().copied());
        let reason = (state.is_open() && !is_conclusive).then(|| Arc::from(self.explain_seeds()));
        let are_seeds_settled = self.feed(|engine, now| {
            if state.is_open() {
                state.is_open.store(!is_conclusive, Ordering::Release);
                engine.set_unreached_seeds(now, reason);
            }
            engine.unreached_seeds().is_none()
        });
        let are_seeds_settled = are_seeds_settled == Some(true);
        let is_listing_clear = self.arbiter_doubt().is_none();
        let has_others = self.view.read().healthy_count() > 1;
        // Without seeds, only the arbiter's list can show that the members found so far are the
        // cluster.
        let has_joined =
            are_seeds_settled && has_others && (is_listing_clear || !evidence.is_empty());
        // The node has joined, or it is the first member.
        if has_joined || (are_seeds_settled && is_listing_clear) {
            let was_in_doubt = state.is_in_doubt.swap(false, Ordering::AcqRel);
            // With seeds, `set_unreached_seeds` has told the engine that the search is over.
            if was_in_doubt && evidence.is_empty() {
                self.feed(seafoam_proto::Engine::end_arbiter_search);
            }
        }
        // A message to a group without members is lost, even though the node has joined since.
        if has_joined && state.has_sent_alone.load(Ordering::Acquire) {
            self.warn_once(|| {
                "it has joined only afterwards: wait until the group is ready".to_owned()
            });
        }
        // A seed that refuses the connection can be a server that restarts, so the warning remains.
        let is_only_seed = evidence.iter().all(|seed| *seed == SeedEvidence::OwnAddress);
        if has_joined || (is_only_seed && is_listing_clear) {
            state.may_warn.store(false, Ordering::Release);
        }
    }

    /// Returns why the arbiter may list members that this node has not reached.
    fn arbiter_doubt(&self) -> Option<String> {
        let listed = match self.engine.lock().listed_members() {
            Ok(listed) => listed,
            Err(reason) => return Some(reason),
        };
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

    /// Handles new evidence about a seed.
    pub(crate) fn on_seed_evidence(&self) {
        self.review_seeds();
        if self.is_settled() {
            self.warn_once(|| self.explain_search());
        }
    }

    /// Notes that the application has sent a message, and warns if the first search has ended without
    /// reaching a seed. Must run without the engine's lock.
    pub(crate) fn note_send(&self) {
        if self.seeds.first_contact.may_warn.load(Ordering::Relaxed) {
            self.seeds.first_contact.has_sent.store(true, Ordering::Release);
            let is_alone = self.view.read().healthy_count() == 1;
            if is_alone && self.engine.lock().has_sent_to_group() {
                self.seeds.first_contact.has_sent_alone.store(true, Ordering::Release);
            }
            if self.is_settled() {
                self.report_lost_messages();
            }
        }
    }

    /// Warns if the application has sent a message and no seed was reached, and waits briefly for
    /// the logger. Must run without the engine's lock.
    pub(crate) fn report_lost_messages(&self) {
        if self.seeds.first_contact.has_sent.load(Ordering::Acquire) {
            self.review_seeds();
            if self.warn_once(|| self.explain_search()) {
                flush_log(FLUSH_TIME);
            }
        }
    }

    /// Logs the warning about a lost message, if the application has sent one and the warning is
    /// still due. Returns whether it did.
    fn warn_once(&self, reason: impl Fn() -> String) -> bool {
        let FirstContact { may_warn, has_sent, .. } = &self.seeds.first_contact;
        let warns = has_sent.load(Ordering::Acquire) && may_warn.swap(false, Ordering::AcqRel);
        if warns {
            self.log.mark(|| {
                logged!(
                    Warn,
                    "{}: has sent a message without having reached a seed, so members that it does \
                     not know miss the message: {}",
                    self.name,
                    reason()
                );
            });
        }
        warns
    }

    /// Describes the state of the arbiter and of each seed. Must run without locks.
    fn explain_search(&self) -> String {
        let has_seeds = !self.seeds.evidence(&BTreeSet::new()).is_empty();
        match self.arbiter_doubt() {
            Some(doubt) if has_seeds => format!("{doubt}; {}", self.explain_seeds()),
            Some(doubt) => doubt,
            None => self.explain_seeds(),
        }
    }

    /// Returns why this node stays outside the cluster, if another process has its name.
    pub(crate) fn name_wait(&self) -> Option<String> {
        self.view.read().name_wait.clone()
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

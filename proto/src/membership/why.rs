//! Reports why a node is suspected or dead. This information is for people; no decision depends on
//! it.

use std::sync::Arc;

use super::Membership;
use super::layers::Admission;
use super::members::MemberId;
use super::members::suspicion::{Confirmation, SuspicionReport};
use super::probe::Probe;
use crate::api::error::{Result, invalid};
use crate::api::node::{Node, NodeStatus};
use crate::api::validity::{Hint, Why};
use crate::limits;
use crate::time::{Time, whole_millis};
use crate::wire::{Evidence, WitnessSet};

impl From<Evidence> for Hint {
    fn from(evidence: Evidence) -> Self {
        match evidence {
            Evidence::Silent => Self::Silent,
            Evidence::Hung => Self::Hung,
            Evidence::Gone => Self::Gone,
        }
    }
}

impl Membership {
    /// Adds witnesses, reported by `source` or found by a probe of this node.
    pub(super) fn note_witnesses(
        &mut self,
        now: Time,
        id: MemberId,
        witnesses: &WitnessSet,
        source: u32,
    ) {
        let accuser = self.ctx.members.name_of(source);
        let named: Vec<_> = witnesses
            .iter()
            .map(|witness| (witness, self.ctx.members.name_of(witness.short_id)))
            .collect();
        self.ctx.members.update(id, |member| {
            let report = member.fault_state().report.get_or_insert_with(|| {
                Box::new(SuspicionReport {
                    began: now,
                    accuser,
                    confirmations: Vec::new(),
                    own_probe_failed: false,
                    own_hint: Hint::None,
                    helpers_failed: Vec::new(),
                    helpers_silent: Vec::new(),
                })
            });
            for (witness, name) in named {
                let known = report
                    .confirmations
                    .iter_mut()
                    .find(|known| known.short_id == witness.short_id);
                if let Some(known) = known {
                    known.evidence = known.evidence.max(witness.evidence);
                } else if report.confirmations.len() < limits::WITNESSES_TOLD {
                    let (short_id, evidence) = (witness.short_id, witness.evidence);
                    report.confirmations.push(Confirmation {
                        short_id,
                        name,
                        evidence,
                        heard: now,
                    });
                }
            }
        });
    }

    /// Records which attempts of this node's probe failed.
    pub(super) fn note_failure(&mut self, id: MemberId, probe: &Probe) {
        let asked = probe.asked.iter().enumerate().filter(|(_, short_id)| **short_id != 0);
        let (failed, silent): (Vec<_>, Vec<_>) =
            asked.partition(|(place, _)| probe.nacked & (1 << place) != 0);
        let names = |helpers: Vec<(usize, &u32)>| -> Vec<Arc<str>> {
            helpers.into_iter().map(|(_, short_id)| self.ctx.members.name_of(*short_id)).collect()
        };
        let (failed, silent) = (names(failed), names(silent));
        let hint = probe.hint;
        self.ctx.members.update(id, |member| {
            let Some(report) = &mut member.fault_state().report else { return };
            report.own_probe_failed = true;
            // A probe without relays or TCP probe does not overwrite earlier results.
            if hint != Hint::None {
                report.own_hint = hint;
            }
            if !failed.is_empty() || !silent.is_empty() {
                (report.helpers_failed, report.helpers_silent) = (failed, silent);
            }
        });
    }

    /// Returns why a node is suspected or dead.
    ///
    /// # Errors
    /// `unknown_node`.
    pub(crate) fn explain_status(&self, now: Time, node: &str) -> Result<Why> {
        if let Some(named) = self.discovery.named.get(node) {
            return Ok(self.why_unanswered(now, &named.node));
        }
        let id = self.find(node)?;
        let (Some(member), Some(node)) = (self.ctx.members.get(id), self.ctx.node(id)) else {
            return Err(self.unknown(node));
        };
        let source = Arc::clone(member.source_name());
        let mut why = self.empty_report(node, source, whole_millis(now.since(member.since)));
        why.own_ping_failed =
            member.suspicion().is_some_and(|suspicion| suspicion.own_probe_failed);
        why.heard_millis = whole_millis(now.since(member.heard));

        if let Some(report) = member.suspicion_report() {
            why.accuser = Arc::clone(&report.accuser);
            why.suspected_millis = whole_millis(now.since(report.began));
            why.own_ping_failed |= report.own_probe_failed;
            why.own_hint = report.own_hint;
            why.helpers_failed.clone_from(&report.helpers_failed);
            why.helpers_silent.clone_from(&report.helpers_silent);
            for confirmation in &report.confirmations {
                why.witnesses.push(Arc::clone(&confirmation.name));
                why.witness_hints.push(confirmation.evidence.into());
                why.witness_millis.push(whole_millis(now.since(confirmation.heard)));
            }
        }
        Ok(why)
    }

    /// Returns the report for an added node that has not responded yet.
    fn why_unanswered(&self, now: Time, node: &Node) -> Why {
        let since = self.ctx.wall_millis(now).saturating_sub(node.timestamp_millis);
        self.empty_report(Arc::new(node.clone()), Arc::clone(&node.status_source), since)
    }

    /// Returns a report without a suspicion, witnesses or failed probes.
    fn empty_report(&self, node: Arc<Node>, source: Arc<str>, since_millis: u64) -> Why {
        Why {
            node,
            since_millis,
            source,
            witnesses: Vec::new(),
            own_ping_failed: false,
            own_health: self.awareness.score(),
            accuser: "".into(),
            suspected_millis: 0,
            heard_millis: since_millis,
            witness_hints: Vec::new(),
            witness_millis: Vec::new(),
            own_hint: Hint::None,
            helpers_failed: Vec::new(),
            helpers_silent: Vec::new(),
            stuck_groups: Vec::new(),
        }
    }

    /// Sets the status of an added node that has not responded yet. ALIVE contacts it immediately. Other
    /// values are rejected, because no instance could refute them.
    pub(super) fn update_unanswered_node(
        &mut self,
        admission: &mut dyn Admission,
        now: Time,
        node: &str,
        status: NodeStatus,
    ) -> Result<()> {
        let named = self.discovery.named.get(node);
        let addresses = named.map(|named| named.addresses.clone()).unwrap_or_default();
        if status == NodeStatus::Alive {
            self.contact(admission, now, &addresses);
            return Ok(());
        }
        let text = format!(
            "status = {status} is refused for {node}: it has not answered yet, and takes alive alone, \
             which contacts it at once"
        );
        Err(invalid(text))
    }
}

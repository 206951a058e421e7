//! Checks each tenure that the world has recorded.

use std::time::Duration;

use seafoam_proto::Time;

use super::{Check, Report, Verdict};
use crate::world::World;

const CLOCKS_DIFFER: &str = "the last term may be lost, and the clocks differ by more than a lease";
/// Maximum difference between two wall clocks. After this time, the slower one has passed a lost term.
const SKEW: Duration = Duration::from_secs(120);

#[derive(Default)]
pub(crate) struct Leaders {
    /// Number of tenures that were checked.
    checked: usize,
    highest_term: u64,
    highest_since: Time,
    /// Whether the arbiter has lost its record or some writes.
    pub(crate) has_lost_record: bool,
}

impl Leaders {
    /// Checks the tenures that have just begun.
    pub(crate) fn check(&mut self, world: &World, has_skew: bool, report: &mut Report) {
        let new = world.tenures().get(self.checked..).unwrap_or_default();
        self.checked += new.len();
        for tenure in new {
            let (now, node, term) = (world.now, tenure.node, tenure.term);
            report.note(now, format_args!("node {node} leads in term {term}"));
            let rival = world.leading().find(|(other, _)| *other != node);
            report.check(
                now,
                Check::OneLeader,
                rival.map(|(other, _)| format!("nodes {other} and {node} lead")),
            );
            let highest = self.highest_term;
            let verdict = match term > highest {
                true => Verdict::Held,
                false if has_skew && now <= self.highest_since + SKEW => {
                    Verdict::Excused(CLOCKS_DIFFER)
                }
                false => Verdict::Violated(format!("node {node} has term {term} after {highest}")),
            };
            if highest > 0 {
                report.judge(now, Check::TermsRise, verdict);
            }
            if term > highest {
                self.highest_term = term;
                self.highest_since = now;
            }
        }
    }
}

//! What a shutdown logs: why it is slow, and which messages it could not deliver.

use std::time::Duration;

use super::rules::Phase;
use crate::context::Context;
use crate::coordination::holds::Holds;
use crate::messaging::Undelivered;
use crate::messaging::groups::{Groups, finishing};
use crate::time::Time;
use crate::timers::Timer;
use crate::wire::Status;

/// Maximum number of members that a warning names.
const MAX_NAMED_MEMBERS: usize = 5;
/// Age of a shutdown at its first report. It doubles for each further one.
const FIRST_REPORT: Duration = Duration::from_secs(2);

#[derive(Default)]
pub(super) struct Progress {
    began: Time,
    /// Age at the next report. `None` before the shutdown.
    next_report: Option<Duration>,
}

impl Progress {
    pub(super) fn begin(&mut self, ctx: &mut Context, now: Time) {
        *self = Self { began: now, next_report: Some(FIRST_REPORT) };
        ctx.timers.arm_by(now + FIRST_REPORT, Timer::LeaveGroups);
    }

    /// Logs the phase and what it waits for, if that is due. Work that does not heed its stop causes a warning.
    pub(super) fn report(
        &mut self,
        ctx: &mut Context,
        now: Time,
        phase: Phase,
        holds: &Holds,
        groups: &Groups,
    ) {
        let Some(next) = self.next_report.as_mut().filter(|_| phase != Phase::Left) else { return };
        let age = now.since(self.began);
        if age >= *next {
            let group =
                groups.iter().find(|group| group.is_leaving() || finishing::is_running(group));
            let ignoring = holds.first_ignoring_stop();
            let awaited = match (ignoring.or_else(|| holds.first_stopping()), group) {
                (Some(key), _) => format!("the work of {key}"),
                (_, Some(group)) => format!("the group {:?}", group.name),
                _ if phase == Phase::HandingOverMaps => "its maps".to_owned(),
                _ => "responses of other members or the arbiter".to_owned(),
            };
            let seconds = age.as_secs();
            let text = format!(
                "this node has been leaving for {seconds} s: in the phase {phase:?}, it waits for {awaited}"
            );
            match ignoring {
                Some(key) => ctx.warn(format!("{text}, which was told to stop. {}", key.advice())),
                None => ctx.info(text),
            }
            *next = age * 2;
        }
        ctx.timers.arm_by(self.began + *next, Timer::LeaveGroups);
    }
}

/// Lists the first members in `counts`, each with its number.
pub(super) fn describe_members(counts: &Undelivered) -> String {
    let mut parts: Vec<_> = counts
        .iter()
        .take(MAX_NAMED_MEMBERS)
        .map(|(name, count)| format!("{count} for {name}"))
        .collect();
    if counts.len() > MAX_NAMED_MEMBERS {
        parts.push(format!("and some for {} other members", counts.len() - MAX_NAMED_MEMBERS));
    }
    parts.join(", ")
}

/// Warns of the members in `counts`, which have not acknowledged that many messages of a `kind`. Returns the
/// warning, if there is one.
pub(super) fn warn_of_undelivered(
    ctx: &mut Context,
    left: &str,
    kind: &str,
    counts: &Undelivered,
) -> Option<String> {
    if counts.is_empty() {
        return None;
    }
    let advice = match ctx.me().status == Status::Left {
        true => {
            "Members that no longer list this node acknowledge nothing: broadcast before `leave`"
        }
        false => "A longer timeout of the cluster's `leave` gives members more time",
    };
    let text = format!(
        "this node has left {left} with unacknowledged {kind}: {}. They may still arrive. {advice}",
        describe_members(counts)
    );
    ctx.warn(text.clone());
    Some(text)
}

/// Warns of requests that a leave has cut off. Returns the warning, if there is one.
pub(super) fn warn_of_cut_off(ctx: &mut Context, left: &str, count: usize) -> Option<String> {
    if count == 0 {
        return None;
    }
    let requests = if count == 1 { "request" } else { "requests" };
    let text = format!(
        "this node has left {left} and cut off {count} open {requests}. A longer \
         `work_timeout_millis` gives handlers more time"
    );
    ctx.warn(text.clone());
    Some(text)
}

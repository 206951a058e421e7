//! The wills that this node executes: it repeats each until its receivers have acknowledged it.

use std::time::Duration;

use super::Will;
use crate::context::Context;
use crate::limits;
use crate::membership::members::{MemberId, SELF};
use crate::output::Transmit;
use crate::support::retransmit::Retransmit;
use crate::time::Time;
use crate::timers::CoordinationTimer;

/// The interval doubles, because a member that is paused or cut off never acknowledges a will.
const RESEND: Retransmit =
    Retransmit::doubling(Duration::from_millis(25), Duration::from_millis(400));

struct Execution {
    will: Will,
    /// Short ids of the members that have acknowledged the will.
    acknowledged: Vec<u32>,
    resend: Retransmit,
    /// When the lease and the permits of the process have expired anyway.
    until: Time,
}

/// The wills that this node sends.
#[derive(Default)]
pub(crate) struct Executions(Vec<Execution>);

impl Executions {
    /// Starts to send a will, for `span`. If there are too many, it replaces the oldest one.
    pub(crate) fn add(&mut self, now: Time, will: Will, span: Duration) {
        if self.0.len() >= limits::WILLS {
            self.0.remove(0);
        }
        let (acknowledged, until) = (Vec::new(), now + span);
        self.0.push(Execution { will, acknowledged, resend: RESEND.starting_at(now), until });
    }

    /// Sends the wills that are due to those of `receivers` that have not acknowledged them. A will
    /// stays after the last acknowledgement, because another node may become the leader.
    pub(crate) fn send(&mut self, ctx: &mut Context, now: Time, receivers: &[MemberId]) {
        self.0.retain(|execution| now < execution.until);
        for execution in self.0.iter_mut().filter(|execution| execution.resend.is_due(now)) {
            execution.resend.on_sent(now);
            for id in receivers.iter().filter(|id| **id != SELF) {
                let Some(member) = ctx.members.get(*id) else { continue };
                let is_owner = member.short_id == execution.will.short_id;
                if !is_owner && !execution.acknowledged.contains(&member.short_id) {
                    let (to, bytes) = (member.address(), execution.will.packet(ctx));
                    ctx.transmits.push_back(Transmit::Datagram { to, bytes });
                }
            }
        }
        if let Some(next) = self.0.iter().map(|execution| execution.resend.deadline()).min() {
            ctx.timers.arm(next, CoordinationTimer::Ended);
        }
    }

    /// Notes that the member `by` has received the will of `short_id`.
    pub(crate) fn on_acknowledged(&mut self, short_id: u32, by: u32) {
        for execution in self.0.iter_mut().filter(|execution| execution.will.short_id == short_id) {
            let acknowledged = &mut execution.acknowledged;
            if !acknowledged.contains(&by) && acknowledged.len() < limits::WILL_RECEIVERS {
                acknowledged.push(by);
            }
        }
    }
}

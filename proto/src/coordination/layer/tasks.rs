//! The calls of the engine that concern tasks and locks, and the requests of operators about them.

use std::sync::Arc;

use super::Coordination;
use crate::api::error::{Error, Result};
use crate::context::Context;
use crate::coordination::holds::HoldKey;
use crate::coordination::tasks::registers::{Inspection, Listed, Registers};
use crate::coordination::tasks::{Grant, RunId, TaskIo, Tasks};
use crate::ids::Ticket;
use crate::membership::Membership;
use crate::membership::members::SELF;
use crate::time::Time;
use crate::{hash, limits};

impl Coordination {
    /// Calls `Tasks` with the registers of the arbiter, or else with those that the voters store.
    pub(crate) fn with_tasks<R>(
        &mut self,
        ctx: &mut Context,
        now: Time,
        call: impl FnOnce(&mut Tasks, &mut TaskIo<'_>) -> R,
    ) -> R {
        self.follow_voters(ctx);
        let registers: &mut dyn Registers = match &mut self.arbiter {
            Some(arbiter) => &mut **arbiter,
            None => &mut *self.claims,
        };
        let io = &mut TaskIo { ctx, now, registers };
        let result = call(&mut self.tasks, io);
        self.tasks.take_responses(io);
        result
    }

    /// Lets the registers send what is due, and passes their results to the calls.
    pub(crate) fn advance_tasks(&mut self, ctx: &mut Context, now: Time) {
        self.with_tasks(ctx, now, |_, _| ());
    }

    /// Takes the run that a call offers. Returns `None` if it offers none at this instant.
    pub(crate) fn start_run(
        &mut self,
        membership: &mut Membership,
        now: Time,
        id: RunId,
    ) -> Option<Grant> {
        let host =
            membership.descriptions.get(&membership.ctx, SELF).map(|about| Arc::from(about.host));
        let grant = self.with_tasks(&mut membership.ctx, now, |tasks, io| {
            tasks.start(io, id, host.unwrap_or_default())
        })?;
        if self.tasks.is_working(id) {
            self.holds.on_run_started(&mut membership.ctx, now, &HoldKey::Run(id), grant.token);
        }
        Some(grant)
    }

    /// Looks up a claim, and frees its name if `releases` is set.
    pub(crate) fn inspect_claim(
        &mut self,
        ctx: &mut Context,
        now: Time,
        name: &str,
        releases: bool,
        ticket: u64,
    ) -> Result<()> {
        crate::coordination::claims::check_name(name)?;
        self.inspect(
            ctx,
            now,
            Ticket(ticket),
            Inspection::Claim { key: hash::claim(name), releases },
        )
    }

    /// Starts an operator's request about tasks, locks or a claim. Returns `busy` if too many are open.
    pub(crate) fn inspect(
        &mut self,
        ctx: &mut Context,
        now: Time,
        ticket: Ticket,
        inspection: Inspection,
    ) -> Result<()> {
        let what = match inspection {
            Inspection::List(Listed::Tasks) => "a task",
            Inspection::List(Listed::Locks) => "a lock",
            Inspection::Claim { .. } => "a claim",
        };
        self.check_decider(ctx, what)?;
        self.with_tasks(ctx, now, |_, io| {
            if io.registers.inspections() >= limits::SURVEYS {
                let text = format!("{} requests about tasks and claims are open", limits::SURVEYS);
                return Err(Error::busy(text));
            }
            io.registers.inspect(io.ctx, now, ticket, inspection);
            Ok(())
        })
    }
}

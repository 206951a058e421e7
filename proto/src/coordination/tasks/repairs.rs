//! The requests by which an operator releases a lock or removes the record of a task.

use super::RunId;
use super::call::TaskIo;
use super::operation::{Action, Operation, Verdict};
use super::registers::Request;
use crate::api::error::{Error, Result};
use crate::api::task::{Finding, LockRecord};
use crate::ids::Ticket;
use crate::limits;
use crate::output::Notice;
use crate::support::paged::PagedMap;
use crate::timers::CoordinationTimer;
use crate::wire::ClaimKey;

struct Repair {
    ticket: Ticket,
    key: ClaimKey,
    is_removal: bool,
    /// The hold that is being revoked, once it has been read.
    hold: Option<LockRecord>,
}

#[derive(Default)]
pub(super) struct Repairs {
    open: PagedMap<RunId, Repair>,
}

impl Repairs {
    pub(super) fn contains(&self, id: RunId) -> bool {
        self.open.contains_key(&id)
    }

    /// Submits the first step of an operator's request, and arms its timeout.
    pub(super) fn begin(
        &mut self,
        io: &mut TaskIo<'_>,
        id: RunId,
        ticket: Ticket,
        key: ClaimKey,
        action: Action,
    ) -> Result<()> {
        if self.open.len() >= limits::SURVEYS {
            let text = format!("{} releases and removals are open", limits::SURVEYS);
            return Err(Error::busy(text));
        }
        let is_removal = matches!(action, Action::Remove);
        self.open.insert(id, Repair { ticket, key, is_removal, hold: None });
        io.ctx.timers.arm(io.now + limits::LOCK_TIMEOUT, CoordinationTimer::Run(id));
        submit(io, id, key, action);
        Ok(())
    }

    /// Handles the result of a step: submits the second step of a release, or reports the result to the operator.
    pub(super) fn on_result(&mut self, io: &mut TaskIo<'_>, id: RunId, result: Result<Verdict>) {
        let Some(repair) = self.open.get_mut(&id) else { return };
        let finding = match result {
            // The first step has read the token, and the second revokes exactly that hold.
            Ok(Verdict::Inspected(hold)) if repair.hold.is_none() => {
                let action = Action::Revoke { key: repair.key, token: Some(hold.token) };
                repair.hold = Some(LockRecord { remaining_millis: 0, is_revoked: true, ..*hold });
                return submit(io, id, repair.key, action);
            }
            Ok(Verdict::Inspected(hold)) => Ok(Finding::Released(Some(*hold))),
            Ok(Verdict::Blocked(_)) => {
                let text = "the task is running or about to be retried, so its record stays";
                Err(Error::busy(text))
            }
            Ok(verdict) if repair.is_removal => Ok(Finding::Removed(verdict == Verdict::Removed)),
            // The lock was free, or is free after the second step.
            Ok(_) => Ok(Finding::Released(repair.hold.take())),
            Err(error) => Err(error),
        };
        io.ctx.notices.push_back(Notice::found(repair.ticket, finding));
        self.open.remove(&id);
        io.ctx.timers.disarm(CoordinationTimer::Run(id));
    }

    /// Fails a request at its deadline. Does nothing for the id of another kind of call.
    pub(super) fn time_out(&mut self, io: &mut TaskIo<'_>, id: RunId) {
        let Some(Repair { ticket, key, .. }) = self.open.remove(&id) else { return };
        let why = io.registers.explain(io.ctx, io.now, key);
        let effect = match io.registers.cancel(io.ctx, key, id.0) {
            true => "the change may still take effect",
            false => "nothing was changed",
        };
        let text = format!("no decision within {:?}, and {effect}: {why}", limits::LOCK_TIMEOUT);
        io.ctx.notices.push_back(Notice::found(ticket, Err(Error::timeout(text))));
    }
}

fn submit(io: &mut TaskIo<'_>, id: RunId, key: ClaimKey, action: Action) {
    let operation = Operation { caller: id.0, action, submitted: io.now };
    let request = Request { operation, has_written: false };
    io.registers.submit(io.ctx, io.now, key, request);
}

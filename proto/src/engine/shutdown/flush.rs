//! The delivery of what the application has sent, for a node that stops without a leave.

use super::reports::describe_members;
use super::rules::Phase;
use crate::coordination::tasks::Tasks;
use crate::engine::Engine;
use crate::messaging::groups::flush;
use crate::time::Time;

impl Engine {
    /// Continues to deliver the messages, responses and broadcasts that the node has accepted. Returns whether the
    /// driver should wait, and call this again. It waits for no work and no handler.
    ///
    /// With `marks_end`, the members of groups learn that they have all messages, so its death causes no `lagged`.
    pub fn flush(&mut self, now: Time, marks_end: bool) -> bool {
        // A leave that was announced has had its own time for this, and members no longer acknowledge.
        if self.shutdown.phase == Phase::Left {
            return false;
        }
        let mut is_waiting = self.shutdown.has_backlog;
        self.with_groups(now, |groups, env| {
            groups.each(env, |group, io| is_waiting |= flush::advance(group, io, marks_end));
        });
        self.deliver_last_messages(now, false) || is_waiting
    }

    /// Withdraws the calls with these tickets, and all that wait for a task or a lock, because the application has
    /// closed the cluster. A node that flushes could otherwise win a claim or a run that nobody performs.
    pub fn withdraw_calls(&mut self, now: Time, tickets: &[u64]) {
        tickets.iter().for_each(|ticket| self.cancel_call(now, *ticket));
        self.with_tasks(now, Tasks::close);
    }

    /// Ends a [`flush`](Self::flush) whose time is up. Describes what the healthy members have not acknowledged.
    pub fn end_flush(&mut self, now: Time) -> Option<String> {
        let mut lacking = Vec::new();
        self.with_groups(now, |groups, env| {
            groups.each(env, |group, io| {
                let kind = format!("messages or responses in the group {:?}", group.name);
                lacking.push((kind, flush::count_undelivered(group, io)));
                flush::warn_of_owed_members(group, io);
            });
        });
        let of_cluster = self.messaging.end_delivery(&mut self.membership.ctx, now);
        lacking.extend(of_cluster.map(|(kind, counts)| (kind.to_owned(), counts)));
        let (kind, counts) = lacking.into_iter().find(|(_, counts)| !counts.is_empty())?;
        Some(format!(
            "this node has stopped with unacknowledged {kind}: {}. They may still arrive. `leave` with a \
             longer timeout gives members more time",
            describe_members(&counts)
        ))
    }
}

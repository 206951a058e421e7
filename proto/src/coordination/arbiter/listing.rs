//! An operator's list of tasks or locks. It reads the records, then the rows of tasks, and then
//! those of locks, so that any number of locks leaves the list of tasks complete.

use super::rows::table::{Page, RowOutcome, RowPosition, RowResponse};
use super::shelf::name_of;
use crate::api::error::Error;
use crate::context::Context;
use crate::coordination::tasks::registers::{Inventory, Listed};
use crate::ids::Ticket;
use crate::output::Notice;
use crate::time::Time;

/// Number of rows that one request examines.
const PAGE_ROWS: usize = 2000;
/// Maximum number of rows of one kind.
const LISTED_ROWS: usize = 20_000;

#[derive(Default)]
pub(super) struct Listing {
    pub(super) tickets: Vec<(Ticket, Listed)>,
    /// The next record to read.
    pub(super) next: u8,
    /// When it has last had its turn.
    pub(super) read_at: Time,
    pub(super) inventory: Inventory,
    /// The records that have moved to rows, which are listed after all other records.
    pub(super) moved: Vec<u8>,
    has_all_tasks: bool,
    /// The progress among the rows of the present kind.
    position: Option<RowPosition>,
    rows: usize,
}

impl Listing {
    /// Returns the request for the next page of rows.
    pub(super) fn next_page(&self) -> Page {
        Page {
            after: self.position.clone().unwrap_or_else(|| (name_of(0), [0; 16])),
            examined: PAGE_ROWS,
            records: self.moved.iter().copied().map(name_of).collect(),
            has_locks: self.has_all_tasks,
        }
    }

    /// Reports the results that this page completes.
    pub(super) fn on_page(&mut self, ctx: &mut Context, now: Time, page: RowResponse) {
        (self.read_at, self.position) = (now, page.last);
        self.rows += page.rows.len();
        for (key, outcome) in page.rows {
            if let RowOutcome::Found(Some(row)) = outcome {
                self.inventory.0.push((key, row.content));
            }
        }
        // The last page of a kind has no position. Locks follow the tasks.
        if self.position.is_none() && self.rows <= LISTED_ROWS {
            if self.has_all_tasks {
                return self.finish(ctx);
            }
            (self.has_all_tasks, self.rows) = (true, 0);
        }
        let has_all_tasks = self.has_all_tasks;
        let complete = self
            .tickets
            .extract_if(.., |(_, listed)| has_all_tasks && matches!(listed, Listed::Tasks));
        for (ticket, listed) in complete {
            ctx.notices.push_back(Notice::found(ticket, Ok(self.inventory.finding(ctx, listed))));
        }
        if self.rows > LISTED_ROWS {
            let kind = if has_all_tasks { "locks" } else { "tasks" };
            let text = format!(
                "there are more than {LISTED_ROWS} {kind}, which is the limit of a list: query the table \
                 seafoam_names instead"
            );
            self.fail(ctx, &Error::busy(text));
        } else if self.tickets.is_empty() {
            *self = Self::default();
        }
    }

    pub(super) fn finish(&mut self, ctx: &mut Context) {
        let Self { tickets, inventory, .. } = std::mem::take(self);
        for (ticket, listed) in tickets {
            ctx.notices.push_back(Notice::found(ticket, Ok(inventory.finding(ctx, listed))));
        }
    }

    pub(super) fn fail(&mut self, ctx: &mut Context, error: &Error) {
        let tickets = std::mem::take(self).tickets.into_iter();
        ctx.notices.extend(tickets.map(|(ticket, _)| Notice::found(ticket, Err(error.clone()))));
    }
}

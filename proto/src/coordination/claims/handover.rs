//! What a node does about claims before it announces that it leaves.
//!
//! It fails its calls, and waits until the keepers have their outcomes. Without voters it also stops
//! voting, and pushes each row to the members that keep it from then on. Callers still ask this node
//! meanwhile, so none can win a name whose row is in transit.
//!
//! A member that is leaving too rejects the rows. The next round sends them to the members that follow
//! it in the ranking, so any number of members can leave together while one stays.
//!
//! A sole voter without a disk does the same if its list is about to grow. It pushes to the new voters, whose
//! own copies lack its latest decisions.

use std::time::Duration;

use super::io::{ClaimIo, STREAM_ROWS, request};
use super::keepers::{best, candidates_without};
use super::table::ClaimTable;
use crate::context::Context;
use crate::limits;
use crate::support::invariant::Invariant;
use crate::support::sorted::SortedMap;
use crate::time::Time;
use crate::wire::ClaimKey;
use crate::wire::claims::RowsRequest;

/// Time for a member to acknowledge a part of the rows.
const PUSH_TIME: Duration = Duration::from_millis(1500);
/// Time without any response after which the node stops waiting. It outlasts [`PUSH_TIME`], so the
/// replacement of a silent member gets its rows.
const PATIENCE: Duration = Duration::from_secs(2);

/// The rows that one member has not acknowledged.
#[derive(Default)]
struct Push {
    /// The claims that were not sent yet.
    keys: Vec<ClaimKey>,
    /// Token of the exchange in progress.
    token: Option<u64>,
}

pub(super) struct ClaimHandover {
    /// Short ids of this node and of the members that have not accepted rows.
    excluded: Vec<u32>,
    /// The members among which the last round has divided the rows.
    ranked: Vec<u32>,
    /// By the short id of the receiver.
    pushes: SortedMap<u32, Push>,
    /// Time of the last response, or of the start.
    progress: Time,
}

impl ClaimHandover {
    pub(super) fn new(io: &ClaimIo<'_>) -> Self {
        Self {
            excluded: vec![io.ctx.short_id()],
            ranked: Vec::new(),
            pushes: SortedMap::new(),
            progress: io.now,
        }
    }

    pub(super) fn receiver_of(&self, token: u64) -> Option<u32> {
        self.pushes.iter().find(|(_, push)| push.token == Some(token)).map(|(to, _)| *to)
    }

    pub(super) fn makes_progress(&self, now: Time) -> bool {
        now.since(self.progress) < PATIENCE
    }

    pub(super) fn has_pushes(&self) -> bool {
        !self.pushes.is_empty()
    }

    pub(super) fn warn_if_incomplete(&self, ctx: &mut Context) {
        let names: Vec<_> = self.pushes.keys().map(|to| ctx.members.name_of(*to)).collect();
        if !names.is_empty() {
            ctx.warn(format!(
                "this node leaves before {} confirmed its claims: they can be won again if no other \
                 member stores them",
                names.join(", ")
            ));
        }
    }

    /// Sends the next rows to the members that wait for some.
    pub(super) fn push_rows(&mut self, io: &mut ClaimIo<'_>, table: &ClaimTable) {
        let ranked = if !io.voters.exist() {
            candidates_without(io.ctx, &self.excluded)
        } else if table.has_disk() {
            return; // a voter's rows outlast it on its disk
        } else {
            // Only a sole voter has successors. The rows of any other voter are not pushed.
            let successors = io.voters.successors(io.ctx).into_iter();
            successors.filter(|voter| !self.excluded.contains(voter)).collect()
        };
        // Each row goes only to those keepers that the previous ranking has not served.
        if ranked != self.ranked {
            let before = std::mem::replace(&mut self.ranked, ranked);
            self.pushes.retain(|to, _| self.ranked.contains(to));
            for key in table.keys(io.now) {
                let served = best(&key, &before);
                for to in best(&key, &self.ranked).into_iter().filter(|to| !served.contains(to)) {
                    self.pushes.get_or_insert_with(to, Push::default).keys.push(key);
                }
            }
        }
        let sending = self.pushes.values().filter(|push| push.token.is_some()).count();
        let waiting = self.pushes.iter_mut().filter(|(_, push)| push.token.is_none());
        for (to, push) in waiting.take(limits::CLAIM_COPIES.saturating_sub(sending)) {
            let keys = push.keys.split_off(push.keys.len().saturating_sub(STREAM_ROWS));
            let rows = keys.iter().flat_map(|key| table.rows_of(io.now, *key)).collect();
            let registers =
                keys.iter().filter_map(|key| table.registers.row(io.now, *key)).collect();
            push.token = request(io.ctx, *to, &RowsRequest::Push(rows, registers), PUSH_TIME);
        }
    }

    /// Handles the result of a push: whether the member has accepted it, or `None` without a response.
    pub(super) fn on_pushed(&mut self, now: Time, to: u32, result: Option<bool>) {
        let Some(push) = self.pushes.get_mut(&to).invariant("a stream has a push") else {
            return;
        };
        push.token = None;
        if result.is_some() {
            self.progress = now;
        }
        // The next `push_rows` ranks the members without this one, and sends its rows to those that
        // take its place.
        if result != Some(true) {
            self.excluded.push(to);
        } else if push.keys.is_empty() {
            self.pushes.remove(&to);
        }
    }
}

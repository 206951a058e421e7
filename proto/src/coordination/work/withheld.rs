//! The responses to workers that wait until the store of the machine has the handover note.
//!
//! A successor trusts the note in the record that it replaces. A permit must therefore not leave this node before a
//! note in that record lists its holder. To the worker, the wait looks like a delay in the network.

use std::sync::Arc;

use super::wire::WorkResponse;

/// A response for the worker with this short id, about the group with this name.
pub(crate) struct WithheldResponse {
    pub(crate) worker: u32,
    pub(crate) name: Arc<str>,
    pub(crate) response: WorkResponse,
    /// The revision of the first note that includes its permit.
    pub(crate) revision: u64,
}

/// At most one response for each worker of each group, so the leader's limits bound their number.
#[derive(Default)]
pub(crate) struct WithheldResponses(Vec<WithheldResponse>);

impl WithheldResponses {
    /// Adds a response, unless its worker has one waiting. If each retransmission replaced that one, the worker could
    /// keep waiting for ever newer notes.
    pub(crate) fn add(&mut self, new: WithheldResponse) {
        if !self.0.iter().any(|old| old.worker == new.worker && old.name == new.name) {
            self.0.push(new);
        }
    }

    /// Removes and returns the responses that may leave once the note with this revision is in the record.
    pub(crate) fn release(&mut self, recorded: u64) -> Vec<WithheldResponse> {
        self.0.extract_if(.., |withheld| withheld.revision <= recorded).collect()
    }
}

//! Receipts of broadcasts.

use std::sync::Arc;

use super::label::Label;
use super::node::Node;

/// Receipt of a broadcast: which members confirmed it in time, of those that were healthy when it
/// was sent.
#[derive(Clone, PartialEq, Debug)]
pub struct Receipt {
    /// Label of the broadcast.
    pub label: Label,
    /// Members that confirmed the broadcast, sorted by name.
    pub confirmed: Vec<Arc<Node>>,
    /// Members that did not confirm it, because they have died, have left or were unreachable. Some
    /// of them may have received it.
    pub missing: Vec<Arc<Node>>,
}

impl Receipt {
    /// Returns whether every member confirmed the broadcast.
    #[must_use]
    pub fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }
}

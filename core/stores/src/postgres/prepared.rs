//! The named statements of a direct connection. The server needs longer to plan ours than to run them.
//!
//! A name is used only after the server has confirmed it. A locked table makes the preparation fail, and each
//! transaction that was sent meanwhile would fail too.

use std::collections::{BTreeSet, VecDeque};

/// Maximum number of statements that a connection reuses.
const LIMIT: usize = 32;

/// How to send a statement.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Preparation {
    Reuse,
    Named,
    Unnamed,
}

/// Statements are known by their checksums, which are also their names.
#[derive(Default)]
pub(super) struct PreparedStatements {
    confirmed: BTreeSet<u64>,
    /// The unconfirmed `Parse` messages of each transaction in flight. `None` is an unnamed statement.
    pending: VecDeque<VecDeque<Option<u64>>>,
}

impl PreparedStatements {
    pub(super) fn begin_transaction(&mut self) {
        self.pending.push_back(VecDeque::new());
    }

    /// Adds a statement to the newest transaction.
    pub(super) fn add(&mut self, checksum: u64, may_name: bool) -> Preparation {
        if self.confirmed.contains(&checksum) {
            return Preparation::Reuse;
        }
        let pending = || self.pending.iter().flatten().flatten();
        let is_named = may_name
            && self.confirmed.len() + pending().count() < LIMIT
            && pending().all(|other| *other != checksum);
        if let Some(newest) = self.pending.back_mut() {
            newest.push_back(is_named.then_some(checksum));
        }
        if is_named { Preparation::Named } else { Preparation::Unnamed }
    }

    /// Handles `ParseComplete`, which confirms the oldest pending statement.
    pub(super) fn on_parsed(&mut self) {
        self.confirmed.extend(self.pending.front_mut().and_then(VecDeque::pop_front).flatten());
    }

    /// Handles the end of the oldest transaction. After an error, the server has skipped the rest of it. The error can
    /// also be that of an outdated plan, so all statements are prepared again.
    pub(super) fn on_ended(&mut self, has_failed: bool) {
        self.pending.pop_front();
        if has_failed {
            self.confirmed.clear();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn send(statements: &mut PreparedStatements, checksum: u64) -> Preparation {
        statements.begin_transaction();
        statements.add(checksum, true)
    }

    #[test]
    fn a_name_is_reused_only_after_the_server_has_confirmed_it() {
        let mut statements = PreparedStatements::default();
        assert_eq!(send(&mut statements, 7), Preparation::Named);
        assert_eq!(send(&mut statements, 7), Preparation::Unnamed);
        statements.on_ended(true);
        statements.on_parsed();
        statements.on_ended(false);
        assert_eq!(send(&mut statements, 7), Preparation::Named);
        statements.on_parsed();
        assert_eq!(send(&mut statements, 7), Preparation::Reuse);
    }

    #[test]
    fn the_number_of_names_is_bounded() {
        let mut statements = PreparedStatements::default();
        let named = (0..100).filter(|sum| send(&mut statements, *sum) == Preparation::Named);
        assert_eq!(named.count(), LIMIT);
    }
}

//! The named statements of a direct connection. The server needs longer to plan ours than to run them.
//!
//! A name is used only after the server has confirmed it. A locked table makes the preparation fail, and each
//! transaction that was sent meanwhile would fail too.

use std::collections::{BTreeMap, VecDeque};

use seafoam_proto::hash::checksum;

/// Maximum number of statements that a connection reuses.
const LIMIT: usize = 32;

/// How to send a statement, and under which name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Preparation {
    Reuse(String),
    Named(String),
    Unnamed,
}

/// The text of a statement, and its name.
type NamedStatement = (String, String);

#[derive(Default)]
pub(super) struct PreparedStatements {
    /// The names of statements, by their texts.
    confirmed: BTreeMap<String, String>,
    /// The unconfirmed `Parse` messages of each transaction in flight. `None` is an unnamed statement.
    pending: VecDeque<VecDeque<Option<NamedStatement>>>,
}

impl PreparedStatements {
    pub(super) fn begin_transaction(&mut self) {
        self.pending.push_back(VecDeque::new());
    }

    /// Adds a statement to the newest transaction.
    pub(super) fn add(&mut self, sql: &str, may_name: bool) -> Preparation {
        if let Some(name) = self.confirmed.get(sql) {
            return Preparation::Reuse(name.clone());
        }
        let pending = || self.pending.iter().flatten().flatten();
        let is_named = may_name
            && self.confirmed.len() + pending().count() < LIMIT
            && pending().all(|(other, _)| other != sql);
        // A name stands for one text in all sessions, in case a proxy switches between them.
        let name = is_named.then(|| format!("seafoam_{:x}", checksum(sql.as_bytes())));
        if let Some(newest) = self.pending.back_mut() {
            newest.push_back(name.clone().map(|name| (sql.to_owned(), name)));
        }
        name.map_or(Preparation::Unnamed, Preparation::Named)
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

    fn send(statements: &mut PreparedStatements, sql: &str) -> Preparation {
        statements.begin_transaction();
        statements.add(sql, true)
    }

    #[test]
    fn a_name_is_reused_only_after_the_server_has_confirmed_it() {
        let mut statements = PreparedStatements::default();
        let Preparation::Named(name) = send(&mut statements, "SELECT") else { panic!("no name") };
        assert_eq!(send(&mut statements, "SELECT"), Preparation::Unnamed);
        statements.on_ended(true);
        statements.on_parsed();
        statements.on_ended(false);
        assert_eq!(send(&mut statements, "SELECT"), Preparation::Named(name.clone()));
        statements.on_parsed();
        assert_eq!(send(&mut statements, "SELECT"), Preparation::Reuse(name));
    }

    #[test]
    fn the_number_of_names_is_bounded() {
        let mut statements = PreparedStatements::default();
        let sent = (0..100).map(|number| send(&mut statements, &format!("SELECT {number}")));
        assert_eq!(sent.filter(|sent| matches!(sent, Preparation::Named(_))).count(), LIMIT);
    }
}

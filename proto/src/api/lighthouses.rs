//! The list of lighthouses. A lighthouse is a voter: it counts for the quorum (validity) and votes
//! in elections.

use std::net::SocketAddr;

use super::text::bare;
use super::value::{is_node_name, split_host};

/// One entry of the configuration key `lighthouses`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LighthouseEntry {
    /// Name of the node.
    pub name: String,
    /// Address of the node: `host:port` or `host`.
    pub host: String,
    /// Datacenter of the node, if the entry contains it.
    pub datacenter: Option<u8>,
}

impl LighthouseEntry {
    /// Parses `ip:port` or `name=host:port`, either of them with an optional `@datacenter` at the
    /// end. The form without a name is for nodes that have no configured name and are therefore
    /// named by their address.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let (text, datacenter) = match text.rsplit_once('@') {
            Some((text, number)) => (text, Some(number.parse().ok().filter(|dc| *dc != u8::MAX)?)),
            None => (text, None),
        };
        let (name, host) = match text.split_once('=') {
            Some((name, host)) => (bare(name).to_owned(), bare(host)),
            // The canonical form of the address, which is the name that the node gives itself.
            None => (text.parse::<SocketAddr>().ok()?.to_string(), text),
        };
        split_host(host)?;
        is_node_name(&name).then(|| Self { name, host: host.to_owned(), datacenter })
    }

    /// Returns the text of the entry. [`parse`](Self::parse) accepts it.
    #[must_use]
    pub fn render(&self) -> String {
        let is_named_by_address =
            self.host.parse::<SocketAddr>().is_ok_and(|at| at.to_string() == self.name);
        let entry = if is_named_by_address {
            self.host.clone()
        } else {
            format!("{}={}", self.name, self.host)
        };
        match self.datacenter {
            Some(number) => format!("{entry}@{number}"),
            None => entry,
        }
    }

    /// Parses a list and sorts it, so that nodes with the same entries in a different order have
    /// equal lists. Returns `None` if an entry is malformed or a name occurs twice.
    #[must_use]
    pub fn parse_all<T: AsRef<str>>(items: &[T]) -> Option<Vec<Self>> {
        let mut entries: Vec<_> =
            items.iter().map(|item| Self::parse(item.as_ref())).collect::<Option<_>>()?;
        entries.sort_unstable();
        let has_duplicate = entries.windows(2).any(|pair| pair[0].name == pair[1].name);
        (!has_duplicate).then_some(entries)
    }
}

/// Rule for the number of lighthouses that form a quorum.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValidityRule {
    /// More than half of the lighthouses.
    Majority,
    /// All lighthouses.
    All,
    /// At least one lighthouse.
    Any,
    /// A fixed number of lighthouses.
    Number(u8),
}

impl ValidityRule {
    /// Parses the value of `validity_rule`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        Some(match text {
            "majority" => Self::Majority,
            "all" => Self::All,
            "any" => Self::Any,
            number => Self::Number(number.parse().ok().filter(|n| (1..=15).contains(n))?),
        })
    }

    /// Returns the number of lighthouses that form a quorum, if there are `count` of them. It is at
    /// least one.
    #[must_use]
    pub const fn needed(self, count: usize) -> usize {
        match self {
            Self::Majority => count / 2 + 1,
            Self::All if count > 0 => count,
            Self::All | Self::Any => 1,
            Self::Number(number) => number as usize,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn entry(name: &str, host: &str, datacenter: Option<u8>) -> LighthouseEntry {
        LighthouseEntry { name: name.to_owned(), host: host.to_owned(), datacenter }
    }

    #[test]
    fn entries_survive_a_round_trip() {
        let cases = [
            ("10.0.0.1:9999", entry("10.0.0.1:9999", "10.0.0.1:9999", None)),
            ("[::1]:7@3", entry("[::1]:7", "[::1]:7", Some(3))),
            ("north=lh.example:9999", entry("north", "lh.example:9999", None)),
            ("north=lh.example@0", entry("north", "lh.example", Some(0))),
        ];
        for (text, expected) in cases {
            let parsed = LighthouseEntry::parse(text);
            assert_eq!(parsed.as_ref(), Some(&expected), "{text}");
            assert_eq!(expected.render(), text);
        }
        for text in [
            "",
            "lh.example:9999",
            "10.0.0.1",
            "=a:1",
            "n=",
            "n=a:0",
            "n=a:1@255",
            "n=a:1@x",
            "n=a b",
        ] {
            assert_eq!(LighthouseEntry::parse(text), None, "{text}");
        }
    }

    #[test]
    fn order_is_ignored_and_names_are_unique() {
        let one = LighthouseEntry::parse_all(&["b=h:1", "a=h:2"]);
        assert!(one.is_some());
        assert_eq!(one, LighthouseEntry::parse_all(&["a=h:2", "b=h:1"]));
        assert_eq!(LighthouseEntry::parse_all(&["a=h:2", "a=h:1"]), None);
    }

    #[test]
    fn each_rule_has_its_quorum() {
        let needed = |text, count| ValidityRule::parse(text).map(|rule| rule.needed(count));
        assert_eq!(
            [1, 2, 3, 4, 5].map(|count| needed("majority", count)),
            [1, 2, 2, 3, 3].map(Some)
        );
        assert_eq!(needed("all", 5), Some(5));
        assert_eq!(needed("any", 5), Some(1));
        assert_eq!(needed("2", 5), Some(2));
        assert_eq!(needed("all", 0), Some(1));
        assert_eq!(needed("0", 5), None);
    }
}

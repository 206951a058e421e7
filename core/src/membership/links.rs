//! The links that work in one direction only, as events report them.

use std::sync::Arc;

use seafoam_proto::SortedMap;

use crate::{Event, LinkDirection, NodeStatus};

/// One-way links between a node and other members, by the name of the other member.
#[derive(Clone, Debug, Default)]
pub struct Links(SortedMap<Arc<str>, LinkDirection>);

impl Links {
    /// Follows the events of a node. A link is forgotten when it works again, or when the member is
    /// no longer alive.
    pub fn note(&mut self, event: &Event) {
        if let Event::Link { node, direction } = event {
            match direction {
                LinkDirection::Both => self.forget(&node.name),
                LinkDirection::Inbound | LinkDirection::Outbound => {
                    self.0.insert(Arc::clone(&node.name), *direction);
                }
            }
        }
        if let Event::Status { node, status, .. } = event
            && *status != NodeStatus::Alive
        {
            self.forget(&node.name);
        }
    }

    /// Forgets the link to a member that is no longer listed.
    pub(crate) fn forget(&mut self, name: &str) {
        self.0.remove(name);
    }

    /// Returns the members at the other ends, with the direction that works.
    pub fn iter(&self) -> impl Iterator<Item = (&Arc<str>, LinkDirection)> {
        self.0.iter().map(|(name, direction)| (name, *direction))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::tests::node;

    #[test]
    fn a_link_is_known_until_it_works_or_its_member_is_gone() {
        let link = |name, direction| Event::Link { node: node(name, NodeStatus::Alive), direction };
        let mut links = Links::default();
        for name in ["a", "b", "c"] {
            links.note(&link(name, LinkDirection::Inbound));
        }
        links.note(&link("a", LinkDirection::Both));
        links.note(&Event::Status {
            node: node("b", NodeStatus::Dead),
            status: NodeStatus::Dead,
            previous: NodeStatus::Suspected,
            source: "x".into(),
        });
        let left: Vec<_> = links.iter().map(|(name, way)| (&**name, way)).collect();
        assert_eq!(left, [("c", LinkDirection::Inbound)]);
    }
}

//! The numbers of each group, for the metrics.

use std::sync::Arc;
use std::time::Duration;

use super::Groups;
use super::group::Group;
use super::request_stats::RequestStats;
use crate::membership::roles::GroupTrouble;
use crate::time::Time;

/// The counters and gauges of one group of this node. Counters begin at 0 when the node joins it.
#[derive(Clone, Debug, Default)]
pub struct GroupReport {
    /// Its id.
    pub id: u64,
    /// Its name.
    pub name: Arc<str>,
    /// What the events cost that the application has not read.
    pub unread_bytes: u64,
    /// How long the oldest of them has waited.
    pub oldest_unread: Duration,
    /// Why the application does not keep up.
    pub trouble: Option<GroupTrouble>,
    /// The payload bytes of all frames for other members, by TCP or as datagrams. Retransmissions do not count.
    pub sent_bytes: u64,
    /// The same for received frames.
    pub received_bytes: u64,
    /// The requests that have arrived.
    pub requests_received: u64,
    /// The outcomes of the requests that this node has sent.
    pub requests: RequestStats,
}

/// What a group counts itself.
#[derive(Default)]
pub(super) struct Traffic {
    /// What the channels to former members have sent.
    pub(super) sent_before: u64,
    pub(super) received: u64,
    pub(super) requests: u64,
}

/// Returns the reports of all groups, in the order in which the node has joined them.
pub(crate) fn of_all(groups: &Groups, now: Time) -> Vec<GroupReport> {
    let report = |group: &Group| {
        let (inbox, traffic) = (&group.inbox, &group.traffic);
        let sent_since: u64 = group.peers.values().map(|peer| peer.channel.sent_bytes).sum();
        GroupReport {
            id: group.id.0,
            name: Arc::clone(&group.name),
            unread_bytes: inbox.waiting() as u64,
            oldest_unread: inbox.backlog.age(now, inbox.waiting()),
            trouble: inbox.backlog.trouble,
            sent_bytes: traffic.sent_before + sent_since,
            received_bytes: traffic.received,
            requests_received: traffic.requests,
            requests: groups.shared.calls.stats.get(&group.id).cloned().unwrap_or_default(),
        }
    };
    groups.joined.values().map(report).collect()
}

/// Returns the groups with which the application does not keep up, except those that it is leaving.
pub(crate) fn troubles(groups: &Groups) -> impl Iterator<Item = (GroupTrouble, &Arc<str>)> {
    let staying = groups.joined.values().filter(|group| !group.is_leaving());
    staying.filter_map(|group| Some((group.inbox.backlog.trouble?, &group.name)))
}

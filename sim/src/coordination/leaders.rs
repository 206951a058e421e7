//! Records who leads in a simulated world, and checks the rules of the election with access to
//! every clock.

use std::time::Duration;

use seafoam_proto::election::{ElectionView, StoredTerm};
use seafoam_proto::hash::cluster_tag;
use seafoam_proto::wire::{Carrier, Message, Packet};
use seafoam_proto::{Error, ErrorCode, TermQuality, Time, Transmit};

use crate::coordination::onlooker::{Moment, Onlooker};
use crate::host::Disk;
use crate::world::World;

/// Default time that a disk needs to write a file.
const DISK_TIME: Duration = Duration::from_millis(5);

/// A lease as the engine reports it: its term, its end by the node's clock, and the quality of the
/// term. `None` means that the node no longer leads.
pub(crate) type Told = Option<(u64, Time, TermQuality)>;

/// A tenure: a period in which one process leads, with one term.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Tenure {
    /// Number of the node.
    pub node: usize,
    /// Number of the process on this node, counted from 1.
    pub run: u64,
    /// The datacenter that the leader serves, or 255 for the whole cluster.
    pub scope: u8,
    /// Term of the tenure.
    pub term: u64,
    /// Start of the tenure.
    pub from: Time,
    /// End of the tenure as the engine reported it. `None` if the tenure goes on or the process
    /// ended first.
    pub to: Option<Time>,
    /// Quality of the term: how far it can be trusted.
    pub quality: TermQuality,
}

/// All tenures, and what is needed to check the election.
pub(crate) struct Leaders {
    /// Disk that new hosts get.
    pub(crate) disk: Disk,
    /// Time that a disk needs to write a file.
    pub(crate) disk_time: Duration,
    pub(crate) tenures: Vec<Tenure>,
    /// Descriptions of the violated rules.
    pub(crate) violations: Vec<String>,
    /// Checks every election message, if [`World::watch_election`] was called.
    pub(crate) onlooker: Option<Onlooker>,
}

impl Default for Leaders {
    fn default() -> Self {
        Self {
            disk: Disk::default(),
            disk_time: DISK_TIME,
            tenures: Vec::new(),
            violations: Vec::new(),
            onlooker: None,
        }
    }
}

impl World {
    /// Sets the time that every disk needs to write a file.
    pub fn slow_disks(&mut self, time: Duration) {
        self.leaders.disk_time = time;
    }

    /// Gives one host an empty disk. The next process on this host uses it.
    pub fn give_disk(&mut self, node: usize) {
        if let Some(host) = self.hosts.get_mut(node) {
            host.disk = Disk { kept: StoredTerm::Missing, ..Disk::default() };
        }
    }

    /// Gives every host that is added later an empty disk, on which a lighthouse stores its term.
    pub fn give_disks(&mut self) {
        self.leaders.disk = Disk { kept: StoredTerm::Missing, ..Disk::default() };
    }

    /// Gives every host that is added later an empty directory of its user, as a voter without `state_dir` has. By
    /// default, a host has nothing that lasts, like a container.
    pub fn give_user_directories(&mut self) {
        self.leaders.disk = Disk { kept: StoredTerm::Unused, ..Disk::default() };
    }

    /// Erases a host's disk. Does nothing if the host has none.
    pub fn wipe_disk(&mut self, node: usize) {
        if let Some(host) = self.hosts.get_mut(node)
            && host.disk.kept != StoredTerm::NoDisk
        {
            host.disk = Disk { kept: StoredTerm::Missing, ..Disk::default() };
        }
    }

    /// Returns true if a host's disk contains a term.
    #[must_use]
    pub fn has_term(&self, node: usize) -> bool {
        self.hosts.get(node).is_some_and(|host| matches!(host.disk.kept, StoredTerm::Found(_)))
    }

    /// Returns the term in which a node leads now by its own clock, or `None` if it does not lead.
    /// A paused process can still be the leader.
    #[must_use]
    pub fn leads(&self, node: usize) -> Option<u64> {
        let host = self.hosts.get(node)?;
        let (term, until) = host.lease?;
        (host.clock.at(self.now) < until).then_some(term)
    }

    /// Returns the scope of the election that a node takes part in: a datacenter, or 255 for the
    /// whole cluster.
    fn scope(&self, node: usize) -> u8 {
        let view = self.engine(node).and_then(|engine| engine.election_view(self.now));
        view.map_or(u8::MAX, |view| view.scope)
    }

    /// Returns the nodes that lead now, with their terms.
    pub fn leading(&self) -> impl Iterator<Item = (usize, u64)> {
        (0..self.hosts.len()).filter_map(|node| Some((node, self.leads(node)?)))
    }

    /// Returns all tenures so far, in the order in which they started.
    #[must_use]
    pub fn tenures(&self) -> &[Tenure] {
        &self.leaders.tenures
    }

    /// Returns the violations of the election rules, for example two leaders at the same time (S1)
    /// or a term that is not higher than all earlier ones (S2).
    #[must_use]
    pub fn leader_violations(&self) -> &[String] {
        &self.leaders.violations
    }

    /// Records the leases that an engine has reported at one moment. Only the last one is checked
    /// against the lighthouses, because they already have their latest state.
    pub(crate) fn note_leases(&mut self, node: usize, leases: &[Told]) {
        for lease in leases {
            self.note_lease(node, *lease);
        }
        if let Some(Some((_, until, _))) = leases.last() {
            self.check_holders(node, *until);
        }
    }

    /// Records one reported lease, or its end.
    fn note_lease(&mut self, node: usize, lease: Told) {
        let now = self.now;
        let before = self.leads(node);
        let Some(host) = self.hosts.get_mut(node) else { return };
        host.lease = lease.map(|(term, until, _)| (term, until));
        let run = host.runs;
        let same = |tenure: &&mut Tenure| tenure.node == node && tenure.run == run;
        let open = self.leaders.tenures.iter_mut().rev().find(same).filter(|it| it.to.is_none());
        let Some((term, until, quality)) = lease else {
            if let Some(tenure) = open {
                tenure.to = Some(now);
            }
            return;
        };
        if let Some(tenure) = open {
            if tenure.term == term && before.is_some() {
                tenure.quality = quality;
                return;
            }
            tenure.to = Some(now);
        }
        self.check_quorum(node, until);
        let scope = self.scope(node);
        // If two tenures overlap, one of them starts during the other. It is therefore enough to
        // check at each start.
        let rival = |(other, _): &(usize, u64)| *other != node && self.scope(*other) == scope;
        let rivals: Vec<_> = self.leading().filter(rival).collect();
        for (other, held) in rivals {
            let text = format!("{now:?}: node {node} leads in term {term}, node {other} in {held}");
            self.leaders.violations.push(text);
        }
        let tenures = self.leaders.tenures.iter().filter(|tenure| tenure.scope == scope);
        let highest = tenures.map(|tenure| tenure.term).max().unwrap_or(0);
        if term <= highest {
            let text = format!("{now:?}: node {node} leads in term {term} after one in {highest}");
            self.leaders.violations.push(text);
        }
        self.leaders.tenures.push(Tenure { node, run, scope, term, from: now, to: None, quality });
    }

    /// Starts to check all election messages and the rules S3 to S9, S11 and S18. This works only
    /// without encryption.
    pub fn watch_election(&mut self) {
        self.leaders.onlooker = Some(Onlooker::default());
    }

    fn moment(&self, node: usize) -> Option<(Moment, ElectionView)> {
        let host = self.hosts.get(node)?;
        let local = host.clock.at(self.now);
        let view = host.engine.as_ref()?.election_view(local)?;
        Some((Moment { now: self.now, local, node, run: host.runs }, view))
    }

    fn object(&mut self, node: usize, what: Option<String>) {
        let Some(what) = what else { return };
        self.leaders.violations.push(format!("{:?}: node {node}: {what}", self.now));
    }

    /// Passes a node's outgoing election messages and its voter state to the observer.
    pub(crate) fn overhear(&mut self, node: usize, transmits: &[Transmit]) {
        if self.leaders.onlooker.is_none() {
            return;
        }
        let Some((at, view)) = self.moment(node) else { return };
        let tag = cluster_tag(&self.settings.cluster_name);
        let lease = Duration::from_millis(u64::from(self.settings.leader_lease_millis));
        let mut objections = Vec::new();
        if let Some(onlooker) = &mut self.leaders.onlooker {
            for transmit in transmits {
                let Transmit::Datagram { bytes, .. } = transmit else { continue };
                let packet = Packet::decode(bytes, tag, Carrier::Datagram);
                if let Ok(Packet { message: Message::Elect { word, .. }, .. }) = packet {
                    objections.push(onlooker.hear(at, &view, lease, &word));
                }
            }
            objections.push(onlooker.look(at, &view));
        }
        for what in objections {
            self.object(node, what);
        }
    }

    /// Checks that a leader is allowed to lead (S11), and that the terms reported to a node never
    /// decrease (S18).
    pub(crate) fn check_leader(&mut self, node: usize, told: &[(Option<u8>, u64)]) {
        if self.leaders.onlooker.is_none() {
            return;
        }
        let Some((at, view)) = self.moment(node) else { return };
        let leads = self.leads(node);
        if leads.is_some() && !view.may_lead {
            self.object(node, Some("S11: leads, and is not valid".to_owned()));
        }
        for (scope, term) in told {
            let onlooker = self.leaders.onlooker.as_mut();
            let what = onlooker.and_then(|onlooker| onlooker.tell(at, *scope, *term));
            self.object(node, what);
        }
    }

    /// Counts the lighthouses that support a lease and passes the number to the observer.
    ///
    /// A lighthouse of the leader's list counts if it holds the leader's record until `until` by
    /// the leader's clock, if it has lost its records and is silent, or if it is down.
    fn check_holders(&mut self, node: usize, until: Time) {
        if self.leaders.onlooker.is_none() {
            return;
        }
        let Some((_, view)) = self.moment(node) else { return };
        let Some(host) = self.hosts.get(node) else { return };
        let needed = host.clock.when(until);
        let holds = |other: &usize| {
            let Some(host) = self.hosts.get(*other) else { return false };
            let local = host.clock.at(self.now);
            let Some(engine) = &host.engine else { return true };
            let Some(other) = engine.election_view(local) else { return true };
            // A lighthouse that has switched to another list has discarded its records and is
            // silent in the election of that list.
            let moved = other.configuration != view.configuration;
            let seat = other.voter.filter(|_| !moved);
            seat.map_or(moved, |seat| {
                let record = seat.record.filter(|record| record.ballot.owner == view.owner);
                local < seat.silent_until
                    || record.is_some_and(|record| host.clock.when(record.until) >= needed)
            })
        };
        let holders = self.listed(node).unwrap_or_default().iter().filter(|it| holds(it)).count();
        let onlooker = self.leaders.onlooker.as_mut();
        let what = onlooker.and_then(|onlooker| onlooker.lead(&view, holders));
        self.object(node, what);
    }

    /// Checks that a majority of the leader's list used the leader's configuration at some time
    /// between its prepare message and now (S10).
    fn check_quorum(&mut self, node: usize, until: Time) {
        let Some(host) = self.hosts.get(node) else { return };
        let Some(engine) = &host.engine else { return };
        let (Some(configuration), Some((version, list))) =
            (engine.election_configuration(), engine.lighthouse_list())
        else {
            return;
        };
        let lease = Duration::from_millis(u64::from(self.settings.leader_lease_millis));
        let left = until.since(host.clock.at(self.now));
        let began = self.now - (lease.saturating_sub(left) + Duration::from_secs(1));
        let entries: Vec<&str> = list.split(',').collect();
        let like_minded = entries.iter().filter(|entry| {
            let other = listed_at(entry);
            let host = other.and_then(|other| self.hosts.get(other));
            host.is_some_and(|host| host.had_configuration(configuration, began))
        });
        let count = like_minded.count();
        if count <= entries.len() / 2 {
            let text = format!(
                "{:?}: node {node} leads by list {version} of {} lighthouses, {count} of which have it",
                self.now,
                entries.len()
            );
            self.leaders.violations.push(text);
        }
    }

    /// Starts a change of the list of lighthouses at a node.
    ///
    /// # Errors
    /// `closed` if the node is not running, or the error of the engine.
    pub fn relist(&mut self, node: usize, lighthouses: &[usize]) -> seafoam_proto::Result<()> {
        let items = Self::names(lighthouses.iter().copied());
        let result = self.command(node, |engine, now| engine.change_lighthouses(now, &items));
        result.unwrap_or_else(|| Err(Error::new(ErrorCode::Closed, "no process runs there")))
    }

    /// Returns the lighthouses in the list that a node uses, by number. Returns `None` if the node
    /// is not running.
    #[must_use]
    pub fn listed(&self, node: usize) -> Option<Vec<usize>> {
        let (_, list) = self.engine(node)?.lighthouse_list()?;
        list.split(',').map(listed_at).collect()
    }

    /// Returns the length of the shortest list of lighthouses that a node uses or that a disk
    /// contains.
    ///
    /// Accepted lists that are not in force yet count as well, because a majority of any of these
    /// lists can be the basis of a term.
    #[must_use]
    pub fn shortest_list(&self) -> Option<usize> {
        let count = |list: &str| list.split(',').count();
        let kept = self.hosts.iter().filter_map(|host| host.disk.list.as_ref());
        let on_disk = kept.flat_map(|file| {
            let accepted = file.accepted.as_ref().map(|accepted| count(&accepted.list));
            accepted.into_iter().chain((file.version > 0).then(|| count(&file.list)))
        });
        let working = (0..self.hosts.len()).filter_map(|node| self.listed(node)).map(|it| it.len());
        on_disk.chain(working).min()
    }

    /// Returns the version of the list of lighthouses that a node uses, or `None` if the node is
    /// not running.
    #[must_use]
    pub fn list_version(&self, node: usize) -> Option<u32> {
        Some(self.engine(node)?.lighthouse_list()?.0)
    }
}

/// Returns the node of a list entry, which is an address with an optional datacenter.
fn listed_at(entry: &str) -> Option<usize> {
    let (address, _) = entry.split_once('@').unwrap_or((entry, ""));
    address.parse().ok().and_then(World::node_at)
}

#[cfg(test)]
mod tests {
    use seafoam_proto::Config;

    use super::*;

    fn world() -> World {
        let mut world = World::new(1, Config::new().insecure(true).listen_ip("10.0.0.0"));
        world.start_many(2);
        world
    }

    fn lease(world: &mut World, node: usize, term: u64, seconds: u64) {
        let until = world.now + Duration::from_secs(seconds);
        world.note_lease(node, Some((term, until, TermQuality::Durable)));
    }

    #[test]
    fn two_leaders_at_one_moment_are_found() {
        let mut world = world();
        lease(&mut world, 0, 5, 3);
        world.run(Duration::from_secs(2));
        lease(&mut world, 1, 6, 3);
        assert_eq!(world.leader_violations().len(), 1, "{:?}", world.leader_violations());
        assert!(world.leader_violations()[0].contains("node 1 leads in term 6, node 0 in 5"));
    }

    #[test]
    fn a_term_that_does_not_rise_is_found() {
        for again in [4, 5] {
            let mut world = world();
            lease(&mut world, 0, 5, 3);
            world.run(Duration::from_secs(4));
            lease(&mut world, 1, again, 3);
            assert_eq!(world.leader_violations().len(), 1, "{:?}", world.leader_violations());
        }
    }

    #[test]
    fn a_renewal_and_a_later_tenure_are_no_fault() {
        let mut world = world();
        lease(&mut world, 0, 5, 3);
        world.run(Duration::from_secs(1));
        lease(&mut world, 0, 5, 3);
        world.note_lease(0, None);
        lease(&mut world, 1, 6, 3);
        assert_eq!(world.leader_violations(), [] as [String; 0]);
        assert_eq!(world.tenures().len(), 2);
    }
}

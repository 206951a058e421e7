//! Merges the facts of the members into a report.

use std::sync::Arc;

use super::reasons::{GroupFacts, KeyListUsers, LeaderFacts, explain_job};
use super::{SurveyedMember, WorkQuery};
use crate::api::work::{GroupWork, Holder, JobWork, KeyWork, WorkReport, Worker};
use crate::coordination::work::key_hash;
use crate::membership::roles::Role;
use crate::support::paged::{PagedMap, PagedSet};
use crate::wire::report::{Assigning, Fact, Held, Question, Share};

/// Maximum number of digests in a question.
const MAX_DIGESTS: usize = 64;

#[derive(Default)]
struct GroupTally {
    /// By the name of the member. Their lists are in [`WorkTally::lists`].
    shares: PagedMap<Arc<str>, Share>,
    assigning: Assigning,
}

#[derive(Default)]
struct JobTally {
    candidates: PagedMap<Arc<str>, Option<Held>>,
    assigning: Assigning,
}

/// The facts of the first round.
#[derive(Default)]
pub(super) struct WorkTally {
    peers: Vec<SurveyedMember>,
    announced_leader: Option<Arc<str>>,
    /// The member that has responded as the leader.
    leader: Option<Arc<str>>,
    /// The members that did not respond.
    silent: PagedSet<Arc<str>>,
    /// The lists of keys by their digests. Most members of a group have the same one.
    lists: PagedMap<u64, Vec<u64>>,
    groups: PagedMap<Arc<str>, GroupTally>,
    jobs: PagedMap<Arc<str>, JobTally>,
}

/// A report whose keys still lack their names.
pub(super) struct Selection {
    report: WorkReport,
    /// For each group, the hash of each listed key and a member that has its name.
    hashes: Vec<Vec<(u64, Arc<str>)>>,
    keys: PagedMap<u64, Arc<str>>,
}

impl WorkTally {
    pub(super) fn new(announced_leader: Option<Arc<str>>, peers: Vec<SurveyedMember>) -> Self {
        Self { peers, announced_leader, ..Self::default() }
    }

    pub(super) fn has_leader(&self) -> bool {
        self.leader.is_some()
    }

    /// Returns the digests of lists that members need not send again.
    pub(super) fn digests(&self) -> Vec<u64> {
        self.lists.keys().copied().take(MAX_DIGESTS).collect()
    }

    pub(super) fn add_silence(&mut self, member: Arc<str>) {
        self.silent.insert(member);
    }

    /// Stores one fact from a member's response. `name` is that of the group or job.
    pub(super) fn add(&mut self, member: &Arc<str>, name: Arc<str>, fact: Fact) {
        let member = Arc::clone(member);
        match fact {
            Fact::Share(mut share) => {
                let listed = std::mem::take(&mut share.listed);
                self.lists.get_or_insert_with(share.digest, || listed);
                self.groups.get_or_default(name).shares.insert(member, share);
            }
            Fact::Job(held) => {
                self.jobs.get_or_default(name).candidates.insert(member, held);
            }
            Fact::Leads => self.leader = Some(member),
            Fact::Group(assigning) => self.groups.get_or_default(name).assigning = assigning,
            Fact::Candidates(assigning) => self.jobs.get_or_default(name).assigning = assigning,
            Fact::Key(_) | Fact::More | Fact::Failure(_) => {}
        }
    }

    /// Counts all keys, and selects those that the report lists.
    pub(super) fn select(&self, query: &WorkQuery) -> Selection {
        let groups = self.groups.iter().filter(|(_, group)| !group.shares.is_empty());
        let (groups, hashes) =
            groups.map(|(name, group)| self.group(name, group, query.limit)).unzip();
        let jobs = self.jobs.iter().map(|(name, job)| self.job(name, job)).collect();
        let unanswered = self.unanswered(query.name.as_deref());
        let report = WorkReport { leader: self.leader.clone(), groups, jobs, unanswered };
        Selection { report, hashes, keys: PagedMap::new() }
    }

    fn silent_peers(&self) -> impl Iterator<Item = &SurveyedMember> {
        self.peers.iter().filter(|peer| self.silent.contains(&peer.name))
    }

    /// Returns the silent members that may have work.
    fn unanswered(&self, only: Option<&str>) -> Vec<Arc<str>> {
        let may_work = |peer: &&SurveyedMember| {
            let mut groups =
                peer.roles.names().filter(|name| only.is_none_or(|only| only == name.as_ref()));
            groups.any(|name| {
                self.groups.contains_key(name)
                    || peer.roles.get(name).is_some_and(Role::shares_keys)
            })
        };
        let workers = self.silent_peers().filter(may_work).map(|peer| &peer.name);
        let candidates = self.jobs.values().flat_map(|job| &job.assigning.permits);
        let others = candidates.map(|permit| &permit.member).chain(&self.announced_leader);
        let all = workers.chain(others.filter(|name| self.silent.contains(*name)));
        all.cloned().collect::<PagedSet<_>>().into_iter().collect()
    }

    /// Returns what the survey knows from the leader about one group or job.
    fn leader<'a>(&'a self, assigning: &'a Assigning) -> LeaderFacts<'a> {
        match (&self.leader, &self.announced_leader) {
            (Some(name), _) => LeaderFacts::Answered(name, assigning),
            (None, Some(name)) if self.silent.contains(name) => LeaderFacts::Silent(name),
            (None, _) => LeaderFacts::None,
        }
    }

    /// Returns the report on one job.
    fn job(&self, name: &Arc<str>, job: &JobTally) -> JobWork {
        let held = |(member, held): (_, &Option<Held>)| Some(holder(member, (*held)?));
        let holders: Vec<_> = job.candidates.iter().filter_map(held).collect();
        let explain = || explain_job(self.leader(&job.assigning), &self.silent);
        let permits = job.assigning.permits.iter().map(|permit| &permit.member);
        let candidates: PagedSet<_> = job.candidates.keys().chain(permits).cloned().collect();
        let (candidates, idle) =
            (candidates.into_iter().collect(), holders.is_empty().then(explain));
        JobWork { name: Arc::clone(name), candidates, holders, idle }
    }

    /// Returns the members of a group by their lists, in the order of the peers.
    fn key_lists<'a>(&'a self, group: &'a GroupTally) -> Vec<KeyListUsers<'a>> {
        let mut key_lists: Vec<KeyListUsers<'a>> = Vec::new();
        for (name, share) in
            self.peers.iter().filter_map(|peer| Some((&peer.name, group.shares.get(&peer.name)?)))
        {
            match key_lists.iter_mut().find(|list| list.digest == share.digest) {
                Some(list) => list.members.push((name, share)),
                None => key_lists.push(KeyListUsers {
                    digest: share.digest,
                    hashes: self.lists.get(&share.digest).map_or(&[], Vec::as_slice),
                    members: vec![(name, share)],
                }),
            }
        }
        key_lists
    }

    /// Returns the report on one group, with at most `limit` keys. These still lack their names, so it also
    /// returns the hash of each, and a member that has its name.
    fn group(
        &self,
        name: &Arc<str>,
        group: &GroupTally,
        limit: usize,
    ) -> (GroupWork, Vec<(u64, Arc<str>)>) {
        let key_lists = self.key_lists(group);
        let mut all: Vec<u64> = key_lists.iter().flat_map(|list| list.hashes).copied().collect();
        all.sort_unstable();
        all.dedup();
        let mut held = Vec::new();
        for (member, share) in &group.shares {
            held.extend(share.held.iter().map(|(hash, hold)| (*hash, member, *hold)));
        }
        held.sort_by_key(|(hash, ..)| *hash);
        // Keys without a holder, with several, and with one: see `part_of`.
        let mut parts = [Vec::new(), Vec::new(), Vec::new()];
        let mut rest = &held[..];
        for hash in &all {
            // Both lists are sorted by hash, so one pass finds the holders of each key.
            rest = &rest[rest.iter().take_while(|(other, ..)| other < hash).count()..];
            let holders = &rest[..rest.iter().take_while(|(other, ..)| other == hash).count()];
            parts[part_of(holders.len())].push((*hash, holders));
        }
        let is_member = |peer: &&SurveyedMember| peer.roles.get(name).is_some();
        let unanswered = self.silent_peers().filter(is_member).map(|peer| &peer.name).collect();
        let facts = GroupFacts::new(self.leader(&group.assigning), key_lists, unanswered);
        let key = |(hash, holders): &(u64, &[(u64, &_, Held)])| {
            let idle = holders.is_empty().then(|| facts.explain(*hash));
            let holders = holders.iter().map(|(_, member, held)| holder(member, *held)).collect();
            (KeyWork { key: Arc::default(), holders, idle }, (*hash, facts.member_with(*hash)))
        };
        let (keys, hashes) = parts.iter().flatten().take(limit).map(key).unzip();
        let [idle_keys, duplicate_keys, _] = &parts;
        let worker = |(member, share): (&Arc<str>, &Share)| Worker {
            name: Arc::clone(member),
            is_exclusive: share.is_exclusive,
            state: share.state,
            listed_count: self.lists.get(&share.digest).map_or(0, Vec::len) as u64,
            held_count: share.held.len() as u64,
        };
        let work = GroupWork {
            name: Arc::clone(name),
            is_exclusive: group.shares.values().any(|share| share.is_exclusive),
            key_count: all.len() as u64,
            idle_count: idle_keys.len() as u64,
            duplicate_count: duplicate_keys.len() as u64,
            workers: group.shares.iter().map(worker).collect(),
            keys,
        };
        (work, hashes)
    }
}

/// Returns the position of a key with this number of holders in a report: keys without a holder come first,
/// and then those with several.
const fn part_of(holders: usize) -> usize {
    match holders {
        0 => 0,
        1 => 2,
        _ => 1,
    }
}

fn holder(member: &Arc<str>, Held { token, since_millis }: Held) -> Holder {
    Holder { name: Arc::clone(member), token: (token != 0).then_some(token), since_millis }
}

impl Selection {
    /// Returns the questions for the names of the keys, each with the member to ask.
    pub(super) fn questions(&self) -> Vec<(Arc<str>, Question)> {
        let mut questions = Vec::new();
        for (group, hashes) in self.report.groups.iter().zip(&self.hashes) {
            let mut by_member: PagedMap<&Arc<str>, Vec<u64>> = PagedMap::new();
            hashes.iter().for_each(|(hash, member)| by_member.get_or_default(member).push(*hash));
            questions.extend(by_member.into_iter().map(|(member, hashes)| {
                (Arc::clone(member), Question::Keys { group: Arc::clone(&group.name), hashes })
            }));
        }
        questions
    }

    pub(super) fn add_key(&mut self, key: Arc<str>) {
        self.keys.insert(key_hash(&key), key);
    }

    /// Returns the report. It omits the keys whose names have not arrived.
    pub(super) fn into_report(mut self) -> WorkReport {
        for (group, hashes) in self.report.groups.iter_mut().zip(self.hashes) {
            let keys = std::mem::take(&mut group.keys).into_iter().zip(hashes);
            let named = keys.filter_map(|(work, (hash, _))| {
                Some(KeyWork { key: Arc::clone(self.keys.get(&hash)?), ..work })
            });
            group.keys = named.collect();
            group.keys.sort_by(|one, other| {
                let parts = part_of(one.holders.len()).cmp(&part_of(other.holders.len()));
                parts.then_with(|| one.key.cmp(&other.key))
            });
        }
        self.report
    }
}

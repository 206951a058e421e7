//! What this node reports about work: its own keys and jobs, and what it assigns as the leader.

use std::sync::Arc;
use std::time::Duration;

use super::assignment::{Assigner, KeySet, MAX_EXCEPTIONS, Record, SLOTS, token_of};
use super::jobs::{Job, job_of};
use super::key_lists::MAX_LISTS;
use super::{GroupKeys, Work};
use crate::api::work::WorkerState;
use crate::context::Context;
use crate::coordination::work_report::{Coverage, LastCandidate, WorkGauges, WorkSubject};
use crate::hash::score;
use crate::support::paged::PagedSet;
use crate::time::{Time, whole_millis};
use crate::wire::report::{Assigning, Fact, Held, Permit, Share, Statement, digest};

/// Returns the hash under which a report has a key.
pub(crate) fn key_hash(key: &str) -> u64 {
    score(key.as_bytes(), "")
}

/// Returns whether there are more different lists of keys than a worker can compare.
pub(crate) const fn are_too_many_lists(count: usize) -> bool {
    count > MAX_LISTS + 1
}

impl Work {
    /// Returns the facts about this node's work. They omit the lists with the `known` digests.
    pub(crate) fn own_facts(
        &self,
        now: Time,
        is_wanted: &dyn Fn(&str) -> bool,
        known: &[u64],
    ) -> Vec<Statement> {
        let groups = self.groups.values().filter(|group| is_wanted(&group.name));
        let shares = groups.filter_map(|group| {
            Some((Arc::clone(&group.name), Fact::Share(group.report_share(now, known)?)))
        });
        shares.chain(self.own_job_facts(now).filter(|(name, _)| is_wanted(name))).collect()
    }

    /// Returns a fact for each job that this node wants.
    pub(crate) fn own_job_facts(&self, now: Time) -> impl Iterator<Item = Statement> {
        let fact =
            move |job: &Job| Some((job_of(&job.name)?.into(), Fact::Job(held_job(job, now))));
        self.jobs.iter().filter_map(fact)
    }

    /// Returns the keys of a group that have these hashes, in the same order.
    pub(crate) fn keys_with_hashes(&self, now: Time, group: &str, hashes: &[u64]) -> Vec<Arc<str>> {
        let Some(group) = self.groups.values().find(|keys| *keys.name == *group) else {
            return Vec::new();
        };
        let mut keys: Vec<_> = group.listed_keys(now).map(|(hash, key, _)| (hash, key)).collect();
        keys.sort_by_key(|(hash, _)| *hash);
        let find = |hash| keys.get(keys.binary_search_by_key(hash, |(hash, _)| *hash).ok()?);
        hashes.iter().filter_map(find).map(|(_, key)| Arc::clone(key)).collect()
    }

    /// Returns the term in which this node holds a job at this moment.
    pub(crate) fn job_term(&self, now: Time, name: &str) -> Option<u64> {
        let job = self.jobs.iter().find(|job| job_of(&job.name) == Some(name))?;
        held_job(job, now).map(|held| held.token)
    }

    /// Returns the gauges about this node's own work.
    pub(crate) fn own_gauges(&self, now: Time) -> WorkGauges {
        let mut gauges = WorkGauges::default();
        for group in self.groups.values().filter(|group| group.listed_keys(now).next().is_some()) {
            let (mut listed, mut held) = (0, 0);
            for (.., hold) in group.listed_keys(now) {
                listed += 1;
                held += u64::from(hold.is_some());
            }
            gauges.keys_listed.push((Arc::clone(&group.name), listed));
            gauges.keys_held.push((Arc::clone(&group.name), held));
        }
        let job =
            |job: &Job| Some((job_of(&job.name)?.into(), held_job(job, now).is_some().into()));
        gauges.jobs_held = self.jobs.iter().filter_map(job).collect();
        gauges
    }

    /// Returns the facts about the work that this node assigns.
    pub(crate) fn leader_facts(
        &self,
        now: Time,
        is_wanted: &dyn Fn(&str) -> bool,
    ) -> Vec<Statement> {
        let facts = self.leader.assigners().filter_map(|(name, assigner)| {
            let job = job_of(name);
            let name = Some(job.unwrap_or(name)).filter(|name| is_wanted(name))?;
            let records =
                assigner.workers().map(|(_, record)| record).filter(|record| now < record.until);
            let is_candidate = |record: &Record| {
                record.offer.weight > 0 && silence(now, assigner, record).is_none()
            };
            // A job also lists its waiting candidates, because a survey learns only from this whom to ask.
            let records = records.filter(|record| {
                !record.held.is_empty() || (job.is_some() && is_candidate(record))
            });
            let permits = records.map(|record| Permit {
                member: Arc::clone(&record.name),
                silent_millis: silence(now, assigner, record).map_or(0, whole_millis),
                remaining_millis: whole_millis(record.until.since(now)),
                held: bitmap(&record.held),
                stopping: bitmap(&record.held.without(&record.told.1)),
            });
            // 0 means that the leader does not wait, so a rest below a millisecond is rounded up.
            let wait_millis =
                assigner.waits_until(now).map_or(0, |end| whole_millis(end.since(now)).max(1));
            let assigning = Assigning { wait_millis, permits: permits.collect() };
            match job {
                Some(_) if assigning.permits.is_empty() => None,
                Some(_) => Some((name.into(), Fact::Candidates(assigning))),
                None => Some((name.into(), Fact::Group(assigning))),
            }
        });
        facts.collect()
    }

    /// Returns the most recent candidate of each job that this node assigns.
    pub(crate) fn last_candidates(&self, now: Time) -> Vec<LastCandidate> {
        let candidates = self.leader.assigners().filter_map(|(name, assigner)| {
            let job = job_of(name)?;
            let wanting = assigner
                .workers()
                .filter(|(_, record)| now < record.until && record.offer.weight > 0);
            let (short_id, last) = wanting.max_by_key(|(_, record)| record.until)?;
            let is_silent = silence(now, assigner, last).is_some();
            Some(LastCandidate {
                job: job.into(),
                member: Arc::clone(&last.name),
                short_id,
                is_silent,
            })
        });
        candidates.collect()
    }

    /// Returns what the leader's table shows of each group and job that has workers.
    pub(crate) fn coverages(&self, ctx: &Context, now: Time) -> Vec<(WorkSubject, Coverage)> {
        let coverages = self.leader.assigners().filter_map(|(name, assigner)| {
            let records =
                assigner.workers().map(|(_, record)| record).filter(|record| now < record.until);
            let responsive =
                records.clone().filter(|record| silence(now, assigner, record).is_none());
            if let Some(job) = job_of(name) {
                if !responsive.clone().any(|record| record.offer.weight > 0) {
                    return None; // no member wants the job
                }
                let is_idle = responsive.clone().all(|record| record.told.1.is_empty());
                let coverage = Coverage { idle_slots: is_idle.into(), may_be_idle: is_idle };
                return Some((WorkSubject::Job(job.into()), coverage));
            }
            if records.clone().count() == 0 {
                return None;
            }
            let worked = |record: &Record| record.told.1.without(&record.offer.declined);
            let idle = responsive
                .fold(KeySet::of_slots(0..SLOTS), |idle, record| idle.without(&worked(record)));
            // The table does not show the keys that only a worker without weight lists, nor those that
            // a worker cannot decline.
            let hides_keys = |Record { offer, .. }: &Record| {
                offer.weight == 0 || offer.declined.exceptions().len() >= MAX_EXCEPTIONS
            };
            let may_be_idle = !idle.is_empty()
                || records.clone().any(hides_keys)
                || has_too_many_lists(ctx, name);
            let coverage =
                Coverage { idle_slots: idle.rounded_up().slot_count().into(), may_be_idle };
            Some((WorkSubject::Group(Arc::clone(name)), coverage))
        });
        coverages.collect()
    }
}

impl GroupKeys {
    /// Returns the keys that the application lists, each with its hash and with this node's hold on it.
    fn listed_keys(&self, now: Time) -> impl Iterator<Item = (u64, &Arc<str>, Option<Held>)> {
        let exclusive = self.exclusive.iter().flat_map(move |work| {
            work.keys.iter().map(move |(key, hash)| {
                let grant = work.grant_of(now, *hash);
                (key, grant.map(|grant| held(now, token_of(grant.version), grant.since)))
            })
        });
        // The keys must be those of `lists`, which prefers exclusive work.
        let shared = self.sharing.iter().filter(|_| self.exclusive.is_none());
        let shared = shared.flat_map(|sharing| sharing.keys());
        let keys = exclusive
            .chain(shared.map(move |(key, since)| (key, since.map(|since| held(now, 0, since)))));
        // The hashes are in the order of the keys.
        let hashes = self.lists().into_iter().flat_map(|lists| lists.hashes());
        hashes.zip(keys).map(|(hash, (key, held))| (*hash, key, held))
    }

    /// Returns this node's part in the work, or `None` if its application lists no keys.
    fn report_share(&self, now: Time, known: &[u64]) -> Option<Share> {
        let hashes =
            self.lists().map(|lists| lists.hashes()).filter(|hashes| !hashes.is_empty())?;
        let digest = digest(hashes);
        let mut listed = if known.contains(&digest) { Vec::new() } else { hashes.to_vec() };
        listed.sort_unstable();
        let work = self.exclusive.as_ref();
        let state = if work.map_or(self.sharing_weight(), |work| work.weight) == 0 {
            WorkerState::Leaving
        } else if self.hangs() {
            WorkerState::Hung
        } else if self.failures.is_paused() {
            WorkerState::Paused
        } else {
            WorkerState::Ready
        };
        let held =
            self.listed_keys(now).filter_map(|(hash, _, held)| Some((hash, held?))).collect();
        Some(Share { is_exclusive: work.is_some(), state, digest, listed, held })
    }
}

/// Returns whether the members of a group publish more different lists than a worker can compare.
fn has_too_many_lists(ctx: &Context, group: &str) -> bool {
    let members = ctx.members.iter().filter(|(_, member)| member.is_healthy());
    let lists = members.filter_map(|(id, _)| ctx.roles_of(id).get(group)?.list);
    are_too_many_lists(lists.collect::<PagedSet<_>>().len())
}

/// Returns the time since the last request of a worker, if it has missed one.
fn silence(now: Time, assigner: &Assigner, record: &Record) -> Option<Duration> {
    let silence = assigner.tenure().hold.saturating_sub(record.until.since(now));
    // A worker asks eight times per permit, so this is the time of two requests.
    (silence > assigner.tenure().permit / 4).then_some(silence)
}

/// Returns the token and the age of this node's tenure of a job, or `None` if it does not hold the job now.
fn held_job(job: &Job, now: Time) -> Option<Held> {
    let (term, since) = job.tenure.filter(|_| now < job.until())?;
    Some(held(now, term, since))
}

fn held(now: Time, token: u64, since: Time) -> Held {
    Held { token, since_millis: whole_millis(now.since(since)) }
}

/// Encodes the slots of which a set has a key, without zeros at the end.
fn bitmap(keys: &KeySet) -> Vec<u8> {
    let mut bytes = Vec::new();
    keys.write_slots(&mut bytes);
    bytes.truncate(bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1));
    bytes
}

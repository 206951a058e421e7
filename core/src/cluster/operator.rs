//! The calls of [`Cluster`] that only the admin endpoint and the framework integrations make.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use crate::api::error::Result;
use crate::api::event::GroupEvent;
use crate::api::receipt::Receipt;
use crate::api::task::{LockRecord, TaskRecord};
use crate::api::work::WorkReport;
use crate::cluster::Cluster;
use crate::events::Events;
use crate::membership::links::Links;
use crate::messaging::group;
use crate::shared::calls::Call;
use crate::shared::pending::Pending;
use seafoam_proto::unstable::{ArbiterTrouble, EngineExt, VoterChange, VoterProgress, VoterReport};
use seafoam_proto::{WorkGauges, WorkQuery};

impl Cluster {
    /// Returns the links that work in one direction only.
    pub(crate) fn links(&self) -> Result<Links> {
        self.shared.check().map(|()| self.shared.view.read().links.clone())
    }

    /// Returns what keeps this node from using its arbiter, if anything does.
    pub(crate) fn arbiter_trouble(&self) -> Result<Option<ArbiterTrouble>> {
        self.shared.check().map(|()| self.shared.engine.lock().arbiter_trouble())
    }

    /// Returns the term of the leader that was last announced.
    pub(crate) fn leader_term(&self) -> u64 {
        self.shared.view.read().term()
    }

    /// Asks members for missing descriptions of their processes. Returns whether answers are due.
    pub(crate) fn request_descriptions(&self) -> Result<bool> {
        self.shared.with_engine(|engine, now| {
            engine.collect_abouts(now);
            Ok(engine.awaits_abouts())
        })
    }

    /// Sets several tags at once, and removes those without a value. Returns all tags.
    pub(crate) fn change_tags<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a str, Option<&'a str>)>,
    ) -> Result<BTreeMap<String, String>> {
        self.shared.change_tags(changes)
    }

    /// Returns all groups of the cluster, with the names of their healthy members, both sorted.
    #[doc(hidden)]
    pub fn groups(&self) -> Result<BTreeMap<String, Vec<Arc<str>>>> {
        self.shared.with_engine(|engine, _| Ok(engine.groups()))
    }

    /// Returns the groups from which programs do not read, by the names of the members.
    pub(crate) fn stuck_groups(&self) -> Result<BTreeMap<Arc<str>, Vec<Arc<str>>>> {
        self.shared.with_engine(|engine, _| Ok(engine.stuck_groups()))
    }

    /// Returns the id of a group if the program has joined it.
    pub(crate) fn joined_group(&self, name: &str) -> Result<Option<u64>> {
        self.shared.with_engine(|engine, _| Ok(engine.joined_group(name)))
    }

    /// Publishes a message in a group that the program has joined.
    pub(crate) fn publish_in(&self, group: u64, bytes: &[u8]) -> Pending<Receipt> {
        group::publish(&self.shared, group, &[bytes.into()], None)
    }

    /// Asks the other members of a group that the program has joined.
    pub(crate) fn ask_in(
        &self,
        group: u64,
        bytes: &[u8],
        timeout: Duration,
    ) -> Result<Events<GroupEvent>> {
        group::ask(&self.shared, (group, None), bytes, timeout)
    }

    /// Asks the members for their work.
    pub(crate) fn survey_work(&self, query: WorkQuery, timeout: Duration) -> Pending<WorkReport> {
        self.shared
            .call(Call::Work, |engine, now, ticket| engine.survey_work(now, ticket, query, timeout))
    }

    /// Asks the voters whether they can vote, and new members for their voter list.
    pub(crate) fn survey_voters(&self) -> Result<()> {
        self.shared.with_engine(|engine, now| {
            engine.survey_voters(now);
            Ok(())
        })
    }

    /// Returns whether responses to that survey are due.
    pub(crate) fn awaits_voters(&self) -> Result<bool> {
        self.shared.with_engine(|engine, _| Ok(engine.awaits_voters()))
    }

    /// Returns the voters as this node sees them, or `None` if it has no voter list.
    pub(crate) fn voter_report(&self) -> Result<Option<VoterReport>> {
        self.shared.with_engine(|engine, now| Ok(engine.voter_report(now)))
    }

    /// Asks the leader for a change of the voter list, and returns the token of the request.
    pub(crate) fn request_voter_change(&self, change: &VoterChange) -> Result<u64> {
        self.shared.with_engine(|engine, now| engine.request_voter_change(now, change))
    }

    /// Returns the outcome of such a request, or `None` while the leader's response is due.
    pub(crate) fn take_voter_progress(&self, token: u64) -> Result<Option<VoterProgress>> {
        self.shared.with_engine(|engine, _| engine.take_voter_progress(token))
    }

    /// Returns the time for which a name is still claimed. With `releases`, the name is free afterwards.
    pub(crate) fn inspect_claim(&self, name: &str, releases: bool) -> Pending<Option<Duration>> {
        self.shared
            .call(Call::Lookup, |it, now, ticket| it.inspect_claim(now, name, releases, ticket))
    }

    pub(crate) fn kept_tasks(&self) -> Result<Vec<TaskRecord>> {
        self.shared.with_engine(|engine, now| Ok(engine.kept_tasks(now)))
    }

    /// Removes the record of a task. Returns whether there was one.
    pub(crate) fn remove_task(&self, name: &str) -> Pending<bool> {
        self.shared
            .call(Call::RemoveTask, |engine, now, ticket| engine.remove_task(now, name, ticket))
    }

    /// Returns the locks that are held, sorted by name.
    pub(crate) fn locks(&self) -> Pending<Vec<LockRecord>> {
        self.shared.call(Call::Locks, |engine, now, ticket| engine.list_locks(now, ticket))
    }

    /// Takes a lock from its holder. Returns `None` if it was free.
    pub(crate) fn release_lock(&self, name: &str) -> Pending<Option<LockRecord>> {
        self.shared
            .call(Call::ReleaseLock, |engine, now, ticket| engine.release_lock(now, name, ticket))
    }

    pub(crate) fn kept_locks(&self) -> Result<Vec<LockRecord>> {
        self.shared.with_engine(|engine, now| Ok(engine.kept_locks(now)))
    }

    pub(crate) fn work_gauges(&self) -> Result<WorkGauges> {
        self.shared.with_engine(|engine, now| Ok(engine.work_gauges(now)))
    }
}

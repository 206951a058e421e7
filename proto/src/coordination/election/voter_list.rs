//! The voter list in force, and the digest that keeps the votes of different lists apart.

use std::sync::Arc;

use super::list_file::{ListFile, render};
use super::rules::{Timing, majority};
use super::term_file::TermFile;
use crate::api::config::Settings;
use crate::api::lighthouses::LighthouseEntry;
use crate::api::value::LeaderScope;
use crate::context::Context;
use crate::coordination::job_leases::rules::Electorate;
use crate::hash;
use crate::membership::members::{Member, MemberId};
use crate::wire::{NO_DATACENTER, Status};

/// The voters that elect the leader of this node. A set of voters is a `u16` with one bit for each index.
pub(crate) struct VoterList {
    /// Number of changes since the configured list.
    pub(crate) version: u32,
    pub(super) entries: Vec<LighthouseEntry>,
    /// The names of the entries. Messages name a voter by its index.
    pub(super) names: Vec<Arc<str>>,
    pub(super) timing: Timing,
    /// Digest of everything that must be equal on all nodes for their votes to count together.
    pub(crate) configuration: u64,
    /// The datacenter that elects a leader, or [`NO_DATACENTER`] if the whole cluster elects one.
    pub(super) scope: u8,
    /// Digest of the configuration with the list before.
    pub(super) previous_configuration: u64,
}

impl VoterList {
    /// Returns the list of the settings, or `None` if they have no election.
    pub(super) fn configured(settings: &Settings) -> Option<Self> {
        let by_datacenter = settings.leader_scope == LeaderScope::Datacenter;
        let scope = if by_datacenter { settings.datacenter } else { NO_DATACENTER };
        let mut entries = settings.lighthouse_entries();
        entries.retain(|entry| !by_datacenter || entry.datacenter == Some(scope));
        if entries.is_empty() || settings.fallback {
            return None;
        }
        let names = names(&entries);
        let timing = Timing::of(settings.leader_lease());
        let leases = Leases::of(settings);
        let configuration = configuration(settings, leases, scope, &names, 0);
        Some(Self {
            version: 0,
            entries,
            names,
            timing,
            configuration,
            scope,
            previous_configuration: 0,
        })
    }

    /// Takes the version of a stored list, whose entries the settings already had.
    pub(super) fn restore(&mut self, ctx: &Context, file: &ListFile) {
        self.version = file.version;
        self.previous_configuration = file.before;
        self.update_configuration(ctx);
    }

    /// Changes to another list, and updates the setting `lighthouses` to match.
    pub(super) fn replace_entries(
        &mut self,
        ctx: &mut Context,
        version: u32,
        entries: &[LighthouseEntry],
    ) {
        self.version = version;
        self.entries = entries.to_vec();
        self.names = names(entries);
        self.previous_configuration = self.configuration;
        self.update_configuration(ctx);
        ctx.settings.lighthouses = entries.iter().map(LighthouseEntry::render).collect();
    }

    /// Computes the digest again after a change of one of its inputs.
    fn update_configuration(&mut self, ctx: &Context) {
        let leases = Leases::of(&ctx.settings);
        self.configuration =
            configuration(&ctx.settings, leases, self.scope, &self.names, self.version);
    }

    /// Returns whether a digest is that of the list before the last change.
    pub(super) const fn is_previous(&self, configuration: u64) -> bool {
        self.version > 0 && configuration == self.previous_configuration
    }

    /// Returns whether a file was written under the present list, perhaps with other leases.
    pub(super) fn is_of_present_list(&self, ctx: &Context, file: &TermFile) -> bool {
        self.is_of_list(ctx, file, &self.names)
    }

    /// Returns whether a file was written under a configured list whose voters are all in the present one,
    /// but are no majority of it.
    pub(super) fn is_of_minority(&self, ctx: &Context, file: &TermFile) -> bool {
        if self.version > 0 || self.is_of_present_list(ctx, file) {
            return false;
        }
        // The file has only a digest of its list, so this tries each minority that includes this voter.
        let own = self.index_of(&ctx.name()).map_or(0, bit);
        let is_minority = |set: &u16| set & own != 0 && (set.count_ones() as usize) < self.quorum();
        (1..self.all()).filter(is_minority).any(|set| self.is_of_list(ctx, file, &self.select(set)))
    }

    /// Returns whether a file was written under a list with these names, with this node's lease or the
    /// file's own, and with or without leases for jobs.
    fn is_of_list(&self, ctx: &Context, file: &TermFile, names: &[Arc<str>]) -> bool {
        // The file does not have its lease, but the silence that follows from it.
        let stored = Timing::lease_millis_of(file.silence);
        let lengths = [ctx.settings.leader_lease_millis, stored, stored.saturating_add(1)];
        let leases =
            lengths.map(|millis| [false, true].map(|for_jobs| Leases { millis, for_jobs }));
        leases.into_iter().flatten().any(|leases| {
            configuration(&ctx.settings, leases, self.scope, names, self.version)
                == file.configuration
        })
    }

    /// Returns whether the digest of a list in this scope was computed with the lease of this node.
    pub(super) fn has_own_lease(
        &self,
        ctx: &Context,
        names: &[Arc<str>],
        version: u32,
        digest: u64,
    ) -> bool {
        configuration(&ctx.settings, Leases::of(&ctx.settings), self.scope, names, version)
            == digest
    }

    /// Returns the number of voters that must grant a lease.
    pub(super) fn quorum(&self) -> usize {
        majority(self.names.len())
    }

    /// Returns whether these names include enough voters to grant a lease.
    pub(crate) fn has_majority_in(&self, names: &[Arc<str>]) -> bool {
        self.names.iter().filter(|voter| names.contains(voter)).count() >= self.quorum()
    }

    /// Returns all voters as bits.
    pub(super) fn all(&self) -> u16 {
        u16::try_from((1_u32 << self.names.len()) - 1).unwrap_or(u16::MAX)
    }

    /// Returns true if the whole cluster elects one leader.
    pub(crate) const fn is_for_cluster(&self) -> bool {
        self.scope == NO_DATACENTER
    }

    /// Returns what the rules of job leases need to count grants.
    pub(crate) fn electorate(&self) -> Electorate {
        Electorate { configuration: self.configuration, quorum: self.quorum() }
    }

    /// Returns the voters that are in the member table, with any status.
    pub(super) fn in_table(&self, ctx: &Context) -> impl Iterator<Item = MemberId> {
        self.names.iter().filter_map(|name| ctx.members.by_name(name))
    }

    /// Returns the voters that are members.
    pub(crate) fn members(&self, ctx: &Context) -> Vec<MemberId> {
        (0..).take(self.names.len()).filter_map(|index| self.member_at(ctx, index)).collect()
    }

    /// Returns the index of a member in the voter list.
    pub(crate) fn index_of_member(&self, ctx: &Context, id: MemberId) -> Option<u8> {
        self.index_of(&ctx.members.get(id)?.identity.name)
    }

    /// Returns the member that is the voter at `index`, if this node knows it.
    pub(super) fn member_at(&self, ctx: &Context, index: u8) -> Option<MemberId> {
        let id = ctx.members.by_name(self.names.get(usize::from(index))?)?;
        (ctx.members.status_of(id)? != Status::Left).then_some(id)
    }

    pub(super) fn index_of(&self, name: &str) -> Option<u8> {
        let index = self.names.iter().position(|voter| **voter == *name)?;
        u8::try_from(index).ok()
    }

    pub(super) const fn len(&self) -> usize {
        self.names.len()
    }

    /// Returns the entries as they are sent and stored.
    pub(crate) fn text(&self) -> Arc<str> {
        render(&self.entries)
    }

    /// Returns the voters, as bits, that are not healthy members.
    pub(super) fn lost(&self, ctx: &Context) -> u16 {
        self.matching(|name| healthy_member(ctx, name).is_none())
    }

    /// Returns the voters, as bits, whose name meets a condition.
    pub(super) fn matching(&self, condition: impl Fn(&str) -> bool) -> u16 {
        let all = (0..).zip(&self.names).filter(|(_, name)| condition(name));
        all.fold(0, |bits, (index, _)| bits | bit(index))
    }

    /// Returns the names of a set of voters.
    pub(super) fn names_of(&self, voters: u16) -> String {
        self.select(voters).join(", ")
    }

    /// Returns the names of the voters whose bits are set.
    fn select(&self, voters: u16) -> Vec<Arc<str>> {
        let all = self.names.iter().enumerate().filter(|(index, _)| voters >> index & 1 != 0);
        all.map(|(_, name)| Arc::clone(name)).collect()
    }
}

pub(super) fn healthy_member<'a>(ctx: &'a Context, name: &str) -> Option<(MemberId, &'a Member)> {
    let id = ctx.members.by_name(name)?;
    Some((id, ctx.members.get_healthy(id)?))
}

/// Returns a set of voters that holds only the one at `index`.
pub(super) fn bit(index: u8) -> u16 {
    1_u16.checked_shl(u32::from(index)).unwrap_or(0)
}

fn names(entries: &[LighthouseEntry]) -> Vec<Arc<str>> {
    entries.iter().map(|entry| entry.name.as_str().into()).collect()
}

/// The settings of a configuration that an operator can change without changing the voters.
#[derive(Clone, Copy)]
struct Leases {
    millis: u32,
    /// False in files that were stored up to 0.6.0, by voters that gave no leases for jobs. A node with that
    /// digest lets jobs run without leases, so it must not share voters with this version.
    for_jobs: bool,
}

impl Leases {
    const fn of(settings: &Settings) -> Self {
        Self { millis: settings.leader_lease_millis, for_jobs: true }
    }
}

/// Returns the digest of everything that the rules depend on. Each change of the list at run time
/// gives another digest, even if an earlier list had the same names.
fn configuration(
    settings: &Settings,
    leases: Leases,
    scope: u8,
    voters: &[Arc<str>],
    version: u32,
) -> u64 {
    let lease = leases.millis.to_string();
    let scope = scope.to_string();
    let change = format!("change {version}"); // no name has a space
    let first = [settings.cluster_name.as_str(), &scope, &lease];
    // The digest is stored in the file `term`, and all releases must agree on it, so these texts cannot change.
    let last = (version > 0).then_some(&*change).into_iter();
    let last = last.chain(leases.for_jobs.then_some("job leases"));
    hash::configuration(first.into_iter().chain(voters.iter().map(AsRef::as_ref)).chain(last))
}

//! The voters, which keep all claims and registers.

use std::cell::Cell;
use std::sync::Arc;

use crate::api::error::Error;
use crate::context::Context;
use crate::coordination::election::rules::majority;
use crate::hash;
use crate::membership::members::{Member, MemberId};
use crate::time::Time;
use crate::wire::Status;

/// The voters of the list, of all datacenters.
#[derive(Default)]
pub(super) struct Voters {
    /// When a call of this node has last failed because too few voters have a disk.
    pub(super) lacked_disks_at: Cell<Option<Time>>,
    /// Empty if there is no list, or `fallback` is set.
    pub(super) names: Vec<Arc<str>>,
    /// Digest of the names and the version; 0 if there are no voters.
    pub(super) digest: u64,
    /// Version of the list, or `None` before it was read.
    pub(super) version: Option<u32>,
    pub(super) includes_self: bool,
    /// Whether this node still has the list after a restart.
    pub(super) is_stored: bool,
    /// When this process started. Votes of its previous process can count for a while longer.
    pub(super) started: Time,
    /// Why this node must not decide with the list now: other voters may decide without it.
    pub(super) conflict: Option<Arc<str>>,
}

impl Voters {
    pub(super) fn of(ctx: &Context, version: u32, started: Time) -> Self {
        let entries = ctx.settings.lighthouse_entries();
        if entries.is_empty() || ctx.settings.fallback {
            return Self { version: Some(version), started, ..Self::default() };
        }
        let names: Vec<Arc<str>> = entries.iter().map(|entry| entry.name.as_str().into()).collect();
        let title = format!("claims {version}");
        let texts = std::iter::once(&*title).chain(names.iter().map(AsRef::as_ref));
        Self {
            digest: hash::configuration(texts).max(1),
            includes_self: names.contains(&ctx.name()),
            names,
            version: Some(version),
            started,
            is_stored: true,
            ..Self::default()
        }
    }

    pub(super) fn majority(&self) -> usize {
        majority(self.names.len())
    }

    /// Returns the number of voters that leave no majority if they withhold their votes.
    pub(super) fn veto(&self) -> usize {
        self.names.len() + 1 - self.majority()
    }

    /// Returns the voters that are in the member table, with any status.
    pub(super) fn members(&self, ctx: &Context) -> impl Iterator<Item = MemberId> {
        self.names.iter().filter_map(|name| ctx.members.by_name(name))
    }

    /// Returns the member table's entries of the voters, with any status.
    pub(super) fn records<'a>(&self, ctx: &'a Context) -> impl Iterator<Item = &'a Member> {
        self.names.iter().filter_map(|name| ctx.members.with_name(name))
    }

    pub(super) fn have_healthy_majority(&self, ctx: &Context) -> bool {
        self.records(ctx).filter(|voter| voter.is_healthy()).count() >= self.majority()
    }

    /// Describes the voters that are not in the member table.
    pub(super) fn describe_absent(&self, ctx: &Context) -> impl Iterator<Item = String> {
        let absent = self.names.iter().filter(|name| ctx.members.by_name(name).is_none());
        absent.map(|name| format!("{name} was not found"))
    }

    /// Returns whether the voters that have not left are too few for a majority.
    pub(super) fn have_left(&self, ctx: &Context) -> bool {
        let left = self.records(ctx).filter(|voter| voter.status == Status::Left).count();
        !self.names.is_empty() && self.names.len() - left < self.majority()
    }

    /// Returns a digest of the voter list and the voters' processes. A voter that has restarted with an empty disk
    /// may have lost a promise, and would then accept the outdated proposals of several nodes in a row.
    pub(super) fn processes(&self, ctx: &Context) -> u64 {
        self.records(ctx)
            .fold(self.digest, |digest, member| digest.rotate_left(7) ^ u64::from(member.short_id))
    }

    /// Returns whether this node can be a keeper for a caller whose voters have this digest.
    pub(super) fn is_keeper_with(&self, voters: u64) -> bool {
        voters == self.digest && self.includes_self && self.conflict.is_none()
    }
}

/// Returns the error of a call for which too few voters have a disk. `names` are those without one.
pub(super) fn lack_of_disks<'a>(names: impl Iterator<Item = &'a str>) -> Error {
    Error::not_valid(format!(
        "a restart of the voters would forget it, because these have no directory that lasts, as in \
         a container: {}. Set state_dir (SEAFOAM_STATE_DIR) on each voter to a directory on a \
         persistent volume, or use an arbiter",
        names.collect::<Vec<_>>().join(", ")
    ))
}

/// Returns the sorted short ids of the selected healthy members, including this node unless it has
/// left.
pub(super) fn healthy(ctx: &Context, is_selected: impl Fn(&Member) -> bool) -> Vec<u32> {
    let healthy =
        ctx.members.iter().filter(|(_, member)| member.is_healthy() && is_selected(member));
    let mut short_ids: Vec<u32> = healthy.map(|(_, member)| member.short_id).collect();
    short_ids.sort_unstable();
    short_ids
}

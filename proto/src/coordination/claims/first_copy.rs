//! When a member may vote in a cluster without voters: before its first vote as a keeper, it copies its
//! rows from all members that could have been their keepers.
//!
//! It does not wait for members that join later. They copy for themselves, and no member removes a row
//! because it is no longer a keeper.

use super::copying::Pulls;
use super::io::ClaimIo;
use super::keepers::{SEARCH_INTERVALS, candidates};
use crate::membership::members::Member;
use crate::support::paged::PagedSet;
use crate::time::{Time, from_millis};
use crate::wire::Status;

#[derive(Default)]
pub(super) enum FirstCopy {
    /// No caller has asked this node as a keeper.
    #[default]
    NotNeeded,
    Running {
        /// Members that are healthy by this time are copied.
        cutoff: Time,
        copied: PagedSet<u32>,
        /// The members that were missing at the last check.
        awaited: Vec<u32>,
    },
    Complete,
}

impl FirstCopy {
    /// Starts or continues the first copy. Returns whether this node has the rows of all members that
    /// it knows.
    pub(super) fn copy_from_members(&mut self, io: &mut ClaimIo<'_>, pulls: &mut Pulls) -> bool {
        if matches!(self, Self::NotNeeded) {
            self.restart(io, pulls);
        }
        self.advance(io, pulls)
    }

    /// Begins the first copy anew. A node that has just started also includes the members that it
    /// finds during its search.
    fn restart(&mut self, io: &ClaimIo<'_>, pulls: &mut Pulls) {
        let interval = from_millis(io.ctx.settings.heartbeat_millis);
        let cutoff = io.now.max(io.voters.started + interval * SEARCH_INTERVALS);
        *self = Self::Running { cutoff, copied: PagedSet::new(), awaited: Vec::new() };
        *pulls = Pulls::default(); // their earlier pages may lack rows
    }

    pub(super) fn on_copied(&mut self, io: &mut ClaimIo<'_>, pulls: &mut Pulls, source: u32) {
        if let Self::Running { copied, awaited, .. } = self
            && let Some(place) = awaited.iter().position(|other| *other == source)
        {
            awaited.swap_remove(place);
            copied.insert(source);
            self.advance(io, pulls);
        }
    }

    /// Starts the copies that are missing. Returns false while there are any.
    pub(super) fn advance(&mut self, io: &mut ClaimIo<'_>, pulls: &mut Pulls) -> bool {
        let member = |short_id: u32| io.ctx.members.with_short_id(short_id);
        // A member that has left may have handed its rows to one that was already copied.
        if let Self::Running { awaited, .. } = self
            && awaited
                .iter()
                .filter_map(|other| member(*other))
                .any(|other| other.status == Status::Left)
        {
            self.restart(io, pulls);
        }
        let Self::Running { cutoff, copied, awaited } = self else {
            return true;
        };
        let others = candidates(io.ctx).into_iter().filter(|other| *other != io.ctx.short_id());
        let sources: Vec<&Member> =
            others.filter_map(member).filter(|other| other.healthy_since <= *cutoff).collect();
        *awaited = sources
            .iter()
            .map(|other| other.short_id)
            .filter(|other| !copied.contains(other))
            .collect();
        if awaited.is_empty() {
            // Until the cutoff, further members can be found, and each new vote waits for their
            // rows.
            if io.now >= *cutoff {
                *self = Self::Complete;
            }
            return true;
        }
        for source in awaited.clone() {
            pulls.start_pull(io, source, io.voters.digest, 0, false);
        }
        io.schedule_copies();
        false
    }
}

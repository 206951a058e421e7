//! The members that may take the record, and their order.

use std::collections::VecDeque;

use crate::api::error::Result;
use crate::context::Context;
use crate::coordination::election::candidate_key;
use crate::coordination::lead::{cannot_lead, find_successor};
use crate::coordination::will::Will;
use crate::limits;
use crate::membership::members::{Member, MemberId, SELF};
use crate::time::Time;
use crate::wire::Status;

/// Number of candidates that get each announcement directly, and keep a connection to the store.
pub(super) const STANDBYS: usize = 2;

pub(super) struct ReceivedWill {
    pub(super) will: Will,
    pub(super) arrived: Time,
}

/// The wills of the last processes that have exited.
#[derive(Default)]
pub(super) struct ReceivedWills(VecDeque<ReceivedWill>);

impl ReceivedWills {
    /// Stores a will. Returns whether it is new.
    pub(super) fn insert(&mut self, now: Time, will: &Will) -> bool {
        if self.get(will.short_id).is_some() {
            return false;
        }
        if self.0.len() >= limits::WILLS {
            self.0.pop_front();
        }
        self.0.push_back(ReceivedWill { will: will.clone(), arrived: now });
        true
    }

    pub(super) fn get(&self, short_id: u32) -> Option<&ReceivedWill> {
        self.0.iter().find(|received| received.will.short_id == short_id)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &Will> {
        self.0.iter().map(|received| &received.will)
    }
}

/// The candidates at one moment.
#[derive(Clone, Copy)]
pub(crate) struct StoreCandidates<'a> {
    pub(super) ctx: &'a Context,
    pub(super) wills: &'a ReceivedWills,
    /// Short id of a member that leads by another store.
    pub(super) foreign_leader: Option<u32>,
    /// Short id of the holder of the record.
    pub(super) holder: Option<u32>,
}

impl<'a> StoreCandidates<'a> {
    /// Returns the eligible members that can take the record. A process whose will has arrived has
    /// exited, even if it is still ALIVE, and a foreign leader uses another store.
    pub(super) fn iter(self) -> impl Iterator<Item = (MemberId, &'a Member)> {
        self.ctx.members.iter().filter(move |(_, member)| {
            member.status == Status::Alive
                && member.candidacy.eligible
                && self.wills.get(member.short_id).is_none()
                && self.foreign_leader != Some(member.short_id)
        })
    }

    /// Returns the candidates other than the holder of the record.
    fn successors(self) -> impl Iterator<Item = (MemberId, &'a Member)> {
        self.iter().filter(move |(_, member)| Some(member.short_id) != self.holder)
    }

    /// Returns the first [`STANDBYS`] successors, in the order of the candidates.
    pub(super) fn standbys(self) -> Vec<MemberId> {
        let mut first = Vec::with_capacity(STANDBYS + 1);
        for (id, member) in self.successors() {
            first.push((candidate_key(self.ctx, member), id));
            first.sort_unstable();
            first.truncate(STANDBYS);
        }
        first.into_iter().map(|(_, id)| id).collect()
    }

    /// Returns the number of candidates whose turn comes before that of this node.
    pub(super) fn rank(self) -> u32 {
        let Some(own) = self.ctx.members.existing(SELF).map(|me| candidate_key(self.ctx, me))
        else {
            return 0;
        };
        self.successors().filter(|(_, member)| candidate_key(self.ctx, member) < own).count() as u32
    }

    /// Returns the short id of the member that `node` means, if it can lead.
    pub(crate) fn successor(self, node: &str) -> Result<u32> {
        let (id, member) = find_successor(self.ctx, node)?;
        let is_candidate = self.iter().any(|(other, _)| other == id);
        is_candidate.then_some(member.short_id).ok_or_else(|| cannot_lead(node, ""))
    }
}

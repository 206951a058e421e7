//! Who leads, as the application knows it: the tenure of this node, and the announcements of all leaders.

use std::sync::Arc;
use std::time::Duration;

use super::io::ElectionIo;
use super::list_proposer::ListProposer;
use super::transfer::LeadershipTransfer;
use crate::api::error::{Error, Result};
use crate::api::event::Event;
use crate::api::validity::TermQuality;
use crate::context::Context;
use crate::coordination::announcements::LeaderAnnouncements;
use crate::coordination::lead::GrantedLease;
use crate::coordination::lead::{cannot_lead, find_successor, not_leader};
use crate::membership::members::SELF;
use crate::time::Time;
use crate::wire::{LeaderAnnouncement, NO_DATACENTER, Status};

pub(crate) struct Leadership {
    /// The term in which this node leads, as the application knows it.
    term: Option<u64>,
    pub(super) announcements: LeaderAnnouncements,
    pub(super) transfer: LeadershipTransfer,
    pub(super) list_proposer: ListProposer,
}

impl Leadership {
    pub(super) fn new(lease: Duration) -> Self {
        Self {
            term: None,
            announcements: LeaderAnnouncements::new(lease),
            transfer: LeadershipTransfer::default(),
            list_proposer: ListProposer::new(),
        }
    }

    pub(super) const fn own_term(&self) -> Option<u64> {
        self.term
    }

    /// Returns true if this node leads, as the application knows it.
    pub(super) const fn is_leading(&self) -> bool {
        self.term.is_some()
    }

    /// Returns true if a leader is known.
    pub(super) fn has_leader(&self, ctx: &Context, now: Time) -> bool {
        self.announcements.announced(ctx, now, self.is_leading()).is_some()
    }

    /// Reports a new or renewed lease to the application and to the members.
    pub(super) fn extend_tenure(
        &mut self,
        io: &mut ElectionIo<'_>,
        term: u64,
        until: Time,
        quality: TermQuality,
    ) {
        debug_assert!(io.now < until, "a reported lease is valid");
        let before = self.term.replace(term);
        if before.is_none() {
            self.transfer.begin_leadership(io.now, io.ctx.me().candidacy.seeks);
        }
        if before != Some(term) {
            self.list_proposer.begin_term(io.now);
            io.ctx.info(format!("{}: leads, term {term}", io.ctx.name()));
        }
        io.effects.leases.report(io.ctx, Some(GrantedLease { token: term, until, quality }));
        self.announce(io, term, io.ctx.short_id());
        self.announcements.note_lease(term, io.ctx.settings.leader_lease_millis.div_ceil(1000));
    }

    /// Reports the end of a tenure. The application must learn of it before the voters do, because they
    /// then elect a successor.
    pub(super) fn end_tenure(&mut self, io: &mut ElectionIo<'_>, term: u64) {
        self.term = None;
        self.list_proposer.end_term();
        io.effects.leases.report(io.ctx, None);
        self.announce(io, term, 0);
        io.effects.ended = true;
    }

    /// Announces the short id of this node, or 0 if it does not lead any more.
    fn announce(&mut self, io: &mut ElectionIo<'_>, term: u64, leader: u32) {
        let latest = self.announcements.latest().map(|(latest, _)| latest);
        let sequence =
            latest.filter(|latest| latest.term == term).map_or(0, |latest| latest.sequence);
        let sequence = sequence.wrapping_add(1);
        let announcement = LeaderAnnouncement { scope: io.voters.scope, term, sequence, leader };
        self.store_announcement(io, announcement);
    }

    /// Stores the latest announcement, reports its leader to the application, and gossips a new leader.
    pub(super) fn store_announcement(
        &mut self,
        io: &mut ElectionIo<'_>,
        announcement: LeaderAnnouncement,
    ) {
        self.announcements.store(io.now, announcement);
        self.report_leader(io);
        if self.announcements.needs_gossip() {
            io.ctx.schedule_gossip(io.now);
        }
    }

    /// Reports the leader to the application if it has changed.
    pub(super) fn report_leader(&mut self, io: &mut ElectionIo<'_>) {
        let leader = self.announcements.announced(io.ctx, io.now, self.is_leading());
        let Some((leader, term)) = self.announcements.report(io.ctx, leader) else { return };
        if let Some(node) = &leader {
            self.transfer.on_new_leader(io, &node.name);
        }
        let scope = (io.voters.scope != NO_DATACENTER).then_some(io.voters.scope);
        io.ctx.emit(Event::Leader { leader, term, scope });
    }

    /// Returns the name of the member that `node` means, or `None` if it is this node.
    pub(crate) fn successor(&self, ctx: &Context, node: &str) -> Result<Option<Arc<str>>> {
        if !self.is_leading() {
            return Err(not_leader());
        }
        let (id, member) = find_successor(ctx, node)?;
        if id == SELF {
            return Ok(None);
        }
        if member.status != Status::Alive || !member.candidacy.eligible {
            return Err(cannot_lead(node, ""));
        }
        Ok(Some(Arc::clone(&member.identity.name)))
    }

    /// Returns `not_leader`, with the name of the leader, unless this node leads.
    pub(super) fn check_may_change_list(&self, ctx: &Context) -> Result<()> {
        if self.is_leading() {
            return Ok(());
        }
        let leader = self.announcements.reported().map_or_else(
            || "no node leads at the moment".to_owned(),
            |(short_id, _)| format!("{} leads", ctx.members.name_of(short_id)),
        );
        let text = format!("the lighthouses can only be changed by the leader: {leader}");
        Err(Error::not_leader(text))
    }
}

//! What a member other than the primary asks of the register: when it takes over, and when it starts the map empty.
//!
//! An announced leave proves the exit of a listed copy. So does a report of its exit, another process at its address,
//! or a refused connection on this node's own IP address. Two networks can use the same addresses. Unless the cluster
//! uses the store of one machine, the last three signs therefore count only if the record has also not been renewed for
//! one lease of the cluster's leader.

use std::time::Duration;

use super::io::{MapIo, TICK, is_healthy, member};
use super::peers::MapPeers;
use super::session::Session;
use crate::context::Context;
use crate::coordination::map_record::{ListedCopy, MapIntent, MapReading, MapRecord};
use crate::limits::map::BACKUPS;
use crate::output::Transmit;
use crate::support::paged::PagedMap;
use crate::time::Time;
use crate::wire::Status;

/// Time without a packet after which the primary counts as failed. The primary has a shorter timeout, so that it stays
/// if only the link between the two is broken.
pub(super) const PRIMARY_TIMEOUT: Duration = Duration::from_millis(1500);
/// Time for which the second backup leaves the takeover to the first.
const TURN_DELAY: Duration = Duration::from_millis(500);
/// Interval between two reads of the register, and the timeout of a TCP probe.
const READ_INTERVAL: Duration = Duration::from_secs(1);
/// Longest gap between two reads over which an expired lease keeps counting.
const MAX_READ_GAP: Duration = READ_INTERVAL.saturating_mul(3);

/// The evidence about one record.
#[derive(Default)]
pub(super) struct MapSuccession {
    /// Since when a takeover has been due.
    due_since: Option<Time>,
    /// When the register first responded.
    first_read: Option<Time>,
    pub(super) next_read: Time,
    /// The rest of the lease at the last read.
    pub(super) held: Option<Duration>,
    /// For how long the register has responded with an expired lease, and when it last did.
    expired_for: Duration,
    expired_at: Option<Time>,
    /// The last TCP probe of each copy.
    probes: PagedMap<u32, u64>,
    /// The copies whose ports have refused a connection.
    refused: Vec<u32>,
}

impl MapSuccession {
    /// Notes how much of the record's lease remains. If the store has lost the record, that is
    /// estimated from `silence`, the time since the last packet of the primary.
    pub(super) fn note_reading(&mut self, now: Time, reading: &MapReading, silence: Duration) {
        let held = reading.held.unwrap_or(reading.record.lease.saturating_sub(silence));
        // An expired lease counts only while the reads succeed regularly. During an outage of the
        // register, the copies could not have renewed it.
        let gap = self
            .expired_at
            .map(|at| now.since(at))
            .filter(|gap| held.is_zero() && *gap < MAX_READ_GAP);
        self.expired_for = gap.map_or(Duration::ZERO, |gap| self.expired_for + gap);
        (self.held, self.expired_at) = (Some(held), held.is_zero().then_some(now));
        self.first_read.get_or_insert(now);
        self.next_read = now + READ_INTERVAL;
    }

    /// Notes that the TCP probe with this token was refused, so no process has that copy's port.
    pub(super) fn note_refusal(&mut self, token: u64) {
        self.refused
            .extend(self.probes.iter().filter(|(_, probe)| **probe == token).map(|(id, _)| *id));
    }

    /// Returns the takeover if it is due. The listed backups go first.
    pub(super) fn takeover(
        &mut self,
        io: &mut MapIo<'_>,
        record: &MapRecord,
        session: &Session,
        peers: &mut MapPeers,
    ) -> Option<MapIntent> {
        let (me, primary) = (io.ctx.short_id(), record.primary()?);
        let has_failed =
            !is_healthy(io.ctx, primary) || io.has_come(session.silent_since + PRIMARY_TIMEOUT);
        if !has_failed {
            peers.end_poll();
            if !session.latest.state.wants_successor {
                self.due_since = None;
                return None;
            }
        }
        // Backups take turns in the order of the list, so that they do not compete for the
        // register.
        let earlier_backups =
            record.backups().take_while(|id| *id != me).filter(|id| is_healthy(io.ctx, *id));
        let turn =
            *self.due_since.get_or_insert(io.now) + TURN_DELAY * earlier_backups.count() as u32;
        let awaits_larger_side = has_failed && !peers.may_exclude_silent_copy(io, record);
        if awaits_larger_side || !io.has_come(turn) {
            return None;
        }
        // Only listed copies are known to have all committed changes, so no other one is added.
        let stays = |copy: &&ListedCopy| {
            copy.id != me && is_healthy(io.ctx, copy.id) && !(has_failed && copy.id == primary)
        };
        let backups = record.copies.iter().filter(stays).take(BACKUPS).copied();
        Some(MapIntent::Change(std::iter::once(ListedCopy::local(io.ctx)).chain(backups).collect()))
    }

    /// Returns the request that starts the map empty, if no other listed copy can serve any more.
    pub(super) fn restart(&mut self, io: &mut MapIo<'_>, record: &MapRecord) -> Option<MapIntent> {
        self.probe_copies(io, record);
        let is_released = record.serial != 0 && record.copies.is_empty();
        // A released record states that no copy is left, so no report of a member is needed.
        let may_decide = is_released || self.has_heard_peers(io);
        if !may_decide {
            return None;
        }
        let most_held = self.tolerable_lease(io, record)?;
        // Unless any lease is tolerable, a read must have shown that little enough of it remains.
        (most_held == Duration::MAX || self.held? <= most_held)
            .then_some(MapIntent::Restart { most_held })
    }

    /// Returns how much of the record's lease may remain at a restart, or `None` if a listed copy may still serve.
    /// Restarting beside such a copy would give the map two primaries.
    fn tolerable_lease(&self, io: &MapIo<'_>, record: &MapRecord) -> Option<Duration> {
        let ctx = &*io.ctx;
        let lease = ctx.lease();
        let others = || record.copies.iter().filter(|copy| copy.id != ctx.short_id());
        let have_left = others().all(|copy| has_left(ctx, copy));
        let have_exited = others().all(|copy| {
            let is_gone = is_replaced(ctx, copy) || self.refused.contains(&copy.id);
            has_left(ctx, copy) || is_gone || ctx.exited.contains(&copy.id)
        });
        // A leave is the copy's own statement, and on one machine an address has one meaning.
        if have_left || (have_exited && io.local.is_one_machine) {
            return Some(Duration::MAX);
        }
        // Two networks can use the same addresses. A copy that runs in the other one would have renewed the record.
        if have_exited {
            return Some(record.lease.saturating_sub(lease));
        }
        // Silent copies may be behind a partition, where they serve until the lease expires. After an outage, they also
        // need time to reconnect, and a new node needs time to find them.
        let grace_period = if io.local.follows_outage { 3 * lease } else { lease };
        let are_silent = !others().any(|copy| is_healthy(ctx, copy.id));
        (are_silent && self.expired_for >= grace_period).then_some(Duration::ZERO)
    }

    /// Returns whether other members have had time to report a final log, or a record that the
    /// register has lost. That time begins with the register's first response, because a request
    /// that waits there cannot be withdrawn.
    fn has_heard_peers(&self, io: &mut MapIo<'_>) -> bool {
        let me = io.ctx.short_id();
        let is_alone =
            io.ctx.members.iter().all(|(_, member)| member.short_id == me || !member.is_healthy());
        self.first_read.is_some_and(|read| is_alone || io.has_come(read + TICK))
    }

    /// Connects to the silent copies on this node's IP address, once for each read.
    fn probe_copies(&mut self, io: &mut MapIo<'_>, record: &MapRecord) {
        // A refusal from another address may come from a firewall, and so proves no exit.
        let ip = ListedCopy::local(io.ctx).address.ip();
        for copy in &record.copies {
            let is_local =
                copy.address.ip() == ip || (copy.address.ip().is_loopback() && ip.is_loopback());
            let is_due = io.now >= self.next_read || !self.probes.contains_key(&copy.id);
            if is_local
                && is_due
                && !is_healthy(io.ctx, copy.id)
                && !self.refused.contains(&copy.id)
            {
                let token = io.ctx.next_token();
                self.probes.insert(copy.id, token);
                io.ctx.transmits.push_back(Transmit::TcpProbe {
                    to: copy.address,
                    token,
                    timeout: READ_INTERVAL,
                });
            }
        }
    }
}

pub(super) fn has_left(ctx: &Context, copy: &ListedCopy) -> bool {
    member(ctx, copy.id).is_some_and(|member| member.status == Status::Left)
}

/// Returns whether another process has the address of a copy.
fn is_replaced(ctx: &Context, copy: &ListedCopy) -> bool {
    let mut alive = ctx.members.iter().filter(|(_, member)| member.status == Status::Alive);
    !is_healthy(ctx, copy.id) && alive.any(|(_, member)| member.address() == copy.address)
}

//! Connects the components of messaging with each other and with membership. The rules are in the components.

mod broadcasts;
mod groups;
mod introductions;
mod leave_delivery;
mod pending_leaves;

use std::net::SocketAddr;

use super::broadcast::Broadcasts;
use super::groups::{Env, Groups, SharedWork, abandoned, losses, reach};
use super::unicast::Unicast;
use crate::membership::Membership;
use crate::membership::layers::MembershipEvent;
use crate::membership::members::MemberId;
use crate::output::Notice;
use crate::time::Time;
use crate::timers::MessagingTimer;
use crate::wire::{IndexSet, Record, Status, Tally};

/// The messaging of one node.
pub(crate) struct Messaging {
    pub(crate) broadcasts: Broadcasts,
    pub(crate) unicast: Unicast,
    pub(crate) groups: Groups,
    pub(crate) introductions: introductions::Introductions,
    pub(crate) pending_leaves: pending_leaves::PendingLeaves,
    repair: RepairRecords,
    /// When the application had finished its work and its groups. A leave does not wait for later messages,
    /// because a thread that keeps sending would use up the timeout.
    finished_at: Option<Time>,
    /// Whether the application has sent a message since the driver last asked.
    pub(crate) has_sent: bool,
}

/// The records about the repair of broadcasts in the datagram that is being handled.
#[derive(Default)]
struct RepairRecords {
    offered: Vec<IndexSet>,
    wanted: Vec<IndexSet>,
    tally: Option<Tally>,
}

impl Messaging {
    pub(crate) fn new(instance: u64) -> Self {
        Self {
            broadcasts: Broadcasts::default(),
            unicast: Unicast::new(instance),
            groups: Groups::default(),
            introductions: Default::default(),
            pending_leaves: Default::default(),
            repair: RepairRecords::default(),
            finished_at: None,
            has_sent: false,
        }
    }

    #[inline]
    pub(crate) fn on_event(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
        event: MembershipEvent<'_>,
    ) {
        let ctx = &mut membership.ctx;
        match event {
            MembershipEvent::Joining(short_id) => self.broadcasts.on_new_member(ctx, now, short_id),
            MembershipEvent::RecordChanged(id) => self.on_member_change(membership, work, now, id),
            MembershipEvent::StatusChanged(id, status) => {
                self.broadcasts.check_departure(ctx, now, id);
                if status == Status::Alive {
                    self.broadcasts.schedule_tallies(ctx, now);
                }
                if matches!(status, Status::Dead | Status::Left) {
                    self.unicast.fail_messages_to(ctx, now, id);
                }
                self.on_member_change(membership, work, now, id);
            }
            MembershipEvent::Publishing(id) => self.end_pending_leave(ctx, now, id),
            MembershipEvent::Removing(id) => {
                self.unicast.fail_messages_to(ctx, now, id);
                self.with_groups(ctx, work, now, |groups, env| {
                    groups.each(env, |group, io| group.remove_peer(io, id));
                });
            }
            MembershipEvent::BeforeLeaveRecord(origin) => self.before_leave_record(ctx, origin),
            MembershipEvent::AfterLeaveRecord(origin) => self.after_leave_record(ctx, now, origin),
            MembershipEvent::RecordsEnded { from, speaker } => {
                self.on_repair_records(membership, now, from, speaker);
            }
            MembershipEvent::Introduced { short_id, failure } => {
                self.end_introduction(ctx, work, now, short_id, failure);
            }
            MembershipEvent::Established => self.wake_introductions(ctx, now),
            MembershipEvent::LinkBroken(id) => {
                self.with_groups(ctx, work, now, |groups, env| groups.on_broken_link(env, id));
            }
            MembershipEvent::ExitBehindBrokenLink(id) => {
                self.with_groups(ctx, work, now, |groups, env| {
                    reach::on_exit_behind_broken_link(groups, env, id);
                });
            }
            MembershipEvent::Absent => self.broadcasts.report_unknown_loss(ctx, now),
            MembershipEvent::NameWaitEnded => self.broadcasts.on_late_join(ctx, now),
            MembershipEvent::UnseenDeparture(at) => {
                self.with_groups(ctx, work, now, |groups, env| {
                    groups.each(env, |group, io| losses::on_departure(group, io, at));
                });
            }
            MembershipEvent::CutEnded { departure } => {
                self.with_groups(ctx, work, now, |groups, env| {
                    groups.each(env, |group, io| losses::after_cut(group, io, departure));
                });
            }
            MembershipEvent::Forgotten(_)
            | MembershipEvent::TableReceived(_)
            | MembershipEvent::ProbeInterval { .. }
            | MembershipEvent::Silent(_)
            | MembershipEvent::SearchChanged
            | MembershipEvent::PredecessorSeen
            | MembershipEvent::NameDoubtChanged
            | MembershipEvent::Withdrawn => {}
        }
    }

    fn on_member_change(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
        id: MemberId,
    ) {
        self.wake_introductions(&mut membership.ctx, now);
        self.with_groups(&mut membership.ctx, work, now, |groups, env| {
            groups.update_member(env, id);
        });
    }

    /// Handles a record of a datagram. Returns it if it is not about messaging.
    #[expect(clippy::wildcard_enum_match_arm, reason = "the other kinds belong to other layers")]
    pub(crate) fn on_record(
        &mut self,
        membership: &mut Membership,
        now: Time,
        from: SocketAddr,
        speaker: u32,
        record: Record,
    ) -> Option<Record> {
        match record {
            Record::Broadcast(broadcast) => {
                self.receive_broadcast(membership, now, from, broadcast);
            }
            Record::Have(set) => self.repair.offered.push(set),
            Record::Want(set) => self.repair.wanted.push(set),
            Record::Tally(tally) => self.repair.tally = Some(tally),
            Record::Receipt { origin, index } => {
                self.broadcasts.receipts.on_receipt(
                    &mut membership.ctx,
                    now,
                    speaker,
                    origin,
                    index,
                );
            }
            other => return Some(other),
        }
        None
    }

    pub(crate) fn on_timer(
        &mut self,
        membership: &mut Membership,
        work: &mut dyn SharedWork,
        now: Time,
        timer: MessagingTimer,
    ) {
        let ctx = &mut membership.ctx;
        let env = Env { ctx, now, work };
        match timer {
            MessagingTimer::Message(sequence) => self.unicast.on_timer(ctx, now, sequence),
            MessagingTimer::Receipt(index) => self.broadcasts.receipts.on_timer(ctx, now, index),
            MessagingTimer::MissingBroadcasts => self.broadcasts.missing_timer(ctx, now),
            MessagingTimer::LostOrigin(id) => self.broadcasts.lost_origin_timer(ctx, now, id),
            MessagingTimer::Tallies => self.broadcasts.send_tallies(ctx, now),
            MessagingTimer::PendingLeave => self.pending_leave_timer(ctx, now),
            MessagingTimer::GroupEntries => self.publish_groups(membership, work, now),
            MessagingTimer::GroupConnect => self.group_connect_timer(membership, work, now),
            MessagingTimer::GroupState(id) => {
                let is_searching = membership.awaits_seed();
                self.with_group(&mut membership.ctx, work, now, id, |group, io| {
                    group.state_timer(io, is_searching);
                });
            }
            MessagingTimer::GroupLagged(id) => self.groups.loss_timer(env, id),
            MessagingTimer::GroupReview(id) => {
                env.ctx.notices.push_back(Notice::GroupReview { group: id.0 });
            }
            MessagingTimer::GroupAbsence(id) => self.groups.absence_timer(env, id),
            MessagingTimer::GroupSubjects(id) => self.groups.subjects_timer(env, id),
            MessagingTimer::GroupCopies(at) => self.groups.copies_timer(env, at),
            MessagingTimer::GroupDial(at) => self.groups.dial_timer(env, at),
            MessagingTimer::GroupAck(at) => self.groups.ack_timer(env, at),
            MessagingTimer::GroupLeft(id) => self.groups.update_member(env, id),
            MessagingTimer::GroupDelivery(ticket) => self.groups.delivery_timer(env, ticket),
            MessagingTimer::GroupSlow(at) => self.groups.slow_timer(env, at),
            MessagingTimer::GroupAnswers => self.groups.answers_timer(ctx, now),
            MessagingTimer::GroupRequest(ticket) => self.groups.request_timer(env, ticket),
            MessagingTimer::GroupDeadlines => abandoned::deadlines_timer(&mut self.groups, env),
        }
    }
}

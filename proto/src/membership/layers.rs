//! The interface through which membership calls messaging and coordination.
//!
//! Membership reports each change as a [`MembershipEvent`] while it happens, so the receiver sees the table in the
//! state that the event describes. A receiver may call membership again.

use std::net::SocketAddr;
use std::time::Duration;

use super::Membership;
use super::members::{Member, MemberId};
use crate::api::node::NodeStatus;
use crate::context::Context;
use crate::time::Time;
use crate::wire::{Evidence, Message, PacketWriter, Record, RecordIter, Status};

/// A change of membership. Each `u32` is the short id of a process.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MembershipEvent<'a> {
    /// This process is about to enter the table.
    Joining(u32),
    /// A member is new, is another process, or has changed its tags.
    RecordChanged(MemberId),
    StatusChanged(MemberId, Status),
    /// The application is about to get the status of a member, so events about its earlier status are due.
    Publishing(MemberId),
    /// A member is about to be removed from the table. Its id can then be reused.
    Removing(MemberId),
    /// The application or an operator has removed the member with this name for good.
    Forgotten(&'a str),
    /// A datagram reports this process as LEFT. Its other records have been applied.
    BeforeLeaveRecord(u32),
    AfterLeaveRecord(u32),
    /// All records of a datagram have been applied.
    RecordsEnded {
        from: SocketAddr,
        speaker: u32,
    },
    /// This process has responded to a table exchange.
    TableReceived(u32),
    /// A probe interval begins. The following one begins after `next`.
    ProbeInterval {
        next: Duration,
    },
    /// Neither a member nor its host has responded to a periodic probe.
    Silent(MemberId),
    /// A process has confirmed this node's record, or has failed to.
    Introduced {
        short_id: u32,
        failure: Option<Evidence>,
    },
    /// Only relays reach this member.
    LinkBroken(MemberId),
    /// A member whose link was failing is no longer alive.
    ExitBehindBrokenLink(MemberId),
    /// This node was cut off or paused for longer than members keep broadcasts.
    Absent,
    /// A process may have departed unseen, at this time or earlier.
    UnseenDeparture(Time),
    /// A cut has ended. `departure` is the latest time at which it can have hidden one, or zero.
    CutEnded {
        departure: Time,
    },
    /// The result of [`Membership::unreached_seeds`] has changed.
    SearchChanged,
    /// Other nodes know this one from now on.
    Established,
    /// A process with this node's name has run at another address.
    PredecessorSeen,
    /// The result of [`Membership::name_doubt`] has changed.
    NameDoubtChanged,
    /// This node has waited outside the cluster for its name, and now joins.
    NameWaitEnded,
    /// This node has left, or has given up its name.
    Withdrawn,
}

/// A received message that is not about membership. Its records have been applied.
pub(crate) struct ForeignMessage<'a> {
    pub(crate) from: SocketAddr,
    /// `None` if the sender is not a member.
    pub(crate) sender: Option<MemberId>,
    pub(crate) message: &'a Message,
    pub(crate) records: RecordIter<'a>,
    /// The joined pieces.
    pub(crate) payload: &'a [u8],
}

/// A datagram of membership that has space for further records.
#[derive(Clone, Copy)]
pub(crate) struct Piggyback<'a> {
    pub(crate) to: SocketAddr,
    /// `None` unless the receiver is a healthy member.
    pub(crate) member: Option<&'a Member>,
    /// Whether it is a PING or an ACK.
    pub(crate) is_probe: bool,
    /// Whether it responds to a PING.
    pub(crate) is_response: bool,
}

/// What waits for gossip rounds.
#[derive(Clone, Copy, Default)]
pub(crate) struct Backlog {
    /// Number of records for this datacenter, for other ones, and for either.
    pub(crate) near: usize,
    pub(crate) far: usize,
    pub(crate) total: usize,
    /// Whether a further record waits for all datacenters.
    pub(crate) has_announcement: bool,
}

/// The layers above membership. They receive its changes, and their records travel in its datagrams.
pub(crate) trait Layers {
    fn on_event(&mut self, membership: &mut Membership, now: Time, event: MembershipEvent<'_>);

    fn on_message(&mut self, membership: &mut Membership, now: Time, incoming: ForeignMessage<'_>);

    /// Handles a record that is not about membership. `payload` has the pieces that precede it.
    fn on_record(
        &mut self,
        membership: &mut Membership,
        now: Time,
        from: SocketAddr,
        speaker: u32,
        record: Record,
        payload: &[u8],
    );

    fn on_keys_changed(&mut self, ctx: &mut Context);

    /// Adds the records that take precedence over member updates.
    fn write_first(
        &mut self,
        membership: &Membership,
        now: Time,
        outgoing: Piggyback<'_>,
        packet: &mut PacketWriter<'_>,
    );

    /// Fills the rest of a datagram for a member that has joined at `since`, in another datacenter if `far`.
    fn write_last(&mut self, far: bool, since: Time, packet: &mut PacketWriter<'_>);

    /// Adds the records that must follow the LEFT of the process `origin`.
    fn write_farewell(
        &self,
        membership: &Membership,
        origin: u32,
        since: Time,
        packet: &mut PacketWriter<'_>,
    );

    fn backlog(&self) -> Backlog;

    /// Drops the backlog for this datacenter or for the others, because no member is there.
    fn clear_backlog(&mut self, far: bool);

    /// Returns whether the fewer probes of a cluster at rest carry enough records.
    fn allows_rest(&self, membership: &Membership) -> bool;

    /// Called once per probe interval. Returns whether to probe the next member although it is not due.
    fn needs_probe(&mut self, membership: &mut Membership, now: Time) -> bool;

    /// Returns true to take over the event that a member has left, and publish it later.
    fn postpones_leave(
        &mut self,
        membership: &mut Membership,
        now: Time,
        id: MemberId,
        previous: NodeStatus,
    ) -> bool;

    /// Returns whether the record of a member must not be gossiped yet.
    fn withholds_record(&self, id: MemberId) -> bool;

    /// Returns whether a connection with a member is open, on which messages can still be unread.
    fn is_connected(&self, id: MemberId) -> bool;

    /// Returns whether anything needs [`MembershipEvent::CutEnded`], which costs table exchanges.
    fn has_groups(&self) -> bool;

    /// Returns whether [`delays_exit`](Self::delays_exit) can depend on the leaves of voters.
    fn may_delay_exit(&self, now: Time) -> bool;

    /// Returns true to postpone the end of this node's leave until the next [`Membership::check_leave_progress`].
    fn delays_exit(&mut self, membership: &mut Membership, now: Time) -> bool;

    fn admission(&mut self) -> &mut dyn Admission;
}

/// Decides with whom this node exchanges tables.
pub(crate) trait Admission {
    /// Returns whether a stranger can join only by a table exchange.
    fn is_required(&self) -> bool;

    /// Returns whether no exchange may take place yet.
    fn is_undecided(&self) -> bool;

    /// Takes over an exchange that could not start for that reason.
    fn contact_later(&mut self, address: SocketAddr);

    /// Returns the first record of this node's side of an exchange.
    fn credential(&self, now: Time) -> Option<Record>;

    /// Judges the credential in another node's table. Returns `None` if it has none, which admits it.
    fn admits(
        &mut self,
        ctx: &mut Context,
        now: Time,
        address: SocketAddr,
        table: &[u8],
    ) -> Option<bool>;
}

//! Timers of the engine, ordered by time.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;

use crate::ids::{GroupId, PeerRef, RunId, Ticket};
use crate::membership::members::MemberId;
use crate::time::Time;
use crate::wire::ClaimKey;

/// What to do at a deadline. Each timer has at most one deadline; setting it again replaces the
/// earlier one. The handler checks whether there is still something to do.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Timer {
    Membership(MembershipTimer),
    Messaging(MessagingTimer),
    Coordination(CoordinationTimer),
    /// Introduces this node to members, and completes the calls of `ready`.
    Introductions,
    /// Continues to leave groups: checks what they still wait for.
    LeaveGroups,
    /// Updates the quorum: beacons may have expired, or have been present for long enough.
    Validity,
    /// Makes the driver advance the shared maps.
    Maps,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum MembershipTimer {
    /// Starts the next probe of the failure detector.
    ProbeInterval,
    /// A heartbeat of the watched member is late.
    Watch,
    /// Runs the next gossip round.
    Gossip,
    /// Requests the table of the seed during a wave of joins.
    JoinWave,
    /// Repeats the PING of a probe, asks relays, or ends the probe.
    ProbeTimeout(u32),
    /// Repeats the PING of a probe that a lost watch connection has started.
    EarlyPing(u32),
    /// Starts the TCP probe of such a probe.
    EarlyTcpProbe(u32),
    /// Reports to the asking node that the target of a relayed ping has not responded.
    Nack(u32),
    /// Checks whether a suspicion has timed out.
    Suspicion(MemberId),
    /// Probes a suspected member to confirm the suspicion, if it still needs witnesses.
    Confirm(MemberId),
    /// Tries to reconnect to DEAD members and to configured addresses.
    Retry,
    /// Counts the members that have returned from DEAD, for the `merged` event.
    Merged,
    /// Removes members that have left and expired tombstones.
    Reap,
    /// Asks further members for the descriptions of their processes.
    About,
    /// Announces this node by multicast.
    Announce,
    /// Responds to a multicast announcement.
    Answer(SocketAddr),
    /// Checks again a link that may work in one direction only.
    Link(MemberId),
    /// Asks members for their keys again.
    KeySurvey(Ticket),
    /// Requests the roles of members whose tags have no capacity for them.
    Roles,
    /// Decides whether a cut has hidden a sender.
    Departures,
    /// Ends the wait of a leave for table exchanges.
    Leave,
    /// Ends the wait for another process that may have this node's name.
    Name,
}

impl From<MembershipTimer> for Timer {
    fn from(timer: MembershipTimer) -> Self {
        Self::Membership(timer)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum MessagingTimer {
    /// Repeats a broadcast to members without a receipt, or reports the result.
    Receipt(u32),
    /// Reports broadcasts that have been missing for long.
    MissingBroadcasts,
    /// Reports that the last broadcasts of the dead member with this short id may be lost.
    LostOrigin(u32),
    /// Sends tallies to the members that have not confirmed theirs.
    Tallies,
    /// Repeats a unicast message or gives it up.
    Message(u32),
    /// Reports a leave whose last broadcasts have not arrived in time.
    PendingLeave,
    /// Publishes what has changed about this node's groups.
    GroupEntries,
    /// Checks the connections of all groups.
    GroupConnect,
    /// Opens a connection that was postponed or lost.
    GroupDial(PeerRef),
    /// Exchanges the state of a group with one of its members.
    GroupState(GroupId),
    /// Reports that the application may have missed messages of a group.
    GroupLagged(GroupId),
    /// Checks whether the application keeps up with a group.
    GroupReview(GroupId),
    /// Ends the wait for the return of a dead sender.
    GroupAbsence(GroupId),
    /// Continues the calls about the subjects of a group that wait for members, and the work on its tables.
    GroupSubjects(GroupId),
    /// Ends a request to members of a group.
    GroupRequest(Ticket),
    /// Abandons the received requests whose time has passed.
    GroupDeadlines,
    /// Ends a call that waits for members of a group to take a message.
    GroupDelivery(Ticket),
    /// Ends the calls that wait for a member of a group that takes nothing.
    GroupSlow(PeerRef),
    /// Removes a member from the groups that it has left.
    GroupLeft(MemberId),
    /// Sends messages of a group to one of its members again, as datagrams.
    GroupCopies(PeerRef),
    /// Sends a delayed acknowledgement to a member of a group.
    GroupAck(PeerRef),
    /// Removes old responses to members of groups.
    GroupAnswers,
}

impl From<MessagingTimer> for Timer {
    fn from(timer: MessagingTimer) -> Self {
        Self::Messaging(timer)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum CoordinationTimer {
    /// Continues a call of `claim`, or ends it at its deadline.
    Claim(u64),
    /// Repeats the outcome of such a call to its keepers.
    ClaimReport(u64),
    /// Continues to copy the claims of other keepers.
    ClaimCopies,
    /// Continues the election: a lease ends, a message is repeated, or this node's turn to campaign
    /// has come.
    Election,
    /// Checks the custodian of this node's will, or looks for one.
    Will,
    /// Repeats the wills of processes that have ended.
    Ended,
    /// Divides the work of a group among its members.
    GroupWork(GroupId),
    /// Lets the application take part in the work of a group again, after it has failed.
    GroupPause(GroupId),
    /// Checks that an application which shares keys still reads the events of the group.
    GroupWatchdog(GroupId),
    /// Asks the leader again for exclusive work or a job, or ends that work.
    GroupLease(u64),
    /// Reads, renews or takes the record of the arbiter, or continues the claims that it decides.
    Arbiter,
    /// Ends a call of `claim` that the arbiter has not decided: the index of its record, and its number.
    StoreClaim(u8, u64),
    /// Continues a call for a task or lock.
    Run(RunId),
    /// Retransmits a request to the keepers of a register, or begins the next round.
    Register(ClaimKey),
    /// Sends the next request about registers to the arbiter.
    StoreRegisters,
    /// Sends the next requests for the leases of jobs.
    JobLeases,
    /// Lets a new leader nominate the holders of free jobs.
    JobNominations,
    /// Ends a lease that has expired, a wait for the application's work, or the pause of a function.
    Holds,
}

impl From<CoordinationTimer> for Timer {
    fn from(timer: CoordinationTimer) -> Self {
        Self::Coordination(timer)
    }
}

#[derive(Default)]
pub(crate) struct Timers {
    queue: BTreeSet<(Time, u64, Timer)>,
    /// Position of each timer in the queue.
    armed: BTreeMap<Timer, (Time, u64)>,
    serial: u64,
}

impl Timers {
    /// Sets a timer, and replaces its earlier deadline.
    pub(crate) fn arm(&mut self, at: Time, timer: impl Into<Timer>) {
        let timer = timer.into();
        self.serial += 1; // timers with equal deadlines fire in the order in which they were set
        if let Some((at, serial)) = self.armed.insert(timer, (at, self.serial)) {
            self.queue.remove(&(at, serial, timer));
        }
        self.queue.insert((at, self.serial, timer));
    }

    /// Sets a timer, unless it is set for an earlier time.
    pub(crate) fn arm_by(&mut self, at: Time, timer: impl Into<Timer>) {
        let timer = timer.into();
        if self.when(timer).is_none_or(|armed| at < armed) {
            self.arm(at, timer);
        }
    }

    /// Sets a timer, unless it is set for any time.
    pub(crate) fn arm_once(&mut self, at: Time, timer: impl Into<Timer>) {
        let timer = timer.into();
        if self.when(timer).is_none() {
            self.arm(at, timer);
        }
    }

    /// Cancels a timer.
    pub(crate) fn disarm(&mut self, timer: impl Into<Timer>) {
        let timer = timer.into();
        if let Some((at, serial)) = self.armed.remove(&timer) {
            self.queue.remove(&(at, serial, timer));
        }
    }

    /// Deadline of a timer, or `None` if it is not set.
    pub(crate) fn when(&self, timer: impl Into<Timer>) -> Option<Time> {
        self.armed.get(&timer.into()).map(|(at, _)| *at)
    }

    /// Returns the earliest deadline, or [`Time::NEVER`].
    pub(crate) fn next(&self) -> Time {
        self.queue.first().map_or(Time::NEVER, |(at, ..)| *at)
    }

    pub(crate) fn len(&self) -> usize {
        self.queue.len()
    }

    /// Removes and returns the earliest timer if it is due.
    pub(crate) fn pop_due(&mut self, now: Time) -> Option<Timer> {
        if self.next() > now {
            return None;
        }
        let (_, _, timer) = self.queue.pop_first()?;
        self.armed.remove(&timer);
        Some(timer)
    }
}

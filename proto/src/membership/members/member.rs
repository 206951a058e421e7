//! One member, as this node knows it. A table holds many members, so fields that few of them need
//! are stored in a box.

use std::net::{SocketAddr, SocketAddrV4, SocketAddrV6};
use std::sync::Arc;
use std::time::Duration;

use super::suspicion::{Suspicion, SuspicionReport};
use super::tags::Tags;
use crate::api::node::{Node, NodeRank, NodeStatus, PING_NO_DATA, PING_TIMED_OUT};
use crate::api::validity::Hint;
use crate::hash;
use crate::membership::rtt::PeerTimes;
use crate::time::Time;
use crate::wire::{Candidacy, Evidence, Identity, MemberRecord, Status, StatusClass, WitnessSet};

/// The public constants as the type in which ping times are stored.
const NO_DATA: f32 = PING_NO_DATA as f32;
const TIMED_OUT: f32 = PING_TIMED_OUT as f32;

/// One member, as this node knows it.
#[derive(Clone, Debug)]
pub(crate) struct Member {
    pub(crate) identity: Identity,
    pub(crate) short_id: u32,
    /// Position on the probe ring. It is stored because each probe interval compares the positions
    /// of all members.
    pub(crate) ring: u64,
    address: CompactAddress,
    /// Text of the address. It shares memory with the name if they are equal.
    address_text: Arc<str>,
    pub(crate) status: Status,
    pub(crate) incarnation: u32,
    pub(crate) datacenter: u8,
    pub(crate) is_lighthouse: bool,
    pub(crate) candidacy: Candidacy,
    /// Whether the member is the announced leader.
    pub(crate) is_leader: bool,
    pub(crate) tags: Tags,
    /// Short id of the member that first reported the status; 0 = the member itself.
    pub(crate) source: u32,
    /// When the member last sent anything, directly or through a relay.
    pub(crate) heard: Time,
    /// Time of the last datagram without a relay; [`Time::ZERO`] = never.
    pub(crate) direct: Time,
    /// When the member got its status.
    pub(crate) since: Time,
    /// Start of the time for which the member has been healthy without interruption.
    pub(crate) healthy_since: Time,
    /// Wall clock time of the last ping or status change.
    pub(crate) timestamp_millis: u64,
    /// Last ping time, or one of the constants above.
    ping_millis: f32,
    pub(crate) history: PeerTimes,
    /// Number of consecutive ping timeouts. From the second one on, each doubles the timeout of the
    /// next ping.
    pub(crate) timeouts: u8,
    /// Boxed, because few members need it.
    fault: Option<Box<FaultState>>,
    /// DEAD without evidence against the member alone: its whole datacenter is lost, or this node was cut off.
    /// No other node is told, and the member may return without a refutation.
    pub(crate) lost: bool,
    /// Whether this process itself has sent anything.
    pub(crate) spoke: bool,
    /// Whether its description has changed while it was DEAD or LEFT, without a `node` event.
    pub(crate) has_unreported_change: bool,
    pub(crate) head_start: HeadStart,
}

/// How long before `healthy_since` an instance has joined, in one byte.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct HeadStart(u8);

impl HeadStart {
    /// It has returned after it was DEAD, which takes longer than any broadcast spreads.
    pub(crate) const RETURNED: Self = Self(u8::MAX);
    const STEP_MILLIS: u64 = 50;

    /// Rounds up, to at most 12.7 s. Broadcasts are not kept for that long.
    pub(crate) fn from_millis(millis: u64) -> Self {
        let steps = u8::try_from(millis.div_ceil(Self::STEP_MILLIS)).unwrap_or(u8::MAX);
        Self(steps.min(Self::RETURNED.0 - 1))
    }
}

/// State of members that are suspected or dead, or were reported as such by others.
#[derive(Clone, Debug)]
pub(crate) struct FaultState {
    /// The suspicion, while the member is SUSPECTED.
    pub(crate) suspicion: Option<Suspicion>,
    /// Details of the suspicion for reports, also after death.
    pub(crate) report: Option<Box<SuspicionReport>>,
    /// Name of the member that first reported the status; `None` = the member itself.
    pub(crate) source_name: Option<Arc<str>>,
    /// Time of the next attempt to reconnect; [`Time::NEVER`] = none is planned.
    pub(crate) retry_at: Time,
    /// Number of attempts to reconnect since the member died.
    pub(crate) retries: u8,
}

impl Default for FaultState {
    fn default() -> Self {
        Self { suspicion: None, report: None, source_name: None, retry_at: Time::NEVER, retries: 0 }
    }
}

/// A socket address in half the size of [`SocketAddr`]. IPv6 addresses are boxed, because most
/// clusters use IPv4.
#[derive(Clone, Debug)]
pub(crate) enum CompactAddress {
    V4(SocketAddrV4),
    V6(Box<SocketAddrV6>),
}

impl CompactAddress {
    pub(crate) fn get(&self) -> SocketAddr {
        match self {
            Self::V4(address) => SocketAddr::V4(*address),
            Self::V6(address) => SocketAddr::V6(**address),
        }
    }
}

impl From<SocketAddr> for CompactAddress {
    fn from(address: SocketAddr) -> Self {
        match address {
            SocketAddr::V4(address) => Self::V4(address),
            SocketAddr::V6(address) => Self::V6(Box::new(address)),
        }
    }
}

impl Member {
    pub(crate) fn of(record: &MemberRecord, now: Time, wall_millis: u64) -> Self {
        let name = Arc::clone(&record.identity.name);
        Self {
            short_id: record.identity.short_id(),
            ring: hash::ring_position(&record.identity),
            identity: record.identity.clone(),
            address: record.address.into(),
            address_text: text_of(record.address, &name),
            status: record.status,
            incarnation: record.incarnation,
            datacenter: record.datacenter,
            is_lighthouse: record.is_lighthouse,
            candidacy: record.candidacy,
            is_leader: false,
            tags: Tags::of(record.tags.as_ref()),
            source: 0,
            heard: now,
            direct: Time::ZERO,
            since: now,
            healthy_since: now,
            timestamp_millis: wall_millis,
            ping_millis: NO_DATA,
            history: PeerTimes::default(),
            timeouts: 0,
            fault: None,
            lost: false,
            spoke: false,
            has_unreported_change: false,
            head_start: HeadStart::default(),
        }
    }

    /// The suspicion of this member.
    pub(crate) fn suspicion(&self) -> Option<Suspicion> {
        self.fault.as_ref()?.suspicion
    }

    /// The suspicion of this member, for changes.
    pub(crate) fn suspicion_mut(&mut self) -> Option<&mut Suspicion> {
        self.fault.as_mut()?.suspicion.as_mut()
    }

    /// Details of the suspicion for reports.
    pub(crate) fn suspicion_report(&self) -> Option<&SuspicionReport> {
        self.fault.as_ref()?.report.as_deref()
    }

    /// Time of the next attempt to reconnect to a dead member; [`Time::NEVER`] = none is planned.
    pub(crate) fn retry_at(&self) -> Time {
        self.fault.as_ref().map_or(Time::NEVER, |fault| fault.retry_at)
    }

    /// Cancels the attempts to reconnect to the member.
    pub(crate) fn end_retries(&mut self) {
        if let Some(fault) = &mut self.fault {
            (fault.retry_at, fault.retries) = (Time::NEVER, 0);
        }
    }

    /// Name of the member that first reported the status.
    pub(crate) fn source_name(&self) -> &Arc<str> {
        let source = self.fault.as_ref().and_then(|fault| fault.source_name.as_ref());
        source.unwrap_or(&self.identity.name)
    }

    /// The boxed state, created if necessary.
    pub(crate) fn fault_state(&mut self) -> &mut FaultState {
        self.fault.get_or_insert_default()
    }

    /// Sets the member that reported the status. `name` is `None` for the member itself.
    pub(crate) fn stated_by(&mut self, source: u32, name: Option<Arc<str>>) {
        self.source = source;
        if name.is_some() || self.fault.is_some() {
            self.fault_state().source_name = name;
        }
    }

    /// Marks the member as lost with its datacenter. This ends its suspicion and the planned
    /// attempts to reconnect.
    pub(crate) fn lose(&mut self) {
        self.lost = true;
        let fault = self.fault_state();
        (fault.suspicion, fault.retry_at) = (None, Time::NEVER);
    }

    /// Removes the boxed state: the suspicion, its details and the planned attempts to reconnect.
    pub(crate) fn clear(&mut self) {
        self.fault = None;
    }

    pub(crate) fn address(&self) -> SocketAddr {
        self.address.get()
    }

    /// Whether the member has this address.
    pub(crate) fn is_at(&self, address: SocketAddr) -> bool {
        match (&self.address, address) {
            (CompactAddress::V4(own), SocketAddr::V4(other)) => *own == other,
            (CompactAddress::V6(own), SocketAddr::V6(other)) => **own == other,
            _ => false,
        }
    }

    /// Whether the name is the text of the address, as for nodes without a configured name.
    pub(crate) fn is_named_by_address(&self) -> bool {
        self.address_text == self.identity.name
    }

    /// The address as the key of an index.
    pub(crate) fn at(&self) -> &CompactAddress {
        &self.address
    }

    /// Records the result of a ping: its round trip time, or `None` for a timeout.
    pub(crate) fn note_ping(&mut self, round_trip: Option<Duration>) {
        if let Some(time) = round_trip {
            self.history.record(time);
        }
        self.ping_millis = round_trip.map_or(TIMED_OUT, |time| time.as_secs_f32() * 1000.0);
    }

    /// Changes the address and its text.
    pub(crate) fn move_to(&mut self, address: SocketAddr) {
        self.address = address.into();
        self.address_text = text_of(address, &self.identity.name);
    }

    /// Returns whether the process is known to have exited. A member that is DEAD without a
    /// refused connection may only be cut off.
    pub(crate) fn has_exited(&self) -> bool {
        let was_refused = self.suspicion_report().is_some_and(|report| {
            report.own_hint == Hint::Gone
                || report.confirmations.iter().any(|witness| witness.evidence == Evidence::Gone)
        });
        self.status == Status::Left || (self.status == Status::Dead && was_refused)
    }

    /// Returns whether the member has been DEAD since `time` or longer. Always false for `None`.
    pub(crate) fn was_dead_at(&self, time: Option<Time>) -> bool {
        self.status == Status::Dead && Some(self.since) <= time
    }

    pub(crate) fn is_healthy(&self) -> bool {
        self.status.is_healthy()
    }

    /// Returns whether the member is ALIVE, and its last change of status was a refutation or a return.
    pub(crate) fn has_returned(&self) -> bool {
        self.status == Status::Alive
            && (self.since > self.healthy_since || self.head_start == HeadStart::RETURNED)
    }

    /// When this instance joined, as far as this node knows, or [`Time::ZERO`] if it was DEAD since then.
    pub(crate) fn joined(&self) -> Time {
        let earlier = Duration::from_millis(u64::from(self.head_start.0) * HeadStart::STEP_MILLIS);
        if self.head_start == HeadStart::RETURNED {
            Time::ZERO
        } else {
            self.healthy_since - earlier
        }
    }

    pub(crate) fn record(&self) -> MemberRecord {
        MemberRecord {
            identity: self.identity.clone(),
            address: self.address(),
            status: self.status,
            incarnation: self.incarnation,
            datacenter: self.datacenter,
            is_lighthouse: self.is_lighthouse,
            candidacy: self.candidacy,
            tags: self.tags.bytes().cloned(),
            source: self.source,
            witnesses: self
                .suspicion()
                .map_or_else(WitnessSet::new, |suspicion| suspicion.witnesses),
        }
    }

    /// The fields that the digest of the table covers. Only healthy members are part of it, because
    /// a node that joins later does not need the earlier dead members.
    pub(crate) fn digested(&self) -> Option<Digested> {
        let versions = (self.incarnation, self.tags.version());
        self.is_healthy().then(|| Digested { identity: self.identity.clone(), versions })
    }

    /// Whether `digested` still matches the member.
    pub(crate) fn is_digested_as(&self, digested: Option<&Digested>) -> bool {
        digested.map_or(!self.is_healthy(), |digested| {
            let versions = (self.incarnation, self.tags.version());
            self.is_healthy() && digested.versions == versions && digested.identity == self.identity
        })
    }
}

/// The text of an address. It shares memory with the name if they are equal, as for most nodes.
fn text_of(address: SocketAddr, name: &Arc<str>) -> Arc<str> {
    let text = address.to_string();
    if text == **name { Arc::clone(name) } else { text.into() }
}

/// The fields of a member that the digest of the table covers. Most changes of a member do not
/// affect them, and comparing is cheaper than hashing.
pub(crate) struct Digested {
    identity: Identity,
    /// Incarnation and version of the tags.
    versions: (u32, u32),
}

impl Digested {
    pub(crate) fn digest(&self) -> [u8; 16] {
        hash::member_digest(&self.identity, self.versions, StatusClass::Healthy)
    }
}

/// Rounds milliseconds to whole microseconds. This removes the digits that the conversion from
/// `f32` adds.
fn round_to_micros(millis: f32) -> f64 {
    (f64::from(millis) * 1000.0).round() / 1000.0
}

pub(crate) const fn public_status(status: Status) -> NodeStatus {
    match status {
        Status::Unknown => NodeStatus::Unknown,
        Status::Alive => NodeStatus::Alive,
        Status::Suspected => NodeStatus::Suspected,
        Status::Dead => NodeStatus::Dead,
        Status::Left => NodeStatus::Left,
    }
}

/// A snapshot of a member for the application.
pub(crate) fn snapshot_of(member: &Member, emit_counter: u16) -> Node {
    Node {
        name: Arc::clone(&member.identity.name),
        address: Arc::clone(&member.address_text),
        ip: Some(member.address().ip()),
        port: member.address().port(),
        status: public_status(member.status),
        rank: match (member.is_leader, member.is_lighthouse) {
            (true, _) => NodeRank::Leader,
            (false, true) => NodeRank::Lighthouse,
            (false, false) => NodeRank::Normal,
        },
        is_lighthouse: member.is_lighthouse,
        datacenter: member.datacenter,
        generation: member.identity.generation,
        incarnation: member.incarnation,
        ping_millis: round_to_micros(member.ping_millis),
        age_millis: 0,
        timestamp_millis: member.timestamp_millis,
        emit_counter,
        status_source: Arc::clone(member.source_name()),
        tags: Arc::clone(member.tags.map()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ping_time_has_no_additional_digits() {
        let stored = Duration::from_micros(321).as_secs_f32() * 1000.0;
        let text = round_to_micros(stored).to_string();
        assert_eq!((text.as_str(), round_to_micros(NO_DATA)), ("0.321", PING_NO_DATA));
    }

    #[test]
    fn a_member_is_small() {
        let bytes = size_of::<Member>();
        assert!(bytes <= 168, "{bytes} bytes");
    }
}

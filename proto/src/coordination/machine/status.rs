//! What the nodes of one machine send each other on the connections of the lock.
//!
//! `sockets/names.rs` lists the sockets. Connections to a lock carry no bytes. On a
//! connection from a holder to a slot, each side writes its status immediately and after each change.
//!
//! If the cluster has keys and the two processes have different users, the fields after the length are
//! the content of a long datagram with a random nonce. Its `to` is twice the slot's number, plus 1
//! towards the holder. A zero byte and `lock` follow the cluster name in the associated data.
//!
//! | field | type | meaning |
//! | --- | --- | --- |
//! | length | u16 | of the remaining fields; later versions append some |
//! | kind | u8 | 60 |
//! | flags | u8 | bit 0: leads; 1: assigns exclusive work; 2: may lead; 3: its application waits for leadership; 4: the term is its own; 5: `last_will` is off; 6: the holder misses a process |
//! | priority | u8 | `leader_priority` |
//! | instance id, short id | u64, u32 | of the sender |
//! | term | u64 | the highest one that the sender knows |
//! | successor | u32 | short id of the node to which the holder transfers the lead, or 0 |
//! | lease | u32 | `leader_lease_millis` of the sender |
//! | hold | u32 | milliseconds after which every permit of the sender has expired |
//! | permits | count u16, u64 each | the groups and jobs in which it may hold one, hashed as in a handover note |
//! | wait | u8 | If the holder is killed, its successor waits for nothing (0), its children (1) or a lease (2). |
//! | beat | u8 | changes with each heartbeat of a holder |
//! | without will | count u16, u32 each | short ids of nodes with `last_will` off that may hold permits; 0 for unknown nodes |

use std::time::Duration;

use super::lingering::SuccessorWait;
use crate::coordination::work::Permits;
use crate::time::{from_millis, short_millis};
use crate::wire::fields::Reader;
use crate::wire::{Candidacy, DecodeError};

/// First byte of a status. Later versions append fields and keep it.
const KIND: u8 = 60;

const LEADS: u8 = 1;
const ASSIGNS: u8 = 1 << 1;
const ELIGIBLE: u8 = 1 << 2;
const SEEKS: u8 = 1 << 3;
const HAS_TERM: u8 = 1 << 4;
const LACKS_WILL: u8 = 1 << 5;
const MISSES_PROCESS: u8 = 1 << 6;

/// The state of one node. It replaces the previous status on its connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct LockStatus {
    pub(super) instance: u64,
    pub(super) short_id: u32,
    /// The highest term that the node knows: its own if it leads.
    pub(super) term: u64,
    /// Whether the term is that of the node. A deputy has a term, but does not lead.
    pub(super) has_term: bool,
    pub(super) leads: bool,
    /// Whether the node answers requests for exclusive work.
    pub(super) assigns: bool,
    pub(super) candidacy: Candidacy,
    /// Short id of the node to which this one transfers the lead, or 0.
    pub(super) successor: u32,
    /// The node's `leader_lease_millis`, from which the length of the permits follows that it gives.
    pub(super) lease_millis: u32,
    /// The permits that the node may hold.
    pub(super) permits: Permits,
    /// Whether the work of the node may outlive its slot.
    pub(super) lacks_will: bool,
    /// Whether the node in a slot has not responded to this holder, or is no member.
    pub(super) misses_process: bool,
    pub(super) successor_waits: SuccessorWait,
    pub(super) beat: u8,
    /// The nodes without a will that may hold permits, as far as a holder knows.
    pub(super) without_will: Vec<u32>,
}

impl LockStatus {
    pub(super) fn lease(&self) -> Duration {
        from_millis(self.lease_millis)
    }

    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let flags = [
            (LEADS, self.leads),
            (ASSIGNS, self.assigns),
            (ELIGIBLE, self.candidacy.eligible),
            (SEEKS, self.candidacy.seeks),
            (HAS_TERM, self.has_term),
            (LACKS_WILL, self.lacks_will),
            (MISSES_PROCESS, self.misses_process),
        ];
        let flags = flags.iter().filter(|(_, is_set)| *is_set).map(|(bit, _)| bit).sum();
        let mut bytes = vec![KIND, flags, self.candidacy.priority];
        bytes.extend(self.instance.to_le_bytes());
        bytes.extend(self.short_id.to_le_bytes());
        bytes.extend(self.term.to_le_bytes());
        bytes.extend(self.successor.to_le_bytes());
        bytes.extend(self.lease_millis.to_le_bytes());
        let Permits { hold, names } = &self.permits;
        bytes.extend(short_millis(*hold).to_le_bytes());
        bytes.extend(u16::try_from(names.len()).unwrap_or(u16::MAX).to_le_bytes());
        bytes.extend(names.iter().flat_map(|name| name.to_le_bytes()));
        bytes.extend([self.successor_waits as u8, self.beat]);
        bytes.extend(u16::try_from(self.without_will.len()).unwrap_or(u16::MAX).to_le_bytes());
        bytes.extend(self.without_will.iter().flat_map(|id| id.to_le_bytes()));
        bytes
    }

    /// Returns `None` if the bytes are too short or of another kind.
    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        Self::decode(Reader::new(bytes.strip_prefix(&[KIND])?)).ok()
    }

    fn decode(mut fields: Reader<'_>) -> Result<Self, DecodeError> {
        let [flags, priority] = fields.array()?;
        let has = |bit: u8| flags & bit != 0;
        let (instance, short_id, term) = (fields.u64()?, fields.u32()?, fields.u64()?);
        let (successor, lease_millis) = (fields.u32()?, fields.u32()?);
        let hold = Duration::from_millis(fields.u32()?.into());
        let names = (0..fields.u16()?).map(|_| fields.u64()).collect::<Result<_, _>>()?;
        Ok(Self {
            instance,
            short_id,
            term,
            // The term of a leader is always its own, even without the flag.
            has_term: has(HAS_TERM | LEADS),
            leads: has(LEADS),
            assigns: has(ASSIGNS),
            candidacy: Candidacy { eligible: has(ELIGIBLE), priority, seeks: has(SEEKS) },
            successor,
            lease_millis,
            permits: Permits { hold, names },
            lacks_will: has(LACKS_WILL),
            misses_process: has(MISSES_PROCESS),
            successor_waits: match fields.u8()? {
                0 => SuccessorWait::Nothing,
                1 => SuccessorWait::Children,
                _ => SuccessorWait::Lease,
            },
            beat: fields.u8()?,
            without_will: (0..fields.u16()?).map(|_| fields.u32()).collect::<Result<_, _>>()?,
        })
    }
}

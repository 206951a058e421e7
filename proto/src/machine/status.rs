//! What the nodes of one machine send each other on the connections of the lock.
//!
//! Without voters, nodes on loopback use Unix stream sockets in Linux's abstract namespace. The
//! lock is `seafoam/HASH`, and its slots are `seafoam/HASH/0` to `seafoam/HASH/255`. `HASH` has 16
//! hexadecimal digits in lower case: SipHash-2-4 over the cluster's name after its length as u32,
//! with the key `seafoam elector1`.
//!
//! Connections to the lock carry no bytes. On a connection from the holder to a slot, each side
//! writes its status at once and after each change. It is not encrypted.
//!
//! | field | type | meaning |
//! | --- | --- | --- |
//! | length | u16 | of the remaining fields; later versions append some |
//! | kind | u8 | 60 |
//! | flags | u8 | bit 0: leads; 1: assigns exclusive work; 2: may lead; 3: its program waits for leadership |
//! | priority | u8 | `leader_priority` |
//! | instance id, short id | u64, u32 | of the sender |
//! | term | u64 | the highest one that the sender knows |
//! | successor | u32 | short id of the node to which the holder transfers the lead, or 0 |
//! | lease | u32 | `leader_lease_millis` of the sender |
//! | hold | u32 | milliseconds after which every permit of the sender has expired |
//! | permits | count u16, u64 each | the groups and jobs in which it may hold one, hashed as in a handover note |

use std::time::Duration;

use crate::groups::Permits;
use crate::wire::Candidacy;

/// First byte of a status. Later versions append fields and keep it.
const KIND: u8 = 60;

const LEADS: u8 = 1;
const ASSIGNS: u8 = 1 << 1;
const ELIGIBLE: u8 = 1 << 2;
const SEEKS: u8 = 1 << 3;

/// The state of one node. It replaces the previous status on its connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Status {
    pub(super) instance: u64,
    pub(super) short_id: u32,
    /// The highest term that the node knows: its own if it leads.
    pub(super) term: u64,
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
}

impl Status {
    pub(super) fn to_bytes(&self) -> Vec<u8> {
        let flags = [
            (LEADS, self.leads),
            (ASSIGNS, self.assigns),
            (ELIGIBLE, self.candidacy.eligible),
            (SEEKS, self.candidacy.seeks),
        ];
        let flags = flags.iter().filter(|(_, is_set)| *is_set).map(|(bit, _)| bit).sum();
        let mut bytes = vec![KIND, flags, self.candidacy.priority];
        bytes.extend(self.instance.to_le_bytes());
        bytes.extend(self.short_id.to_le_bytes());
        bytes.extend(self.term.to_le_bytes());
        bytes.extend(self.successor.to_le_bytes());
        bytes.extend(self.lease_millis.to_le_bytes());
        let Permits { hold, names } = &self.permits;
        bytes.extend(u32::try_from(hold.as_millis()).unwrap_or(u32::MAX).to_le_bytes());
        bytes.extend(u16::try_from(names.len()).unwrap_or(u16::MAX).to_le_bytes());
        bytes.extend(names.iter().flat_map(|name| name.to_le_bytes()));
        bytes
    }

    /// Returns `None` if the bytes are too short or of another kind.
    pub(super) fn from_bytes(bytes: &[u8]) -> Option<Self> {
        let (&[KIND, flags, priority], rest) = bytes.split_first_chunk()? else { return None };
        let (instance, rest) = rest.split_first_chunk()?;
        let (short_id, rest) = rest.split_first_chunk()?;
        let (term, rest) = rest.split_first_chunk()?;
        let (successor, rest) = rest.split_first_chunk()?;
        let (lease_millis, rest) = rest.split_first_chunk()?;
        let (hold_millis, rest) = rest.split_first_chunk()?;
        let (count, rest) = rest.split_first_chunk()?;
        let names = rest.as_chunks().0.get(..usize::from(u16::from_le_bytes(*count)))?;
        let permits = Permits {
            hold: Duration::from_millis(u32::from_le_bytes(*hold_millis).into()),
            names: names.iter().copied().map(u64::from_le_bytes).collect(),
        };
        let has = |bit: u8| flags & bit != 0;
        Some(Self {
            instance: u64::from_le_bytes(*instance),
            short_id: u32::from_le_bytes(*short_id),
            term: u64::from_le_bytes(*term),
            leads: has(LEADS),
            assigns: has(ASSIGNS),
            candidacy: Candidacy { eligible: has(ELIGIBLE), priority, seeks: has(SEEKS) },
            successor: u32::from_le_bytes(*successor),
            lease_millis: u32::from_le_bytes(*lease_millis),
            permits,
        })
    }
}

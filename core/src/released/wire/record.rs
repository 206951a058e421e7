//! Records.

use std::fmt;
use std::net::SocketAddr;
use std::sync::Arc;

use seafoam_proto::wire::{self as now, Candidacy, Evidence, IndexSet, Status};

use crate::proto::renamed::{Convert, renamed};

renamed! {
    #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
    struct Identity = now::Identity { name: Arc<str>, generation: u64, run as instance: u64 }
}

impl Identity {
    pub fn new(name: &str, generation: u64, run: u64) -> Option<Self> {
        now::Identity::new(name, generation, run).convert()
    }

    pub fn handle(&self) -> u32 {
        crate::proto::hash::handle(self)
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    struct Witness = now::Witness { handle as short_id: u32, evidence: Evidence }
}

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct WitnessSet {
    set: now::WitnessSet,
    /// The witnesses of `set`, for [`as_slice`](Self::as_slice).
    witnesses: [Witness; Self::CAPACITY],
}

impl WitnessSet {
    pub const CAPACITY: usize = now::WitnessSet::CAPACITY;

    pub const fn new() -> Self {
        let none = Witness { handle: 0, evidence: Evidence::Silent };
        Self { set: now::WitnessSet::new(), witnesses: [none; Self::CAPACITY] }
    }

    pub fn as_slice(&self) -> &[Witness] {
        self.witnesses.get(..self.set.len()).unwrap_or_default()
    }

    pub fn iter(&self) -> impl Iterator<Item = Witness> + '_ {
        self.as_slice().iter().copied()
    }

    pub fn len(&self) -> usize {
        self.set.len()
    }

    pub fn count(&self, evidence: Evidence) -> usize {
        self.set.count(evidence)
    }

    pub fn is_empty(&self) -> bool {
        self.set.is_empty()
    }

    pub fn evidence_of(&self, handle: u32) -> Option<Evidence> {
        self.set.evidence_of(handle)
    }

    pub fn strongest(&self) -> Option<Evidence> {
        self.set.strongest()
    }

    pub fn insert(&mut self, handle: u32, evidence: Evidence) -> bool {
        let changed = self.set.insert(handle, evidence);
        *self = self.set.into();
        changed
    }

    pub fn merge(&mut self, other: &Self) -> bool {
        let changed = self.set.merge(&other.set);
        *self = self.set.into();
        changed
    }
}

impl From<now::WitnessSet> for WitnessSet {
    fn from(set: now::WitnessSet) -> Self {
        let mut old = Self { set, ..Self::new() };
        for (place, witness) in old.witnesses.iter_mut().zip(set.iter()) {
            *place = witness.into();
        }
        old
    }
}

impl From<WitnessSet> for now::WitnessSet {
    fn from(old: WitnessSet) -> Self {
        old.set
    }
}

impl Convert<WitnessSet> for now::WitnessSet {
    fn convert(self) -> WitnessSet {
        self.into()
    }
}

impl Convert<now::WitnessSet> for WitnessSet {
    fn convert(self) -> now::WitnessSet {
        self.into()
    }
}

impl Default for WitnessSet {
    fn default() -> Self {
        Self::new()
    }
}

impl fmt::Debug for WitnessSet {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.as_slice()).finish()
    }
}

impl FromIterator<(u32, Evidence)> for WitnessSet {
    fn from_iter<I: IntoIterator<Item = (u32, Evidence)>>(witnesses: I) -> Self {
        witnesses.into_iter().collect::<now::WitnessSet>().into()
    }
}

renamed! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    struct MemberRecord = now::MemberRecord {
        identity: Identity,
        address: SocketAddr,
        status: Status,
        incarnation: u32,
        datacenter: u8,
        is_lighthouse: bool,
        candidacy: Candidacy,
        tags: Option<Arc<[u8]>>,
        source: u32,
        witnesses: WitnessSet,
    }
}

impl MemberRecord {
    pub fn bare(identity: Identity, address: SocketAddr, status: Status) -> Self {
        now::MemberRecord::bare(identity.into(), address, status).into()
    }
}

renamed! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    struct BroadcastRecord = now::BroadcastRecord {
        origin: Identity,
        address: SocketAddr,
        index: u32,
        receipt: bool,
        bytes: Arc<[u8]>,
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    struct DatacenterRecord = now::DatacenterRecord {
        observer: u8,
        number: u8,
        version: u32,
        witnesses: WitnessSet,
    }
}

renamed! {
    #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
    struct Herald = now::LeaderAnnouncement { scope: u8, term: u64, sequence: u32, leader: u32 }
}

renamed! {
    #[derive(Clone, Debug, PartialEq, Eq)]
    enum Record = now::Record {
        Member = Member(member: MemberRecord),
        Broadcast = Broadcast(broadcast: BroadcastRecord),
        Digest = Digest(digest: [u8; 16]),
        Beacon = Beacon { lighthouse: u32, sequence: u32, age: u32 },
        Herald = LeaderAnnouncement(herald: Herald),
        Receipt = Receipt { origin: u32, index: u32 },
        Have = Have(set: IndexSet),
        Want = Want(set: IndexSet),
        Piece = Piece(bytes: Arc<[u8]>),
        Datacenter = Datacenter(report: DatacenterRecord),
        Ask = Ask { peer: u32 },
        Heard = Heard { peer: u32, millis: u32 },
    } else {
        // Only for a program that converts records itself: `RecordIter` skips these.
        Now::Newcomer(member) => Self::Member(member.into()),
        Now::Repeat { .. } | Now::WorkDetails(_) | Now::Tally(_) | Now::Tombstone(_) | Now::About(_)
            | Now::Watch | Now::Aes => Self::Ask { peer: 0 },
        Now::TimedBeacon { lighthouse, sequence, age, .. } => Self::Beacon { lighthouse, sequence, age },
        Now::TimedAnnouncement { announcement, .. } => Self::Herald(announcement.into()),
    }
}

//! Hashes that all nodes, in all languages, must compute alike.
//!
//! All but one are SipHash-2-4. Each purpose has its own 16-byte ASCII key, so that equal inputs
//! have different hashes. The keys are public: the hashes distribute and identify, but do not
//! authenticate. Below, `lp(x)` is the length of `x` as u32 followed by `x`. Integers are little
//! endian.

use std::hash::Hasher;

use crate::wire::fields::Sink;
use crate::wire::{Identity, StatusClass};
use siphasher::{sip::SipHasher24 as Sip64, sip128::SipHasher24 as Sip128};

const HANDLE_KEY: &[u8; 16] = b"seafoam handle 1";
const CLUSTER_KEY: &[u8; 16] = b"seafoam cluster1";
const DIGEST_KEY: &[u8; 16] = b"seafoam digest 1";
const RING_KEY: &[u8; 16] = b"seafoam ringpos1";
const OWNER_KEY: &[u8; 16] = b"seafoam owners 1";
const BRIDGE_KEY: &[u8; 16] = b"seafoam bridges1";
const ELECTOR_KEY: &[u8; 16] = b"seafoam elector1";
const SUBJECT_KEY: &[u8; 16] = b"seafoam subject1";

/// Appends `lp(bytes)`. All inputs are far shorter than 4 GiB.
fn with_prefixed(mut hasher: Sip64, bytes: &[u8]) -> Sip64 {
    hasher.write(&(bytes.len() as u32).to_le_bytes());
    hasher.write(bytes);
    hasher
}

/// Hashes `start`, followed by `lp` of each text.
fn hash_texts<'a>(key: &[u8; 16], start: &[u8], texts: impl IntoIterator<Item = &'a str>) -> u64 {
    let mut hasher = Sip64::new_with_key(key);
    hasher.write(start);
    texts.into_iter().map(str::as_bytes).fold(hasher, with_prefixed).finish()
}

/// Returns `lp(name) ++ generation u64 ++ instance id u64`, with capacity for what the caller
/// appends.
fn identity_input(identity: &Identity) -> Vec<u8> {
    let mut input = Vec::with_capacity(identity.name.len() + 32);
    input.put_u32(identity.name.len() as u32);
    input.put(identity.name.as_bytes());
    input.put_u64(identity.generation);
    input.put_u64(identity.instance);
    input
}

/// The short id of an instance in messages and witness sets: the low 32 bits of SipHash-2-4 over
/// `lp(name) ++ generation ++ instance id`, key `seafoam handle 1`. The result is 1 instead of 0,
/// because 0 means "the member itself" or "unknown" in packets.
///
/// Short ids can collide. They serve to ignore responses that are meant for an earlier instance and
/// to count witnesses. Where a collision would do harm, compare the [`Identity`].
#[must_use]
pub fn short_id(identity: &Identity) -> u32 {
    let hash = Sip64::new_with_key(HANDLE_KEY).hash(&identity_input(identity));
    (hash as u32).max(1)
}

/// The hash of a subscription's pattern: SipHash-2-4 over its text, key `seafoam subject1`.
pub(crate) fn subject_pattern(pattern: &str) -> u64 {
    Sip64::new_with_key(SUBJECT_KEY).hash(pattern.as_bytes())
}

/// The cluster tag of the packet header: the low 32 bits of SipHash-2-4 over `lp(name)`, key
/// `seafoam cluster1`. It separates clusters on one network, but does not stop attackers.
#[must_use]
pub fn cluster_tag(cluster_name: &str) -> u32 {
    hash_texts(CLUSTER_KEY, &[], [cluster_name]) as u32
}

/// The hash of a candidate's name in ballots: SipHash-2-4 over `lp(name)`, key `seafoam elector1`.
/// A ballot also contains the candidate's generation and instance id, so a collision of two names
/// alone does no harm.
#[must_use]
pub fn elector(name: &str) -> u64 {
    configuration([name])
}

/// The hash of the election settings: SipHash-2-4 over each text with its length, key
/// `seafoam elector1`.
///
/// For an election, the texts are the cluster name, the scope, `leader_lease_millis`, the sorted names of the voters,
/// `change N` after the Nth change of the list, and `job leases` if the voters grant those. Numbers are decimal.
///
/// For the voters of claims, they are `claims N` after N changes, and the sorted names of the voters of all
/// datacenters. There, 1 replaces a result of 0.
#[must_use]
pub fn configuration<'a>(texts: impl IntoIterator<Item = &'a str>) -> u64 {
    hash_texts(ELECTOR_KEY, &[], texts)
}

/// The key of a claim: the first 16 bytes of SHA-256 over its name. Names can come from strangers,
/// as those of web hooks do, so this is the one hash here that resists collisions.
#[must_use]
pub fn claim(name: &str) -> [u8; 16] {
    use sha2::Digest;
    sha2::Sha256::digest(name).first_chunk().copied().unwrap_or_default()
}

/// The checksum at the end of files, which detects damage: SipHash-2-4 with a key of zeros.
#[must_use]
pub fn checksum(bytes: &[u8]) -> u64 {
    Sip64::new().hash(bytes)
}

/// The digest of one member: SipHash-2-4-128 over
/// `lp(name) ++ generation ++ instance id ++ incarnation u32 ++ class u8`, followed by
/// `tags version u32` if that is not 0, key `seafoam digest 1`. The 16 bytes are in the order of
/// the reference implementation. `versions` are the incarnation and the version of the tags.
#[must_use]
pub fn member_digest(identity: &Identity, versions: (u32, u32), class: StatusClass) -> [u8; 16] {
    let mut input = identity_input(identity);
    input.put_u32(versions.0);
    input.push(class as u8);
    if versions.1 != 0 {
        input.put_u32(versions.1);
    }
    Sip128::new_with_key(DIGEST_KEY).hash(&input).as_bytes()
}

/// The digest of a table: the XOR of the digests of its members. To change a member,
/// [`toggle`](Self::toggle) its old digest and its new one, in any order.
///
/// The digest only saves exchanges of equal tables. It proves nothing: an attacker who can choose
/// identities can make two tables with the same digest.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct TableDigest([u8; 16]);

impl TableDigest {
    /// The digest of an empty table: 16 zero bytes.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Adds the digest of a member, or removes it if it was added before.
    pub fn toggle(&mut self, member: [u8; 16]) {
        for (byte, other) in self.0.iter_mut().zip(member) {
            *byte ^= other;
        }
    }

    /// The content of a `Digest` record.
    #[must_use]
    pub fn bytes(self) -> [u8; 16] {
        self.0
    }
}

/// The position of a member on the ring that determines which members probe it: SipHash-2-4 over
/// `lp(name) ++ generation ++ instance id`, key `seafoam ringpos1`. Equal positions are ordered by
/// identity.
#[must_use]
pub fn ring_position(identity: &Identity) -> u64 {
    Sip64::new_with_key(RING_KEY).hash(&identity_input(identity))
}

/// The weight of member `name` for `key` in rendezvous hashing: SipHash-2-4 over
/// `lp(key) ++ lp(name)`, key `seafoam owners 1`. It depends only on the name, so a restarted
/// member keeps its keys.
#[must_use]
pub fn score(key: &[u8], name: &str) -> u64 {
    with_prefixed(with_prefixed(Sip64::new_with_key(OWNER_KEY), key), name.as_bytes()).finish()
}

/// The weight of member `name` as a bridge to datacenter `number`: SipHash-2-4 over
/// `number u8 ++ lp(name)`, key `seafoam bridges1`. The three members with the highest weights are
/// the bridges.
#[must_use]
pub fn bridge(number: u8, name: &str) -> u64 {
    hash_texts(BRIDGE_KEY, &[number], [name])
}

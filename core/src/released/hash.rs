//! The hashes that every node computes alike.

use seafoam_proto::hash as now;
pub use seafoam_proto::hash::{
    TableDigest, bridge, checksum, cluster_tag, configuration, elector, owner, score,
};

use super::wire::{Identity, StatusClass};

pub fn handle(identity: &Identity) -> u32 {
    now::short_id(&identity.clone().into())
}

pub fn member_digest(identity: &Identity, versions: (u32, u32), class: StatusClass) -> [u8; 16] {
    now::member_digest(&identity.clone().into(), versions, class)
}

pub fn ring_position(identity: &Identity) -> u64 {
    now::ring_position(&identity.clone().into())
}

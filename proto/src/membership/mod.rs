//! The first layer: who is in the cluster. The rules of SWIM, which change the table, are in `engine/`.

pub(crate) mod descriptions;
pub(crate) mod key_rotation;
pub(crate) mod links;
pub(crate) mod members;
pub(crate) mod owners;
pub(crate) mod pauses;
pub(crate) mod roles;
pub(crate) mod rtt;
pub(crate) mod seed_evidence;
pub(crate) mod tunnels;
pub(crate) mod turns;

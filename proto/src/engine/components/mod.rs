//! The connection between the engine and its components: the public calls that it passes on, and the
//! effects that it applies. The rules are in the components themselves.

mod arbiter;
mod broadcasts;
mod cancellation;
mod claims;
mod decider;
mod descriptions;
mod election;
pub(super) mod encryption;
mod groups;
mod holds;
mod job_leases;
mod key_rotation;
mod links;
mod machine;
mod maps;
mod quorum;
mod subjects;
mod tasks;
mod unicast;
mod will;
mod work;
mod work_report;

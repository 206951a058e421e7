//! The third layer: who leads, and who may do which work.

pub(crate) mod announcements;
pub(crate) mod arbiter;
pub mod claims;
pub mod election;
pub(crate) mod functions;
pub(crate) mod holds;
pub(crate) mod job_leases;
mod layer;
pub(crate) mod lead;
pub(crate) mod map_record;
pub(crate) mod quorum;
pub(crate) mod register;
mod store_policy;
pub(crate) mod tasks;
pub(crate) mod times;
pub mod will;
pub(crate) mod work;
pub(crate) mod work_report;
mod write_watch;

pub(crate) use layer::Coordination;

/// Returns the short id of the node that has made a call. It is the lower half of the call's number.
const fn node_of(caller: u64) -> u32 {
    caller as u32
}

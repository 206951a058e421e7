//! The calls of drivers and applications. Each passes its arguments to the layers that it concerns.

mod arbiter;
pub(crate) mod bench;
mod broadcasts;
mod cancellation;
mod claims;
mod descriptions;
mod driver;
mod election;
mod encryption;
pub(crate) mod failures;
pub(crate) mod functions;
mod groups;
mod holds;
mod machine;
mod maps;
pub(crate) mod members;
pub(crate) mod outputs;
mod owners;
mod quorum;
mod requests;
mod sending;
mod subjects;
mod tasks;
mod unicast;
mod will;
mod work;
mod work_report;

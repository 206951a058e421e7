//! The commands for an incident: what is wrong, with which members, and why.

mod forget;
mod health;
mod lookup;
mod members;
mod overview;

mod watch;
mod why;

pub use forget::Forget;
pub use health::Status;
pub use lookup::{matching, near};
pub use members::Members;
pub use watch::Watch;
pub use why::{KEY_FIX, Why};

//! Local connections that show one process when another one has ended, for last wills.
//!
//! Only Linux has them. Elsewhere [`place`] returns `None`, and no value of these types exists.

#[cfg_attr(target_os = "linux", path = "linux.rs")]
#[cfg_attr(not(target_os = "linux"), path = "unsupported.rs")]
mod system;

pub use system::{Children, Listener, Receiver, Sender, place};

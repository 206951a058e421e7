//! Invalidation of caches of which each process has its own copy.
//!
//! A process sends each invalidation to the members that it knows, and replays its history to those that it
//! meets later. A receiver clears its caches whenever it may have missed one. `exchange.rs` has these rules,
//! and `link.rs` the interface for all languages.

mod channel;
mod exchange;
mod format;
mod history;
mod inbox;
mod invalidator;
mod link;

pub use inbox::Invalidation;
pub use invalidator::Invalidator;
pub use link::CacheLink;

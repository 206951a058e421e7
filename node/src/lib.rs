//! The native addon of the Node package. Each function converts its arguments, calls the library
//! and returns plain data.
//!
//! Nothing here is public API: `lib/*.js` wraps it. The engine's threads never run JavaScript. They
//! mark a result or a subscription as ready and wake the event loop ([`wake`]), and JavaScript then
//! fetches it. Events and nodes are passed in packed batches ([`pack`]).

// `cargo test --workspace --lib` cannot link this crate without its interpreter.
#![cfg(not(test))]
// The addon's functions are seen by `lib/*.js` alone; napi's macros make items without docs.
#![allow(missing_docs)]
// Node copies every argument into Rust; there is nothing to borrow from.
#![allow(clippy::needless_pass_by_value)]
#![allow(unsafe_code)] // napi's macros write it

mod caches;
mod cluster;
mod error;
mod event;
mod group;
mod job;
mod keyring;
mod known_nodes;
mod log;
mod map;
mod map_link;
mod pack;
mod parse;
mod pending;
mod process;
mod rooms;
mod runner;
mod snapshot;
mod task_records;
mod wake;

#[cfg(feature = "bench")]
mod bench;

// Links the command, which exports its own entry point.
#[cfg(feature = "command")]
use seafoam_cli as _;

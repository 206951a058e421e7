//! Fuzz targets for the decoders and the engine. Each target accepts any bytes and panics if a rule
//! is violated. See `docs/internals/testing.md`.
//!
//! A new step of the target `engine` is an arm of `step` in `script.rs`, a new message or record an
//! arm in `packets.rs`, and a new invariant belongs into `watch.rs`. Add arms at the end, because
//! the bytes of the corpus select them by number. A new target is a function with a row in
//! [`TARGETS`], a program in `src/bin`, and at least five inputs in the corpus.
//!
//! The fuzzers build with stable Rust. They need no address sanitizer, because the fuzzed code has
//! no `unsafe`.

// Each check handles only the kinds of output that it knows.
#![allow(clippy::wildcard_enum_match_arm)]

mod calls;
mod groups;
mod packets;
mod script;
mod source;
mod subjects;
mod tags;
mod watch;
mod wire;
mod words;
mod world;

pub mod mutate;

pub use groups::{Reached, groups, play_groups};
pub use script::engine;
pub use tags::tags;
pub use wire::{datagram, stream};

/// A fuzz target. It accepts any bytes and panics if a rule is violated.
pub type Target = fn(&[u8]);

/// All targets with the names of their corpora.
pub const TARGETS: &[(&str, Target)] = &[
    ("datagram", datagram),
    ("stream", stream),
    ("tags", tags),
    ("engine", engine),
    ("groups", groups),
];

/// Name of the cluster in all targets.
const CLUSTER: &str = "seafoam";

fn tag() -> u32 {
    seafoam_proto::hash::cluster_tag(CLUSTER)
}

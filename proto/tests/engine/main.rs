//! The engine without sockets: its rules, packets and configuration. All files are one program,
//! because each program takes time to build.
#![allow(clippy::unwrap_used, clippy::expect_used)] // also in what tests share
#![allow(clippy::wildcard_enum_match_arm)] // a test looks for one kind

mod seal_support;
mod support;
mod wire_support;

mod config;
mod defaults;
mod descriptions;
mod farewell;
mod forget;
mod group_acks;
mod group_batches;
mod group_copies;
mod group_slow;
mod group_stalls;
mod groups;
mod heartbeats;
mod hostile;
mod instances;
mod joining;
mod keys;
mod links;
mod log_lines;
mod outdated;
mod rules;
mod seal_hostile;
mod seal_vectors;
mod sessions;
mod watches;
mod wire_hostile;
mod wire_roundtrip;
mod wire_vectors;

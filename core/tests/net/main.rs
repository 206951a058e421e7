//! Tests of the library over real sockets, in one program because each program takes long to build.
//! A test that counts the threads of its process or replaces its logger calls `ran_in_own_process`.
#![cfg(feature = "runtime")]
#![allow(clippy::unwrap_used, clippy::expect_used)] // also in what tests share
#![allow(clippy::wildcard_enum_match_arm)] // a test looks for one kind

#[path = "../net_support/mod.rs"]
mod net_support;

mod admin;
mod blocked_disk;
mod by_hand;
mod caches;
mod callbacks;
mod certificates;
mod checks;
mod ciphers;
mod cluster_log;
mod descriptors;
mod discovery;
mod duplicate_name;
mod environment;
mod expired_requests;
mod first_search;
mod group_memory;
mod groups;
mod holds;
mod hostile;
#[cfg(all(target_os = "linux", target_pointer_width = "64"))]
mod hosts;
mod identity;
mod jobs;
mod joining;
mod killed;
mod leader;
mod leadership;
#[cfg(target_os = "linux")]
mod leaks;
mod lifecycle;
mod log;
mod long_messages;
#[cfg(target_os = "linux")]
mod machine;
mod map_links;
mod map_stories;
mod membership;
mod messages;
mod multicast;
mod owner_stories;
mod pairs;
mod request_stories;
mod sealed;
mod seeds;
mod serve;
mod serve_async;
mod starting;
mod state;
mod stores;
mod streams;
mod tasks;
#[cfg(feature = "tracing")]
mod tracing;
mod tunnels;
mod validity;

//! Tests of the library over real sockets, in one program because each program takes long to build.
//! Tests that count threads or read the log of their process have programs of their own beside this
//! folder.
#![cfg(feature = "runtime")]
#![allow(clippy::unwrap_used, clippy::expect_used)] // also in what tests share
#![allow(clippy::wildcard_enum_match_arm)] // a test looks for one kind

#[path = "../net_support/mod.rs"]
mod net_support;

mod blocked_disk;
mod by_hand;
mod callbacks;
mod checks;
mod descriptors;
mod discovery;
mod group_memory;
mod groups;
mod identity;
mod jobs;
mod joining;
mod leader;
mod leadership;
mod lifecycle;
mod long_messages;
#[cfg(target_os = "linux")]
mod machine;
mod membership;
mod messages;
mod sealed;
mod starting;
mod state;
mod validity;

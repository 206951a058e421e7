//! Tests that need system calls, in one program because each program takes long to build.
#![allow(clippy::unwrap_used, clippy::expect_used)] // also in what tests share
#![allow(unsafe_code)]

#[cfg(unix)]
#[path = "../../../tests/net_support/mod.rs"]
mod net_support;

#[cfg(unix)]
mod forked_child;
mod functions;
#[cfg(target_os = "linux")]
mod last_will;
#[cfg(target_os = "linux")]
mod refused_threads;

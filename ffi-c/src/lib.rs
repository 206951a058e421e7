//! The C ABI of seafoam.
//!
//! Each function `seafoam_...` has Rust's types, calls the core crate once and converts the result.
//! From its signature and comment, the build script writes the function that C calls, by the rules
//! in `generator/exports.rs`. The module `abi` contains the unsafe code for pointers.
//! `tests/header.rs` generates the header `include/seafoam.h` from these files and from the tables
//! of the core crate, and `flat.h` for the functions that only the bindings call.
//!
//! Every export is `unsafe`, because C cannot express these conditions in types: each pointer
//! must be NULL or point to what the header describes (a handle of that type that was not freed, a
//! string that ends in NUL, an array of the given length, or memory for one result).

// The names are those of the C API, so that one search finds each of them in both languages.
#![allow(non_camel_case_types)]
#![allow(unsafe_code)] // for callers in C
#![allow(clippy::boxed_local)] // a handle that C frees arrives in its box
#![allow(clippy::too_many_arguments)] // C has no structs for options

mod abi;
mod version;

mod error;
mod words;

mod config;

mod cluster;
mod joined;
mod leadership;
mod members;
mod messages;
mod receipt;
mod settings;

mod group;
mod keyring;
mod presence;
mod subjects;

mod node;
mod why;

mod event;
mod events;
mod flat;
mod flat_cache;
mod flat_driver;
mod flat_loan;
mod flat_log;
mod flat_nodes;
mod flat_serve;
mod flat_shared;
mod flat_wait;
mod flat_work;

mod callback;
mod claim;
mod invalidator;
mod job;
mod lock;
mod run;
mod serve;
mod submit;
mod task_records;
mod tenure;

mod map;
mod map_entries;
mod map_infos;

mod call;
mod completions;

mod async_calls {
    include!(concat!(env!("OUT_DIR"), "/async_calls.rs"));
}

mod stats;

mod log;

#[allow(clippy::all, clippy::semicolon_if_nothing_returned)]
#[allow(unused_braces, unused_imports, unused_unsafe)]
mod exports {
    include!(concat!(env!("OUT_DIR"), "/exports.rs"));
    include!(concat!(env!("OUT_DIR"), "/flat_exports.rs"));
}

#[cfg(feature = "bench")]
mod bench;

#[cfg(test)]
mod layout;

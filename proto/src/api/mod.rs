//! Tables and types of the public API: configuration, errors, events, nodes and statistics.
//!
//! Each name, number, default and range is defined once, in a table. All languages use these
//! tables.

pub mod about;
pub(crate) mod arbiter;
#[doc(hidden)]
pub mod calls;
pub mod config;
pub(crate) mod defaults;
#[doc(hidden)]
pub mod endpoint;
#[doc(hidden)]
pub mod environment;
pub mod error;
pub mod event;
#[doc(hidden)]
pub mod field;
pub(crate) mod fill;
pub mod headers;
#[doc(hidden)]
pub mod identity;
pub mod joined;
pub mod keys;
pub mod label;
pub mod level;
pub mod lighthouses;
pub mod map;
#[doc(hidden)]
pub mod mistake;
#[doc(hidden)]
pub mod near_miss;
pub mod node;
pub mod receipt;
#[doc(hidden)]
pub mod rules;
#[doc(hidden)]
pub mod seed;
pub mod stats;
pub mod task;
#[doc(hidden)]
pub mod text;
pub mod validity;
pub mod value;
mod words;
pub mod work;

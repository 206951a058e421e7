//! The engine with the names of version 0.1.0, for programs that were written for it.
//!
//! Everything here passes on to `seafoam-proto`, so these programs get the behaviour of the present
//! engine. Types that have not changed are re-exported. The others convert with `From`, so that a
//! program can change to the new names step by step. The `renamed!` blocks list old and new names.

pub mod election;
pub mod engine;
pub mod hash;
pub mod leadership;
pub mod output;
mod renamed;
pub mod seal;
pub mod wire;

pub use engine::{Engine, LocalNode};
pub use output::{Change, KnockAnswer, Notice, StreamFailure, StreamKind, Transmit};
pub use seafoam_proto::{Goal, Size, Time, time};

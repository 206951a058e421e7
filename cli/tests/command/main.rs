//! Tests of the command that need Rust. The others are in Python and JavaScript; they use the program
//! that cargo builds for these.
#![allow(clippy::expect_used)]

mod groups;
mod play;
mod subjects;

//! The payload of a broadcast or a message: an argument, or standard input.

use std::io::{Read, stdin};

use clap::Args;

use crate::outcome::{Failure, Outcome};
use crate::stdio::Blocking;

/// What to send.
#[derive(Args, Debug)]
pub struct Payload {
    /// Text to send, or `-` for the bytes of standard input
    #[arg(value_name = "TEXT", allow_hyphen_values = true)]
    text: String,
}

impl Payload {
    pub fn read(self) -> Outcome<Vec<u8>> {
        self.read_up_to(seafoam::limits::MESSAGE_BYTES)
    }

    pub fn read_up_to(&self, limit: usize) -> Outcome<Vec<u8>> {
        if self.text != "-" {
            return Ok(self.text.clone().into_bytes());
        }
        let mut bytes = Vec::new();
        let most = limit as u64 + 1; // the node refuses what is too long
        let read = Blocking(stdin()).take(most).read_to_end(&mut bytes);
        read.map_err(|error| Failure::usage(format!("cannot read standard input: {error}")))?;
        Ok(bytes)
    }
}

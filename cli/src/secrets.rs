//! The option that keeps the secrets of this process from a command that it starts.

use std::process::Command;

use clap::Args;

use crate::client::{KEYS_FILE_VARIABLE, KEYS_VARIABLE, TOKEN_VARIABLE};

/// Option of `seafoam lead` and `seafoam once`.
#[derive(Args, Clone, Copy, Debug)]
pub struct Secrets {
    /// Remove SEAFOAM_KEYS, SEAFOAM_KEYS_FILE, SEAFOAM_ADMIN_TOKEN_FILE and SEAFOAM_ARBITER from the
    /// environment of the command. It runs as the same user, so it can still read what this process can
    #[arg(long)]
    hide_keys: bool,
}

impl Secrets {
    /// Changes the environment of a command that is about to start.
    pub fn apply(self, command: &mut Command) -> &mut Command {
        if self.hide_keys {
            for name in [KEYS_VARIABLE, KEYS_FILE_VARIABLE, TOKEN_VARIABLE, "SEAFOAM_ARBITER"] {
                command.env_remove(name);
            }
        }
        command
    }
}

//! The options that keep the secrets of this process from a command that it starts.

use std::process::Command;

use clap::Args;
use seafoam::Config;

use crate::client::{KEYS_FILE_VARIABLE, KEYS_VARIABLE, TOKEN_VARIABLE, variable};

const ARBITER_VARIABLE: &str = "SEAFOAM_ARBITER";
const VARIABLES: [&str; 5] = [
    KEYS_VARIABLE,
    KEYS_FILE_VARIABLE,
    TOKEN_VARIABLE,
    ARBITER_VARIABLE,
    "SEAFOAM_ARBITER_PASSWORD_FILE",
];

/// Options of `seafoam lead` and `seafoam once`.
#[derive(Args, Clone, Copy, Debug)]
pub struct Secrets {
    /// Remove SEAFOAM_KEYS, SEAFOAM_KEYS_FILE, SEAFOAM_ADMIN_TOKEN_FILE, SEAFOAM_ARBITER and
    /// SEAFOAM_ARBITER_PASSWORD_FILE from the environment of the command. It runs as the same user, so
    /// it can still read what this process can. The recommended --defaults imply this
    #[arg(long)]
    hide_keys: bool,

    /// Keep those variables even with the recommended --defaults, for a command that uses seafoam itself
    #[arg(long, conflicts_with = "hide_keys")]
    pass_keys: bool,

    #[arg(skip)]
    hides_by_default: bool,
}

impl Secrets {
    /// Adopts the `defaults` of a configuration.
    pub fn follow_defaults(&mut self, config: &Config) {
        self.hides_by_default = config.policy().hide_secrets && !self.hide_keys && !self.pass_keys;
    }

    /// Changes the environment of a command that is about to start.
    pub fn apply(self, command: &mut Command) -> &mut Command {
        if self.hide_keys || self.hides_by_default {
            for name in VARIABLES {
                command.env_remove(name);
            }
        }
        if self.hides_by_default
            && let Some(arbiter) = variable(ARBITER_VARIABLE)
        {
            // A node in the command rejects an empty value. Without these variables, it would lead alone.
            command.env("SEAFOAM_DEFAULTS", "0.3");
            command.env(ARBITER_VARIABLE, if arbiter == "none" { "none" } else { "" });
        }
        command
    }
}

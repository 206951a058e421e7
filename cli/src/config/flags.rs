//! One option for each configuration key, made from the table of keys.

use clap::{Arg, ArgAction, ArgMatches, Args, Command, FromArgMatches};
use seafoam::api::value::Accepts;
use seafoam::{CONFIG_KEYS, Config, ConfigKey};

use crate::outcome::{Failure, Outcome};

/// The configuration keys that were given as options, with their texts.
#[derive(Debug, Default)]
pub struct Flags(Vec<(&'static ConfigKey, String)>);

impl Flags {
    /// Returns a configuration with these values, each of which is checked.
    pub fn config(&self) -> Outcome<Config> {
        let mut config = Config::new();
        for (key, text) in &self.0 {
            config.set_typed(key.name, text).map_err(|error| {
                // Most messages begin with the name of the key.
                let message = error.message();
                let rest = message.strip_prefix(key.name).map(str::to_owned);
                let rest = rest.unwrap_or_else(|| format!(": {message}"));
                Failure::usage(format!("--{}{rest}", option(key)))
            })?;
        }
        Ok(config)
    }
}

fn option(key: &ConfigKey) -> String {
    key.name.replace('_', "-")
}

const fn is_list(key: &ConfigKey) -> bool {
    matches!(
        key.accepts,
        Accepts::Hosts(_)
            | Accepts::Lighthouses(_)
            | Accepts::Datacenters
            | Accepts::Tags(_)
            | Accepts::Identities(_)
            | Accepts::Keys
    )
}

fn argument(key: &'static ConfigKey) -> Arg {
    let mut about = format!("{} Takes {}", key.doc, key.accepts);
    if !key.default.is_empty() && !key.doc.contains("Default:") {
        about = format!("{about} [default: {}]", key.default);
    }
    if key.secret {
        about.push_str(". Other users can see options: prefer a file or the environment");
    }
    let argument = Arg::new(key.name)
        .long(option(key))
        .value_name("VALUE")
        .help_heading("Settings (docs/reference/configuration.md)")
        .hide_short_help(true)
        .help(format!("{about} [env: {}]", key.environment))
        .action(if is_list(key) { ArgAction::Append } else { ArgAction::Set });
    if key.accepts == Accepts::Bool {
        argument.num_args(0..=1).default_missing_value("true")
    } else {
        argument.allow_hyphen_values(true)
    }
}

impl FromArgMatches for Flags {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let given = CONFIG_KEYS.iter().filter_map(|key| {
            let texts: Vec<&str> =
                matches.get_many::<String>(key.name)?.map(String::as_str).collect();
            Some((key, texts.join(",")))
        });
        Ok(Self(given.collect()))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for Flags {
    fn augment_args(command: Command) -> Command {
        command.args(CONFIG_KEYS.iter().map(argument))
    }

    fn augment_args_for_update(command: Command) -> Command {
        Self::augment_args(command)
    }
}

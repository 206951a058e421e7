//! The configuration of a node that this command runs. An option takes precedence over the
//! environment, the environment over the file, and the file over the default.

mod file;
mod flags;
mod reaction;
mod syntax;

pub use reaction::Reaction;

use std::path::PathBuf;

use clap::Args;
use seafoam::Config;
use seafoam::api::error::Cause;
use seafoam::api::text::shown_path;

use crate::client::{ADDRESS_VARIABLE, Address, Endpoints, variable};
use crate::input;
use crate::outcome::{Failure, Outcome};
use flags::Flags;

/// The configuration key of `SEAFOAM_ADMIN_ADDRESS`.
pub const ENDPOINT_KEY: &str = "admin_address";

/// Where the configuration comes from. It can be read again while the node runs.
#[derive(Args, Debug)]
pub struct Source {
    /// TOML file with the settings of the cluster, such as `listen_port = 9999`. Each setting is also
    /// an option and a variable: --listen-port, SEAFOAM_LISTEN_PORT
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,

    #[command(flatten)]
    flags: Flags,
}

/// What a [`Source`] contains.
pub struct Loaded {
    pub config: Config,
    /// Programs that the file wants to run on events.
    pub reactions: Vec<Reaction>,
    /// The endpoint to use if `admin_address` is in use. It is set if that address comes from the
    /// environment, and so may be that of another node. It is the value of the file, or empty.
    pub spare_endpoint: Option<String>,
}

impl Source {
    /// Reads the file and checks all values, those of the environment included.
    ///
    /// # Errors
    /// `USAGE`. The message names the option, the variable, or the file, line and key.
    pub fn load(&self) -> Outcome<Loaded> {
        let mut config = self.flags.config()?;
        // The file must not excuse a misspelled variable, which was meant to override it.
        config.check_variable_names().map_err(|error| Failure::usage(error.message()))?;
        let has_option = config.given().any(|key| key == ENDPOINT_KEY);
        let (mut reactions, mut file_endpoint) = (Vec::new(), String::new());
        if let Some(path) = &self.config {
            let shown = path.display().to_string();
            let text = input::file(path).map_err(|why| {
                Failure::usage(format!(
                    "cannot read {}: {why}",
                    shown_path(&shown).trim_matches('"')
                ))
            })?;
            let file = file::File::parse(&shown, &text, path)?;
            reactions = file.apply(&mut config)?;
            file_endpoint = file.string(ENDPOINT_KEY).unwrap_or_default().to_owned();
        }
        let env_endpoint = variable(ADDRESS_VARIABLE);
        let is_only_for_clients = env_endpoint.as_deref().is_some_and(is_for_clients);
        // The node cannot listen at the address of the variable, so the file decides.
        if is_only_for_clients && !has_option {
            config.set(ENDPOINT_KEY, &file_endpoint)?;
        }
        if let Err(error) = Config::from_env()
            && !(is_only_for_clients && error.is_caused_by(Cause::Key(ENDPOINT_KEY)))
        {
            return Err(Failure::usage(error.message()));
        }
        let spare_endpoint = (env_endpoint.is_some() && !has_option).then_some(file_endpoint);
        Ok(Loaded { config, reactions, spare_endpoint })
    }
}

/// Returns whether the command can ask a node at this address, but no node here can listen on it.
///
/// `SEAFOAM_ADMIN_ADDRESS` has two meanings: where a node opens its endpoint, and where this command
/// finds a node. A shell that has the variable for the second purpose must still be able to start nodes.
fn is_for_clients(text: &str) -> bool {
    text.parse::<Endpoints>().is_ok_and(|endpoints| {
        Config::new().set(ENDPOINT_KEY, text).is_err()
            || !endpoints.all().iter().all(Address::is_here)
    })
}

#[cfg(test)]
mod tests {
    use clap::{FromArgMatches, Parser};

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        source: Source,
    }

    fn source(words: &[&str]) -> Result<Source, String> {
        let words = std::iter::once(&"seafoam").chain(words);
        Line::try_parse_from(words).map(|line| line.source).map_err(|error| error.to_string())
    }

    fn folder() -> PathBuf {
        let folder = std::env::temp_dir().join(format!("seafoam-cli-{}", std::process::id()));
        std::fs::create_dir_all(&folder).expect("a folder");
        folder
    }

    #[test]
    fn every_key_has_an_option() {
        for key in seafoam::CONFIG_KEYS {
            let option = format!("--{}", key.name.replace('_', "-"));
            let value = if key.default.is_empty() { "" } else { key.default };
            let given = source(&[&format!("{option}={value}")]).expect(&option);
            let names: Vec<_> = given.load().expect(&option).config.given().collect();
            assert_eq!(names, [key.name]);
        }
    }

    #[test]
    fn an_option_takes_precedence_over_the_file() {
        let path = folder().join("precedence.toml");
        std::fs::write(&path, "listen_port = 1\nheartbeat_millis = 700\n").expect("a file");
        let path = path.to_str().expect("a path");
        let config = source(&["--config", path, "--listen-port", "2"]).expect("options");
        let settings =
            config.load().expect("a configuration").config.without_env().resolve().expect("valid");
        assert_eq!((settings.listen_port, settings.heartbeat_millis), (2, 700));
    }

    #[test]
    fn refused_options_are_named() {
        let refused = source(&["--listen-port", "x"]).expect("a text").load().map(drop);
        let text = refused.expect_err("no port").message;
        assert!(
            text.starts_with("--listen-port = \"x\" is refused: it takes a whole number"),
            "{text}"
        );
    }

    #[test]
    fn lists_can_be_repeated_and_flags_need_no_value() {
        let words = [
            "--initial-hosts",
            "a",
            "--initial-hosts=b,c",
            "--insecure",
            "--tags",
            "a=1",
            "--tags=b=2",
        ];
        let loaded = source(&words).expect("options").load().expect("a configuration");
        let settings = loaded.config.without_env().resolve().expect("valid");
        assert_eq!(settings.initial_hosts, ["a", "b", "c"]);
        assert!(settings.insecure);
        assert_eq!(settings.tags.len(), 2);
        assert!(source(&["--name", "a", "--name", "b"]).is_err(), "only lists can be repeated");
    }

    #[test]
    fn help_does_not_panic() {
        let mut command = <Line as clap::CommandFactory>::command();
        command.clone().debug_assert();
        assert!(command.render_long_help().to_string().contains("--leader-lease-millis"));
        let matches = command.get_matches_from(["seafoam"]);
        assert!(Line::from_arg_matches(&matches).is_ok());
    }
}

//! The command line that releases the name of a call, with the settings of that call.

use clap::{ArgMatches, Args, Command, FromArgMatches};
use seafoam::CONFIG_KEYS;
use seafoam::unstable::is_on_machine;

/// Options and variables that select the decider, and are no configuration keys.
const OPTIONS: [&str; 3] = ["config", "admin", "token_file"];
const VARIABLES: [&str; 1] = ["XDG_STATE_HOME"];

/// The options of a call that its release needs too, quoted for a shell. It adds no option of its own.
#[derive(Debug)]
pub struct ReleaseLine(Vec<String>);

impl ReleaseLine {
    /// Returns the end of a sentence that names the command. It has no secret.
    pub fn advice(&self, name: &str) -> String {
        let (mut assignments, mut unshown) = (Vec::new(), Vec::new());
        let variables = CONFIG_KEYS.iter().map(|key| (key.name, key.environment, key.secret));
        for (setting, variable, is_secret) in
            variables.chain(VARIABLES.map(|name| ("", name, false)))
        {
            let Some(value) = std::env::var_os(variable) else { continue };
            // The shells of Windows have no `env`.
            match shown(setting, &value.to_string_lossy(), is_secret).filter(|_| cfg!(unix)) {
                Some(value) => assignments.push(format!("{variable}={value}")),
                None => unshown.push(variable),
            }
        }
        let mut words = Vec::new();
        if !assignments.is_empty() {
            words.push("env".to_owned());
            words.append(&mut assignments);
        }
        words.push(format!("seafoam once {} --release", quoted(name)));
        words.extend_from_slice(&self.0);
        let condition = match &unshown[..] {
            [] => String::new(),
            variables => format!(", with the same {}", variables.join(" and ")),
        };
        format!("run this as the same user{condition}:\n  {}", words.join(" "))
    }
}

fn shown(setting: &str, value: &str, is_secret: bool) -> Option<String> {
    let is_public = setting == "arbiter" && (value == "kubernetes" || is_on_machine(value));
    (!is_secret || is_public).then(|| quoted(value))
}

fn quoted(word: &str) -> String {
    if cfg!(windows) {
        return format!("\"{}\"", word.replace('"', "\"\""));
    }
    // This fails only for a null byte, which no argument or variable can have.
    shlex::try_quote(word).unwrap_or_default().into_owned()
}

impl FromArgMatches for ReleaseLine {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let keys = CONFIG_KEYS.iter().map(|key| (key.name, key.secret));
        let mut options = Vec::new();
        for (id, is_secret) in OPTIONS.map(|id| (id, false)).into_iter().chain(keys) {
            for value in matches.get_raw(id).into_iter().flatten() {
                let value = shown(id, &value.to_string_lossy(), is_secret);
                let value = value.as_deref().unwrap_or("<as in this call>");
                options.push(format!("--{}={value}", id.replace('_', "-")));
            }
        }
        Ok(Self(options))
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

impl Args for ReleaseLine {
    fn augment_args(command: Command) -> Command {
        command
    }

    fn augment_args_for_update(command: Command) -> Command {
        command
    }
}

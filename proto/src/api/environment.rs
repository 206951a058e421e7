//! Environment variables of the configuration keys.

use std::collections::BTreeMap;
use std::ffi::OsString;

use zeroize::{Zeroize, Zeroizing};

use super::config::ConfigKey;
use super::error::{Result, invalid};
use super::text::{bare, trimmed};

/// An environment variable that is set.
pub(super) struct Variable {
    pub(super) name: String,
    pub(super) text: Zeroizing<String>,
}

/// Returns the environment variables of a key: the one in the configuration table, and `SEAFOAM_`
/// followed by the name of the key in capitals. The two differ for keys whose variable has a name
/// without the unit.
pub fn names(key: &ConfigKey) -> [String; 2] {
    [key.environment.to_owned(), format!("SEAFOAM_{}", key.name.to_ascii_uppercase())]
}

/// Names a key and its variable in messages.
pub(super) fn label(key: &ConfigKey, variable: &str) -> String {
    format!("{} (environment variable {variable})", key.name)
}

/// The variables of the process, and those of a runtime that has its own copy of them. Node's
/// `process.env` is such a copy in Bun, Jest and worker threads.
#[doc(hidden)]
#[derive(Clone, Default)]
pub struct Environment {
    /// The variables that have another value in the copy, or `None` if the copy lacks them. A variable
    /// that the copy lacks stays set, because a worker thread with an empty copy would otherwise lose its arbiter.
    differences: BTreeMap<String, Option<Zeroizing<String>>>,
}

/// Prefixes of the variables that a node or its arbiter can read.
const PREFIXES: [&str; 4] = ["SEAFOAM_", "PG", "SSL_CERT_", "KUBERNETES_SERVICE_"];

impl Environment {
    /// Stores how a runtime's copy differs from the variables of the process, for those that
    /// seafoam reads.
    pub(super) fn with_copy(copy: Vec<(String, String)>) -> Self {
        let own_names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
        let mut differences: BTreeMap<_, _> = own_names.map(|name| (name, None)).collect();
        differences.extend(copy.into_iter().map(|(name, text)| (name, Some(Zeroizing::new(text)))));
        differences.retain(|name, text| {
            let without_bom = name.trim_start_matches('\u{feff}');
            PREFIXES.iter().any(|prefix| without_bom.starts_with(prefix))
                && std::env::var(name).ok().map(Zeroizing::new) != *text
        });
        Self { differences }
    }

    /// Returns the variables that differ in the copy, with their values there.
    pub fn differences(&self) -> impl Iterator<Item = (&str, Option<&str>)> {
        self.differences
            .iter()
            .map(|(name, text)| (name.as_str(), text.as_deref().map(String::as_str)))
    }

    /// Returns the value that is in effect.
    pub fn get(&self, name: &str) -> Option<OsString> {
        match self.differences.get(name) {
            Some(Some(text)) => Some(text.as_str().into()),
            _ => std::env::var_os(name),
        }
    }

    /// Returns the name of the key's variable if its value has what a shell takes for a comment.
    pub fn commented(&self, key: &ConfigKey) -> Option<String> {
        let Variable { name, text } = self.read(key).ok()??;
        let is_quoted = bare(&text) != trimmed(&text);
        (!is_quoted && text.split_whitespace().any(|word| word.starts_with('#'))).then_some(name)
    }

    /// Returns the value of a variable. An empty variable counts as not set, because templates such as
    /// `SEAFOAM_NAME=${NAME}` leave one behind.
    fn value_of(&self, name: &str) -> Option<OsString> {
        self.get(name).filter(|value| value.to_str().is_none_or(|text| !bare(text).is_empty()))
    }

    /// Returns whether an environment variable of the key is set.
    pub(super) fn is_set(&self, key: &ConfigKey) -> bool {
        names(key).iter().any(|name| self.value_of(name).is_some())
    }

    /// Returns whether the environment variable of the key exists, even if it is empty.
    pub(super) fn exists(&self, key: &ConfigKey) -> bool {
        self.get(key.environment).is_some()
    }

    /// Reads the environment variable of a key. Returns `None` if none is set.
    ///
    /// # Errors
    /// `invalid_config` if both variables of the key are set to different values, or if the value is
    /// not UTF-8.
    pub(super) fn read(&self, key: &ConfigKey) -> Result<Option<Variable>> {
        let refused = |text: String| Err(invalid(text));
        let [short, long] = names(key);
        let (name, value) = match (self.value_of(&short), self.value_of(&long)) {
            (Some(one), Some(other)) if one != other => {
                return refused(format!(
                    "{}: the environment variables {short} and {long} are both set, to different values: \
                 leave one out",
                    key.name
                ));
            }
            (Some(value), _) => (short, value),
            (None, Some(value)) => (long, value),
            (None, None) => return Ok(None),
        };
        match value.into_string().map(Zeroizing::new) {
            Ok(text) => Ok(Some(Variable { name, text })),
            Err(value) => {
                value.into_encoded_bytes().zeroize(); // it may be a secret
                refused(format!("{} is refused: its value is not UTF-8", label(key, &name)))
            }
        }
    }
}

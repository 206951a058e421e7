//! Environment variables of the configuration keys.

use std::collections::BTreeMap;
use std::ffi::OsString;

use zeroize::{Zeroize, Zeroizing};

use super::config::ConfigKey;
use super::error::{Error, Result, invalid};
use super::near_miss;
use super::text::{bare, shown};

/// The value that replaces a secret in the environment of a command that must not get it. A node
/// treats the variable as not set, and does not start unless it has that secret from elsewhere.
/// The command and the node can be of consecutive releases, so the text must not change.
pub const WITHHELD: &str = "/withheld unless seafoam gets --pass-keys";

/// Returns the error of a node that lacks a setting because of [`WITHHELD`].
pub(super) fn withheld(setting: &str) -> Error {
    invalid(format!(
        "{setting} was withheld from this process by the command `seafoam` that has started it, so \
         this node would form a cluster of its own: give that command --pass-keys"
    ))
}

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

/// Prefixes of the variables that the clients of an arbiter read.
const ARBITER_PREFIXES: [&str; 3] = ["PG", "SSL_CERT_", "KUBERNETES_SERVICE_"];

impl Environment {
    /// Stores how a runtime's copy differs from the variables of the process, for those that
    /// seafoam reads.
    pub(super) fn with_copy(copy: Vec<(String, String)>) -> Self {
        let own_names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
        let mut differences: BTreeMap<_, _> = own_names.map(|name| (name, None)).collect();
        differences.extend(copy.into_iter().map(|(name, text)| (name, Some(Zeroizing::new(text)))));
        differences.retain(|name, text| {
            (near_miss::has_similar_prefix(name)
                || ARBITER_PREFIXES.iter().any(|prefix| name.starts_with(prefix)))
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

    /// Returns the value of a variable. An empty variable counts as not set, because templates such as
    /// `SEAFOAM_NAME=${NAME}` leave one behind.
    fn value_of(&self, name: &str) -> Option<OsString> {
        let is_value = |text: &str| {
            !bare(text).is_empty() && text != WITHHELD && !self.is_of_platform(name, text)
        };
        self.get(name).filter(|value| value.to_str().is_none_or(is_value))
    }

    /// Returns whether Kubernetes or Docker has set a variable for a Service or a link. Its name can be
    /// that of a setting: a link `seafoam` gives `SEAFOAM_NAME=/web/seafoam`, and a Service
    /// `seafoam-multicast` gives `SEAFOAM_MULTICAST_PORT=udp://10.0.0.1:9998`.
    ///
    /// <https://kubernetes.io/docs/concepts/services-networking/service/#environment-variables>,
    /// <https://docs.docker.com/engine/network/links/#environment-variables>
    fn is_of_platform(&self, name: &str, text: &str) -> bool {
        if let Some(alias) = name.strip_suffix("_NAME") {
            let link = text.strip_prefix('/').and_then(|path| path.split_once('/'));
            return link
                .is_some_and(|(_, link)| link.replace('-', "_").eq_ignore_ascii_case(alias));
        }
        // Both add `NAME_9998_UDP`, which a person who has typed such a value has not.
        let (Some((protocol, _)), Some((_, port))) =
            (text.split_once("://"), text.rsplit_once(':'))
        else {
            return false;
        };
        name.ends_with("_PORT")
            && self.get(&format!("{name}_{port}_{}", protocol.to_ascii_uppercase())).is_some()
    }

    pub(super) fn is_withheld(&self, key: &ConfigKey) -> bool {
        self.get(key.environment).is_some_and(|value| value == WITHHELD)
    }

    /// Rejects a variable whose name nearly is that of a setting, unless `is_excused` accepts that
    /// setting with the variable's name and value.
    pub(super) fn check_names(
        &self,
        is_excused: impl Fn(&ConfigKey, &str, &str) -> bool,
    ) -> Result<()> {
        let own_names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
        let all = own_names.chain(self.differences.keys().cloned());
        for name in all.filter(|name| near_miss::has_similar_prefix(name)) {
            let Some(value) = self.value_of(&name) else { continue };
            let value = Zeroizing::new(value.to_string_lossy().into_owned());
            let meant = near_miss::meant(&name, &value);
            if let Some(key) = meant.first()
                && !meant.iter().any(|key| is_excused(key, &name, bare(&value)))
            {
                let (known, accepts) = (key.environment, key.accepts);
                return Err(invalid(format!(
                    "the environment variable {} is not understood, because {}. Write {known} to set \
                     {}, which takes {accepts}. If the variable is not meant for seafoam, rename it",
                    shown(&name),
                    near_miss::difference(&name, known),
                    key.name
                )));
            }
        }
        Ok(())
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

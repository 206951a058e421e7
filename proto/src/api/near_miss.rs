//! Tells a misspelled variable of a setting from the variables of applications, platforms and tools,
//! which can begin with `SEAFOAM_` too, and a misspelled setting from a tag.

use super::config::{CONFIG_KEYS, ConfigKey};
use super::environment::names;
use super::text::{bare, trimmed};

const PREFIX: &str = "SEAFOAM";
/// Minimum number of letters after the prefix for [`is_distinctive`].
const DISTINCTIVE_LETTERS: usize = 10;

/// Settings, and what people write for them after the prefix, without underscores. Words that an
/// application is as likely to use for itself, such as `HOST` or `DIR`, are left out.
const OTHER_NAMES: [(&str, &str); 15] = [
    ("cluster_name", "CLUSTER"),
    ("initial_hosts", "SEED SEEDS SEEDNODES SEEDHOSTS PEERS HOSTS INITIALPEERS"),
    ("listen_ip", "BIND BINDIP BINDADDR BINDADDRESS LISTEN LISTENADDR LISTENADDRESS"),
    ("listen_port", "PORT BINDPORT"),
    ("advertise_address", "ADVERTISE ADVERTISEADDR"),
    ("lighthouses", "VOTERS"),
    ("arbiter", "ARBITERURL ARBITERURI ARBITERDSN"),
    ("arbiter_password_file", "ARBITERPASSWORD"),
    ("keys", "SECRET SECRETKEY ENCRYPTIONKEY CLUSTERKEY CLUSTERKEYS CLUSTERSECRET"),
    ("name", "NODENAME"),
    ("admin_address", "ADMINADDR"),
    ("admin_token_file", "ADMINTOKEN"),
    ("state_dir", "STATEDIRECTORY STATEPATH"),
    ("store_dir", "STOREDIRECTORY STOREPATH"),
    ("multicast_enabled", "MULTICAST"),
];

/// What people write instead of the unit in the name of a duration.
const UNITS: [&str; 8] = ["", "MS", "MILLIS", "S", "SEC", "SECS", "SECONDS", "INTERVAL"];

/// Names that resemble a setting, but are usual for tags that describe a service or its host.
const USUAL_TAGS: [&str; 7] =
    ["CLUSTER", "PORT", "HOSTS", "NODENAME", "NAMES", "METAL", "PROFILES"];

/// Returns whether a name could be meant for seafoam, however it is written.
#[must_use]
pub fn has_similar_prefix(name: &str) -> bool {
    let start: String = letters(name).chars().take(PREFIX.len()).collect();
    strsim::osa_distance(&start, PREFIX) <= 2
}

/// Returns whether a name is long enough that it is unlikely to resemble a setting by chance.
pub(super) fn is_distinctive(name: &str) -> bool {
    letters(name).len() >= PREFIX.len() + DISTINCTIVE_LETTERS
}

/// Returns the settings that a variable was probably meant for. It is empty for a setting's own variable.
pub(super) fn meant(name: &str, value: &str) -> Vec<&'static ConfigKey> {
    // No setting has a digit. Applications number their variables, and platforms add ports.
    if !has_similar_prefix(name)
        || name.contains(|each: char| each.is_ascii_digit())
        || CONFIG_KEYS.iter().flat_map(names).any(|known| known == name)
    {
        return Vec::new();
    }
    let written = letters(name);
    let distances =
        CONFIG_KEYS.iter().filter_map(|key| Some((distance(&written, value, key)?, key)));
    let distances: Vec<_> = distances.collect();
    let least = distances.iter().map(|(edits, _)| *edits).min();
    distances.into_iter().filter(|(edits, _)| Some(*edits) == least).map(|(_, key)| key).collect()
}

/// Returns the setting that a tag was probably meant for, also if it has the exact name.
#[must_use]
pub fn meant_by_tag(name: &str, value: &str) -> Option<&'static str> {
    let written = letters(name);
    let word = written.strip_prefix(PREFIX).unwrap_or(&written);
    if USUAL_TAGS.contains(&written.as_str()) {
        return None;
    }
    // Without a separator, this is never the setting's own variable.
    meant(&format!("{PREFIX}{word}"), value).first().map(|key| key.name)
}

/// Returns the number of edits between a name and the variable of `key`, if they are near. A short
/// name counts only if its value suits the setting: `SEAFOAM_TAG=1.2` is not `SEAFOAM_TAGS`.
fn distance(written: &str, value: &str, key: &ConfigKey) -> Option<usize> {
    let without_unit = key.name.strip_suffix("_millis").or(key.name.strip_suffix("_seconds"));
    // Who guesses a name also guesses the form of its value: a unit, or the separator of a list.
    let suits = || {
        let value = bare(value);
        let first = value.split([' ', ';']).next().unwrap_or_default();
        (without_unit.is_some() && value.starts_with(|each: char| each.is_ascii_digit()))
            || [value, first].into_iter().any(|text| key.canonical_text(text).is_some())
    };
    let near = |known: String| {
        let known = letters(&known);
        let edits = strsim::osa_distance(written, &known);
        let is_near = if is_distinctive(&known) {
            edits <= 2
        } else {
            // Another first letter makes another word: BETA, GAME, CALLBACK.
            let after_first = PREFIX.len() + 1..;
            let is_other_word = written.starts_with(PREFIX)
                && written.get(after_first.clone()) == known.get(after_first);
            edits == 0 || (edits == 1 && !is_other_word && suits())
        };
        is_near.then_some(edits)
    };
    let is_other_name = |word: &str| {
        let unit = without_unit.and_then(|name| word.strip_prefix(letters(name).as_str()));
        let mut others = OTHER_NAMES.iter().filter(|(name, _)| *name == key.name);
        unit.is_some_and(|unit| UNITS.contains(&unit))
            || others.any(|(_, others)| others.split(' ').any(|other| other == word))
    };
    let edits = names(key).into_iter().filter_map(near).min();
    edits.or_else(|| {
        let is_named = written.strip_prefix(PREFIX).is_some_and(is_other_name);
        (is_named && (is_distinctive(written) || suits())).then_some(1)
    })
}

/// Returns a name in capitals, without separators and without what an environment file can put before
/// it: a byte-order mark, indentation, or a shell's keyword. A leading `_` or `#` stays, because it
/// disables a variable on purpose.
fn letters(name: &str) -> String {
    let name = trimmed(name);
    if name.starts_with(['_', '#']) {
        return String::new();
    }
    let last_word = name.split_whitespace().next_back().unwrap_or_default();
    let letters = last_word.chars().filter(|each| each.is_alphanumeric()).take(80);
    letters.map(|each| each.to_ascii_uppercase()).collect()
}

/// Describes how a name differs from the variable `known`.
pub(super) fn difference(name: &str, known: &str) -> &'static str {
    if name.starts_with('\u{feff}') {
        "its name begins with a byte-order mark: save the file that sets it as UTF-8 without that mark"
    } else if trimmed(name).contains(char::is_whitespace) {
        "its name begins with a word such as `export`, which only a shell removes"
    } else if trimmed(name) != name {
        "its name has white space around it"
    } else if name.eq_ignore_ascii_case(known) {
        "its name is not in capitals"
    } else {
        "no setting has this name"
    }
}

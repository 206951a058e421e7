//! Applies a configuration that was read again to the running member.

use std::collections::BTreeMap;

use seafoam::api::lighthouses::LighthouseEntry;
use seafoam::{CONFIG_KEYS, Cluster, ConfigKey, ErrorCode, LogLevel, Settings, log};

/// The configuration that took effect last.
pub struct Applied {
    values: BTreeMap<&'static str, String>,
    tags: BTreeMap<String, String>,
    at_start: Settings,
}

impl Applied {
    pub fn new(settings: &Settings) -> Self {
        let values = CONFIG_KEYS.iter().map(|key| (key.name, value(settings, key))).collect();
        Self { values, tags: settings.tags.clone(), at_start: settings.clone() }
    }

    /// Applies the keys that have changed in the configuration. Values that were changed at run
    /// time stay, unless the configuration has changed too. A value that is rejected or needs a
    /// restart is logged, and the next reload tries it again.
    pub fn update(&mut self, cluster: &Cluster, settings: &Settings) {
        for key in CONFIG_KEYS {
            let text = value(settings, key);
            if self.values.get(key.name) == Some(&text) {
                continue;
            }
            let merged = (key.name == "tags").then(|| self.merge_tags(cluster, settings, key));
            let is_applied = if key.name == "initial_hosts" {
                apply_seeds(cluster, &settings.initial_hosts)
            } else if !key.live && !settings.is_given(key.name) && !self.at_start.is_given(key.name)
            {
                false // only a default that follows from other keys has changed
            } else {
                apply(cluster, key, merged.as_ref().unwrap_or(&text))
            };
            if is_applied {
                self.values.insert(key.name, text);
                if merged.is_some() {
                    self.tags.clone_from(&settings.tags);
                }
            }
        }
        if settings.keys_file.is_some() {
            reload_keys(cluster);
        }
    }

    /// Returns the running tags with the changes of the configuration, as the value of the key.
    fn merge_tags(&self, cluster: &Cluster, settings: &Settings, key: &ConfigKey) -> String {
        let is_changed = |name: &String| self.tags.get(name) != settings.tags.get(name);
        let mut merged = cluster.settings().unwrap_or_else(|_| settings.clone());
        merged.tags.retain(|name, _| !is_changed(name));
        merged.tags.extend(settings.tags.clone().into_iter().filter(|(name, _)| is_changed(name)));
        value(&merged, key)
    }
}

/// Returns the value of a key. The voter list is sorted, because its order has no meaning.
fn value(settings: &Settings, key: &ConfigKey) -> String {
    if key.name == "lighthouses" {
        let entries = settings.lighthouse_entries();
        return entries.iter().map(LighthouseEntry::render).collect::<Vec<_>>().join(",");
    }
    if key.name == "arbiter"
        && let Some(arbiter) = &settings.arbiter
    {
        return arbiter.secret_text().to_owned(); // only compared: it cannot change at run time
    }
    settings.get(key.name).unwrap_or_default()
}

/// Sets one key. Returns whether the value is in force.
fn apply(cluster: &Cluster, key: &ConfigKey, text: &str) -> bool {
    let name = key.name;
    let is_in_force = || cluster.settings().is_ok_and(|running| value(&running, key) == text);
    if is_in_force() {
        return true;
    }
    if !key.live {
        let advice = if name == "keys" { " (keys in a keys_file can be reloaded)" } else { "" };
        log(LogLevel::Warn, &format!("reload: {name} has changed, but needs a restart{advice}"));
        return false;
    }
    match cluster.set(name, text) {
        // The call only proposes a voter list, and the proposal can still fail.
        Ok(()) if name == "lighthouses" && !is_in_force() => {
            log(LogLevel::Info, &format!("reload: proposed {text:?} as {name}"));
            false
        }
        Ok(()) => {
            log(LogLevel::Info, &format!("reload: {name} is now {text:?}"));
            true
        }
        Err(error) => {
            let is_follower = error.code() == ErrorCode::NotLeader;
            let advice = if is_follower { "; `seafoam voters` works on any member" } else { "" };
            log(LogLevel::Warn, &format!("reload: {name} is unchanged: {error}{advice}"));
            false
        }
    }
}

/// Replaces the seeds. Returns whether they are in force.
fn apply_seeds(cluster: &Cluster, seeds: &[String]) -> bool {
    let result = cluster.set_seeds(seeds);
    match &result {
        Ok(()) => {
            log(LogLevel::Info, &format!("reload: initial_hosts is now {:?}", seeds.join(",")));
        }
        Err(error) => log(LogLevel::Warn, &format!("reload: initial_hosts is unchanged: {error}")),
    }
    result.is_ok()
}

fn reload_keys(cluster: &Cluster) {
    match cluster.keyring().reload() {
        Ok(keys) => {
            let ids: Vec<_> = keys.iter().map(|key| &*key.id).collect();
            log(LogLevel::Info, &format!("reload: the keys are {}", ids.join(", ")));
        }
        Err(error) => log(LogLevel::Error, &format!("reload: the keys are unchanged: {error}")),
    }
}

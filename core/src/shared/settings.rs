//! The settings of a running cluster.
//!
//! `Shared::settings` owns them, and the engine gets a copy after each change. Two values have other
//! owners and are empty there: `keys` belongs to the engine's key ring, which other members can
//! rotate, and `advertise_address` to `Shared::address`.

use std::collections::BTreeMap;

use seafoam_proto::Engine;
use seafoam_proto::secure::KeyList;

use super::Shared;
use crate::api::rules::{check_meta, tags_text};
use crate::{Result, Settings};

impl Shared {
    /// Returns the current value of every configuration key.
    pub(crate) fn settings(&self) -> Result<Settings> {
        self.check()?;
        let mut settings = self.settings.read().clone();
        settings.keys = self.engine.lock().ring().list();
        settings.advertise_address = Some(self.advertised().to_string());
        Ok(settings)
    }

    /// Changes one configuration key.
    pub(crate) fn set(&self, key: &str, value: &str) -> Result<()> {
        if key == "lighthouses" {
            // The engine reports the new list when a majority has accepted it.
            return self.with_engine(|engine, now| {
                let mut wanted = draft(&self.settings.read(), engine);
                wanted.set_live(key, value)?;
                engine.change_lighthouses(now, &wanted.lighthouses)
            });
        }
        let log_level = self.change_settings(|settings| {
            settings.set_live(key, value).map(|()| settings.log_level)
        })?;
        if key == "log_level" {
            crate::log::set_log_level(log_level);
        }
        Ok(())
    }

    /// Changes single tags of this node, or removes those without a value. The others stay, even
    /// if another thread changes them at the same time. Returns all tags.
    pub(crate) fn change_tags<'a>(
        &self,
        changes: impl IntoIterator<Item = (&'a str, Option<&'a str>)>,
    ) -> Result<BTreeMap<String, String>> {
        self.change_settings(|settings| {
            let mut tags = settings.tags.clone();
            for (name, value) in changes {
                let pair = (name.to_owned(), value.unwrap_or_default().to_owned());
                tags_text(&BTreeMap::from([pair.clone()]))?; // names the pair if it is refused
                match value {
                    Some(_) => tags.insert(pair.0, pair.1),
                    None => tags.remove(name),
                };
            }
            settings.set_live("tags", &tags_text(&tags)?)?;
            Ok(settings.tags.clone())
        })
    }

    /// Changes the metadata of this node.
    pub(crate) fn set_meta(&self, bytes: &[u8]) -> Result<()> {
        self.change_settings(|settings| {
            check_meta(settings, bytes)?; // before they are copied, because they can have any length
            settings.meta.0 = bytes.into();
            Ok(())
        })
    }

    /// Changes the settings and passes them to the engine. Nothing changes if `change` fails.
    fn change_settings<T>(&self, change: impl FnOnce(&mut Settings) -> Result<T>) -> Result<T> {
        self.with_engine(|engine, now| {
            let mut settings = self.settings.write();
            let mut changed = draft(&settings, engine);
            let outcome = change(&mut changed)?;
            check_meta(&changed, &changed.meta.0)?;
            // `draft` added the keys only for the checks. The engine's key ring owns them.
            changed.keys = KeyList::default();
            engine.apply_settings(now, &changed);
            engine.set_meta(now, &changed.meta.0);
            *settings = changed;
            Ok(outcome)
        })
    }

    /// Stores a new voter list that the cluster has accepted.
    pub(super) fn store_voters(&self, lighthouses: Vec<String>) {
        let mut settings = self.settings.write();
        settings.lighthouses = lighthouses;
        let entries = settings.lighthouse_entries();
        settings.is_lighthouse = entries.iter().any(|entry| *entry.name == *self.name);
        self.seeds.list_changed.notify_one();
    }
}

/// Returns a copy of the settings that passes the checks of a configuration: an encrypted cluster
/// has either `keys` or `keys_file`.
fn draft(settings: &Settings, engine: &Engine) -> Settings {
    let mut draft = settings.clone();
    if draft.keys_file.is_none() {
        draft.keys = engine.ring().list();
    }
    draft
}

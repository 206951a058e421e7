//! Plays those stories of `testing/scenarios` that use a map.

use std::collections::BTreeMap;
use std::time::Duration;

use seafoam::{Cluster, Map, MapEntry, MapInfo, MapOptions, MapWatch, Result};
use serde_json::Value;

use crate::net_support::{LONG, address, cluster_name, config, eventually, start};

#[derive(Default)]
struct Play<'a> {
    cluster_name: String,
    clusters: BTreeMap<&'a str, Cluster>,
    maps: BTreeMap<&'a str, Map>,
    watches: BTreeMap<&'a str, MapWatch>,
    versions: BTreeMap<&'a str, u64>,
}

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn texts(value: &Value) -> Vec<&str> {
    value.as_array().into_iter().flatten().map(text).collect()
}

pub(crate) fn count(value: &Value) -> usize {
    usize::try_from(value.as_u64().unwrap_or(0)).unwrap()
}

/// A step has only one of the three fields.
fn payload(step: &Value) -> Vec<u8> {
    let hex = text(&step["hex"]);
    let byte = |at: usize| u8::from_str_radix(&hex[at..at + 2], 16).unwrap();
    let mut bytes = vec![b'x'; count(&step["fill"])];
    bytes.extend(text(&step["text"]).bytes().chain((0..hex.len()).step_by(2).map(byte)));
    bytes
}

fn pair(MapEntry { key, value, .. }: &MapEntry) -> String {
    match value.len() {
        0 => format!("{key} -"),
        1..=1024 => value.iter().fold(format!("{key} "), |line, byte| format!("{line}{byte:02x}")),
        length => format!("{key} {length} bytes"),
    }
}

fn hours(ttl: Option<Duration>) -> u128 {
    ttl.unwrap_or_default().as_millis().div_ceil(3_600_000)
}

fn info_line(info: &MapInfo) -> String {
    let MapInfo { name, entries, bytes, max_bytes, has_copy, resets, .. } = info;
    let (copies, has_problem) = (info.copies.len(), info.problem.is_some());
    format!("{name} {entries} {bytes} {max_bytes} {copies} {has_copy} {resets} {has_problem}")
}

impl<'a> Play<'a> {
    fn start(&mut self, story: &Value, step: &'a Value) {
        let name = text(&step["node"]);
        let seeds: Vec<_> =
            texts(&step["join"]).into_iter().map(|seed| address(&self.clusters[seed])).collect();
        let mut config = config(&self.cluster_name).name(name).initial_hosts(seeds);
        for (key, value) in story["config"].as_object().unwrap() {
            config.set(key, text(value)).unwrap();
        }
        self.clusters.insert(name, start(config));
    }

    fn call_cluster(&mut self, story: &Value, step: &'a Value) -> Result<()> {
        let cluster = || &self.clusters[text(&step["node"])];
        match text(&step["do"]) {
            "start" => self.start(story, step),
            "ready" => cluster().ready(count(&step["members"]), false, LONG).wait()?,
            "leave" => cluster().leave(LONG).wait()?,
            "close" => cluster().abort().wait()?,
            "maps" => eventually(&step.to_string(), || {
                cluster().maps().unwrap().iter().map(info_line).eq(texts(&step["entries"]))
            }),
            "open_map" => {
                let mut options = MapOptions::default().timeout(LONG).evict(step["evict"] == true);
                options.copy = step["copy"].as_bool().unwrap_or(options.copy);
                options.max_bytes = step["max_bytes"].as_u64().unwrap_or(options.max_bytes);
                let map = cluster().map_with(text(&step["map"]), options)?;
                map.ready(LONG).wait()?;
                self.maps.insert(text(&step["as"]), map);
            }
            other => panic!("there is no step {other}"),
        }
        Ok(())
    }

    fn call_map(&mut self, step: &'a Value) -> Result<Vec<String>> {
        let (map, key) = (&self.maps[text(&step["on"])], text(&step["key"]));
        let ttl = step["ttl_millis"].as_u64().map(Duration::from_millis);
        let version_of = |name: &str| self.versions.get(name).copied().unwrap_or(0);
        let if_version = step["if_version"].as_str().map(version_of);
        let least = step["above"].as_str().map_or(0, version_of);
        let mut numbered = |version: u64, line: String| {
            assert!(least < version && version < 1 << 53, "version {version} in {step}");
            self.versions.insert(text(&step["as"]), version);
            line
        };
        let entries: Vec<MapEntry> = match text(&step["do"]) {
            "map_get" => map.get(key).wait()?.into_iter().collect(),
            "map_peek" => map.peek(key)?.into_iter().collect(),
            "map_delete" => map.delete(key, if_version).wait()?.into_iter().collect(),
            "map_entries" => map.entries(key)?,
            "map_scan" => map.scan(key).wait()?,
            action @ ("map_set" | "map_touch") => {
                let written = match action {
                    "map_set" => map.set(key, &payload(step), ttl, if_version).wait()?,
                    _ => map.touch(key, ttl).wait()?,
                };
                return Ok(written
                    .into_iter()
                    .map(|version| numbered(version, "written".into()))
                    .collect());
            }
            "map_add" => {
                let sum = map.add(key, step["amount"].as_i64().unwrap(), ttl).wait()?;
                return Ok(vec![numbered(
                    sum.version,
                    format!("{} {}", sum.value, hours(sum.ttl)),
                )]);
            }
            "map_watch" => {
                let watch = self.watches.entry(text(&step["on"])).or_insert_with(|| map.watch(key));
                return texts(&step["entries"]).iter().map(|_| next_line(watch)).collect();
            }
            other => panic!("there is no step {other}"),
        };
        let line = |entry: &MapEntry| format!("{} {}", pair(entry), hours(entry.ttl));
        Ok(entries.iter().map(|entry| numbered(entry.version, line(entry))).collect())
    }
}

fn next_line(watch: &mut MapWatch) -> Result<String> {
    let event = watch.next_timeout(LONG)?.expect("an event arrives");
    let entry = event.entry.as_ref().map(|entry| format!(" {}", pair(entry)));
    Ok(format!("{}{}", event.kind, entry.unwrap_or_default()))
}

/// Describes the first step that has other lines than expected. Panics at an unexpected error.
fn first_difference(story: &Value) -> Option<String> {
    let mut play = Play { cluster_name: cluster_name(), ..Play::default() };
    for step in story["steps"].as_array().unwrap() {
        let error = if step["on"].is_null() {
            play.call_cluster(story, step).err()
        } else {
            match play.call_map(step) {
                Ok(lines) if lines != texts(&step["entries"]) => {
                    return Some(format!("{step}: {lines:?}"));
                }
                result => result.err(),
            }
        };
        let message = error.as_ref().map(ToString::to_string).unwrap_or_default();
        assert_eq!(
            error.map(|error| error.code().word()),
            step["error"].as_str(),
            "{step}: {message}"
        );
        assert!(texts(&step["says"]).iter().all(|part| message.contains(part)), "{message}");
    }
    None
}

#[test]
fn stories_pass_and_controls_fail() {
    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../testing/scenarios/scenarios.json");
    let list: Value = serde_json::from_str(&std::fs::read_to_string(path).unwrap()).unwrap();
    std::thread::scope(|threads| {
        for part in ["scenarios", "controls"] {
            let mut stories = list[part].as_array().unwrap().clone();
            stories.retain(|story| story["steps"].to_string().contains("open_map"));
            assert!(!stories.is_empty());
            for story in stories {
                threads.spawn(move || {
                    let difference = first_difference(&story);
                    assert_eq!(difference.is_some(), part == "controls", "{difference:?}");
                });
            }
        }
    });
}

//! Plays those stories of `testing/scenarios` that ask for the owners of a key in a group.

use std::collections::BTreeMap;

use seafoam::{Cluster, Group, GroupEvent, GroupOptions, Result};
use serde_json::Value;

use crate::net_support::{LONG, address, cluster_name, config, start};

#[derive(Default)]
struct Play<'a> {
    cluster_name: String,
    groups: BTreeMap<&'a str, Group>,
    clusters: BTreeMap<&'a str, Cluster>,
    /// The lines of each group that were read, and that no step has awaited yet.
    lines: BTreeMap<&'a str, Vec<String>>,
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn texts(value: &Value) -> Vec<&str> {
    value.as_array().into_iter().flatten().map(text).collect()
}

fn lines_of(event: &GroupEvent) -> Vec<String> {
    match event {
        GroupEvent::Work { added, removed, .. } => {
            let added = added.iter().map(|key| format!("work {key} added"));
            added.chain(removed.iter().map(|key| format!("work {key} removed"))).collect()
        }
        GroupEvent::Message { sender, bytes } => {
            let hex: Vec<_> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
            vec![format!("message {} {}", sender.name, hex.concat())]
        }
        _ => Vec::new(),
    }
}

impl<'a> Play<'a> {
    fn step(&mut self, story: &Value, step: &'a Value) -> Result<()> {
        let (node, on, key) = (text(&step["node"]), text(&step["on"]), text(&step["key"]));
        let weight = u8::try_from(step["weight"].as_u64().unwrap_or(1)).unwrap();
        let count = usize::try_from(step["members"].as_u64().unwrap_or(0)).unwrap();
        match text(&step["do"]) {
            "start" => {
                let seeds =
                    texts(&step["join"]).into_iter().map(|seed| address(&self.clusters[seed]));
                let mut config =
                    config(&self.cluster_name).name(node).initial_hosts(seeds.collect::<Vec<_>>());
                if let Some(datacenter) = story["nodes"][node]["datacenter"].as_str() {
                    config = config.datacenter(datacenter.parse::<u8>().unwrap());
                }
                self.clusters.insert(node, start(config));
            }
            "join_group" => {
                let (name, options) = (text(&step["group"]), GroupOptions::default());
                let group = self.clusters[node].group_with_weight(name, options, weight)?;
                self.groups.insert(text(&step["as"]), group);
            }
            "ready" => self.groups[on].ready(count, LONG).wait()?,
            "send" => self.groups[on]
                .send(text(&step["target"]), text(&step["text"]).as_bytes())
                .wait()?,
            "share" => self.groups[on].share(texts(&step["keys"]), None)?,
            "set_weight" => self.groups[on].set_weight(weight)?,
            "owner" => {
                let owner = self.groups[on].owner(key.as_bytes())?;
                assert_eq!(
                    owner.as_ref().map(|owner| &*owner.name),
                    step["target"].as_str(),
                    "{step}"
                );
            }
            "group_owners" => {
                let owners =
                    self.groups[on].owners(key.as_bytes(), count, step["nearest_first"] == true)?;
                let names: Vec<_> = owners.iter().map(|owner| &*owner.name).collect();
                assert_eq!(names, texts(&step["names"]), "{step}");
            }
            "await" => self.await_line(on, text(&step["line"]))?,
            other => panic!("unknown step {other}"),
        }
        Ok(())
    }

    /// Waits for a line, and forgets it together with all earlier ones.
    fn await_line(&mut self, on: &'a str, wanted: &str) -> Result<()> {
        let lines = self.lines.entry(on).or_default();
        loop {
            if let Some(place) = lines.iter().position(|line| line == wanted) {
                lines.drain(..=place);
                return Ok(());
            }
            let event = self.groups[on].events().next_timeout(LONG)?;
            lines.extend(lines_of(&event.unwrap_or_else(|| panic!("no line {wanted:?}"))));
        }
    }
}

#[test]
fn the_stories_about_owners_pass() {
    let list: Value =
        serde_json::from_str(include_str!("../../../testing/scenarios/scenarios.json")).unwrap();
    let mut played = 0;
    for story in list["scenarios"].as_array().unwrap() {
        let steps = story["steps"].as_array().unwrap();
        if steps.iter().any(|step| step["do"] == "group_owners") {
            let mut play = Play { cluster_name: cluster_name(), ..Play::default() };
            for step in steps {
                let code = play.step(story, step).err().map(|error| error.code().to_string());
                assert_eq!(code.as_deref(), step["error"].as_str(), "{step}");
            }
            played += 1;
        }
    }
    assert!(played >= 2);
}

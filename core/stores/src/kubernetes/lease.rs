//! A record as an object of the kind Lease: its name and its JSON.
//!
//! <https://kubernetes.io/docs/reference/kubernetes-api/cluster-resources/lease-v1/>

use std::collections::BTreeMap;
use std::fmt::Write;
use std::io;

use json_event_parser::{JsonEvent, SliceJsonParser, WriterJsonSerializer};

use crate::{Record, RecordWrite};

/// The annotation with the value of the record. No field of a Lease can hold it.
const ANNOTATION: &str = "seafoam-record";
const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
/// The lists in the metadata that an update would erase. The server keeps `managedFields` by itself.
const LISTS: [&str; 2] = ["finalizers", "ownerReferences"];
/// Maximum length of the part of a cluster's name that is used.
const NAME_BYTES: usize = 63;

/// Returns the common prefix of the names of a cluster's Leases. A name that is not a DNS label is
/// reduced to one, and gets a hash so that different clusters keep different prefixes.
pub(super) fn prefix_of(cluster: &str) -> String {
    let is_allowed = |character: &char| matches!(character, 'a'..='z' | '0'..='9' | '-');
    let label: String =
        cluster.to_lowercase().chars().filter(is_allowed).take(NAME_BYTES).collect();
    let label = label.trim_matches('-');
    let mut prefix = format!("seafoam.{}.", if label.is_empty() { "x" } else { label });
    if label != cluster {
        let hash = ring::digest::digest(&ring::digest::SHA256, cluster.as_bytes());
        for byte in hash.as_ref().iter().take(8) {
            let _ = write!(prefix, "{byte:02x}"); // writing to a string cannot fail
        }
        prefix.push('.');
    }
    prefix
}

/// The metadata that others can add to a Lease. An update replaces the whole object, and a patch would need a
/// further permission.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) struct Metadata {
    labels: BTreeMap<String, String>,
    /// Without the record.
    annotations: BTreeMap<String, String>,
    /// The JSON of each of [`LISTS`] that exists.
    lists: BTreeMap<String, String>,
}

/// Returns the body that creates or replaces a Lease.
pub(super) fn encode(name: &str, write: &RecordWrite, metadata: Metadata) -> io::Result<String> {
    let Metadata { mut labels, mut annotations, lists } = metadata;
    labels.entry(MANAGED_BY.to_owned()).or_insert_with(|| "seafoam".to_owned());
    annotations.insert(ANNOTATION.to_owned(), write.value.clone());
    let (name, labels, annotations) = (quoted(name)?, object(&labels)?, object(&annotations)?);
    let lists: Vec<_> = lists.iter().map(|(key, list)| format!(r#""{key}":{list},"#)).collect();
    let lists = lists.concat();
    let holder = quoted(write.holder.as_deref().unwrap_or_default())?;
    // The uid makes an update of a deleted Lease fail. With only resourceVersion, the server recreates it.
    let condition = match write.expected.as_ref().and_then(|version| version.split_once('/')) {
        Some((uid, version)) => {
            format!(r#""uid":{},"resourceVersion":{},"#, quoted(uid)?, quoted(version)?)
        }
        None => String::new(),
    };
    Ok(format!(
        r#"{{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{{"name":{name},{condition}{lists}"labels":{labels},"annotations":{annotations}}},"spec":{{"holderIdentity":{holder}}}}}"#
    ))
}

/// Returns the record and the metadata of a Lease, or `None` if the JSON is not an object of the
/// API.
pub(super) fn decode(json: &[u8]) -> Option<(Record, Metadata)> {
    let Document { mut texts, lists } = parse(json)?;
    let version =
        format!("{}/{}", texts.get("metadata uid")?, texts.get("metadata resourceVersion")?);
    let value = texts.remove(&format!("metadata annotations {ANNOTATION}")).unwrap_or_default();
    let below = |prefix: &str| {
        let entries = texts
            .iter()
            .filter_map(|(path, text)| Some((path.strip_prefix(prefix)?.to_owned(), text.clone())));
        entries.collect()
    };
    let (labels, annotations) = (below("metadata labels "), below("metadata annotations "));
    Some((Record::new(version, value), Metadata { labels, annotations, lists }))
}

/// Returns the message of an object of the kind Status.
pub(super) fn message_of(json: &[u8]) -> Option<String> {
    parse(json)?.texts.remove("message")
}

fn quoted(text: &str) -> io::Result<String> {
    let mut writer = WriterJsonSerializer::new(Vec::new());
    writer.serialize_event(JsonEvent::String(text.into()))?;
    String::from_utf8(writer.finish()?).map_err(io::Error::other)
}

fn object(entries: &BTreeMap<String, String>) -> io::Result<String> {
    let entries =
        entries.iter().map(|(key, text)| Ok(format!("{}:{}", quoted(key)?, quoted(text)?)));
    Ok(format!("{{{}}}", entries.collect::<io::Result<Vec<_>>>()?.join(",")))
}

/// The parts of a response that are used.
struct Document {
    /// The texts by their paths, whose parts are separated by spaces.
    texts: BTreeMap<String, String>,
    lists: BTreeMap<String, String>,
}

/// Consumes the next value, and returns its JSON.
fn take_value(events: &mut SliceJsonParser<'_>) -> Option<String> {
    let (mut writer, mut depth) = (WriterJsonSerializer::new(Vec::new()), 0);
    loop {
        let event = events.next()?.ok()?;
        depth += i32::from(matches!(event, JsonEvent::StartObject | JsonEvent::StartArray));
        depth -= i32::from(matches!(event, JsonEvent::EndObject | JsonEvent::EndArray));
        writer.serialize_event(event).ok()?;
        if depth == 0 {
            return String::from_utf8(writer.finish().ok()?).ok();
        }
    }
}

/// Collects the strings of a JSON document down to the depth of an annotation, and the [`LISTS`].
#[allow(clippy::wildcard_enum_match_arm)] // other values are of no interest
fn parse(json: &[u8]) -> Option<Document> {
    let (mut texts, mut lists) = (BTreeMap::new(), BTreeMap::new());
    let (mut path, mut events) = (Vec::<String>::new(), SliceJsonParser::new(json));
    while let Some(event) = events.next() {
        match event.ok()? {
            JsonEvent::ObjectKey(name)
                if path.len() == 2 && path[0] == "metadata" && LISTS.contains(&&*name) =>
            {
                lists.insert(name.into_owned(), take_value(&mut events)?);
            }
            // The path has the current key of each open container.
            JsonEvent::StartObject | JsonEvent::StartArray => path.push(String::new()),
            JsonEvent::EndObject | JsonEvent::EndArray => {
                path.pop();
            }
            JsonEvent::ObjectKey(name) => *path.last_mut()? = name.into_owned(),
            JsonEvent::String(text) if path.len() <= 3 => {
                texts.insert(path.join(" "), text.into_owned());
            }
            _ => {}
        }
    }
    Some(Document { texts, lists })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_clusters_get_different_valid_names() {
        assert_eq!(prefix_of("shop-1"), "seafoam.shop-1.");
        assert_eq!(prefix_of("Shop_1"), "seafoam.shop1.f26b25d20f5af80c.");
        assert_eq!(prefix_of("../ü"), "seafoam.x.6f8833cf607c6ff8.");
        let long = |last: char| prefix_of(&format!("{}{last}", "a".repeat(254)));
        assert!(long('a') != long('b') && long('a').len() < 100);
    }

    #[test]
    fn only_the_metadata_of_the_object_counts() {
        let json =
            br#"{"metadata":{"uid":"u","resourceVersion":"7","ownerReferences":[{"uid":"o"}],
            "annotations":{"seafoam-record":"a \"b\"","uid":"x"}},"spec":{"uid":"y"}}"#;
        let (record, _) = decode(json).expect("a record");
        assert_eq!((&*record.version, &*record.value), ("u/7", "a \"b\""));
        assert_eq!(decode(&json[..json.len() - 1]), None);
        assert_eq!(decode(br#"{"kind":"Status"}"#), None);
    }
}

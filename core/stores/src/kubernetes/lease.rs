//! A record as an object of the kind Lease: its name and its JSON.
//!
//! <https://kubernetes.io/docs/reference/kubernetes-api/cluster-resources/lease-v1/>

use std::collections::BTreeMap;
use std::fmt::Write;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{Record, RecordWrite};

/// The annotation with the value of the record. No field of a Lease can hold it.
const ANNOTATION: &str = "seafoam-record";
const MANAGED_BY: &str = "app.kubernetes.io/managed-by";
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
/// The server keeps `managedFields` by itself.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize)]
#[serde(default, rename_all = "camelCase")]
pub(super) struct Metadata {
    labels: BTreeMap<String, String>,
    /// Without the record.
    annotations: BTreeMap<String, String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    finalizers: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    owner_references: Option<Value>,
}

/// Returns the body that creates or replaces a Lease.
pub(super) fn encode(name: &str, write: &RecordWrite, mut metadata: Metadata) -> String {
    metadata.labels.entry(MANAGED_BY.to_owned()).or_insert_with(|| "seafoam".to_owned());
    metadata.annotations.insert(ANNOTATION.to_owned(), write.value.clone());
    let mut metadata = json!(metadata);
    metadata["name"] = name.into();
    // The uid makes an update of a deleted Lease fail. With only resourceVersion, the server recreates it.
    if let Some((uid, version)) =
        write.expected.as_ref().and_then(|version| version.split_once('/'))
    {
        metadata["uid"] = uid.into();
        metadata["resourceVersion"] = version.into();
    }
    let lease = json!({
        "apiVersion": "coordination.k8s.io/v1",
        "kind": "Lease",
        "metadata": metadata,
        "spec": {"holderIdentity": write.holder.as_deref().unwrap_or_default()},
    });
    lease.to_string()
}

/// Returns the record and the metadata of a Lease, or `None` if the JSON is not an object of the
/// API.
pub(super) fn decode(json: &[u8]) -> Option<(Record, Metadata)> {
    let lease: Value = serde_json::from_slice(json).ok()?;
    let all = &lease["metadata"];
    let version = format!("{}/{}", all["uid"].as_str()?, all["resourceVersion"].as_str()?);
    let mut metadata = Metadata::deserialize(all).ok()?;
    let value = metadata.annotations.remove(ANNOTATION).unwrap_or_default();
    Some((Record::new(version, value), metadata))
}

/// Returns the message of an object of the kind Status.
pub(super) fn message_of(json: &[u8]) -> Option<String> {
    serde_json::from_slice::<Value>(json).ok()?["message"].as_str().map(str::to_owned)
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

//! The responses of the endpoint, which the command reads with the same types. The names of the fields are
//! those of every other language; a test compares them with the tables in `api/`.
//!
//! The node can be newer or older than the command. So unknown fields are accepted, words are texts instead of
//! enums, and a new field needs `#[serde(default)]`.

#![allow(missing_docs)] // the OpenAPI description and the types of the API describe the fields

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize, Serializer};

/// Writes a whole number without a fraction, so that clients can read -1, for example, as an integer.
fn shortest<S: Serializer>(number: &f64, serializer: S) -> Result<S::Ok, S::Error> {
    if number.fract() == 0.0 {
        serializer.serialize_i64(*number as i64)
    } else {
        serializer.serialize_f64(*number)
    }
}

/// A member. The fields are those of `seafoam::Node`.
#[derive(Clone, PartialEq, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Node {
    pub name: String,
    pub address: String,
    pub ip: Option<String>,
    pub port: u16,
    pub status: String,
    pub rank: String,
    pub is_lighthouse: bool,
    pub datacenter: u8,
    pub generation: u64,
    pub incarnation: u32,
    #[serde(serialize_with = "shortest")]
    pub ping_millis: f64,
    pub age_millis: u64,
    pub timestamp_millis: u64,
    pub emit_counter: u16,
    pub status_source: String,
    pub tags: BTreeMap<String, String>,
    /// In base64.
    pub meta: String,
    /// Only `GET /members` and `GET /members/NAME` have this field. It is null there if the process is not known.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub about: Option<Option<About>>,
}

impl Node {
    pub fn about(&self) -> Option<&About> {
        self.about.as_ref()?.as_ref()
    }

    pub fn is_healthy(&self) -> bool {
        ["alive", "suspected"].contains(&&*self.status)
    }

    /// Returns whether the member has stopped answering.
    pub fn is_silent(&self) -> bool {
        ["dead", "suspected"].contains(&&*self.status)
    }

    /// Returns the address to which packets are sent.
    pub fn socket(&self) -> Option<SocketAddr> {
        Some(SocketAddr::new(self.ip.as_ref()?.parse().ok()?, self.port))
    }
}

/// The process of a member. The fields are those of `seafoam::About`.
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct About {
    pub program: String,
    pub language: String,
    pub version: String,
    pub host: String,
    pub pid: u32,
    pub started_millis: u64,
}

impl About {
    /// Returns the time since the start, which is only as exact as the clocks of both machines.
    pub fn uptime_millis(&self) -> u64 {
        crate::now_millis().saturating_sub(self.started_millis)
    }
}

/// Response to `GET /members`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Members {
    pub local: String,
    pub members: Vec<Node>,
    /// The direction that works, by the member at the other end of a one-way link.
    pub links: BTreeMap<String, String>,
    pub groups: BTreeMap<String, Vec<String>>,
    /// The groups whose events a member's application does not read, by the name of the member.
    pub stuck_groups: BTreeMap<String, Vec<String>>,
    pub problems: Vec<Problem>,
    pub health: Judgement,
    /// Whether members have yet to describe their failing jobs. Until then, the node reports a warning, and its
    /// metrics omit their failures.
    pub is_health_pending: bool,
}

/// The health of the cluster, as a node judges it.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Judgement {
    /// `problem`, `warning` or `ok`.
    pub state: String,
    pub leader: Option<String>,
    pub headlines: Vec<Headline>,
}

/// One finding of a [`Judgement`].
#[derive(Clone, Debug, Deserialize, Serialize)]
pub struct Headline {
    pub state: String,
    pub title: String,
    pub detail: String,
    pub check: String,
}

/// Something that the node has found wrong with the voters or its claims.
#[derive(Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Problem {
    pub check: String,
    /// `problem` or `warning`.
    pub state: String,
    pub title: String,
    pub detail: String,
    /// `None` if the problem resolves by itself.
    pub fix: Option<String>,
    pub blocks_election: bool,
}

impl Members {
    /// Returns the groups from which the application of a member does not read.
    pub fn stuck_groups_of(&self, node: &Node) -> &[String] {
        self.stuck_groups.get(&node.name).map_or(&[], Vec::as_slice)
    }

    /// Returns whether a member is silent, has a one-way link, or does not read from a group.
    pub fn is_troubled(&self, node: &Node) -> bool {
        node.is_silent()
            || self.links.contains_key(&node.name)
            || !self.stuck_groups_of(node).is_empty()
    }

    /// Moves the members in trouble to the front, and those that have left to the end. Suspicions
    /// precede deaths, which can be old.
    pub fn sort_by_urgency(&mut self) {
        let mut members = std::mem::take(&mut self.members);
        members.sort_by_cached_key(|node| match &*node.status {
            "suspected" => 0,
            "dead" => 1,
            _ if self.is_troubled(node) => 2,
            "left" => 5,
            _ if node.rank == "leader" || node.is_lighthouse => 3,
            _ => 4,
        });
        self.members = members;
    }
}

/// Response to `GET /members/NAME`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Member {
    #[serde(flatten)]
    pub node: Node,
    pub why: Option<Why>,
    /// Names of the groups from which its application does not read.
    pub stuck_groups: Vec<String>,
    /// Names both keys if the member encrypts with another key than the node.
    pub key_mismatch: Option<String>,
}

impl Member {
    /// Returns the mismatch of keys that explains the silence of the member, unless its process or
    /// host is known to be down.
    pub fn blocking_key(&self) -> Option<&str> {
        let is_down =
            self.why.as_ref().is_some_and(|why| ["gone", "silent"].contains(&why.verdict()));
        self.key_mismatch.as_deref().filter(|_| !is_down)
    }
}

/// What a node knows about a suspicion. The fields are those of `seafoam::Why`.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Why {
    pub node: Node,
    pub since_millis: u64,
    pub source: String,
    pub witnesses: Vec<String>,
    pub own_ping_failed: bool,
    pub own_health: u32,
    pub accuser: String,
    pub suspected_millis: u64,
    pub heard_millis: u64,
    pub witness_hints: Vec<String>,
    pub witness_millis: Vec<u64>,
    pub own_hint: String,
    pub helpers_failed: Vec<String>,
    pub helpers_silent: Vec<String>,
    pub stuck_groups: Vec<String>,
    /// Only in a simulated cluster: the time to which the ages refer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub at: Option<u64>,
}

impl Why {
    /// Returns the most frequent result of the TCP probes. In a tie, a response outweighs silence.
    pub fn verdict(&self) -> &'static str {
        let hints = || self.witness_hints.iter().chain([&self.own_hint]);
        let votes = |hint: &&str| hints().filter(|each| each == hint).count();
        let found = ["silent", "hung", "gone"].into_iter().filter(|hint| votes(hint) > 0);
        // `max_by_key` returns the last of equal elements.
        found.max_by_key(votes).unwrap_or("none")
    }
}

/// Response to `GET /leader`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Leader {
    pub leader: Option<Node>,
    pub since: Option<u64>,
    pub is_leader: bool,
    pub lease: Option<Lease>,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct Lease {
    pub term: u64,
    pub remaining_millis: u64,
    pub term_quality: String,
}

/// Quorum of the voters.
#[derive(Clone, Debug, Default, Deserialize, Serialize)]
#[serde(default)]
pub struct Quorum {
    pub state: String,
    pub basis: String,
    pub seen: Vec<String>,
    pub needed: u32,
    pub missing: Vec<String>,
}

impl Quorum {
    /// Returns whether an arbiter stands in for the voters.
    pub fn has_arbiter(&self) -> bool {
        self.seen.iter().chain(&self.missing).any(|name| name == "(arbiter)")
    }
}

/// A key of one node.
#[derive(Debug, Deserialize, Serialize)]
pub struct Key {
    pub id: String,
    #[serde(default)]
    pub seals: bool,
}

/// The keys of one member.
#[derive(Debug, Deserialize, Serialize)]
pub struct MemberKeys {
    pub name: String,
    pub answered: bool,
    /// Ids of the keys. The member encrypts with the first one.
    #[serde(default)]
    pub keys: Vec<String>,
}

/// Response to `POST /broadcast`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Receipt {
    pub label: String,
    #[serde(default)]
    pub confirmed: Vec<String>,
    #[serde(default)]
    pub missing: Vec<String>,
}

/// The answer of a member of a group.
#[derive(Debug, Deserialize, Serialize)]
pub struct Reply {
    pub name: String,
    /// In base64.
    #[serde(default)]
    pub bytes: String,
    /// The payload as text, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub headers: BTreeMap<String, String>,
    pub error: Option<RefusalText>,
}

/// Response to `POST /members/NAME/ping`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Pong {
    #[serde(serialize_with = "shortest")]
    pub millis: f64,
}

/// An error of the endpoint.
#[derive(Debug, Deserialize, Serialize)]
pub struct Refusal {
    pub error: RefusalText,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct RefusalText {
    pub code: String,
    pub message: String,
}

/// An entry of the response to `GET /maps`.
#[derive(Debug, Deserialize, Serialize)]
pub struct MapInfo {
    pub name: String,
    pub entries: u64,
    pub bytes: u64,
    pub max_bytes: u64,
    pub copies: Vec<String>,
    pub has_copy: bool,
    pub resets: u64,
    pub problem: Option<String>,
}

/// An entry of the response to `GET /tasks`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Task {
    pub name: String,
    pub last_run: Option<Run>,
    pub last_success_millis: Option<u64>,
    pub last_failure_millis: Option<u64>,
    pub last_missed_millis: Option<u64>,
    pub missed: u32,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct Run {
    pub outcome: String,
    pub scheduled_millis: u64,
    pub started_millis: u64,
    pub duration_millis: Option<u64>,
    pub attempt: u32,
    pub member: String,
    pub host: String,
}

/// Response to `DELETE /tasks`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Removal {
    pub removed: bool,
}

/// An entry of the response to `GET /locks`.
#[derive(Debug, Deserialize, Serialize)]
pub struct HeldLock {
    pub name: String,
    pub id: String,
    pub holder: String,
    pub token: u64,
    pub acquired_millis: Option<u64>,
    pub remaining_millis: u64,
    pub has_lease: bool,
    pub is_revoked: bool,
    pub waiters: u32,
}

/// Response to `DELETE /locks`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Release {
    pub lock: Option<HeldLock>,
}

/// Response to `GET /claims` and `DELETE /claims`.
#[derive(Debug, Deserialize, Serialize)]
pub struct ClaimState {
    pub is_claimed: bool,
    pub is_forever: bool,
    pub remaining_millis: Option<u64>,
}

/// Response to `POST /claims`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Claim {
    pub claimed: bool,
}

/// Response to `POST /voters` and `DELETE /voters/NAME`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Progress {
    pub complete: bool,
    pub message: String,
}

/// One entry of the response to `GET /voters`.
#[derive(Debug, Deserialize, Serialize)]
pub struct Vote {
    pub name: String,
    pub state: String,
    pub can_vote: bool,
    pub reason: String,
}

/// Response to `GET /groups/NAME/presence`.
#[derive(Debug, Deserialize, Serialize)]
pub struct PresenceList {
    pub count: usize,
    pub entries: Vec<PresenceEntry>,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct PresenceEntry {
    pub subject: String,
    pub key: String,
    /// The member that has announced the entry.
    pub name: String,
    /// The value in base64.
    pub bytes: String,
    /// The value, if it is UTF-8.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
}

/// Response to `GET /work`.
#[derive(Debug, Deserialize, Serialize)]
pub struct WorkReport {
    pub leader: Option<String>,
    pub idle_count: u64,
    pub groups: Vec<GroupWork>,
    pub jobs: Vec<JobWork>,
    pub unanswered: Vec<String>,
    pub failing: Vec<Failing>,
    /// Always false, and never read. `seafoam work` of 0.7.0 fails without this field.
    #[serde(skip_deserializing)]
    pub are_errors_hidden: bool,
}

/// The function of a job, or of the leader, that has failed recently.
#[derive(Debug, Deserialize, Serialize)]
pub struct Failing {
    pub job: Option<String>,
    pub state: String,
    pub title: String,
    pub detail: String,
    pub fix: String,
    pub members: Vec<FailingMember>,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct FailingMember {
    pub name: String,
    pub kind: String,
    pub count: u32,
    pub since_millis: u64,
    pub text: String,
    pub is_blocked: bool,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct GroupWork {
    pub name: String,
    pub is_exclusive: bool,
    pub key_count: u64,
    pub idle_count: u64,
    pub duplicate_count: u64,
    pub workers: Vec<Worker>,
    pub keys: Vec<KeyWork>,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct Worker {
    pub name: String,
    pub is_exclusive: bool,
    pub state: String,
    pub listed_count: u64,
    pub held_count: u64,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct KeyWork {
    pub key: String,
    pub holders: Vec<Holder>,
    pub idle: Option<Idle>,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct JobWork {
    pub name: String,
    pub candidates: Vec<String>,
    pub holders: Vec<Holder>,
    pub idle: Option<Idle>,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct Holder {
    pub name: String,
    pub token: Option<u64>,
    pub since_millis: u64,
}

#[derive(Debug, Deserialize, Serialize)]
pub struct Idle {
    pub reason: String,
    pub message: String,
}

/// An event of `GET /events`.
#[derive(Debug, Deserialize, Serialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Event {
    Status {
        node: Node,
        status: String,
        previous: String,
        source: String,
    },
    Broadcast {
        origin: Node,
        index: u32,
        label: String,
        bytes: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        text: Option<String>,
    },
    Message {
        sender: Node,
        bytes: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        text: Option<String>,
    },
    Leader {
        leader: Option<Node>,
        term: u64,
        scope: Option<u8>,
    },
    Validity {
        validity: Quorum,
    },
    Node {
        node: Node,
    },
    Conflict {
        node: Node,
        other_address: String,
    },
    Link {
        node: Node,
        direction: String,
    },
    Merged {
        members: u32,
    },
    Datacenter {
        number: u8,
        lost: bool,
    },
    Lagged {
        missed: u64,
    },
    Closed {
        error: Option<RefusalText>,
    },
    /// A kind that only a newer node has.
    #[serde(other)]
    Unknown,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_exact_and_whole_ones_have_no_fraction() {
        let node = Node { generation: u64::MAX, ping_millis: -1.0, ..Node::default() };
        let text = serde_json::json!(node).to_string();
        assert!(text.contains(r#""generation":18446744073709551615,"#), "{text}");
        assert!(text.contains(r#""ping_millis":-1,"#), "{text}");
        assert_eq!(serde_json::json!(Pong { millis: 0.25 }).to_string(), r#"{"millis":0.25}"#);
    }
}

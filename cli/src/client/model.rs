//! The answers of the endpoint. Unknown fields and words are accepted, because the node can be newer
//! than this command.

use std::collections::BTreeMap;
use std::net::SocketAddr;

use serde::{Deserialize, Serialize};

/// A member. The fields are those of `seafoam::Node`.
#[derive(Clone, PartialEq, Debug, Default, Deserialize)]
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
    pub ping_millis: f64,
    pub age_millis: u64,
    pub status_source: String,
    pub tags: BTreeMap<String, String>,
    pub about: Option<About>,
}

impl Node {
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
#[derive(Clone, PartialEq, Eq, Debug, Default, Deserialize)]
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
        seafoam::now_millis().saturating_sub(self.started_millis)
    }
}

/// Answer to `GET /members`.
#[derive(Debug, Deserialize)]
pub struct Members {
    pub local: String,
    pub members: Vec<Node>,
    /// The direction that works, by the member at the other end of a one-way link.
    pub links: BTreeMap<String, String>,
    stuck_groups: BTreeMap<String, Vec<String>>,
    pub problems: Vec<Problem>,
    pub health: Judgement,
    /// Whether members have yet to describe their failing jobs.
    pub is_health_pending: bool,
}

/// The health of the cluster, as a node judges it.
#[derive(Clone, Debug, Deserialize)]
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
#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub struct Problem {
    pub check: String,
    /// `problem` or `warning`.
    pub state: String,
    pub title: String,
    pub detail: String,
    /// `None` if the problem resolves by itself.
    pub fix: Option<String>,
}

impl Members {
    /// Returns the groups from which the program of a member does not read.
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

/// Answer to `GET /members/NAME`.
#[derive(Debug, Deserialize)]
pub struct Member {
    #[serde(flatten)]
    pub node: Node,
    pub why: Option<Why>,
    /// Names of the groups from which its program does not read.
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
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Why {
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
}

impl Why {
    /// Returns the most frequent result of the TCP probes. In a tie, an answer outweighs silence.
    pub fn verdict(&self) -> &'static str {
        let hints = || self.witness_hints.iter().chain([&self.own_hint]);
        let votes = |hint: &&str| hints().filter(|each| each == hint).count();
        let found = ["silent", "hung", "gone"].into_iter().filter(|hint| votes(hint) > 0);
        // `max_by_key` returns the last of equal elements.
        found.max_by_key(votes).unwrap_or("none")
    }
}

/// Answer to `GET /leader`.
#[derive(Debug, Deserialize)]
pub struct Leader {
    pub leader: Option<Node>,
    pub is_leader: bool,
}

/// Quorum of the lighthouses.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Quorum {
    pub state: String,
    pub seen: Vec<String>,
    pub missing: Vec<String>,
}

/// A key of one node.
#[derive(Debug, Deserialize)]
pub struct Key {
    pub id: String,
    #[serde(default)]
    pub seals: bool,
}

/// The keys of one member.
#[derive(Debug, Deserialize)]
pub struct MemberKeys {
    pub name: String,
    pub answered: bool,
    /// Ids of the keys. The member encrypts with the first one.
    #[serde(default)]
    pub keys: Vec<String>,
}

/// Answer to `POST /broadcast`.
#[derive(Debug, Deserialize)]
pub struct Receipt {
    #[serde(default)]
    pub confirmed: Vec<String>,
    #[serde(default)]
    pub missing: Vec<String>,
}

/// The answer of a member of a group.
#[derive(Debug, Deserialize)]
pub struct Reply {
    pub name: String,
    /// In base64.
    #[serde(default)]
    pub bytes: String,
    /// The payload as text, if it is UTF-8.
    #[serde(default)]
    pub text: Option<String>,
    #[serde(default)]
    pub error: Option<RefusalText>,
}

/// Answer to `POST /members/NAME/ping`.
#[derive(Debug, Deserialize)]
pub struct Pong {
    pub millis: f64,
}

/// An error of the endpoint.
#[derive(Debug, Deserialize)]
pub struct Refusal {
    pub error: RefusalText,
}

#[derive(Debug, Deserialize)]
pub struct RefusalText {
    pub code: String,
    pub message: String,
}

/// An event. Only the fields of its kind are set.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Event {
    pub kind: String,
    pub node: Option<Node>,
    pub status: String,
    pub previous: String,
    pub source: String,
    pub origin: Option<Node>,
    pub sender: Option<Node>,
    pub bytes: String,
    pub text: Option<String>,
    pub leader: Option<Node>,
    pub term: u64,
    pub validity: Option<Quorum>,
    pub other_address: String,
    pub direction: String,
    pub members: u32,
    pub number: u8,
    pub lost: bool,
    pub missed: u64,
}

impl Quorum {
    /// Returns whether an arbiter stands in for the voters.
    pub fn has_arbiter(&self) -> bool {
        self.seen.iter().chain(&self.missing).any(|name| name == "(arbiter)")
    }
}

//! The calls of one seed, in the format that `testing/histories` checks.
//!
//! It does not use `serde_json`, which only the feature `command` brings.

use std::time::Duration;

use seafoam_proto::Time;
use seafoam_proto::unstable::{MapOperation, MapReply};

use crate::random::Random;

/// The first two keys expire.
const KEYS: [&str; 6] = ["a", "b", "c", "d", "e", "f"];
/// Their values are padded, so that snapshots take many packets, and a silent member falls behind the backlog.
const LARGE_KEYS: [&str; 4] = ["w", "x", "y", "z"];

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verb {
    Get,
    Set,
    Delete,
    Add,
}

#[derive(Debug)]
pub(super) struct Call {
    pub(super) begin: Time,
    pub(super) timeout: Duration,
    pub(super) key: &'static str,
    /// Whether it began in an orderly deployment.
    pub(super) must_succeed: bool,
    verb: Verb,
    argument: i64,
    ttl: Option<Duration>,
    if_version: Option<u64>,
}

impl Call {
    /// Draws a call. `version_of` returns the version that the caller expects for a key.
    pub(super) fn draw(begin: Time, random: &mut Random, version_of: impl Fn(&str) -> u64) -> Self {
        let verbs =
            [Verb::Get, Verb::Get, Verb::Set, Verb::Set, Verb::Delete, Verb::Add, Verb::Add];
        let verb = random.one_of(&verbs);
        let keys = if verb != Verb::Add && random.chance(60) { &LARGE_KEYS[..] } else { &KEYS };
        let key = random.one_of(keys);
        let if_version = match verb {
            Verb::Set => random.one_of(&[None, Some(0), Some(version_of(key))]),
            Verb::Delete => random.one_of(&[None, Some(version_of(key))]),
            Verb::Get | Verb::Add => None,
        };
        let ttl = KEYS[..2].contains(&key).then(|| Duration::from_millis(random.between(1, 3000)));
        let argument = random.below(1_000_000) as i64;
        Self {
            begin,
            timeout: Duration::from_secs(10),
            key,
            must_succeed: false,
            verb,
            argument,
            ttl,
            if_version,
        }
    }

    pub(super) fn value(&self, padding: usize) -> Vec<u8> {
        let mut value = self.argument.to_string().into_bytes();
        if self.verb == Verb::Set && LARGE_KEYS.contains(&self.key) {
            value.extend(vec![0; padding]);
        }
        value
    }

    pub(super) const fn operation<'a>(&self, value: &'a [u8]) -> MapOperation<'a> {
        let &Self { argument: amount, ttl, if_version, .. } = self;
        match self.verb {
            Verb::Get => MapOperation::Get,
            Verb::Set => MapOperation::Set { value, ttl, if_version },
            Verb::Delete => MapOperation::Delete { if_version },
            Verb::Add => MapOperation::Add { amount, ttl },
        }
    }

    /// Returns the line of the history. Without a reply, the outcome is unknown.
    pub(super) fn line(&self, node: usize, now: Time, reply: Option<&MapReply>) -> String {
        let (value, version) = match reply {
            Some(MapReply::Entry(Some(entry))) => {
                (number_in(&entry.value).unwrap_or(-1), entry.version)
            }
            Some(MapReply::Version(Some(version))) => (self.argument, *version),
            Some(MapReply::Counter(counter)) => (counter.value, counter.version),
            _ => (0, 0),
        };
        let Time(end) = if reply.is_some() { now } else { self.begin + self.timeout };
        let Self { key, argument, begin: Time(begin), .. } = self;
        let (kind, failed) = (format!("{:?}", self.verb).to_lowercase(), reply.is_none());
        let ttl = self.ttl.unwrap_or_default().as_micros();
        let condition = self.if_version.map_or("null".into(), |version| version.to_string());
        [
            format!(r#"{{"process":"{node}","begin":{begin},"end":{end},"kind":"{kind}","#),
            format!(r#""key":"{key}","argument":{argument},"ttl":{ttl},"if_version":{condition},"#),
            format!(r#""failed":{failed},"value":{value},"version":{version}}}"#),
        ]
        .concat()
    }
}

fn number_in(value: &[u8]) -> Option<i64> {
    std::str::from_utf8(value.split(|byte| *byte == 0).next()?).ok()?.parse().ok()
}

/// Returns the line for a period in which the map has started empty.
pub(super) fn loss(Time(begin): Time, Time(end): Time, forgets_versions: bool) -> String {
    format!(
        r#"{{"kind":"loss","begin":{begin},"end":{end},"forgets_versions":{forgets_versions}}}"#
    )
}

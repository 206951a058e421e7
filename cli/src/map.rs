//! `seafoam map`: reads and changes a shared map. It joins the cluster with its key, because entries are often
//! secrets, and the admin endpoint can admit every local user.

use std::io::{IsTerminal, stdout};
use std::time::Duration;

use base64ct::{Base64, Encoding};
use clap::{Args, Subcommand};
use seafoam::{Map, MapEntry, MapEvent, MapEventKind, MapOptions};
use serde_json::json;

use crate::config::Source;
use crate::guest;
use crate::outcome::{Failure, NO, Outcome, REFUSED};
use crate::query::{Payload, seconds};
use crate::show::{print, print_as_json, printable, printable_payload, while_read, write};

pub const HELP: &str = "\
This command starts a member, so it needs the configuration of the cluster, including its key. The \
file of a running node works. It never creates a map, and never becomes its backup.

It exits with 1 only if there is no entry or the condition is not met, and with 4 if the map is \
not available.";

/// Options of `seafoam map`.
#[derive(Args, Debug)]
pub struct MapCommand {
    /// Name of the map
    map: String,

    #[command(subcommand)]
    call: Call,

    /// Time to wait for the map, up to 60
    #[arg(long, global = true, value_name = "SECONDS", default_value = "10", value_parser = seconds)]
    timeout: Duration,

    /// Print each entry as one line of JSON, with its version and the time until it expires
    #[arg(long, global = true)]
    json: bool,

    #[command(flatten)]
    source: Source,
}

#[derive(Subcommand, Debug)]
enum Call {
    /// Print the value of a key
    Get(Key),
    /// Write an entry, and print its version
    Set {
        #[command(flatten)]
        key: Key,
        #[command(flatten)]
        value: Payload,
        /// Time until the entry expires
        #[arg(long, value_name = "SECONDS", value_parser = seconds)]
        ttl: Option<Duration>,
        /// Write only if the entry has this version; 0 stands for no entry
        #[arg(long, value_name = "VERSION")]
        if_version: Option<u64>,
    },
    /// Remove an entry, and print its value
    Delete {
        #[command(flatten)]
        key: Key,
        /// Remove the entry only if it has this version
        #[arg(long, value_name = "VERSION")]
        if_version: Option<u64>,
    },
    /// Add to a counter, and print the sum
    Add {
        #[command(flatten)]
        key: Key,
        /// The number to add
        #[arg(default_value = "1", allow_negative_numbers = true)]
        amount: i64,
        /// Time until a new counter expires
        #[arg(long, value_name = "SECONDS", value_parser = seconds)]
        ttl: Option<Duration>,
    },
    /// Print the keys and values. This loads the whole map
    List(Prefix),
    /// Print the existing entries, and then each change. This loads the whole map
    Watch(Prefix),
}

#[derive(Args, Debug)]
struct Key {
    /// Key of the entry
    #[arg(id = "entry", value_name = "KEY")]
    text: String,
}

#[derive(Args, Debug)]
struct Prefix {
    /// Only keys that begin with this text
    #[arg(default_value = "", hide_default_value = true)]
    prefix: String,
}

impl MapCommand {
    pub async fn run(self) -> Outcome {
        let Self { map, call, timeout, json, source } = self;
        let value = if let Call::Set { value, .. } = &call {
            value.read_up_to(seafoam::unstable::MAP_VALUE_BYTES)?
        } else {
            Vec::new()
        };
        let options = MapOptions::default()
            .timeout(timeout)
            .copy(matches!(call, Call::List(_) | Call::Watch(_)));
        // A signal is the regular end of a watch, but interrupts every other call.
        let mut has_finished = matches!(call, Call::Watch(_));
        let outcome = guest::run("map", &source, async |cluster| {
            let map = cluster.map_for_observing(&map, options)?;
            map.ready(timeout).await?;
            let outcome = call.perform(map, &value, json).await;
            has_finished = true;
            outcome
        });
        match outcome.await {
            Ok(_) if !has_finished => {
                Err(Failure::new(REFUSED, "interrupted; a write may have happened"))
            }
            // Scripts take 1 for a missing entry or a failed condition, so a timeout must not use
            // it.
            Err(failure) if failure.exit == NO => Err(Failure { exit: REFUSED, ..failure }),
            outcome => outcome,
        }
    }
}

impl Call {
    async fn perform(self, map: Map, value: &[u8], as_json: bool) -> Outcome {
        let printed = match self {
            Self::Get(key) => map.get(&key.text).await?.map(|entry| print_value(&entry, as_json)),
            Self::Delete { key, if_version } => {
                map.delete(&key.text, if_version).await?.map(|entry| print_value(&entry, as_json))
            }
            Self::Set { key, ttl, if_version, .. } => map
                .set(&key.text, value, ttl, if_version)
                .await?
                .map(|version| print(&version.to_string())),
            Self::Add { key, amount, ttl } => {
                Some(print(&map.add(&key.text, amount, ttl).await?.value.to_string()))
            }
            Self::List(Prefix { prefix }) => {
                let entries = map.entries(&prefix)?;
                let exit = if entries.is_empty() { NO } else { 0 };
                return guest::on_thread(move || {
                    entries
                        .iter()
                        .try_for_each(|entry| print_line(None, Some(entry), as_json))
                        .map(|()| exit)
                })
                .await;
            }
            Self::Watch(Prefix { prefix }) => {
                let mut watch = map.watch(&prefix);
                let printing = guest::on_thread(move || {
                    loop {
                        if let Some(MapEvent { kind, entry, .. }) =
                            watch.next_timeout(Duration::MAX)?
                        {
                            print_line(Some(kind), entry.as_ref(), as_json)?;
                        }
                    }
                });
                return while_read(printing).await;
            }
        };
        printed.map_or(Ok(NO), |result| result.map(|()| 0))
    }
}

fn printable_value(value: &[u8]) -> String {
    printable_payload(str::from_utf8(value).ok(), &Base64::encode_string(value))
}

/// Prints the value of an entry. A pipe or file gets the exact bytes.
fn print_value(entry: &MapEntry, as_json: bool) -> Outcome<()> {
    match (as_json, stdout().is_terminal()) {
        (true, _) => print_line(None, Some(entry), true),
        (false, true) => print(&printable_value(&entry.value)),
        (false, false) => write(&entry.value),
    }
}

fn print_line(kind: Option<MapEventKind>, entry: Option<&MapEntry>, as_json: bool) -> Outcome<()> {
    if !as_json {
        let entry = entry
            .into_iter()
            .flat_map(|entry| [printable(&entry.key), printable_value(&entry.value)]);
        let columns: Vec<_> = kind.map(|kind| kind.to_string()).into_iter().chain(entry).collect();
        return print(&columns.join("\t"));
    }
    let entry = entry.map(|MapEntry { key, value, version, ttl, .. }| {
        json!({
            "key": key,
            "bytes": Base64::encode_string(value),
            "text": str::from_utf8(value).ok(),
            "version": version,
            "ttl_millis": ttl.map(|ttl| ttl.as_millis() as u64),
        })
    });
    let line =
        kind.map_or_else(|| json!(entry), |kind| json!({"kind": kind.word(), "entry": entry}));
    print_as_json(&line)
}

//! `seafoam groups` and `seafoam presence`: the groups of the cluster, and the presence entries of one.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use serde_json::json;

use super::Query;
use crate::client::{Client, PresenceEntry, PresenceList, Request, Target, encoded};
use crate::outcome::{Failure, Outcome, yes_or_no};
use crate::show::{
    Table, complain, print, print_as_json, printable, printable_payload, time_of_day, while_read,
};

/// Interval between two lists during `--watch`.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);

pub async fn list_groups(query: &Query) -> Outcome {
    let for_people = |groups: &BTreeMap<String, Vec<String>>| {
        let rows = groups
            .iter()
            .map(|(name, members)| [name.clone(), members.len().to_string(), members.join(", ")]);
        Table::of(&["GROUP", "SIZE", "MEMBERS"], rows).print_or("no member has joined a group")
    };
    yes_or_no(!query.show(Request::get("/groups"), for_people).await?.is_empty())
}

/// Options of `seafoam presence`.
#[derive(Args, Debug)]
pub struct Presence {
    /// Name of a group that the node's application has joined
    group: String,

    /// Subject, which can have the wildcards * and >
    #[arg(default_value = ">")]
    subject: String,

    /// Print a line for each entry, and then for each change. The list is compared twice per second,
    /// so a shorter change can be missed
    #[arg(long)]
    watch: bool,

    /// Maximum number of entries, up to 100000. With --watch, more entries are an error
    #[arg(long, value_name = "NUMBER", default_value = "10000")]
    limit: usize,

    /// Print the node's response, or each change, as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

/// Returns a message if entries are missing because of the limit.
fn overflow(listing: &PresenceList) -> Option<String> {
    let (count, limit) = (listing.count, listing.entries.len());
    (count > limit).then(|| {
        format!("{count} entries match, and --limit is {limit}: raise it, or narrow the subject")
    })
}

fn id(entry: &PresenceEntry) -> [&str; 3] {
    [&entry.subject, &entry.key, &entry.name]
}

fn columns(entry: &PresenceEntry) -> [String; 4] {
    let [subject, key, name] = id(entry).map(printable);
    [subject, key, name, printable_payload(entry.text.as_deref(), &entry.bytes)]
}

impl Presence {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        if !self.watch {
            return self.list(&client).await;
        }
        while_read(self.follow(&client)).await
    }

    fn request(&self) -> Request {
        Request::get(format!("/groups/{}/presence", encoded(&self.group)))
            .query("subject", [&self.subject])
            .query("limit", [self.limit])
    }

    async fn list(&self, client: &Client) -> Outcome {
        let for_people = |listing: &PresenceList| {
            let rows = listing.entries.iter().map(columns);
            let table = Table::of(&["SUBJECT", "KEY", "MEMBER", "VALUE"], rows);
            match listing.count {
                0 => table.print_or(&format!("no presence entry matches {:?}", self.subject)),
                _ => table.print(),
            }
        };
        let listing = client.show(self.request(), self.json, for_people).await?;
        if let Some(text) = overflow(&listing) {
            complain(&text);
        }
        yes_or_no(listing.count > 0)
    }

    async fn follow(&self, client: &Client) -> Outcome {
        let mut known: Vec<PresenceEntry> = Vec::new();
        loop {
            let listing: PresenceList = client.read(self.request()).await?;
            if let Some(text) = overflow(&listing) {
                return Err(Failure::usage(text)); // entries beyond the limit would seem to leave
            }
            let mut before: BTreeMap<_, _> = known.iter().map(|entry| (id(entry), entry)).collect();
            for entry in &listing.entries {
                match before.remove(&id(entry)) {
                    None => self.print_change("joined", entry)?,
                    Some(old) if old.bytes != entry.bytes => self.print_change("changed", entry)?,
                    Some(_) => {}
                }
            }
            before.into_values().try_for_each(|entry| self.print_change("left", entry))?;
            known = listing.entries;
            tokio::time::sleep(WATCH_INTERVAL).await;
        }
    }

    fn print_change(&self, change: &str, entry: &PresenceEntry) -> Outcome<()> {
        if self.json {
            let PresenceEntry { subject, key, name, bytes, text } = entry;
            let line = json!({
                "change": change, "subject": subject, "key": key, "name": name, "bytes": bytes, "text": text,
            });
            return print_as_json(&line);
        }
        let [subject, key, name, value] = columns(entry);
        print(&format!("{}  {change:<7}  {subject}  {key} on {name}: {value}", time_of_day()))
    }
}

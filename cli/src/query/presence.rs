//! `seafoam presence`: lists or watches the presence entries of a group.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use serde::Deserialize;
use serde_json::json;

use crate::client::{Client, Request, Target, encoded};
use crate::outcome::{Failure, NO, Outcome};
use crate::show::{
    Screen, Table, complain, print, print_json, printable, printable_payload, reader_gone,
    time_of_day,
};

/// Interval between two lists during `--watch`.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);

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

#[derive(Deserialize)]
struct Listing {
    count: usize,
    entries: Vec<Entry>,
}

impl Listing {
    /// Returns a message if entries are missing because of the limit.
    fn overflow(&self) -> Option<String> {
        let (count, limit) = (self.count, self.entries.len());
        (count > limit).then(|| {
            format!(
                "{count} entries match, and --limit is {limit}: raise it, or narrow the subject"
            )
        })
    }
}

#[derive(Deserialize)]
struct Entry {
    subject: String,
    key: String,
    /// The member that has announced the entry.
    name: String,
    /// The value in base64.
    bytes: String,
    /// The value, if it is UTF-8.
    text: Option<String>,
}

impl Entry {
    fn id(&self) -> [&str; 3] {
        [&self.subject, &self.key, &self.name]
    }

    fn columns(&self) -> [String; 4] {
        let [subject, key, name] = self.id().map(printable);
        [subject, key, name, printable_payload(self.text.as_deref(), &self.bytes)]
    }
}

impl Presence {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        if !self.watch {
            return self.list(&client).await;
        }
        tokio::select! {
            outcome = self.follow(&client) => outcome,
            () = reader_gone() => Ok(0),
        }
    }

    fn request(&self) -> Request {
        let (group, subject) = (encoded(&self.group), encoded(&self.subject));
        Request::get(format!("/groups/{group}/presence?subject={subject}&limit={}", self.limit))
    }

    async fn list(&self, client: &Client) -> Outcome {
        let response = client.ask(self.request()).await?;
        let listing: Listing = client.parse(&response)?;
        if self.json {
            print_json(&response)?;
        } else if listing.count == 0 {
            complain(&format!("no presence entry matches {:?}", self.subject));
        } else {
            let mut table = Table::new(&["SUBJECT", "KEY", "MEMBER", "VALUE"]);
            for entry in &listing.entries {
                table.row(entry.columns().map(Into::into));
            }
            print(&table.render(Screen::of_stdout()))?;
        }
        if let Some(text) = listing.overflow() {
            complain(&text);
        }
        Ok(if listing.count == 0 { NO } else { 0 })
    }

    async fn follow(&self, client: &Client) -> Outcome {
        let mut known: Vec<Entry> = Vec::new();
        loop {
            let listing: Listing = client.read(self.request()).await?;
            if let Some(text) = listing.overflow() {
                return Err(Failure::usage(text)); // entries beyond the limit would seem to leave
            }
            let mut before: BTreeMap<_, _> = known.iter().map(|it| (it.id(), it)).collect();
            for entry in &listing.entries {
                match before.remove(&entry.id()) {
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

    fn print_change(&self, change: &str, entry: &Entry) -> Outcome<()> {
        if self.json {
            let Entry { subject, key, name, bytes, text } = entry;
            let line = json!({
                "change": change, "subject": subject, "key": key, "name": name, "bytes": bytes, "text": text,
            });
            return print_json(line.to_string().as_bytes());
        }
        let [subject, key, name, value] = entry.columns();
        print(&format!("{}  {change:<7}  {subject}  {key} on {name}: {value}", time_of_day()))
    }
}

//! `seafoam subscribe` and `seafoam announce`, whose subscriptions and presence entries last as long as they run.
//! Each starts a member of its own, so it needs the configuration of the cluster instead of an endpoint.

use std::num::NonZeroU64;

use base64ct::{Base64, Encoding};
use clap::Args;
use seafoam::{Cluster, GroupEvent};
use serde_json::json;

use crate::config::Source;
use crate::guest;
use crate::outcome::Outcome;
use crate::query::Payload;
use crate::show::{
    complain, print, print_as_json, printable, printable_payload, time_of_day, while_read,
};

/// Options of `seafoam subscribe`.
#[derive(Args, Debug)]
pub struct Subscribe {
    /// Name of the group
    group: String,

    /// Subjects, which can have wildcards: * matches one token, and a last > one or more
    #[arg(value_name = "SUBJECT", required = true)]
    subjects: Vec<String>,

    /// Exit after this number of messages
    #[arg(long, value_name = "NUMBER")]
    count: Option<NonZeroU64>,

    /// Print each message and its headers as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    source: Source,
}

impl Subscribe {
    /// Runs until it is done, or until nobody reads its output.
    pub async fn run(self) -> Outcome {
        guest::run("subscribe", &self.source, async |cluster| {
            while_read(self.follow(cluster)).await
        })
        .await
    }

    async fn follow(&self, cluster: &Cluster) -> Outcome {
        let group = cluster.group_for_observing(&self.group)?;
        guest::find_members(&group).await?;
        let calls: Vec<_> = self.subjects.iter().map(|subject| group.subscribe(subject)).collect();
        for call in calls {
            call.await?;
        }
        complain(&format!("subscribed to {}", self.subjects.join(", ")));
        let (as_json, mut left) = (self.json, self.count.map_or(u64::MAX, NonZeroU64::get));
        guest::read(group, move |event| {
            if let GroupEvent::SubjectMessage { sender, subject, bytes } = event {
                print_message(&sender.name, subject, bytes, as_json)?;
                left -= 1;
            } else if let GroupEvent::Lagged { missed, sender } = event {
                let number = if *missed == 0 { "unknown".to_owned() } else { missed.to_string() };
                let of = sender.as_ref().map(|it| format!(" of {}", printable(&it.name)));
                complain(&format!("missed messages{}: {number}", of.unwrap_or_default()));
            }
            Ok(left > 0)
        })
        .await
    }
}

fn print_message(
    sender: &str,
    subject: &str,
    bytes: &seafoam::Payload,
    as_json: bool,
) -> Outcome<()> {
    let (text, base64) = (str::from_utf8(bytes).ok(), Base64::encode_string(bytes));
    if as_json {
        let mut line = json!({"name": sender, "subject": subject, "bytes": base64, "text": text});
        if !bytes.headers().is_empty() {
            line["headers"] = bytes.headers().iter().collect();
        }
        return print_as_json(&line);
    }
    let payload = printable_payload(text, &base64);
    print(&format!("{}  {}  {}: {payload}", time_of_day(), printable(subject), printable(sender)))
}

/// Options of `seafoam announce`.
#[derive(Args, Debug)]
pub struct Announce {
    /// Name of the group
    group: String,

    /// Subject of the entry, such as room.42
    subject: String,

    /// Key of the entry, such as the id of a user
    key: String,

    #[command(flatten)]
    value: Payload,

    #[command(flatten)]
    source: Source,
}

impl Announce {
    pub async fn run(self) -> Outcome {
        let Self { group, subject, key, value, source } = self;
        let value = value.read()?;
        guest::run("announce", &source, async |cluster| {
            let group = cluster.group_for_sending(&group)?;
            guest::find_members(&group).await?;
            group.announce(&subject, &key, &value).await?;
            complain(&format!("announced {key} under {subject}"));
            guest::read(group, |_| Ok(true)).await
        })
        .await
    }
}

//! `seafoam send`, `broadcast`, `publish`, `ask` and `request`: commands that send a payload.

use std::io::{Read, stdin};
use std::time::Duration;

use clap::Args;

use super::seconds;
use crate::agent;
use crate::client::{Client, Receipt, Reply, Request, Target, encoded};
use crate::outcome::{Failure, Outcome, yes_or_no};
use crate::show::{Cell, Style, Table, complain, print, printable, printable_payload};
use crate::stdio::Blocking;

/// What to send: an argument, or standard input.
#[derive(Args, Debug)]
pub struct Payload {
    /// The text, or `-` for the bytes of standard input
    #[arg(value_name = "TEXT", allow_hyphen_values = true)]
    text: String,
}

impl Payload {
    pub fn read(&self) -> Outcome<Vec<u8>> {
        self.read_up_to(seafoam::limits::MESSAGE_BYTES)
    }

    pub fn read_up_to(&self, limit: usize) -> Outcome<Vec<u8>> {
        if self.text != "-" {
            return Ok(self.text.clone().into_bytes());
        }
        let mut bytes = Vec::new();
        let most = limit as u64 + 1; // the node refuses what is too long
        let read = Blocking(stdin()).take(most).read_to_end(&mut bytes);
        read.map_err(|error| Failure::usage(format!("cannot read standard input: {error}")))?;
        Ok(bytes)
    }
}

/// Options of `seafoam send`.
#[derive(Args, Debug)]
pub struct Send {
    /// Name or address of the member
    member: String,

    #[command(flatten)]
    payload: Payload,

    #[command(flatten)]
    target: Target,
}

impl Send {
    /// Returns when the member has acknowledged the message.
    pub async fn run(self) -> Outcome {
        let path = format!("/members/{}/send", encoded(&self.member));
        let time = seafoam::limits::MESSAGE_TIME;
        let request = Request::post(path).body(self.payload.read()?).takes(time);
        self.target.client().await?.ask(request).await?;
        Ok(0)
    }
}

/// Options of `seafoam broadcast`.
#[derive(Args, Debug)]
pub struct Broadcast {
    #[command(flatten)]
    payload: Payload,

    /// Wait up to this time until every member has confirmed it, and name those that have not
    #[arg(long, value_name = "SECONDS", value_parser = seconds)]
    receipt: Option<Duration>,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

/// Prints how many members have confirmed a payload, and which have not.
fn print_receipt(Receipt { confirmed, missing, .. }: &Receipt) -> Outcome<()> {
    let all = confirmed.len() + missing.len();
    let mut text = format!("{} of {all} members have confirmed it", confirmed.len());
    if !missing.is_empty() {
        text = format!("{text}; missing: {}", printable(&missing.join(", ")));
    }
    print(&text)
}

/// Names the member whose endpoint has sent a payload, because a sender does not receive its own. An
/// agent has no application that could miss it.
async fn note_sender(client: &Client) {
    // The payload is sent, so an error here must not fail the command.
    let config = client.config().await.unwrap_or_default();
    if let Some(name) = config.get("name")
        && config.get("program").is_none_or(|program| program != agent::PROGRAM)
    {
        complain(&format!("note: the member {name} has sent it, and does not receive it itself"));
    }
}

impl Broadcast {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let time = self.receipt.unwrap_or_default();
        let request = Request::post("/broadcast")
            .query("receipt", self.receipt.map(|time| time.as_secs_f64()))
            .body(self.payload.read()?);
        let for_people =
            |receipt: &Receipt| self.receipt.map_or(Ok(()), |_| print_receipt(receipt));
        let receipt = client.show(request.takes(time), self.json, for_people).await?;
        note_sender(&client).await;
        yes_or_no(receipt.missing.is_empty())
    }
}

/// The headers of a message in a group.
#[derive(Args, Debug)]
struct Headers {
    /// Add a header; can be repeated
    #[arg(long, value_name = "NAME=VALUE")]
    header: Vec<String>,
}

/// Options of `seafoam publish`.
#[derive(Args, Debug)]
pub struct Publish {
    /// Name of a group that the node's application has joined
    group: String,

    #[command(flatten)]
    payload: Payload,

    /// Send only to the subscribers of this subject, such as room.42
    #[arg(long)]
    subject: Option<String>,

    #[command(flatten)]
    headers: Headers,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Publish {
    /// Returns when all other members have the message, or are gone.
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let request = Request::post(format!("/groups/{}/publish", encoded(&self.group)))
            .query("subject", self.subject)
            .query("header", self.headers.header)
            .body(self.payload.read()?);
        let receipt = client.show(request, self.json, print_receipt).await?;
        note_sender(&client).await;
        yes_or_no(receipt.missing.is_empty())
    }
}

/// Options of `seafoam ask`.
#[derive(Args, Debug)]
pub struct Ask {
    /// Name of a group that the node's application has joined
    group: String,

    #[command(flatten)]
    payload: Payload,

    /// Ask only the subscribers of this subject, such as room.42
    #[arg(long)]
    subject: Option<String>,

    #[command(flatten)]
    headers: Headers,

    /// Time for the members to respond
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    timeout: Duration,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Ask {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let request = Request::post(format!("/groups/{}/ask", encoded(&self.group)))
            .query("subject", self.subject.as_ref())
            .query("header", self.headers.header)
            .timeout(self.timeout)
            .body(self.payload.read()?);
        let for_people = |replies: &Vec<Reply>| {
            Table::of(&["MEMBER", "ANSWER"], replies.iter().map(row)).print_or(match self.subject {
                Some(_) => "the subject has no other subscribers",
                None => "the group has no other members",
            })
        };
        let replies = client.show(request, self.json, for_people).await?;
        note_sender(&client).await;
        let is_complete = replies.iter().all(|reply| reply.error.is_none());
        yes_or_no(is_complete && !replies.is_empty())
    }
}

fn row(reply: &Reply) -> [Cell; 2] {
    let answer = match (&reply.error, &reply.text) {
        (Some(error), _) => Cell(error.message.clone(), Style::Bad),
        (None, Some(text)) => text.trim_end().into(),
        (None, None) => format!("base64: {}", reply.bytes).into(),
    };
    [(&reply.name).into(), answer]
}

/// Options of `seafoam request`.
#[derive(Args, Debug)]
pub struct SubjectRequest {
    /// Name of a group that the node's application has joined
    group: String,

    /// Subject to which another member has subscribed, such as price.tea
    subject: String,

    #[command(flatten)]
    payload: Payload,

    #[command(flatten)]
    headers: Headers,

    /// Time for the subscriber to respond
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    timeout: Duration,

    /// Print the exact response, its headers and the name of its member, as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl SubjectRequest {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let request = Request::post(format!("/groups/{}/request", encoded(&self.group)))
            .query("subject", [self.subject])
            .query("header", self.headers.header)
            .timeout(self.timeout)
            .body(self.payload.read()?);
        let for_people = |Reply { text, bytes, .. }: &Reply| {
            print(&printable_payload(text.as_deref().map(str::trim_end), bytes))
        };
        client.show(request, self.json, for_people).await?;
        Ok(0)
    }
}

//! `seafoam tags`, `ping`, `leader`, `resign` and `leave`: commands about the node itself.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::Args;
use hyper::Method;

use super::seconds;
use crate::client::{self, Pong, Request, Target, encoded};
use crate::outcome::{Failure, Outcome, yes_or_no};
use crate::show::{complain, print, printable};

/// Options of `seafoam tags`.
#[derive(Args, Debug)]
pub struct Tags {
    /// Tags to set: KEY=VALUE
    #[arg(value_name = "KEY=VALUE")]
    set: Vec<String>,

    /// Remove a tag; can be repeated
    #[arg(long, value_name = "KEY")]
    remove: Vec<String>,

    /// Remove all other tags
    #[arg(long, conflicts_with = "remove")]
    replace: bool,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Tags {
    pub async fn run(self) -> Outcome {
        let client = self.target.only_client().await?;
        let for_people = |tags: &BTreeMap<String, String>| {
            tags.iter().try_for_each(|(key, value)| print(&printable(&format!("{key}={value}"))))
        };
        client.print(self.request()?, self.json, for_people).await?;
        Ok(0)
    }

    fn request(&self) -> Outcome<Request> {
        let mut tags = BTreeMap::new();
        for text in &self.set {
            let (key, value) = text.split_once('=').ok_or_else(|| {
                Failure::usage(format!("{text:?} is not a tag: expected KEY=VALUE"))
            })?;
            tags.insert(key, Some(value));
        }
        tags.extend(self.remove.iter().map(|key| (key.as_str(), None)));
        let method = match (tags.is_empty(), self.replace) {
            (_, true) => Method::PUT,
            (true, false) => return Ok(Request::get("/tags")),
            (false, false) => Method::PATCH,
        };
        let body = serde_json::to_vec(&tags).map_err(|error| Failure::usage(error.to_string()))?;
        Ok(Request::new(method, "/tags").body(body))
    }
}

/// Time between two pings.
const PING_INTERVAL: Duration = Duration::from_secs(1);

/// Options of `seafoam ping`.
#[derive(Args, Debug)]
pub struct Ping {
    /// Name or address of the member
    member: String,

    /// Number of pings, one per second
    #[arg(long, value_name = "NUMBER", default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..))]
    count: u32,

    /// Print each response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Ping {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        for index in 0..self.count {
            if index > 0 {
                tokio::time::sleep(PING_INTERVAL).await;
            }
            let request = Request::post(format!("/members/{}/ping", encoded(&self.member)));
            let for_people = |Pong { millis }: &Pong| {
                print(&format!("{} answered in {millis:.2} ms", printable(&self.member)))
            };
            client.show(request, self.json, for_people).await?;
        }
        Ok(0)
    }
}

/// Options of `seafoam leader`.
#[derive(Args, Debug)]
pub struct Leader {
    /// Print nothing, and succeed only if the node itself leads now
    #[arg(long, conflicts_with = "json")]
    is_me: bool,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Leader {
    pub async fn run(self) -> Outcome {
        if self.is_me {
            let response: client::Leader = self.target.only_client().await?.get("/leader").await?;
            return yes_or_no(response.is_leader);
        }
        let for_people = |response: &client::Leader| match &response.leader {
            Some(node) => print(&printable(&node.name)),
            None => {
                complain("nobody leads");
                Ok(())
            }
        };
        let client = self.target.client().await?;
        yes_or_no(
            client.show(Request::get("/leader"), self.json, for_people).await?.leader.is_some(),
        )
    }
}

/// Longest time that the node takes by default: for the leader's work to stop, and then a lease or the
/// transfer to a successor.
const RESIGN_TIME: Duration = Duration::from_secs(30);

/// Options of `seafoam resign`.
#[derive(Args, Debug)]
pub struct Resign {
    /// Hand the lead over to this member
    #[arg(long, value_name = "MEMBER")]
    to: Option<String>,

    #[command(flatten)]
    target: Target,
}

impl Resign {
    pub async fn run(self) -> Outcome {
        let path = if self.to.is_some() { "/leader/transfer" } else { "/leader/resign" };
        let request = Request::post(path).query("to", self.to).takes(RESIGN_TIME);
        self.target.only_client().await?.ask(request).await?;
        Ok(0)
    }
}

/// Options of `seafoam leave`.
#[derive(Args, Debug)]
pub struct Leave {
    /// Time for the other members to acknowledge it
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    timeout: Duration,

    #[command(flatten)]
    target: Target,
}

impl Leave {
    pub async fn run(self) -> Outcome {
        self.target.only_client().await?.ask(Request::post("/leave").timeout(self.timeout)).await?;
        Ok(0)
    }
}

//! `seafoam request`: sends a request to one subscriber of a subject.

use std::time::Duration;

use clap::Args;

use super::payload::Payload;
use super::seconds;
use crate::client::{Reply, Request, Target, encoded};
use crate::outcome::Outcome;
use crate::show::{print, print_json, printable_payload};

/// Options of `seafoam request`.
#[derive(Args, Debug)]
pub struct SubjectRequest {
    /// Name of a group that the node's application has joined
    group: String,

    /// Subject to which another member has subscribed, such as price.tea
    subject: String,

    #[command(flatten)]
    payload: Payload,

    /// Time for the subscriber to respond
    #[arg(long, value_name = "SECONDS", default_value = "5", value_parser = seconds)]
    timeout: Duration,

    /// Print the exact response and the name of its member, as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl SubjectRequest {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let (group, subject) = (encoded(&self.group), encoded(&self.subject));
        let timeout = self.timeout.as_secs_f64();
        let path = format!("/groups/{group}/request?subject={subject}&timeout={timeout}");
        let request = Request::post(path).body(self.payload.read()?).takes(self.timeout);
        let response = client.ask(request).await?;
        let reply: Reply = client.parse(&response)?;
        if self.json {
            print_json(&response)?;
        } else {
            print(&printable_payload(reply.text.as_deref().map(str::trim_end), &reply.bytes))?;
        }
        Ok(0)
    }
}

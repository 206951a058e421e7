//! `seafoam publish`: sends a payload to the members of a group.

use clap::Args;

use super::broadcast::print_receipt;
use super::payload::Payload;
use crate::client::{Receipt, Request, Target, encoded};
use crate::outcome::{NO, Outcome};
use crate::show::print_json;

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
        let query = self.subject.map(|subject| format!("?subject={}", encoded(&subject)));
        let path = format!("/groups/{}/publish{}", encoded(&self.group), query.unwrap_or_default());
        let answer = client.ask(Request::post(path).body(self.payload.read()?)).await?;
        let receipt: Receipt = client.parse(&answer)?;
        if self.json {
            print_json(&answer)?;
        } else {
            print_receipt(&receipt)?;
        }
        Ok(if receipt.missing.is_empty() { 0 } else { NO })
    }
}

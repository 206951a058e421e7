//! `seafoam claims`: counts the claims, or looks up or releases one.

use clap::Args;
use seafoam::unstable::RecordRequest;
use serde::Deserialize;

use super::records::Records;
use crate::client::{ClaimState, Members};
use crate::outcome::{Failure, Outcome, yes_or_no};
use crate::show::{print, span};

/// Options of `seafoam claims`.
#[derive(Args, Debug)]
pub struct Claims {
    /// The name to look up. Without it, print the number of claims that a running voter stores
    #[arg(value_name = "NAME")]
    name: Option<String>,

    /// Free the name, so that the next caller wins it. With voters, all of them must respond
    #[arg(long, requires = "name")]
    release: bool,

    /// Print the node's response as one line of JSON
    #[arg(long, requires = "name")]
    json: bool,

    #[command(flatten)]
    records: Records,
}

#[derive(Deserialize)]
struct Counts {
    claims: u64,
    claims_limit: u64,
}

impl Claims {
    pub async fn run(self) -> Outcome {
        let Some(name) = &self.name else { return self.count().await };
        let request = if self.release {
            RecordRequest::ReleaseClaim(name)
        } else {
            RecordRequest::Claim(name)
        };
        let for_people = |state: &ClaimState| match state.remaining_millis {
            Some(_) if self.release => print("released"),
            Some(_) if state.is_forever => print("claimed forever"),
            Some(millis) => print(&format!("claimed for another {}", span(millis))),
            None => print("not claimed"),
        };
        yes_or_no(
            self.records.show(request, self.json, for_people).await?.remaining_millis.is_some(),
        )
    }

    /// Only voters store claims. Other nodes have read at most a sample of a store.
    async fn count(&self) -> Outcome {
        let node = self.records.node().await?;
        let Members { local, members, .. } = node.get("/members").await?;
        if !members.iter().any(|member| member.name == local && member.is_lighthouse) {
            return Err(Failure::usage(
                "only a voter can count the claims: ask one, or pass the name of a claim to look it up",
            ));
        }
        let Counts { claims, claims_limit } = node.get("/stats").await?;
        print(&format!("{claims} of {claims_limit}\n")).map(|()| 0)
    }
}

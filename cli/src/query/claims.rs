//! `seafoam claims`: counts the claims, or looks up or releases one.

use std::time::Duration;

use clap::Args;
use hyper::Method;
use serde::Deserialize;

use crate::client::{Request, Target};
use crate::outcome::{Outcome, yes_or_no};
use crate::show::{print, span};

/// Time for the voters or the arbiter to respond.
const TIME: Duration = Duration::from_secs(10);

/// Options of `seafoam claims`.
#[derive(Args, Debug)]
pub struct Claims {
    /// The name to look up. Without it, print the number of claims that the node stores
    #[arg(value_name = "NAME")]
    name: Option<String>,

    /// Free the name, so that the next caller wins it. All voters must respond
    #[arg(long, requires = "name")]
    release: bool,

    /// Print the node's response as one line of JSON
    #[arg(long, requires = "name")]
    json: bool,

    #[command(flatten)]
    target: Target,
}

#[derive(Deserialize)]
struct Counts {
    claims: u64,
    claims_limit: u64,
}

#[derive(Deserialize)]
struct State {
    remaining_millis: Option<u64>,
}

impl Claims {
    pub async fn run(self) -> Outcome {
        let client = self.target.client().await?;
        let Some(name) = &self.name else {
            let Counts { claims, claims_limit } = client.get("/stats").await?;
            return print(&format!("{claims} of {claims_limit}\n")).map(|()| 0);
        };
        let method = if self.release { Method::DELETE } else { Method::GET };
        let request = Request::new(method, "/claims").query("name", [name]).takes(TIME);
        let for_people = |state: &State| match state.remaining_millis {
            Some(_) if self.release => print("released"),
            Some(millis) => print(&format!("claimed for another {}", span(millis))),
            None => print("not claimed"),
        };
        yes_or_no(client.show(request, self.json, for_people).await?.remaining_millis.is_some())
    }
}

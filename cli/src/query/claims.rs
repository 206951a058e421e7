//! `seafoam claims`: counts the claims, or looks up or releases one.

use std::time::Duration;

use clap::Args;
use hyper::Method;
use serde::Deserialize;

use crate::client::{Request, Target, encoded};
use crate::outcome::{NO, Outcome};
use crate::show::{print, print_json, span};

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
            let Counts { claims, claims_limit } = client.read(Request::get("/stats")).await?;
            return print(&format!("{claims} of {claims_limit}\n")).map(|()| 0);
        };
        let method = if self.release { Method::DELETE } else { Method::GET };
        let request = Request::new(method, format!("/claims?name={}", encoded(name)));
        let response = client.ask(request.takes(TIME)).await?;
        let State { remaining_millis } = client.parse(&response)?;
        match remaining_millis {
            _ if self.json => print_json(&response)?,
            Some(_) if self.release => print("released\n")?,
            Some(millis) => print(&format!("claimed for another {}\n", span(millis)))?,
            None => print("not claimed\n")?,
        }
        Ok(if remaining_millis.is_some() { 0 } else { NO })
    }
}

//! `seafoam leave`: the node leaves the cluster.

use std::time::Duration;

use clap::Args;

use super::seconds;
use crate::client::{Request, Target};
use crate::outcome::Outcome;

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
        let path = format!("/leave?timeout={}", self.timeout.as_secs_f64());
        self.target.only_client().await?.ask(Request::post(path).takes(self.timeout)).await?;
        Ok(0)
    }
}

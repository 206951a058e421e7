//! `seafoam send`: sends a payload to one member.

use std::time::Duration;

use clap::Args;

use super::payload::Payload;
use crate::client::{Request, Target, encoded};
use crate::outcome::Outcome;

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
        let time = Duration::from_secs(seafoam::limits::MESSAGE_TIME.as_secs());
        let request = Request::post(path).body(self.payload.read()?).takes(time);
        self.target.client().await?.ask(request).await?;
        Ok(0)
    }
}

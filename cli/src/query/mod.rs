//! Commands that ask a running node. Each has its options, its request, and the two forms of its
//! answer.

mod claims;
mod events;
mod groups;
mod keys;
mod locks;
mod maps;
mod messages;
mod node;
mod records;
mod tasks;
mod voters;
mod work;

pub use claims::Claims;
pub use events::Events;
pub use groups::{Presence, list_groups};
pub use keys::Keys;
pub use locks::Locks;
pub use maps::list_maps;
pub use messages::{Ask, Broadcast, Payload, Publish, Send, SubjectRequest};
pub use node::{Leader, Leave, Ping, Resign, Tags};
pub use tasks::Tasks;
pub use voters::Voters;
pub use work::Work;

use std::time::Duration;

use clap::Args;
use serde::de::DeserializeOwned;

use crate::client::{Request, Target};
use crate::outcome::Outcome;

/// The options of a command that only prints the response to one request.
#[derive(Args, Debug)]
pub struct Query {
    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    target: Target,
}

impl Query {
    async fn show<T: DeserializeOwned>(
        &self,
        request: Request,
        for_people: impl FnOnce(&T) -> Outcome<()>,
    ) -> Outcome<T> {
        self.target.client().await?.show(request, self.json, for_people).await
    }
}

/// Reads a duration in seconds, such as `10`, `0.5` or `10s`.
pub fn seconds(text: &str) -> Result<Duration, String> {
    let number = text.strip_suffix('s').unwrap_or(text).parse().ok();
    let duration = number.and_then(|number| Duration::try_from_secs_f64(number).ok());
    duration
        .filter(|duration| duration.as_secs() <= 86_400)
        .ok_or_else(|| "expected a number of seconds up to 86400".to_owned())
}

//! Commands that ask a running node. Each file has one command: its options, its request, and the
//! two forms of its answer.

mod ask;
mod broadcast;
mod claims;
mod events;
mod groups;
mod keys;
mod leader;
mod leave;
mod locks;
mod maps;
mod payload;
mod ping;
mod presence;
mod publish;
mod records;
mod request;
mod resign;
mod send;
mod tags;
mod tasks;
mod voters;
mod work;

pub use ask::Ask;
pub use broadcast::Broadcast;
pub use claims::Claims;
pub use events::Events;
pub use groups::Groups;
pub use keys::Keys;
pub use leader::Leader;
pub use leave::Leave;
pub use locks::Locks;
pub use maps::Maps;
pub use payload::Payload;
pub use ping::Ping;
pub use presence::Presence;
pub use publish::Publish;
pub use request::SubjectRequest;
pub use resign::Resign;
pub use send::Send;
pub use tags::Tags;
pub use tasks::Tasks;
pub use voters::Voters;
pub use work::Work;

/// Reads a duration in seconds, such as `10`, `0.5` or `10s`.
pub fn seconds(text: &str) -> Result<std::time::Duration, String> {
    let number = text.strip_suffix('s').unwrap_or(text).parse().ok();
    let duration = number.and_then(|number| std::time::Duration::try_from_secs_f64(number).ok());
    duration
        .filter(|duration| duration.as_secs() <= 86_400)
        .ok_or_else(|| "expected a number of seconds up to 86400".to_owned())
}

//! A temporary member, which can use the configuration of a node that runs on the same host.

use std::time::Duration;

use seafoam::{Cluster, Config, Group, GroupEvent, LogLevel};

use crate::config::Source;
use crate::member;
use crate::outcome::{Failure, Outcome, REFUSED};
use crate::show::complain;
use crate::signals::{HUP, INT, Signals, TERM};

/// Maximum time for finding the other members of the group.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(30);

/// Runs `work` with a member, until it returns or a signal arrives. The member then leaves.
pub async fn run(
    command: &str,
    source: &Source,
    work: impl AsyncFnOnce(&Cluster) -> Outcome,
) -> Outcome {
    let config = configure(command, source.load()?.config)?;
    let mut signals = Signals::open(&[HUP, INT, TERM])?;
    let starting = async { Ok((member::start(config).await?, ())) };
    let Ok((cluster, ())) = member::start_unless(starting, signals.next()).await? else {
        return Ok(0);
    };
    let outcome = tokio::select! {
        outcome = work(&cluster) => outcome,
        _ = signals.next() => Ok(0),
    };
    member::stop(&cluster).await;
    outcome
}

/// Removes everything that belongs to the configured node: its name, port, tags, files, endpoint and roles.
fn configure(command: &str, config: Config) -> Outcome<Config> {
    let settings = config.resolve()?;
    let has_arbiter = settings.arbiter.is_some();
    let mut config = member::with_any_port(command, config, &settings)?;
    // `with_any_port` has added the configured node as a seed, but the arbiter lists the members.
    if has_arbiter {
        config = config.initial_hosts(settings.initial_hosts);
    }
    if !config.is_given("log_level") {
        config = config.log_level(LogLevel::Warn);
    }
    for key in ["tags", "meta", "state_dir", "admin_address", "admin_token_file"] {
        config.set(key, "")?;
    }
    Ok(config.leader_eligible(false))
}

/// Waits until the other members of the group are found, and warns if there are none.
pub async fn find_members(group: &Group) -> Outcome<()> {
    group.settled(SEARCH_TIMEOUT).await?;
    if group.members()?.len() <= 1 {
        let advice = "if it should have some, check its name and the configuration of the cluster";
        complain(&format!("the group {:?} has no other members yet: {advice}", group.name()));
    }
    Ok(())
}

/// Passes the events of a group to `handle` until it returns false.
pub async fn read(
    group: Group,
    mut handle: impl FnMut(&GroupEvent) -> Outcome<bool> + Send + 'static,
) -> Outcome {
    on_thread(move || {
        loop {
            let Some(event) = group.events().next_timeout(Duration::MAX)? else { continue };
            if let GroupEvent::Closed { error } = &*event {
                return error.as_deref().map_or(Ok(0), |error| Err(error.clone().into()));
            }
            if !handle(&event)? {
                return Ok(0);
            }
        }
    })
    .await
}

/// Runs code that prints on a thread, so that a blocked standard output does not delay signals.
pub async fn on_thread(work: impl FnOnce() -> Outcome + Send + 'static) -> Outcome {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(|error| Failure::new(REFUSED, error.to_string()))?
}

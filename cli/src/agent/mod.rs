//! `seafoam agent`: a member of the cluster as a service.

mod program;
mod reactions;
mod reload;
#[cfg_attr(target_os = "linux", path = "systemd.rs")]
#[cfg_attr(not(target_os = "linux"), path = "no_systemd.rs")]
mod service;

use std::time::Duration;

use clap::Args;
use seafoam::{Cluster, Event, EventOptions, LogLevel, NodeStatus, Prepared, log};

use crate::config::{ENDPOINT_KEY, Loaded, Reaction, Source};
use crate::outcome::{Failure, Outcome, REFUSED};
use crate::query::seconds;
use crate::signals::{HUP, INT, Signals, TERM};
use crate::{client, member};
use reactions::Reactions;
use reload::Applied;

/// Endpoint of an agent beside another node that has the usual one.
const ANY_PORT: &str = "127.0.0.1:0";

/// The default of the setting `program`, by which other commands tell an agent from an application.
pub const PROGRAM: &str = "seafoam";

/// Options of `seafoam agent`.
#[derive(Args, Debug)]
pub struct Agent {
    /// Run a program on these events, with the event as a line of JSON on its standard input. EVENTS is
    /// a list such as dead,left,leader; COMMAND is split into words, without a shell. Programs run one at
    /// a time, in the order of the events. Can be repeated
    #[arg(long, num_args = 2, value_names = ["EVENTS", "COMMAND"])]
    on: Vec<String>,

    /// Time after which such a program is terminated
    #[arg(long, value_name = "SECONDS", default_value = "30", value_parser = seconds)]
    on_timeout: Duration,

    #[command(flatten)]
    source: Source,
}

impl Agent {
    /// Runs until a signal asks it to end, or until the member leaves or closes.
    pub async fn run(self) -> Outcome {
        let Loaded { config, reactions, spare_endpoint } = self.load()?;
        let mut signals = Signals::open(&[INT, TERM])?;
        let mut reloads = Signals::open(&[HUP])?;
        let reactions = self.reactions(reactions)?;
        let settings = config.resolve()?;
        let mut applied = Applied::new(&settings);
        // All kinds, because a reload can add reactions. A whole table can arrive at once.
        let capacity = Some(reactions::MAX_WAITING.max(settings.event_capacity as usize));
        // The first state lets the programs undo what those of a killed agent have left behind.
        let options = EventOptions { capacity, initial: true, ..Default::default() };
        let subscribe = |prepared: &Prepared| prepared.events(options);
        let starting = member::start_beside(config, spare_endpoint, subscribe);
        let Ok((cluster, events)) = member::start_unless(starting, signals.next()).await? else {
            return Ok(0);
        };
        let name = cluster.local_node()?.name.clone();
        let mut reactions = Reactions::new(&cluster, events, reactions, self.on_timeout)?;
        service::ready(&cluster);
        let outcome = loop {
            tokio::select! {
                event = reactions.next_event() => if let Some(outcome) = end_of(&name, &event) {
                    break outcome;
                },
                _ = reloads.next() => self.reload(&cluster, &mut applied, &mut reactions),
                _ = signals.next() => break Ok(0),
            }
        };
        service::stopping();
        // Further signals change nothing: a supervisor or npm's script can repeat one, and the programs that give up
        // a role must still run.
        // The endpoint is gone when the program for `closed` runs.
        stop(&cluster, &mut reactions).await;
        let code = outcome?;
        // The endpoint accepts broadcasts before the cluster is found. The agent fails if they were never sent.
        cluster.check_delivery()?;
        Ok(code)
    }

    fn reload(&self, cluster: &Cluster, applied: &mut Applied, reactions: &mut Reactions) {
        service::reloading();
        let reloaded = self.load().and_then(|loaded| {
            let changed = self.reactions(loaded.reactions)?;
            applied.update(cluster, &loaded.config.resolve()?);
            reactions.replace(changed)
        });
        if let Err(error) = reloaded {
            log(LogLevel::Error, &format!("not reloaded: {error}"));
        }
        service::ready(cluster);
    }

    /// Reads the configuration. The agent has an endpoint unless an option or the file turns it off.
    fn load(&self) -> Outcome<Loaded> {
        let mut loaded = self.source.load()?;
        let Loaded { config, spare_endpoint, .. } = &mut loaded;
        // The environment names the endpoint, which another node may have, and the file has no
        // other.
        let needs_spare = spare_endpoint.as_ref().is_some_and(String::is_empty);
        let uses_default = !config.is_given(ENDPOINT_KEY)
            || (needs_spare && config.resolve()?.admin_address.is_none());
        if uses_default {
            config.set(ENDPOINT_KEY, client::DEFAULT)?;
        }
        if !config.is_given("program") {
            config.set("program", PROGRAM)?;
        }
        // An address that was not chosen for this agent must not keep it from starting.
        if uses_default || needs_spare {
            *spare_endpoint = Some(ANY_PORT.to_owned());
        }
        Ok(loaded)
    }

    /// Returns the programs of the options and of the file.
    fn reactions(&self, of_file: Vec<Reaction>) -> Outcome<Vec<Reaction>> {
        let own = self.on.as_chunks().0.iter().map(|[events, command]| {
            let words = Reaction::words(command);
            words
                .and_then(|words| Reaction::new(events, words))
                .map_err(|why| Failure::usage(format!("--on {events}: {why}")))
        });
        own.chain(of_file.into_iter().map(Ok)).collect()
    }
}

/// Returns the agent's result if the event shows that the agent with this name is no member any more.
fn end_of(name: &str, event: &Event) -> Option<Outcome> {
    if let Event::Closed { error } = event {
        let why = error.as_ref().map_or("the member has closed", |error| error.message());
        return Some(Err(Failure::new(REFUSED, why)));
    }
    let Event::Status { node, status: NodeStatus::Left, .. } = event else { return None };
    (*node.name == *name).then_some(Ok(0))
}

/// Leaves the cluster, and runs the programs for all events up to `closed`.
async fn stop(cluster: &Cluster, reactions: &mut Reactions) {
    // The lead ends at once, so its programs must not wait for the acknowledgements of the others.
    let mut leaving = std::pin::pin!(member::leave(cluster));
    loop {
        tokio::select! {
            () = &mut leaving => break,
            _ = reactions.next_event() => {}
        }
    }
    reactions.finish().await; // before the close, because the programs may need the endpoint
    member::close(cluster).await;
    reactions.finish().await;
    member::flush_log();
}

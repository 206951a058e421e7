//! `seafoam agent`: a member of the cluster as a service.

mod program;
mod reactions;
mod reload;
#[cfg_attr(target_os = "linux", path = "systemd.rs")]
#[cfg_attr(not(target_os = "linux"), path = "no_systemd.rs")]
mod service;

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use clap::Args;
use futures_core::Stream;
use seafoam::{Cluster, Event, EventOptions, Events, LogLevel, Prepared, log};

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
    /// Run a program on these events, with the event as JSON on its standard input. EVENTS is a list
    /// such as dead,left,leader; COMMAND is split into words, without a shell. Up to four programs
    /// run concurrently, but those for the changes of one member run in order. Can be repeated
    #[arg(long, num_args = 2, value_names = ["EVENTS", "COMMAND"])]
    on: Vec<String>,

    /// Time after which such a program is terminated
    #[arg(long, value_name = "SECONDS", default_value = "30", value_parser = seconds)]
    on_timeout: Duration,

    #[command(flatten)]
    source: Source,
}

impl Agent {
    /// Runs until a signal asks it to end, or until the member closes by itself.
    pub async fn run(self) -> Outcome {
        let Loaded { config, reactions, spare_endpoint } = self.load()?;
        let mut signals = Signals::open(&[INT, TERM])?;
        let mut reloads = Signals::open(&[HUP])?;
        let mut reactions = Reactions::new(self.reactions(reactions)?, self.on_timeout)?;
        let settings = config.resolve()?;
        let mut applied = Applied::new(&settings);
        // All kinds, because a reload can add reactions. A whole table can arrive at once.
        let capacity = Some(reactions::MAX_WAITING.max(settings.event_capacity as usize));
        let subscribe =
            |prepared: &Prepared| prepared.events(EventOptions { capacity, ..Default::default() });
        let starting = member::start_beside(config, spare_endpoint, subscribe);
        let Ok((cluster, mut events)) = member::start_unless(starting, signals.next()).await?
        else {
            return Ok(0);
        };
        service::ready(&cluster);
        let outcome = loop {
            tokio::select! {
                event = next_event(&mut events), if reactions.has_capacity() => match event {
                    Ok(event) => reactions.on_event(&event),
                    Err(failure) => break Err(failure),
                },
                () = reactions.reap_and_start() => {}
                _ = reloads.next() => self.reload(&cluster, &mut applied, &mut reactions),
                _ = signals.next() => break Ok(0),
            }
        };
        service::stopping();
        // Events that have already arrived still get their programs.
        while reactions.has_capacity()
            && let Ok(Some(event)) = events.try_next()
        {
            reactions.on_event(&event);
        }
        // The programs may still need the endpoint.
        reactions.finish(signals.next()).await;
        if outcome.is_ok() {
            member::stop(&cluster).await;
        }
        outcome
    }

    fn reload(&self, cluster: &Cluster, applied: &mut Applied, reactions: &mut Reactions) {
        service::reloading();
        let reloaded = self.load().and_then(|loaded| {
            let changed = self.reactions(loaded.reactions)?;
            applied.update(cluster, &loaded.config.resolve()?);
            reactions.replace(changed);
            Ok(())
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

/// Returns the next event. Fails if the member has closed.
async fn next_event(events: &mut Events) -> Outcome<Arc<Event>> {
    let event = std::future::poll_fn(|context| Pin::new(&mut *events).poll_next(context)).await;
    let closed = || Failure::new(REFUSED, "the member has closed");
    let event = event.ok_or_else(closed)?;
    let Event::Closed { error } = &*event else { return Ok(event) };
    Err(error.as_ref().map_or_else(closed, |error| Failure::new(REFUSED, error.message())))
}

//! The command `seafoam`: a member of a cluster as a service, and commands that ask a running one.

mod agent;
mod browser;
mod child;
mod client;
mod config;
mod doctor;
mod guest;
mod help;
mod incident;
mod input;
#[cfg(unix)]
mod launched;
#[cfg(unix)]
mod lead;
mod manual;
mod map;
mod member;
mod once;
#[cfg_attr(windows, path = "no_orphans.rs")]
mod orphans;
mod outcome;
mod page;
mod play;
mod query;
mod secrets;
mod show;
mod signals;
mod sql;
mod stdio;
mod store;
mod subjects;
#[cfg(unix)]
mod system;
mod tripwire;

use std::ffi::OsString;

use clap::error::ContextValue;
use clap::{FromArgMatches, Parser, Subcommand};
use seafoam::api::text::shown;

use outcome::{Failure, Outcome, REFUSED, USAGE};

/// Cluster membership, messaging and coordination from the command line
#[derive(Parser)]
#[command(name = "seafoam", version, max_term_width = 100, after_long_help = manual::EXIT_CODES)]
struct CommandLine {
    #[command(subcommand)]
    action: Action,
}

#[derive(Subcommand)]
enum Action {
    /// Run a member of the cluster as a service
    #[command(after_help = manual::AGENT)]
    Agent(Box<agent::Agent>),

    /// Run a command on the one host that leads
    #[cfg(unix)]
    #[command(after_long_help = manual::LEAD)]
    Lead(Box<lead::Lead>),

    /// Run a command or a scheduled task on one host of a cluster
    #[command(after_long_help = once::HELP)]
    Once(Box<once::Once>),

    /// Report in one line whether the cluster is healthy
    #[command(after_help = manual::STATUS)]
    Status(incident::Status),

    /// List the members
    Members(incident::Members),

    /// Show the members, and update the table when they change
    Watch(incident::Watch),

    /// Open the live page of a node in the browser
    Page(page::Page),

    /// Print each event as it happens
    Events(query::Events),

    /// Explain why members are suspected or dead
    Why(incident::Why),

    /// Remove dead members from the tables of all members
    #[command(after_help = manual::FORGET)]
    Forget(incident::Forget),

    /// Measure the round-trip time to a member
    Ping(query::Ping),

    /// Send a payload to all other members
    Broadcast(query::Broadcast),

    /// Send a payload to one member
    Send(query::Send),

    /// Show the groups of the cluster
    Groups(query::Query),

    /// Show who runs each job and work key, or why nobody does
    #[command(after_help = manual::WORK)]
    Work(query::Work),

    /// Show the last run of each task, and fail if one is failing
    #[command(after_help = manual::TASKS)]
    Tasks(query::Tasks),

    /// Show the locks with their holders and ages, or release one
    Locks(query::Locks),

    /// Show each map, and fail if one is unavailable or none is open
    Maps(query::Query),

    /// Read or change the entries of a shared map
    #[command(after_help = map::HELP)]
    Map(Box<map::MapCommand>),

    /// Count the claims, or look up or release one
    Claims(query::Claims),

    /// Send a payload to the other members of a group, or to a subject
    Publish(query::Publish),

    /// Send a request to all other members of a group
    Ask(query::Ask),

    /// Send a request to one subscriber of a subject
    Request(query::SubjectRequest),

    /// Print the messages that are sent to subjects
    #[command(after_help = format!("{}\n\n{}", manual::GUEST, manual::SUBSCRIBE))]
    Subscribe(Box<subjects::Subscribe>),

    /// List or watch the presence entries of a group
    Presence(query::Presence),

    /// Keep a presence entry until this command ends
    #[command(after_help = manual::GUEST)]
    Announce(Box<subjects::Announce>),

    /// Show or change the tags of the node
    Tags(query::Tags),

    /// Show who leads
    Leader(query::Leader),

    /// Give up the lead, or hand it over
    Resign(query::Resign),

    /// Show, add, remove or replace the voters (lighthouses)
    #[command(after_help = manual::VOTERS)]
    Voters(query::Voters),

    /// Show or change the keys that encrypt the traffic
    Keys(query::Keys),

    /// Leave the cluster
    Leave(query::Leave),

    /// Test whether the node on this host can reach the others
    #[command(after_help = manual::DOCTOR)]
    Doctor(Box<doctor::Doctor>),

    /// Print the SQL that creates the arbiter's tables in PostgreSQL
    #[command(after_help = manual::SQL)]
    Sql(sql::Sql),

    /// Show or change how PostgreSQL stores claims, tasks and locks
    Store(Box<store::Store>),

    /// Try crashes and partitions on a simulated cluster in the browser
    Play(play::Play),

    /// Print completions for a shell
    Completions(manual::Completions),

    /// Print the man page of this program or of one command
    Manual(manual::Manual),
}

impl Action {
    async fn run(self) -> Outcome {
        match self {
            Self::Agent(command) => command.run().await,
            #[cfg(unix)]
            Self::Lead(command) => command.run().await,
            Self::Once(command) => command.run().await,
            Self::Status(command) => command.run().await,
            Self::Forget(command) => command.run().await,
            Self::Members(command) => command.run().await,
            Self::Watch(command) => command.run().await,
            Self::Page(command) => command.run().await,
            Self::Events(command) => command.run().await,
            Self::Why(command) => command.run().await,
            Self::Ping(command) => command.run().await,
            Self::Broadcast(command) => command.run().await,
            Self::Send(command) => command.run().await,
            Self::Groups(query) => query::list_groups(&query).await,
            Self::Work(command) => command.run().await,
            Self::Tasks(command) => command.run().await,
            Self::Locks(command) => command.run().await,
            Self::Maps(query) => query::list_maps(&query).await,
            Self::Map(command) => command.run().await,
            Self::Claims(command) => command.run().await,
            Self::Publish(command) => command.run().await,
            Self::Ask(command) => command.run().await,
            Self::Request(command) => command.run().await,
            Self::Subscribe(command) => command.run().await,
            Self::Presence(command) => command.run().await,
            Self::Announce(command) => command.run().await,
            Self::Tags(command) => command.run().await,
            Self::Leader(command) => command.run().await,
            Self::Resign(command) => command.run().await,
            Self::Voters(command) => command.run().await,
            Self::Keys(command) => command.run().await,
            Self::Leave(command) => command.run().await,
            Self::Doctor(command) => command.run().await,
            Self::Sql(command) => command.run(),
            Self::Store(command) => command.run().await,
            Self::Play(command) => command.run().await,
            Self::Completions(command) => command.run(),
            Self::Manual(command) => command.run(),
        }
    }
}

/// Moves the options that name a node from before the command to its other options. They cannot be
/// global options of clap, because not every command has them.
fn with_target_last(mut words: Vec<OsString>) -> Vec<OsString> {
    let mut end = 1;
    while let Some(word) = words.get(end).and_then(|word| word.to_str()) {
        let option = word.split('=').next().unwrap_or(word);
        if !["--admin", "--token-file"].contains(&option) {
            break;
        }
        let has_separate_value = option == word;
        end += if has_separate_value { 2 } else { 1 };
    }
    let last = words.iter().position(|word| word == "--").unwrap_or(words.len());
    if end < last {
        words[1..last].rotate_left(end - 1);
    }
    words
}

/// Returns the text of an error in the command line. It quotes a word only as far as that is short and no secret.
fn usage_error(error: &clap::Error) -> String {
    let mut text = error.to_string();
    for (_, value) in error.context() {
        if let ContextValue::String(word) = value
            && shown(word) != format!("{word:?}")
        {
            text = text.replace(word, &shown(word).replace('"', ""));
        }
    }
    text
}

fn run(words: Vec<OsString>) -> Outcome {
    // `lead` starts this program again. That is no command for people, so clap does not know it.
    #[cfg(unix)]
    if words.get(1).is_some_and(|word| word == lead::GUARD) {
        return lead::Guard::parse_from(&words[1..]).run();
    }
    #[cfg(unix)]
    signals::exit_as_first_process()?;
    let matches = help::program().try_get_matches_from(with_target_last(words));
    let action = match matches.and_then(|matches| CommandLine::from_arg_matches(&matches)) {
        Ok(line) => line.action,
        Err(error) if error.use_stderr() => {
            show::complain(&usage_error(&error));
            return Ok(USAGE);
        }
        Err(help) => return show::print(&help.to_string()).map(|()| 0),
    };
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| Failure::new(REFUSED, error.to_string()))?;
    let outcome = runtime.block_on(action.run());
    member::flush_log();
    runtime.shutdown_background(); // a name lookup that hangs must not delay the end
    outcome
}

/// Runs a command line that begins with the name of the program, and returns the exit code.
#[doc(hidden)]
pub fn main(words: Vec<OsString>) -> u8 {
    run(words).unwrap_or_else(|failure| {
        if !failure.message.is_empty() {
            show::complain(&format!("seafoam: {failure}"));
        }
        failure.exit
    })
}

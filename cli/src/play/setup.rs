//! What a simulated cluster is made of, and what can be done to it.

use std::time::Duration;

use clap::{Args, value_parser};
use seafoam::{Error, Result};
use seafoam_sim::Options;
use serde::{Deserialize, Serialize};

/// Maximum number of nodes that the page shows well. One core simulates them in real time while they are
/// quiet, but not during a split.
const MAX_NODES: u16 = 300;
/// Maximum number of voters, as in a real cluster.
const MAX_VOTERS: u16 = 15;
const MAX_LATENCY_MILLIS: u16 = 1000;
/// Maximum speed. 0 stops the time.
pub const MAX_SPEED: f64 = 100.0;

/// The properties with which a cluster starts. The same ones give the same run.
#[derive(Args, Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Setup {
    /// Number of nodes, from 1 to 300
    #[arg(long, value_name = "COUNT", default_value = "9", value_parser = value_parser!(u16).range(1..=i64::from(MAX_NODES)))]
    pub nodes: u16,

    /// Number of voters (lighthouses), which elect the leader. 0: nobody leads
    #[arg(long, value_name = "COUNT", default_value = "3", value_parser = value_parser!(u16).range(..=i64::from(MAX_VOTERS)))]
    pub voters: u16,

    /// Seed of all random numbers. The same seed and the same actions give the same run
    #[arg(long, value_name = "NUMBER", default_value = "1")]
    pub seed: u32,

    /// Packets that are lost, in percent
    #[arg(long, value_name = "PERCENT", default_value = "0", value_parser = value_parser!(u16).range(..=100))]
    pub loss: u16,

    /// Average time that a packet takes, in milliseconds
    #[arg(long, value_name = "MILLIS", default_value = "1", value_parser = value_parser!(u16).range(..=i64::from(MAX_LATENCY_MILLIS)))]
    pub latency: u16,
}

impl Setup {
    /// Checks what a page has sent. clap has checked the options already.
    ///
    /// # Errors
    /// `invalid_config`. The message names the value and what is accepted.
    pub fn check(&self) -> Result<()> {
        check("nodes", self.nodes, 1, MAX_NODES)?;
        check("voters", self.voters, 0, MAX_VOTERS)?;
        check("loss", self.loss, 0, 100)?;
        check("latency", self.latency, 0, MAX_LATENCY_MILLIS)
    }

    pub fn options(&self) -> Options {
        let config = seafoam::Config::new().cluster_name("simulation");
        let voters = self.voters.min(self.nodes);
        let options = Options::new(self.nodes.into()).seed(self.seed.into()).config(config);
        options.lighthouses(voters.into())
    }

    /// Returns the shortest and the longest time that a packet takes.
    pub fn delays(&self) -> (Duration, Duration) {
        let latency = Duration::from_millis(self.latency.into());
        (latency / 2, latency * 3 / 2)
    }
}

fn check(name: &str, value: u16, least: u16, most: u16) -> Result<()> {
    if (least..=most).contains(&value) {
        return Ok(());
    }
    Err(refused(format!(
        "{name} = {value} is refused: it takes a whole number from {least} to {most}"
    )))
}

pub fn refused(text: String) -> Error {
    Error::invalid(text)
}

/// What a person does to the cluster.
#[derive(Clone, PartialEq, Debug, Serialize, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub enum Action {
    /// Ends the process. Its host goes on.
    Kill {
        node: String,
    },
    /// Starts a process that has ended.
    Start {
        node: String,
    },
    /// Stops the process, as SIGSTOP does.
    Pause {
        node: String,
    },
    Resume {
        node: String,
    },
    /// Takes the host off the network. Its process runs on.
    Unplug {
        node: String,
    },
    Plug {
        node: String,
    },
    /// The node says that it leaves, and ends.
    Leave {
        node: String,
    },
    /// The node sends a broadcast.
    Broadcast {
        node: String,
    },
    /// Cuts the network between these nodes and all others.
    Split {
        nodes: Vec<String>,
    },
    /// Ends the split.
    Heal {},
    /// Changes the loss, in percent.
    Loss {
        percent: u16,
    },
    /// Changes the average time that a packet takes.
    Latency {
        millis: u16,
    },
}

impl Action {
    /// Returns the node whose state the action changes.
    pub fn subject(&self) -> Option<&str> {
        match self {
            Self::Kill { node }
            | Self::Start { node }
            | Self::Pause { node }
            | Self::Resume { node }
            | Self::Unplug { node }
            | Self::Plug { node }
            | Self::Leave { node } => Some(node),
            Self::Broadcast { .. }
            | Self::Split { .. }
            | Self::Heal {}
            | Self::Loss { .. }
            | Self::Latency { .. } => None,
        }
    }
}

/// What a page asks for: an action, or a change of the time.
pub enum Wish {
    Control(Control),
    Action(Action),
}

impl Wish {
    /// Reads what a page has sent.
    ///
    /// # Errors
    /// `invalid_config`. The message says what is accepted.
    pub fn read(body: &[u8]) -> Result<Self> {
        #[derive(Deserialize)]
        struct Kind {
            r#do: String,
        }
        let wrong = |error: serde_json::Error| refused(format!("this is nothing to do: {error}"));
        let kind: Kind = serde_json::from_slice(body).map_err(wrong)?;
        if ["new", "replay", "speed", "skip"].contains(&&*kind.r#do) {
            return serde_json::from_slice(body).map(Self::Control).map_err(wrong);
        }
        serde_json::from_slice(body).map(Self::Action).map_err(wrong)
    }
}

/// Changes of the time and of the run.
#[derive(Debug, Deserialize)]
#[serde(tag = "do", rename_all = "snake_case", deny_unknown_fields)]
pub enum Control {
    /// Begins a new run.
    New { setup: Setup },
    /// Begins the same run again, and repeats all actions at their times.
    Replay {},
    /// Sets how many seconds pass in a second. 0 stops the time.
    Speed { factor: f64 },
    /// Lets some time pass at once.
    Skip { millis: u32 },
}

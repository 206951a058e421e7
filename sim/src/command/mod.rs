//! The command line of the simulator.

/// Prints a line and ignores errors, so that the command goes on if the reader has closed the pipe
/// (`| head`).
macro_rules! say {
    ($($words:tt)*) => {{
        use std::io::Write as _;
        let _ = writeln!(std::io::stdout(), $($words)*);
    }};
}

mod matrix;
mod measure;
mod seeds;
mod traces;
mod workloads;

use std::ops::Range;
use std::path::PathBuf;

use lexopt::{Arg, ValueExt};

/// The help text.
const HELP: &str = "\
seafoam-sim run [--scenario NAME] [--seed N | --seeds A..B] [--nodes N[,N]] [--trials N] [--jobs N]
                [--only TEXT] [--insecure] [--json FILE] [--svg FILE] [--verbose]
seafoam-sim traces [--record] [--json FILE]
                shows whether a code change has changed what the engines do

Scenarios that look for errors
  swarm       random faults, then healing and rest, watched by all checkers (default)
  programs    the same with more features: live settings, receipts, floods, encryption, moving nodes
  leaders     the same for the election: never two leaders, no term twice, a leader after healing
  workers     the same for exclusive work: never two workers of a key, and rising numbers
  functions   the same for `run_as_leader`
  claims      the same for claims: never a second winner, and a decision after healing
  members     the same for groups whose programs fail, hang, come and go: it harms only themselves
  regions     whole datacenters are cut off, also one way, or lost: one valid side, reports on both, a leader
  deployments updates, scaling and changes of the voters with late DNS: never a second leader, worker
              or winner, and progress afterwards; every third seed runs on one machine
  arbiter     the same with an arbiter, and with kills, pauses, and a store that fails or loses writes
  tasks       both with scheduled tasks and wrong clocks: no second run, no overlap, no gap without a record
  jobs        deployments with voters, in which processes are also killed and paused
  messages    deployments whose processes post to a group: each message arrives or is reported as lagged
  maps        deployments and faults with a shared map: no needless failure or reset, and equal copies
  matrix      each kind of hold, under each decider, with each ending: work never overlaps, and resumes

Scenarios that measure
  crash       killed processes whose hosts still answer: seconds until all others report DEAD
  silent      hosts that stop answering: seconds until all others report DEAD
  pause       silent hosts and paused processes: how many are reported as DEAD
  partition   two halves cut off from each other: seconds from the end of the cut until all nodes
              list each other as ALIVE
  scale       joining, rest, broadcasts and deaths in clusters of growing size; fails if a node at
              rest sends over 10 % more or less than in the first cluster
  large       clusters of thousands of nodes, which know each other from the start
  events      joins, pauses, returns, cuts and deployments: bytes, connections, false suspicions and
              seconds until all agree; fails if a cost grows faster than its event needs
  loss        60 s on a lossy network: running nodes reported as DEAD
  join        all nodes start at once: seconds until they know each other
  broadcast   5 % packet loss: nodes that broadcasts miss, and how long broadcasts take
  steady      a cluster at rest: datagrams, bytes, and the time to simulate it
  evidence    a healthy cluster: age of the oldest beacon of a lighthouse
  cut         half of the nodes cut off with a minority of the lighthouses: seconds until they are
              INVALID, and until they are VALID again
  beacons     traffic that lighthouses cause in a cluster at rest
  failover    the leader dies, resigns or hands over: seconds until another node leads
  tenures     ten minutes of packet loss or bad links: how often the leader changes
  work        a member of a group is killed: seconds until others work on its keys
  wills       a leader or worker is killed, with and without another member on its host: seconds
              until its successor works
  ask         a question to a group with 5 % packet loss: seconds until the last answer
  groups      a cluster at rest whose nodes belong to groups: datagrams and bytes
  lead        a cluster at rest: what the leader, the lighthouses and the other nodes send
  across      two datacenters: traffic between them, at rest and for a broadcast
  apart       two datacenters: deaths, cuts and a bad link between them

Options
  --seeds A..B   seeds from A to B - 1, each with its own cluster
  --seed N       one seed; scenarios that look for errors run it twice and compare the results
  --nodes N,N    cluster sizes; swarm and programs take only one, the others that look for errors none
  --trials N     number of trials in each cluster
  --jobs N       number of clusters that run in parallel (default: number of cores)
  --only TEXT    only cases whose names contain TEXT (pause, partition, events, failover, tenures), or only
                 these checkers (members), kinds of deployments (deployments, arbiter, tasks) or cells (matrix)
  --record       traces: store the hashes before a change; run without it afterwards to compare
  --insecure     measure without encryption
  --json FILE    write the figures to a file (not for matrix); traces: file of the hashes;
                 maps: a directory for the history of each seed, which testing/histories checks
  --svg FILE     write a chart of a measurement
  --verbose      print details of each seed

Exit status: 0 if all checks passed, 1 if one failed, 2 on any other error.";

/// The parsed arguments.
#[derive(Default)]
pub struct Asked {
    scenario: String,
    seeds: Option<Range<u64>>,
    nodes: Option<Vec<usize>>,
    trials: Option<usize>,
    jobs: usize,
    json: Option<PathBuf>,
    svg: Option<PathBuf>,
    verbose: bool,
    sealed: bool,
    only: String,
    records: bool,
}

impl Asked {
    /// Returns the size of the cluster for scenarios that take only one.
    fn nodes(&self) -> Option<usize> {
        self.nodes.as_ref().and_then(|nodes| nodes.first()).copied()
    }

    fn is_single(&self) -> bool {
        self.seeds.as_ref().is_some_and(|seeds| seeds.end - seeds.start == 1)
    }
}

type Failure = Box<dyn std::error::Error>;

/// Parses the command line.
///
/// # Errors
/// An unknown argument or an invalid value.
pub fn parse(mut words: lexopt::Parser) -> Result<Asked, Failure> {
    let jobs = seafoam_sim::parallel::cores();
    let mut asked = Asked { scenario: "swarm".into(), jobs, sealed: true, ..Asked::default() };
    let mut command = None;
    while let Some(word) = words.next()? {
        match word {
            Arg::Value(value) if command.is_none() => command = Some(value.string()?),
            Arg::Long("scenario") => asked.scenario = words.value()?.string()?,
            Arg::Long("seed") => {
                let seed: u64 = words.value()?.parse()?;
                asked.seeds = Some(seed..seed + 1);
            }
            Arg::Long("seeds") => asked.seeds = Some(range(&words.value()?.string()?)?),
            Arg::Long("nodes") => asked.nodes = Some(sizes(&words.value()?.string()?)?),
            Arg::Long("trials") => asked.trials = Some(words.value()?.parse()?),
            Arg::Long("jobs") => asked.jobs = words.value()?.parse()?,
            Arg::Long("record") => asked.records = true,
            Arg::Long("insecure") => asked.sealed = false,
            Arg::Long("only") => asked.only = words.value()?.string()?,
            Arg::Long("json") => asked.json = Some(words.value()?.into()),
            Arg::Long("svg") => asked.svg = Some(words.value()?.into()),
            Arg::Long("verbose") | Arg::Short('v') => asked.verbose = true,
            Arg::Long("help") | Arg::Short('h') => command = Some("help".into()),
            Arg::Value(_) | Arg::Long(_) | Arg::Short(_) => return Err(word.unexpected().into()),
        }
    }
    match command.as_deref() {
        Some("run") => Ok(asked),
        Some("traces") => Ok(Asked { scenario: "traces".into(), ..asked }),
        Some("help") => Ok(Asked { scenario: "help".into(), ..asked }),
        Some(other) => Err(format!("{other} is no command; see --help").into()),
        None => Err(format!("a command is missing\n{HELP}").into()),
    }
}

/// Parses `A..B`. A single number N means `0..N`.
fn range(text: &str) -> Result<Range<u64>, Failure> {
    let wrong = || format!("--seeds {text}: it takes A..B, A below B");
    let (from, to) = text.split_once("..").unwrap_or(("0", text));
    let (from, to): (u64, u64) =
        (from.parse().map_err(|_| wrong())?, to.parse().map_err(|_| wrong())?);
    if from < to { Ok(from..to) } else { Err(wrong().into()) }
}

/// Parses one size, or several that are separated by commas.
fn sizes(text: &str) -> Result<Vec<usize>, Failure> {
    let sizes: Option<Vec<usize>> = text.split(',').map(|word| word.parse().ok()).collect();
    let sizes = sizes.filter(|sizes| sizes.iter().all(|nodes| *nodes >= 2));
    sizes.ok_or_else(|| {
        format!("--nodes {text}: it takes 2 or more, or several such as 10,100").into()
    })
}

/// Runs the command. Returns true if no check failed.
///
/// # Errors
/// An unknown scenario, or a file that cannot be written.
pub fn run(asked: &Asked) -> Result<bool, Failure> {
    if let Some((name, _, run)) = workloads::SCENARIOS.iter().find(|row| row.0 == asked.scenario) {
        if asked.nodes.as_ref().is_some_and(|nodes| nodes.len() > 1) {
            return Err(format!("--nodes: {name} takes one size").into());
        }
        return seeds::run(asked, *run);
    }
    match asked.scenario.as_str() {
        "help" => {
            say!("{HELP}");
            Ok(true)
        }
        "traces" => traces::run(asked),
        "matrix" => matrix::run(asked),
        name => match measure::SCENARIOS.iter().find(|scenario| scenario.0 == name) {
            Some(scenario) => measure::run(asked, scenario),
            None => Err(format!("{name} is no scenario; see --help").into()),
        },
    }
}

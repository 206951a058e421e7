//! `seafoam-sim traces`: shows whether a change of the engine's code changed its behaviour.
//!
//! Run it with `--record` before the change and without it afterwards. Each seed of each scenario
//! has one hash of all outputs of its engines.
//!
//! Recording fails if some kind of output never occurs, because a change to it would go unnoticed.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use seafoam_proto::Config;
use seafoam_proto::Goal;
use seafoam_proto::api::task::LockOptions;
use seafoam_proto::secure::{Key, KeyList, Seeded};
use seafoam_sim::matrix::{self, Cell};
use seafoam_sim::trace::{RECORDED_OUTPUTS, Recording, record};
use seafoam_sim::{World, parallel};

use super::workloads::{Report, SCENARIOS, Scenario};
use super::{Asked, Failure};

/// Where the hashes are stored if `--json` names no other file.
const FILE: &str = "build/traces.txt";
/// Number of differing seeds that are listed for each scenario.
const LISTED: usize = 5;
/// What the workloads with random faults lack.
const FURTHER: [Scenario; 2] = [("keys", 20, rotate_keys), ("matrix", 1, run_matrix)];

fn run_matrix(seed: u64, _: &Asked) -> Report {
    Cell::matching("").into_iter().for_each(|cell| drop(matrix::run(cell, seed, None)));
    Report::default()
}

/// Runs a cluster that replaces its key while packets are lost. Every other one uses only TCP. It also takes a lock.
fn rotate_keys(seed: u64, _: &Asked) -> Report {
    let key = |number| Key::generate(&mut Seeded::new(number));
    let keys: Vec<_> = [key(1), key(2)].into_iter().flatten().collect();
    let config = Config::new().listen_ip("10.0.0.0").keys(KeyList(keys.clone()));
    let mut world = World::new(seed, config.udp(seed.is_multiple_of(2)));
    world.network.loss_permille = 100;
    world.start_many(8);
    world.run(Duration::from_secs(10));
    if let [_, second] = &keys[..] {
        let goal = Goal::Rotate(second.id());
        world.command(3, |engine, now| {
            engine.survey_keys(now, 1, goal, Duration::from_secs(10)).ok()
        });
    }
    world.command(4, |engine, now| engine.begin_lock(now, "lock", LockOptions::default()).ok());
    world.run(Duration::from_secs(20));
    Report::default()
}

type Traces = BTreeMap<(String, u64), u64>;

/// Records the hashes, or compares them with recorded ones. Returns true if they are equal.
///
/// # Errors
/// The file cannot be read or written.
pub(super) fn run(asked: &Asked) -> Result<bool, Failure> {
    let file = asked.json.clone().unwrap_or_else(|| PathBuf::from(FILE));
    let earlier = if asked.records { None } else { Some(read(&file)?) };
    let (mut equal, mut unseen) = (true, RECORDED_OUTPUTS.to_vec());
    let mut traces = Traces::new();
    // `--only` selects a scenario while a difference is examined.
    let chosen = |(name, ..): &&Scenario| asked.records || name.contains(&asked.only);
    for (name, seeds, workload) in SCENARIOS.iter().chain(&FURTHER).filter(chosen) {
        let defaults = Asked { scenario: (*name).to_owned(), ..Asked::default() };
        let work = |seed| record(|| drop(workload(seed, &defaults)));
        let began = Instant::now();
        let mut different = Vec::new();
        parallel::each_seed(
            0..*seeds,
            asked.jobs,
            work,
            |seed, Recording { hash: trace, outputs }| {
                unseen.retain(|output| !outputs.contains(output));
                let key = ((*name).to_owned(), seed);
                if earlier.as_ref().is_some_and(|earlier| earlier.get(&key) != Some(&trace)) {
                    different.push(seed);
                }
                traces.insert(key, trace);
            },
        );
        let seconds = began.elapsed().as_secs_f64();
        equal &= different.is_empty();
        match &different[..] {
            [] if earlier.is_none() => say!("{name}: {seeds} seeds recorded in {seconds:.0} s"),
            [] => say!("{name}: {seeds} seeds behave as before, {seconds:.0} s"),
            _ => {
                let first = different.iter().take(LISTED).map(u64::to_string).collect::<Vec<_>>();
                say!("{name}: {} of {seeds} seeds DIFFER: {}", different.len(), first.join(", "));
            }
        }
    }
    if earlier.is_none() {
        if !unseen.is_empty() {
            return Err(format!("no scenario has the outputs {unseen:?}").into());
        }
        write(&file, &traces)?;
    }
    Ok(equal)
}

fn write(file: &Path, traces: &Traces) -> Result<(), Failure> {
    let mut text = String::new();
    for ((name, seed), trace) in traces {
        writeln!(text, "{name} {seed} {trace:016x}")?;
    }
    if let Some(folder) = file.parent() {
        std::fs::create_dir_all(folder)?;
    }
    Ok(std::fs::write(file, text)?)
}

fn read(file: &Path) -> Result<Traces, Failure> {
    let shown = file.display();
    let text = std::fs::read_to_string(file)
        .map_err(|error| format!("{shown}: {error}; record it first with --record"))?;
    let line = |line: &str| {
        let mut fields = line.split_whitespace();
        let (name, seed) = (fields.next()?, fields.next()?.parse().ok()?);
        Some(((name.to_owned(), seed), u64::from_str_radix(fields.next()?, 16).ok()?))
    };
    let traces: Option<Traces> = text.lines().map(line).collect();
    traces.ok_or_else(|| format!("{shown} is not a file of traces; record it again").into())
}

//! `--scenario leaders`, `workers`, `claims` and `members`: run many seeds that check the rules of
//! the election, of exclusive work, of claims and of groups.

use std::time::{Duration, Instant};

use seafoam_sim::{parallel, swarm_claims, swarm_groups, swarm_leaders, swarm_work};

use super::{Asked, Failure};

/// Duration of the faults in one seed of `leaders`, in virtual time.
const SPAN: Duration = Duration::from_secs(300);

/// Result of one seed.
struct Outcome {
    /// The random cluster and its faults.
    drawn: String,
    node_hours: f64,
    violations: Vec<String>,
    /// What happened before the first violation, if the scenario records it.
    story: Vec<String>,
    trace: u64,
    /// What happened how often.
    counts: Vec<(&'static str, usize)>,
}

fn leaders(seed: u64, _: &str) -> Outcome {
    let outcome = swarm_leaders::run(seed, SPAN);
    let counts = vec![("tenures", outcome.tenures), ("changes of the list", outcome.changes)];
    let swarm_leaders::Outcome { drawn, node_hours, violations, trace, .. } = outcome;
    Outcome { drawn, node_hours, violations, story: Vec::new(), trace, counts }
}

fn workers(seed: u64, _: &str) -> Outcome {
    let swarm_work::Outcome { drawn, node_hours, moves, violations, trace } = swarm_work::run(seed);
    let counts = vec![("moves of keys", moves)];
    Outcome { drawn, node_hours, violations, story: Vec::new(), trace, counts }
}

fn claims(seed: u64, _: &str) -> Outcome {
    let swarm_claims::Outcome { drawn, node_hours, counts, violations, trace } =
        swarm_claims::run(seed);
    Outcome { drawn, node_hours, violations, story: Vec::new(), trace, counts }
}

fn members(seed: u64, only: &str) -> Outcome {
    let outcome = swarm_groups::run(seed, only);
    let counts = vec![("messages handled", outcome.handled), ("reports of losses", outcome.lagged)];
    let swarm_groups::Outcome { drawn, node_hours, violations, story, trace, .. } = outcome;
    Outcome { drawn, node_hours, violations, story, trace, counts }
}

fn listed(counts: &[(&'static str, usize)]) -> String {
    let texts = counts.iter().map(|(name, count)| format!("{count} {name}"));
    texts.collect::<Vec<_>>().join(", ")
}

pub(super) fn run(asked: &Asked) -> Result<bool, Failure> {
    let work = match asked.scenario.as_str() {
        "workers" => workers,
        "claims" => claims,
        "members" => members,
        _ => leaders,
    };
    let work = |seed| work(seed, &asked.only);
    let seeds = asked.seeds.clone().unwrap_or(0..100);
    let only = seeds.end - seeds.start == 1;
    let (began, mut told) = (Instant::now(), Instant::now());
    let (mut done, mut failed, mut hours, mut trace) = (0_u64, 0_u64, 0.0, 0);
    let mut counts: Vec<(&'static str, usize)> = Vec::new();
    parallel::each_seed(seeds.clone(), asked.jobs, work, |seed, outcome| {
        (done, trace) = (done + 1, outcome.trace);
        hours += outcome.node_hours;
        if asked.verbose {
            say!("seed {seed}: {}; {}", listed(&outcome.counts), outcome.drawn);
        }
        if !outcome.violations.is_empty() {
            failed += 1;
            say!("FAILED: seafoam-sim run --scenario {} --seed {seed}", asked.scenario);
            say!("  {}", outcome.drawn);
            outcome.violations.iter().for_each(|text| say!("  {text}"));
            if asked.verbose {
                outcome.story.iter().for_each(|text| say!("    {text}"));
            }
        }
        match counts.is_empty() {
            true => counts = outcome.counts,
            false => counts.iter_mut().zip(outcome.counts).for_each(|(sum, (_, own))| sum.1 += own),
        }
        if told.elapsed().as_secs() >= 5 {
            told = Instant::now();
            let seconds = began.elapsed().as_secs_f64();
            eprintln!("{done} seeds, {failed} failed, {hours:.1} node-hours, {seconds:.0} s");
        }
    });
    if only && work(seeds.start).trace != trace {
        say!("NOT THE SAME: seed {} gave two traces", seeds.start);
        failed += 1;
    }
    let (counts, seconds) = (listed(&counts), began.elapsed().as_secs_f64());
    say!("{done} seeds, {failed} failed; {hours:.2} node-hours, {counts} in {seconds:.1} s");
    Ok(failed == 0)
}

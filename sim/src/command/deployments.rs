//! `--scenario deployments`, `arbiter` and `tasks`: runs many seeds, and prints what each checker has counted.

use std::time::Instant;

use seafoam_sim::deployments::{self, Options, Summary};
use seafoam_sim::parallel;

use super::{Asked, Failure};

pub(super) fn run(asked: &Asked) -> Result<bool, Failure> {
    let seeds = asked.seeds.clone().unwrap_or(0..100);
    let is_single = seeds.end - seeds.start == 1;
    let mut options = Options::default();
    (options.only, options.logs) = (asked.only.clone(), asked.verbose && is_single);
    let scenario = &asked.scenario;
    (options.has_arbiter, options.has_tasks) = (scenario == "arbiter", scenario == "tasks");
    options.has_job_leases = scenario == "jobs";
    options.has_messages = scenario == "messages";
    options.has_maps = scenario == "maps";
    let histories = asked.json.as_ref().filter(|_| options.has_maps);
    histories.map(std::fs::create_dir_all).transpose()?;
    let mut written = Ok(());
    let only =
        if asked.only.is_empty() { String::new() } else { format!(" --only {}", asked.only) };
    let work = |seed| deployments::run(seed, &options);
    let (began, mut summary, mut trace) = (Instant::now(), Summary::default(), 0);
    parallel::each_seed(seeds.clone(), asked.jobs, work, |seed, outcome| {
        summary.add(&outcome);
        trace = outcome.trace;
        if let Some(directory) = histories.filter(|_| written.is_ok()) {
            written =
                std::fs::write(directory.join(format!("{seed}.jsonl")), outcome.history.join("\n"));
        }
        if options.logs {
            outcome.story.iter().for_each(|line| say!("{line}"));
        }
        if !outcome.violations.is_empty() {
            say!("FAILED: seafoam-sim run --scenario {scenario} --seed {seed}{only}");
            outcome.violations.iter().for_each(|violation| say!("  {violation}"));
        }
        if asked.verbose {
            say!("seed {seed}: {:?}; {}", outcome.deployments, outcome.drawn);
        }
    });
    let repeats = !is_single || work(seeds.start).trace == trace;
    if !repeats {
        say!("NOT THE SAME: seed {} gave two traces", seeds.start);
    }
    let (count, failed) = (seeds.end - seeds.start, summary.failed());
    let (deployments, seconds) = (summary.deployments(), began.elapsed().as_secs_f64());
    say!("{summary}{count} seeds, {failed} failed; {deployments} deployments in {seconds:.1} s");
    written?;
    Ok(failed == 0 && repeats)
}

//! The scenarios with random faults, and their results in one form.

use std::time::Duration;

use seafoam_sim::swarm_options::Options;
use seafoam_sim::{
    Outcome, deployments, swarm, swarm_claims, swarm_functions, swarm_groups, swarm_leaders,
    swarm_regions, swarm_work,
};

use super::Asked;

/// A name, the number of seeds that `traces` compares, and the function that runs one seed.
pub(super) type Scenario = (&'static str, u64, fn(u64, &Asked) -> Report);

pub(super) const SCENARIOS: &[Scenario] = &[
    ("swarm", 300, |seed, asked| swarm(Options::draw(seed, asked.nodes()))),
    ("programs", 100, |seed, asked| swarm(Options::draw(seed, asked.nodes()).with_programs())),
    ("leaders", 200, |seed, _| swarm_leaders::run(seed, Duration::from_secs(300)).into()),
    ("workers", 30, |seed, _| swarm_work::run(seed).into()),
    ("functions", 30, |seed, _| swarm_functions::run(seed).into()),
    ("claims", 30, |seed, _| swarm_claims::run(seed).into()),
    ("members", 100, members),
    ("regions", 30, |seed, _| swarm_regions::run(seed).into()),
    ("deployments", 30, deploy),
    ("arbiter", 10, deploy),
    ("tasks", 30, deploy),
    ("jobs", 10, deploy),
    ("messages", 10, deploy),
    ("maps", 10, deploy),
];

/// Result of one seed.
#[derive(Default)]
pub(super) struct Report {
    /// The random cluster and its faults.
    pub(super) drawn: String,
    pub(super) trace: u64,
    pub(super) violations: Vec<String>,
    /// What happened, if the workload records it.
    pub(super) story: Vec<String>,
    pub(super) counts: Vec<(&'static str, usize)>,
    pub(super) node_hours: f64,
    /// Time from the end of the faults until all nodes listed each other, if the workload measures it.
    pub(super) healed: Option<Duration>,
    pub(super) deployments: Option<deployments::Outcome>,
}

impl From<Outcome> for Report {
    fn from(Outcome { drawn, node_hours, counts, violations, trace }: Outcome) -> Self {
        Self { drawn, node_hours, counts, violations, trace, ..Self::default() }
    }
}

fn swarm(options: Options) -> Report {
    let drawn = format!("{options:?}");
    let outcome = swarm::run(options);
    let seconds = outcome.passed.as_secs_f64().round() as usize;
    Report {
        drawn,
        trace: outcome.trace,
        violations: outcome.violations.iter().map(ToString::to_string).collect(),
        story: outcome.timeline,
        counts: vec![("virtual seconds", seconds), ("datagrams", outcome.datagrams as usize)],
        node_hours: outcome.node_seconds / 3600.0,
        healed: outcome.healed,
        deployments: None,
    }
}

fn members(seed: u64, asked: &Asked) -> Report {
    let outcome = swarm_groups::run(seed, &asked.only);
    let counts = vec![
        ("messages handled", outcome.handled),
        ("reports of losses", outcome.lagged),
        ("whole streams", outcome.streams),
    ];
    let swarm_groups::Outcome { drawn, node_hours, violations, story, trace, .. } = outcome;
    Report { drawn, node_hours, violations, story, trace, counts, ..Report::default() }
}

fn deploy(seed: u64, asked: &Asked) -> Report {
    let mut options = deployments::Options::default();
    options.only.clone_from(&asked.only);
    options.logs = asked.verbose && asked.is_single();
    options.has_arbiter = asked.scenario == "arbiter";
    options.has_tasks = asked.scenario == "tasks";
    options.has_job_faults = asked.scenario == "jobs";
    options.has_messages = asked.scenario == "messages";
    options.has_maps = asked.scenario == "maps";
    let outcome = deployments::run(seed, &options);
    Report {
        drawn: format!("{:?}; {}", outcome.deployments, outcome.drawn),
        trace: outcome.trace,
        violations: outcome.violations.iter().map(ToString::to_string).collect(),
        story: if options.logs { outcome.story.clone() } else { Vec::new() },
        counts: vec![("deployments", outcome.deployments.len())],
        deployments: Some(outcome),
        ..Report::default()
    }
}

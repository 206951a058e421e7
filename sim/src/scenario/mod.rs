//! Measurements in virtual time. Each scenario is a function, and each seed is a world with several
//! trials.

mod datacenters;
mod detection;
mod events;
#[cfg(feature = "command")]
mod large;
mod lead;
mod leading;
mod scale;
mod spread;
mod stress;
mod validity;
mod wills;
mod work;

use std::time::Duration;

use seafoam_proto::secure::{Key, KeyList};
use seafoam_proto::{Config, Event, NodeStatus};

pub use datacenters::{across, apart};
pub use detection::{crash, pause, silent};
pub use events::events;
#[cfg(feature = "command")]
pub use large::large;
pub use lead::lead;
pub use leading::{failover, tenures};
pub use scale::scale;
pub use spread::{broadcast, join, partition, steady};
pub use stress::loss;
pub use validity::{beacons, cut, evidence};
pub use wills::wills;
pub use work::{ask, groups, work};

use crate::parallel::each_seed;
use crate::world::World;

/// Parameters of a scenario.
#[derive(Clone, Debug)]
pub struct Plan {
    /// The seeds. Each has its own world.
    pub seeds: std::ops::Range<u64>,
    /// Sizes of the clusters.
    pub nodes: Vec<usize>,
    /// Number of trials in each world.
    pub trials: usize,
    /// Number of worlds that run in parallel.
    pub jobs: usize,
    /// Whether traffic is encrypted, as it is by default.
    pub sealed: bool,
    /// Runs only the cases whose names contain this text. If it is empty, all cases run.
    pub only: String,
    /// Called with a message when a part is done.
    pub progress: fn(&str),
}

impl Plan {
    /// Runs all seeds, and returns their results in the order of the seeds.
    fn results<T: Send>(&self, work: impl Fn(u64) -> T + Sync) -> Vec<T> {
        let mut results = Vec::new();
        each_seed(self.seeds.clone(), self.jobs, work, |_, result| results.push(result));
        results
    }

    /// Runs all seeds, and returns the results of all their trials in one list.
    fn trials_of<T: IntoIterator + Send>(&self, work: impl Fn(u64) -> T + Sync) -> Vec<T::Item> {
        self.results(work).into_iter().flatten().collect()
    }
}

/// Result of a scenario: a table, and lines for a chart.
#[derive(Clone, Debug, Default)]
pub struct Report {
    /// Title of the table.
    pub title: String,
    /// Headers of the columns.
    pub columns: Vec<&'static str>,
    /// Rows of the table.
    pub rows: Vec<Vec<String>>,
    /// Labels of the chart's axes.
    pub axes: (&'static str, &'static str),
    /// Lines of the chart with their names.
    pub lines: Vec<(String, Vec<(f64, f64)>)>,
    /// Descriptions of the limits that were exceeded. Empty if there are none.
    pub broken: Vec<String>,
}

impl Report {
    fn new(title: &str, columns: &[&'static str], axes: (&'static str, &'static str)) -> Self {
        Self { title: title.into(), columns: columns.into(), axes, ..Self::default() }
    }

    /// Adds a line to the chart, and a row with these cells, the number of trials, p50, p99 and the maximum.
    fn add_seconds(&mut self, cells: impl Into<Vec<String>>, line: String, seconds: Vec<f64>) {
        let (mut row, seconds) = (cells.into(), Sample::of(seconds));
        row.push(seconds.len().to_string());
        row.extend([50, 99, 100].map(|percent| two(seconds.at(percent))));
        self.rows.push(row);
        self.lines.push((line, seconds.shares()));
    }
}

/// Sorted numbers, for percentiles.
#[derive(Clone, Debug, Default)]
pub struct Sample(Vec<f64>);

impl Sample {
    /// Creates a sample of these numbers.
    #[must_use]
    pub fn of(mut numbers: Vec<f64>) -> Self {
        numbers.sort_by(f64::total_cmp);
        Self(numbers)
    }

    /// Returns the number of values.
    #[must_use]
    pub fn len(&self) -> usize {
        self.0.len()
    }

    /// Returns true if there are no values.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns a percentile, or NaN if there are no values.
    #[must_use]
    pub fn at(&self, percent: usize) -> f64 {
        let place = (self.0.len() * percent).div_ceil(100).saturating_sub(1);
        self.0.get(place).copied().unwrap_or(f64::NAN)
    }

    /// Returns the mean.
    #[must_use]
    pub fn mean(&self) -> f64 {
        self.0.iter().sum::<f64>() / self.0.len() as f64
    }

    /// Returns the cumulative distribution for a chart: each value with the percentage of values
    /// that are not greater.
    #[must_use]
    pub fn shares(&self) -> Vec<(f64, f64)> {
        let count = self.0.len() as f64;
        let share = |(place, number): (usize, &f64)| (*number, (place + 1) as f64 * 100.0 / count);
        self.0.iter().enumerate().map(share).collect()
    }
}

/// Returns the 95 % confidence interval of a share, in percent, for `hits` in `trials` (Wilson,
/// 1927).
#[must_use]
pub fn interval(hits: usize, trials: usize) -> (f64, f64) {
    let (n, z) = (trials.max(1) as f64, 1.96_f64);
    let p = hits as f64 / n;
    let middle = (p + z * z / (2.0 * n)) / (1.0 + z * z / n);
    let half = z / (1.0 + z * z / n) * (p * (1.0 - p) / n + z * z / (4.0 * n * n)).sqrt();
    ((middle - half).max(0.0) * 100.0, (middle + half).min(1.0) * 100.0)
}

/// Returns the configuration of all nodes in measurements: the defaults.
pub(crate) fn config(sealed: bool) -> Config {
    let config = Config::new().listen_ip("10.0.0.0");
    if sealed {
        return config.keys(KeyList(Key::new([0x5e; 32]).into_iter().collect()));
    }
    config.insecure(true)
}

/// Returns a configuration that lists the first nodes as voters.
fn listing(plan: &Plan, voters: usize) -> Config {
    config(plan.sealed).lighthouses(World::names(0..voters))
}

/// Creates a cluster, and waits until all nodes know each other and the cluster is at rest.
pub(crate) fn cluster(plan: &Plan, seed: u64, nodes: usize) -> World {
    let mut world = World::new(seed, config(plan.sealed));
    world.start_many(nodes);
    world.run_until(Duration::from_secs(60), World::is_whole);
    world.run(Duration::from_secs(10));
    world.seen.clear();
    world
}

/// Returns all events with one status: the reporting node, and the name of the node that it
/// reports.
fn told(world: &World, wanted: NodeStatus) -> impl Iterator<Item = (usize, &str)> {
    world.seen.iter().filter_map(move |seen| {
        let Event::Status { node, status, .. } = &seen.event else { return None };
        (*status == wanted).then_some((seen.by, &*node.name))
    })
}

/// Returns the nodes that have reported `name` as DEAD.
fn deaths(world: &World, name: &str) -> impl Iterator<Item = usize> {
    told(world, NodeStatus::Dead).filter(move |(_, dead)| *dead == name).map(|(by, _)| by)
}

fn seconds_until_whole(world: &mut World, most: Duration) -> f64 {
    let began = world.now;
    world.run_until(most, World::is_whole);
    world.now.since(began).as_secs_f64()
}

/// Returns the bytes sent so far, with 28 bytes of IP and UDP headers for each datagram.
fn sent(world: &World) -> u64 {
    world.bytes + world.datagrams * 28 + world.stream_bytes
}

fn rounded(number: f64) -> String {
    format!("{number:.0}")
}

pub(crate) fn two(number: f64) -> String {
    format!("{number:.2}")
}

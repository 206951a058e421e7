//! Measures how often running nodes are reported as dead because of packet loss.

use std::time::Duration;

use seafoam_proto::NodeStatus;

use super::{Plan, Report, cluster, sent, told};

/// Runs a cluster on a lossy network for 60 s and counts the running nodes that are reported as
/// DEAD.
#[must_use]
pub fn loss(plan: &Plan) -> Report {
    let mut report = Report::new(
        "Living nodes called DEAD in 60 s on a lossy network, TCP lossy as well",
        &["nodes", "lost", "runs", "DEAD events", "suspicions", "bytes/s a node"],
        ("percent of datagrams lost", "bytes a second and node"),
    );
    for &nodes in &plan.nodes {
        let mut line = Vec::new();
        for permille in [0, 50, 200, 300] {
            let (mut dead, mut suspected, mut runs, mut total) = (0, 0, 0, 0);
            let work = |seed| {
                let mut world = cluster(plan, seed, nodes);
                world.network.lose(permille);
                let before = sent(&world);
                world.run(Duration::from_secs(60));
                let after = sent(&world);
                let told = |status| told(&world, status).count();
                (told(NodeStatus::Dead), told(NodeStatus::Suspected), after - before)
            };
            for (died, doubted, bytes) in plan.results(work) {
                dead += died;
                suspected += doubted;
                total += bytes;
                runs += 1;
            }
            (plan.progress)(&format!("{nodes} nodes, {permille} permille lost"));
            let bytes = total as f64 / 60.0 / nodes as f64 / f64::from(runs.max(1));
            report.rows.push(vec![
                nodes.to_string(),
                format!("{} %", permille / 10),
                runs.to_string(),
                dead.to_string(),
                suspected.to_string(),
                format!("{bytes:.0}"),
            ]);
            line.push((permille as f64 / 10.0, bytes));
        }
        report.lines.push((format!("{nodes} nodes"), line));
    }
    report
}

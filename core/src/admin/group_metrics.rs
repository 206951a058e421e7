//! The metrics of each group.

use seafoam_proto::unstable::{GroupReport, RequestStats, group_reports};

use super::metrics::{Names, put_all};
use crate::cluster::Cluster;
use crate::{Result, Stats};

/// Maximum number of groups that have series of their own.
const NAMED_GROUPS: usize = 100;
/// The label of all further groups together. No group can have this name.
const OTHERS: &str = "(others)";

/// The numbers of one group, or of all that have no series of their own.
#[derive(Default)]
struct Series {
    label: String,
    report: GroupReport,
    busy_handlers: u64,
}

impl Series {
    fn add(mut self, Self { report: other, busy_handlers, .. }: Self) -> Self {
        let own = &mut self.report;
        own.unread_bytes += other.unread_bytes;
        own.oldest_unread = own.oldest_unread.max(other.oldest_unread);
        own.trouble = own.trouble.into_iter().chain(other.trouble).min();
        own.sent_bytes += other.sent_bytes;
        own.received_bytes += other.received_bytes;
        own.requests_received += other.requests_received;
        own.requests.succeeded += other.requests.succeeded;
        own.requests.failed += other.requests.failed;
        own.requests.micros = own.requests.micros.saturating_add(other.requests.micros);
        own.requests
            .within
            .iter_mut()
            .zip(other.requests.within)
            .for_each(|(sum, count)| *sum += count);
        self.busy_handlers += busy_handlers;
        self
    }
}

/// Returns the series of the groups that the node has joined first, and one for the rest.
fn collect(cluster: &Cluster, names: &Names) -> Result<Vec<Series>> {
    let inboxes = &cluster.shared.inboxes;
    let mut all: Vec<_> = cluster.shared.with_engine(|engine, now| {
        let ids: Vec<_> = group_reports(engine, now).iter().map(|report| report.id).collect();
        let loads: Vec<_> = ids.into_iter().map(|id| inboxes.synchronise(engine, id)).collect();
        let series = group_reports(engine, now).into_iter().zip(loads).map(|(report, load)| {
            Series { report, busy_handlers: load.running as u64, ..Series::default() }
        });
        Ok(series.collect())
    })?;
    let others = all.split_off(all.len().min(NAMED_GROUPS)).into_iter().reduce(Series::add);
    all.iter_mut().for_each(|series| series.label = names.label(&series.report.name));
    all.extend(others.map(|series| Series { label: OTHERS.to_owned(), ..series }));
    Ok(all)
}

pub(super) fn put(text: &mut String, cluster: &Cluster, names: &Names) -> Result<()> {
    type Number = fn(&Series) -> f64;
    let metrics: [(&str, &str, &str, Number); 7] = [
        (
            "group_unread_bytes",
            "gauge",
            "Size of the events that wait for the application.",
            |it| it.report.unread_bytes as f64,
        ),
        ("group_oldest_unread_seconds", "gauge", "Age of the oldest of them, or 0.", |it| {
            it.report.oldest_unread.as_millis() as f64 / 1000.0
        }),
        ("group_busy_handlers", "gauge", "Handlers of requests that are running.", |it| {
            it.busy_handlers as f64
        }),
        (
            "group_sent_bytes_total",
            "counter",
            "Payload bytes for other members, by TCP and UDP.",
            |it| it.report.sent_bytes as f64,
        ),
        ("group_received_bytes_total", "counter", "Payload bytes from other members.", |it| {
            it.report.received_bytes as f64
        }),
        ("group_requests_received_total", "counter", "Requests that have arrived.", |it| {
            it.report.requests_received as f64
        }),
        (
            "group_requests_failed_total",
            "counter",
            "Sent requests that ended with an error.",
            |it| it.report.requests.failed as f64,
        ),
    ];
    let all = collect(cluster, names)?;
    for (name, kind, about, number) in metrics {
        let samples = all.iter().map(|it| format!("{{group=\"{}\"}} {}", it.label, number(it)));
        put_all(text, (name, kind, about), samples);
    }
    let troubles = all.iter().filter_map(|Series { label, report, .. }| {
        Some(format!("{{group=\"{label}\",cause=\"{}\"}} 1", report.trouble?.word()))
    });
    let about = "1 while the application does not keep up with a group: unread, busy or behind.";
    put_all(text, ("group_trouble", "gauge", about), troubles);
    let about = "Time from a request of this node to its response, or to the end of its stream.";
    let samples = all.iter().flat_map(|it| histogram(&it.label, &it.report.requests));
    put_all(text, ("group_request_duration_seconds", "histogram", about), samples);
    Ok(())
}

fn histogram(group: &str, requests: &RequestStats) -> Vec<String> {
    let RequestStats { succeeded, micros, within, .. } = requests;
    let buckets = Stats::LATENCY_BUCKETS.iter().zip(within).map(|((_, bound), count)| {
        format!("_bucket{{group=\"{group}\",le=\"{}\"}} {count}", bound.as_secs_f64())
    });
    let totals = [
        format!("_bucket{{group=\"{group}\",le=\"+Inf\"}} {succeeded}"),
        format!("_sum{{group=\"{group}\"}} {}", *micros as f64 / 1e6),
        format!("_count{{group=\"{group}\"}} {succeeded}"),
    ];
    buckets.chain(totals).collect()
}

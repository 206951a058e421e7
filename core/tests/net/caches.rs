//! Cache invalidation. The tests of Python and Node check the messages byte by byte.

use std::sync::mpsc::{Receiver, channel};

use seafoam::{Cluster, ErrorCode, Invalidator};

use crate::net_support::{LONG, cluster_name, config, start};

const ALL: &str = "all";

struct Cache {
    invalidator: Invalidator,
    removed: Receiver<String>,
}

impl Cache {
    fn new(cluster: &Cluster, name: &str) -> Self {
        let (record, removed) = channel();
        let remove = move |key: Option<&str>| {
            assert_ne!(key, Some("fails"), "intended");
            let _ = record.send(key.unwrap_or(ALL).to_owned());
        };
        Self { invalidator: Invalidator::new(cluster, name, remove).unwrap(), removed }
    }

    fn invalidate(&self, key: &str) {
        self.invalidator.invalidate(key).wait().unwrap();
    }

    fn next(&self) -> String {
        self.removed.recv_timeout(LONG).unwrap()
    }
}

fn beside(first: &Cluster) -> Cluster {
    let seed = first.get("advertise_address").unwrap();
    start(config(&first.get("cluster_name").unwrap()).initial_hosts([seed.as_str()]))
}

// Safety test: never retried.
#[test]
fn a_writer_that_dies_clears_the_cache_and_one_that_leaves_does_not() {
    let server = start(config(&cluster_name()));
    let cache = Cache::new(&server, "prices");
    for key in ["tea\0☕", ""] {
        let script = beside(&server);
        Cache::new(&script, "prices").invalidate(key);
        script.leave(LONG).wait().unwrap();
        assert_eq!(cache.next(), key);
    }
    let job = beside(&server);
    let writer = Cache::new(&job, "prices");
    writer.invalidate("jam");
    assert_eq!(cache.next(), "jam");
    job.close().wait().unwrap();
    assert_eq!(cache.next(), ALL);
    assert_eq!([writer.next(), writer.next()], ["jam", ALL]);
    assert_eq!(cache.invalidator.version(), cache.invalidator.version());
    assert_ne!(writer.invalidator.version(), writer.invalidator.version());
    assert_eq!(writer.invalidator.invalidate_all().wait().unwrap_err().code(), ErrorCode::Closed);
}

#[test]
fn a_reader_that_fails_or_has_a_full_queue_clears_its_cache() {
    let cluster = start(config(&cluster_name()));
    let (writer, reader) = (Cache::new(&cluster, "prices"), Cache::new(&cluster, "prices"));
    writer.invalidate("fails");
    assert_eq!(reader.next(), ALL);
    writer.invalidate(&"k".repeat(seafoam::limits::SUBSCRIPTION_BYTES));
    writer.invalidate("tea");
    assert!([reader.next(), reader.next()] == [ALL, "tea"]);
    assert_eq!(reader.invalidator.version(), 4);
}

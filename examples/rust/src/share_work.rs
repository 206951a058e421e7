//! Workers that share feeds: each feed is polled by one of them. `docs/reference/work.md` explains
//! it.
#![allow(clippy::print_stdout)] // as its readers would write it

use std::collections::BTreeMap;
use std::thread::sleep;
use std::time::Duration;

use seafoam::{Cluster, Config, ErrorCode};

fn poll(feed: &str, name: &str) {
    println!("{name} polls {feed}");
}

fn main() -> seafoam::Result<()> {
    let feeds: Vec<_> = (0..24).map(|number| format!("feed-{number}")).collect();
    let tags = BTreeMap::from([("role".to_owned(), "worker".to_owned())]);
    let cluster = Cluster::start(Config::from_env()?.tags(tags.clone())).wait()?;
    let name = cluster.local_node()?.name.clone();
    match cluster.ready(3, false, Duration::from_secs(10)).wait() {
        Err(error) if error.code() != ErrorCode::Timeout => return Err(error),
        _ => {} // after a timeout, go on with the members that are there
    }
    loop {
        for feed in &feeds {
            let owner = cluster.owner(feed.as_bytes(), &tags)?;
            if owner.is_some_and(|owner| owner.name == name) {
                poll(feed, &name);
            }
        }
        sleep(Duration::from_secs(1));
    }
}

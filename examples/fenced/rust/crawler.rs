//! A crawler: its processes share feeds, and each feed is polled by one of them. Configuration:
//! `SEAFOAM_*` for the cluster, `PG*` for the database. `../README.md` explains the program.
#![allow(clippy::print_stdout)] // as its readers would write it

use std::env;
use std::error::Error;
use std::fs;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use postgres::{Client, NoTls};
use seafoam::{Cluster, Config, Group, GroupEvent};
use signal_hook::consts::{SIGINT, SIGTERM};

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// Time between two polls of a feed.
const INTERVAL: Duration = Duration::from_millis(200);
/// Writes the token before it reads. From then on, the row refuses earlier processes.
const TAKE: &str = "UPDATE feed SET token = $1 WHERE name = $2 AND token <= $1 RETURNING polls + 1";
const WRITE: &str = "UPDATE feed SET polls = $3, content = $4 WHERE name = $2 AND token = $1";

/// Returns what a feed contains, or why that is unknown. A real crawler sends an HTTP request.
fn fetch(feed: &str) -> String {
    fs::read_to_string(feed).unwrap_or_else(|error| error.to_string())
}

/// Polls a feed once. Each write carries the fencing token of this process.
fn poll(database: &mut Client, feed: &str, number: u64) -> Outcome {
    let token = i64::try_from(number)?;
    if let Some(row) = database.query_opt(TAKE, &[&token, &feed])? {
        let polls: i64 = row.get(0);
        let written = database.execute(WRITE, &[&token, &feed, &polls, &fetch(feed)])?;
        match written {
            0 => println!("{feed}: too late"),
            _ => println!("{feed}: poll {polls}"),
        }
    }
    Ok(())
}

/// Polls the feeds of this process in turns until it should end.
fn crawl(group: &Group, database: &mut Client, feeds: &[String], ending: &AtomicBool) -> Outcome {
    while !ending.load(Ordering::Relaxed) {
        if let Some(event) = group.events().next_timeout(INTERVAL)? {
            if let GroupEvent::Work { id, .. } = &*event {
                // This thread polls nothing now, so other processes can have the removed feeds.
                group.reply(*id, b"")?;
            }
            continue;
        }
        for feed in feeds {
            if let Some(number) = group.token(feed)? {
                poll(database, feed, number)?; // the others are polled by other processes
            }
        }
    }
    Ok(())
}

/// Leaves the group, and confirms that the work has ended, so that others get the feeds at once.
fn finish(group: &Group) -> Outcome {
    group.leave();
    while let Some(event) = group.events().next_timeout(Duration::from_secs(10))? {
        if let GroupEvent::Work { id, .. } = &*event {
            group.reply(*id, b"")?;
        } else if let GroupEvent::Closed { .. } = &*event {
            break;
        }
    }
    Ok(())
}

fn main() -> Outcome {
    let ending = Arc::new(AtomicBool::new(false));
    for signal in [SIGTERM, SIGINT] {
        signal_hook::flag::register(signal, Arc::clone(&ending))?;
    }
    let mut database = postgres::Config::new()
        .host(&env::var("PGHOST")?)
        .user(&env::var("PGUSER")?)
        .dbname(&env::var("PGDATABASE")?)
        .connect(NoTls)?;
    let rows = database.query("SELECT name FROM feed", &[])?;
    let feeds: Vec<String> = rows.iter().map(|row| row.get(0)).collect();
    let cluster = Cluster::start(Config::from_env()?).wait()?;
    let group = cluster.group("crawler")?;
    group.share_exclusively(&feeds, 1)?;
    crawl(&group, &mut database, &feeds, &ending)?;
    finish(&group)?;
    cluster.leave(Duration::from_secs(5)).wait()?;
    Ok(())
}

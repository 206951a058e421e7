//! Waits for another member, exchanges greetings with it, and leaves. Start it in two terminals.
#![allow(clippy::print_stdout)]

use std::time::Duration;

use seafoam::{Cluster, Config, Event, EventOptions};

const MINUTE: Duration = Duration::from_secs(60);

fn main() -> seafoam::Result<()> {
    let cluster = Cluster::start(Config::from_env()?).wait()?; // or `.await`, in any runtime
    let events = cluster.events(EventOptions::default())?;
    println!("{} waits for another member", cluster.local_node()?.name);
    cluster.ready(2, false, MINUTE).wait()?;
    cluster.broadcast(b"hello")?;
    while let Some(event) = events.next_timeout(MINUTE)? {
        if let Event::Status { node, status, .. } = &*event {
            println!("{} is {status}", node.name);
        }
        if let Event::Broadcast { origin, bytes, .. } = &*event {
            println!("{} says {}", origin.name, String::from_utf8_lossy(bytes));
            break;
        }
    }
    cluster.leave(MINUTE).wait()?; // the others see LEFT, not a crash
    cluster.close().wait()
}

//! Greets the other members of a group, and prints their greetings. Start it in two terminals.
#![allow(clippy::print_stdout)]

use std::time::Duration;

use seafoam::{Cluster, Config, GroupEvent};

async fn greet() -> seafoam::Result<()> {
    let cluster = Cluster::start(Config::from_env()?.cluster_name("greet")).await?;
    let group = cluster.group("greeters")?;
    group.ready(2, Duration::from_secs(60)).await?;
    group.publish(b"hello").await?;
    while let Some(event) = group.events().recv().await {
        if let GroupEvent::Message { sender, bytes } = &*event {
            println!("{} says {}", sender.name, String::from_utf8_lossy(bytes));
        }
    }
    Ok(())
}

fn main() -> seafoam::Result<()> {
    futures::executor::block_on(greet()) // or any other runtime, such as tokio
}

//! The passages that the guides show. Arguments stand for the functions of an application.
#![allow(clippy::print_stdout)]

use std::time::{Duration, SystemTime};

use seafoam::{Cluster, Group, Handlers, LockOptions, Result, Run, TaskOptions};

/// Exchanges messages in a group.
pub fn greet(cluster: &Cluster) -> Result<()> {
    // snippet group
    let group = cluster.group("greeters")?;
    group.settled(Duration::from_secs(30)).wait()?;
    group.post(b"hello")?;
    group.serve(Handlers::new().on_message(|sender, bytes| {
        println!("{} {}", sender.name, String::from_utf8_lossy(bytes));
        Ok(())
    }))?;
    // end
    Ok(())
}

/// Exchanges messages by subject.
pub fn chat(group: &Group) -> Result<()> {
    // snippet subject
    group.subscribe("room.*").wait()?;
    group.post_subject("room.lobby", b"hello")?;
    group.serve(Handlers::new().on_subject_message(|_sender, subject, bytes| {
        println!("{subject} {}", String::from_utf8_lossy(bytes));
        Ok(())
    }))?;
    // end
    Ok(())
}

/// Divides keys among the members.
pub fn share(group: &Group) -> Result<()> {
    // snippet share
    group.share(["news", "sports", "weather"], 1)?;
    group.serve(Handlers::new().on_work(|added, removed| {
        println!("stop {removed:?} start {added:?}");
        Ok(())
    }))?;
    // end
    Ok(())
}

/// Leads a job.
pub async fn lead<F: Future<Output = ()> + Send>(
    cluster: &Cluster,
    send_mails: fn(u64) -> F,
) -> Result<()> {
    // snippet job
    let mut leadership = cluster.job("mailer")?.leadership();
    let tenure = leadership.next().await?; // dropping it resigns
    tenure.run(send_mails(tenure.term())).await?; // fails with `NotLeader` when the lead is lost

    // end
    Ok(())
}

/// Does something once.
pub async fn claim(cluster: &Cluster, send_invoices: fn()) -> Result<()> {
    // snippet claim
    if cluster.claim("send invoices 2026-12", seafoam::REMEMBER_FOREVER).await? {
        send_invoices();
    }
    // end
    Ok(())
}

/// Runs a scheduled task.
pub async fn report<F: Future<Output = Result<()>> + Send>(
    cluster: &Cluster,
    scheduled: SystemTime,
    send_report: fn(Run) -> F,
) -> Result<()> {
    // snippet task
    let options = TaskOptions::default().retries(2);
    cluster.run_task("report", Some(scheduled), options, send_report).await?;
    // end
    Ok(())
}

/// Works under a lock.
pub async fn upgrade(cluster: &Cluster, migrate: impl AsyncFn(u64) -> Result<()>) -> Result<()> {
    // snippet lock
    let options = LockOptions::default();
    cluster.lock("migrate", None, options, async |lock| migrate(lock.token()).await).await?;
    // end
    Ok(())
}

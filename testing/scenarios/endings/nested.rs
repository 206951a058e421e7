//! Nested holds in Rust. README.md of the parent directory describes the arguments.
//!
//! The work never checks its holds: it awaits, and is dropped when one of them must stop.
#![allow(clippy::print_stdout)]

use std::error::Error;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, SystemTime};

use futures::channel::oneshot;
use futures::executor::block_on;
use futures::future::pending;
use seafoam::{Cluster, Config, Lock, LockOptions, Run, TaskOptions};

type Outcome = Result<(), Box<dyn Error>>;

const POLL_INTERVAL: Duration = Duration::from_millis(50);

async fn sleep(time: Duration) {
    let (sender, receiver) = oneshot::channel::<()>();
    thread::spawn(move || {
        thread::sleep(time);
        drop(sender);
    });
    let _cancelled = receiver.await;
}

/// Prints its line when it is dropped, which is all that a future learns of its stop.
struct PrintOnDrop(String);

impl Drop for PrintOnDrop {
    fn drop(&mut self) {
        println!("{}", self.0);
    }
}

struct Hold {
    name: &'static str,
    kind: String,
    lease: Duration,
}

struct Holder {
    outer: Hold,
    inner: Hold,
    target: String,
    cue: PathBuf,
    scheduled: SystemTime,
    cluster: Cluster,
}

impl Holder {
    /// Runs the work once under a hold.
    async fn run_once(&self, hold: &Hold, work: impl AsyncFn()) -> Outcome {
        let report = async || -> Outcome {
            println!("{}-begin", hold.name);
            let _end = PrintOnDrop(format!("{}-end", hold.name));
            work().await;
            Ok(())
        };
        let function = |run: Run| {
            run.runner().cancel(); // no further run follows this one
            report()
        };
        match &*hold.kind {
            "task" => {
                let options = TaskOptions::default().retries(2).lease(hold.lease);
                let scheduled = Some(self.scheduled);
                self.cluster.run_task(hold.name, scheduled, options, function).await.map(drop)
            }
            "lock" => {
                let options = LockOptions::default().lease(hold.lease);
                self.cluster.lock(hold.name, None, options, async |_: &Lock| report().await).await
            }
            _ => Ok(self.cluster.run_as_leader(Some(hold.name), None, function).await?),
        }
    }

    async fn await_cue(&self) {
        while !self.cue.exists() {
            sleep(POLL_INTERVAL).await;
        }
    }

    async fn outer_work(&self) {
        let inner_work = async || {
            self.await_cue().await;
            println!("commit");
        };
        let _may_fail = self.run_once(&self.inner, inner_work).await;
        let mut result = PrintOnDrop("told".to_owned());
        if self.target != "inner" {
            pending::<()>().await;
        }
        self.await_cue().await;
        sleep(Duration::from_secs(2)).await;
        "untold".clone_into(&mut result.0);
    }
}

fn main() -> Outcome {
    let terminated = Arc::new(AtomicBool::new(false));
    signal_hook::flag::register(signal_hook::consts::SIGTERM, Arc::clone(&terminated))?;
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [outer, inner, _, _, target, cue, scheduled, outer_lease, inner_lease] =
        <[String; 9]>::try_from(arguments).or(Err("nine arguments are needed"))?;
    let millis = |text: String| text.parse().map(Duration::from_millis);
    let holder = Holder {
        outer: Hold { name: "outer", kind: outer, lease: millis(outer_lease)? },
        inner: Hold { name: "inner", kind: inner, lease: millis(inner_lease)? },
        target,
        cue: cue.into(),
        scheduled: SystemTime::UNIX_EPOCH + millis(scheduled)?,
        cluster: Cluster::start(Config::from_env()?).wait()?,
    };
    thread::scope(|scope| {
        scope.spawn(|| {
            match block_on(holder.run_once(&holder.outer, async || holder.outer_work().await)) {
                Ok(()) => println!("returned"),
                Err(error) => println!("raised {error}"),
            }
        });
        while !terminated.load(Ordering::Relaxed) {
            thread::sleep(POLL_INTERVAL);
        }
        holder.cluster.leave(Duration::from_secs(5)).wait()?;
        holder.cluster.close().wait()?;
        println!("closed");
        Ok(())
    })
}

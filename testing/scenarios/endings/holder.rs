//! The holder in Rust. README.md of the parent directory describes the arguments.
//!
//! Its work blocks the thread, because a future that awaits is dropped when it must stop.
#![allow(clippy::print_stdout, clippy::panic)]

use std::error::Error;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Waker};
use std::thread;
use std::time::{Duration, SystemTime};

use futures::executor::block_on;
use seafoam::{Cluster, Config, EventKinds, EventOptions, LockOptions, Pending, Run, TaskOptions};

type Outcome = Result<(), Box<dyn Error>>;

fn wait_until(condition: impl Fn() -> bool) {
    while !condition() {
        thread::sleep(Duration::from_millis(50));
    }
}

struct Holder {
    kind: String,
    ending: String,
    cue: PathBuf,
    scheduled: SystemTime,
    lease: Duration,
    cluster: Cluster,
    has_run: AtomicBool,
}

impl Holder {
    fn work(&self, lost: impl FnOnce() -> Pending<bool>) -> Outcome {
        println!("begin");
        let ending =
            if self.has_run.swap(true, Ordering::Relaxed) { "again" } else { &self.ending };
        match ending {
            "again" => {}
            "heed" => _ = lost().wait()?,
            "listen" => {
                let kinds = EventKinds::of(&[]);
                let options = EventOptions { kinds, initial: false, capacity: None };
                let events = self.cluster.events(options)?;
                while events.next_timeout(Duration::MAX).is_ok() {}
            }
            "hang" => wait_until(|| false),
            _ => wait_until(|| self.cue.exists()),
        }
        println!("{}", if matches!(ending, "fail" | "throw" | "heed") { "quit" } else { "done" });
        match ending {
            "fail" => Err("broken".into()),
            "throw" => panic!("broken"),
            _ => Ok(()),
        }
    }

    async fn call(&self) -> Outcome {
        let work = |run: Run| async move { self.work(|| run.lost()) };
        match &*self.kind {
            "task" => {
                let options = TaskOptions::default().retries(2).lease(self.lease);
                self.cluster.run_task("work", Some(self.scheduled), options, work).await.map(drop)
            }
            "lock" => {
                let block = async |lock: &seafoam::Lock| self.work(|| lock.lost());
                self.cluster
                    .lock("work", None, LockOptions::default().lease(self.lease), block)
                    .await
            }
            kind => {
                let timeout = (kind == "watched").then_some(Duration::from_secs(2));
                Ok(self.cluster.run_as_leader(Some("work"), timeout, work).await?)
            }
        }
    }

    fn call_and_report(&self) {
        match catch_unwind(AssertUnwindSafe(|| block_on(self.call()))) {
            Ok(Ok(())) => println!("returned"),
            Ok(Err(error)) => println!("raised {error}"),
            Err(_) => println!("raised a panic"),
        }
    }

    /// Polls the call once, as an executor does that then gets stuck.
    fn ask_and_hang(&self) {
        let mut call = pin!(self.call());
        if call.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_pending() {
            println!("asked");
            wait_until(|| false);
        }
    }
}

fn main() -> Outcome {
    let terminated = Arc::new(AtomicBool::new(false));
    signal_hook::flag::register(signal_hook::consts::SIGTERM, Arc::clone(&terminated))?;
    let mut arguments = std::env::args().skip(1);
    let mut argument = || arguments.next().ok_or("an argument is missing");
    let holder = Arc::new(Holder {
        kind: argument()?,
        ending: argument()?,
        cue: argument()?.into(),
        scheduled: SystemTime::UNIX_EPOCH + Duration::from_millis(argument()?.parse()?),
        lease: Duration::from_millis(argument()?.parse()?),
        cluster: Cluster::start(Config::from_env()?).wait()?,
        has_run: AtomicBool::new(false),
    });
    if holder.ending == "never" {
        holder.ask_and_hang();
    }
    let count = if holder.kind == "twins" { 2 } else { 1 };
    let start = |holder: Arc<Holder>| thread::spawn(move || holder.call_and_report());
    let callers: Vec<_> = std::iter::repeat_n(Arc::clone(&holder), count).map(start).collect();
    wait_until(|| terminated.load(Ordering::Relaxed));
    println!("leaving");
    holder.cluster.leave(Duration::from_secs(5)).wait()?;
    holder.cluster.close().wait()?;
    println!("closed");
    if holder.ending == "hang" {
        wait_until(|| holder.cue.exists());
        return Ok(());
    }
    callers.into_iter().try_for_each(|caller| caller.join().or(Err("a caller panicked".into())))
}

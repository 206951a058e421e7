//! The arguments, calls and shutdown of the roles `holder` and `nested`.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::{Duration, SystemTime};

use seafoam::{Cluster, Config, Lock, LockOptions, Run, TaskOptions};

use crate::{Outcome, argument};

pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(50);

pub(crate) fn wait_until(condition: impl Fn() -> bool) {
    while !condition() {
        thread::sleep(POLL_INTERVAL);
    }
}

pub(crate) fn print_result(result: Outcome) {
    match result {
        Ok(()) => println!("returned"),
        Err(error) => println!("raised {error}"),
    }
}

fn millis(index: usize) -> Outcome<Duration> {
    Ok(Duration::from_millis(argument(index)?.parse()?))
}

pub(crate) struct Hold {
    pub(crate) name: &'static str,
    pub(crate) kind: String,
    lease: Duration,
}

impl Hold {
    /// Takes the kind from the argument at `index`, and the lease from the next one.
    pub(crate) fn parse(name: &'static str, index: usize) -> Outcome<Self> {
        Ok(Self { name, kind: argument(index)?, lease: millis(index + 1)? })
    }
}

pub(crate) struct Application {
    pub(crate) ending: String,
    pub(crate) cue: PathBuf,
    pub(crate) cluster: Cluster,
    scheduled: SystemTime,
    terminated: Arc<AtomicBool>,
}

impl Application {
    pub(crate) fn start() -> Outcome<Self> {
        let terminated = Arc::new(AtomicBool::new(false));
        signal_hook::flag::register(signal_hook::consts::SIGTERM, Arc::clone(&terminated))?;
        Ok(Self {
            ending: argument(2)?,
            cue: argument(3)?.into(),
            scheduled: SystemTime::UNIX_EPOCH + millis(4)?,
            cluster: Cluster::start(Config::from_env()?).wait()?,
            terminated,
        })
    }

    /// Runs `function` as a task or job, or `block` under a lock.
    pub(crate) async fn call<F: Future<Output = Outcome>>(
        &self,
        hold: &Hold,
        function: impl FnMut(Run) -> F,
        block: impl AsyncFnOnce(&Lock) -> Outcome,
    ) -> Outcome {
        match &*hold.kind {
            "task" => {
                let options = TaskOptions::default().retries(2).lease(hold.lease);
                let scheduled = Some(self.scheduled);
                self.cluster.run_task(hold.name, scheduled, options, function).await.map(drop)
            }
            "lock" => {
                let options = LockOptions::default().lease(hold.lease);
                self.cluster.lock(hold.name, None, options, block).await
            }
            kind => {
                let timeout = (kind == "watched").then_some(Duration::from_secs(2));
                Ok(self.cluster.run_as_leader(Some(hold.name), timeout, function).await?)
            }
        }
    }

    pub(crate) fn shut_down_at_sigterm(&self) -> Outcome {
        wait_until(|| self.terminated.load(Ordering::Relaxed));
        println!("leaving");
        self.cluster.leave(Duration::from_secs(5)).wait()?;
        self.cluster.close().wait()?;
        println!("closed");
        Ok(())
    }
}

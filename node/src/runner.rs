//! Scheduled tasks, locks and the functions of leaders. `lib/runs.js` has the loops.

use std::sync::Arc;

use napi_derive::napi;
use seafoam::{Cluster, LockOptions, Overlap, Run, Runner, TaskOptions};

use crate::error::{Result, guard};
use crate::event::NativeEvents;
use crate::parse::{self, optional_millis};
use crate::pending::NativePending;
use crate::wake::Bell;

/// The options of all calls.
#[napi(object)]
pub struct RunOptions {
    pub grace_millis: Option<f64>,
    pub retries: Option<f64>,
    pub overlap: Option<String>,
    pub lease_millis: Option<f64>,
    pub at_least_millis: Option<f64>,
    pub at_most_millis: Option<f64>,
    pub timeout_millis: Option<f64>,
    pub progress_timeout_millis: Option<f64>,
}

impl RunOptions {
    pub fn task(
        &self,
        cluster: &Cluster,
        name: &str,
        scheduled: Option<f64>,
    ) -> seafoam::Result<Runner> {
        let mut options = TaskOptions::default();
        options.grace = optional_millis("graceMillis", self.grace_millis)?.unwrap_or(options.grace);
        options.lease = optional_millis("leaseMillis", self.lease_millis)?;
        options.retries =
            parse::whole("retries", self.retries.unwrap_or(0.0), 0, seafoam::limits::TASK_RETRIES)?;
        if let Some(word) = &self.overlap {
            options.overlap = parse::word("overlap", word, Overlap::ALL, Overlap::number)?;
        }
        cluster.task_runner(name, scheduled.map(|millis| millis.round() as u64), options)
    }

    fn hold_times(&self) -> seafoam::Result<LockOptions> {
        let mut options = LockOptions::default();
        options.at_least =
            optional_millis("atLeastMillis", self.at_least_millis)?.unwrap_or_default();
        options.at_most = optional_millis("atMostMillis", self.at_most_millis)?;
        options.lease = optional_millis("leaseMillis", self.lease_millis)?;
        Ok(options)
    }

    pub fn waiting_lock(&self, cluster: &Cluster, name: &str) -> seafoam::Result<Runner> {
        let wait = optional_millis("timeoutMillis", self.timeout_millis)?;
        cluster.waiting_lock_runner(name, wait, self.hold_times()?)
    }

    pub fn lock(&self, cluster: &Cluster, name: &str) -> seafoam::Result<Runner> {
        let mut options = self.hold_times()?;
        options.timeout =
            optional_millis("timeoutMillis", self.timeout_millis)?.unwrap_or(options.timeout);
        cluster.lock_runner(name, options)
    }

    pub fn leader(&self, cluster: &Cluster, job: Option<&str>) -> seafoam::Result<Runner> {
        cluster.leader_runner(
            job,
            optional_millis("progressTimeoutMillis", self.progress_timeout_millis)?,
        )
    }
}

#[napi(js_name = "Runner")]
pub struct NativeRunner {
    runner: Runner,
    bell: Arc<Bell>,
}

impl NativeRunner {
    pub fn new(runner: Runner, bell: &Arc<Bell>) -> Self {
        Self { runner, bell: Arc::clone(bell) }
    }
}

#[napi]
impl NativeRunner {
    #[napi]
    pub fn ready(&self) -> NativePending {
        NativePending::flag(self.runner.ready(), &self.bell)
    }

    #[napi]
    pub fn start(&self) -> Result<Option<NativeRun>> {
        guard(|| {
            Ok(self.runner.start()?.map(|run| NativeRun { run, bell: Arc::clone(&self.bell) }))
        })
    }

    #[napi]
    pub fn end(&self, failure: Option<String>) -> NativePending {
        NativePending::flag(self.runner.end(failure.as_deref()), &self.bell)
    }

    #[napi]
    pub fn unlock(&self) -> NativePending {
        NativePending::flag(self.runner.unlock(), &self.bell)
    }

    #[napi]
    pub fn extend(&self, at_least: f64, at_most: f64) -> Result<NativePending> {
        guard(|| {
            let at_least = parse::millis("atLeastMillis", at_least)?;
            let at_most = parse::millis("atMostMillis", at_most)?;
            Ok(NativePending::flag(self.runner.extend(at_least, at_most), &self.bell))
        })
    }

    #[napi]
    pub fn stop(&self) {
        self.runner.stop();
    }

    #[napi]
    pub fn close(&self) {
        self.runner.close();
    }
}

#[napi(js_name = "Run")]
pub struct NativeRun {
    run: Run,
    bell: Arc<Bell>,
}

#[napi]
impl NativeRun {
    #[napi]
    pub fn token(&self) -> f64 {
        self.run.token() as f64
    }

    #[napi]
    pub fn attempt(&self) -> u32 {
        self.run.attempt()
    }

    #[napi]
    pub fn is_held(&self) -> bool {
        self.run.is_held()
    }

    #[napi]
    pub fn watch(&self) -> NativePending {
        NativePending::flag(self.run.watch(), &self.bell)
    }

    #[napi]
    pub fn note_last_event(&self, events: &NativeEvents) {
        if let Some(events) = events.events() {
            self.run.note_last_event(events);
        }
    }

    #[napi]
    pub fn note_stop(&self) {
        self.run.note_stop();
    }

    #[napi]
    pub fn note_leave(&self) {
        self.run.note_leave();
    }

    #[napi]
    pub fn progress(&self) {
        self.run.progress();
    }
}

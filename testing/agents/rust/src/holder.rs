//! The role `holder`.
//!
//! Its work blocks the thread, because a future that awaits is dropped when it must stop.
#![allow(clippy::panic)]

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Waker};
use std::thread;
use std::time::Duration;

use futures::executor::block_on;
use seafoam::{EventKinds, EventOptions, Lock, Pending, Run};

use crate::Outcome;
use crate::holds::{Application, Hold, print_result, wait_until};

struct Holder {
    app: Application,
    hold: Hold,
    has_run: AtomicBool,
}

impl Holder {
    fn work(&self, lost: impl FnOnce() -> Pending<bool>) -> Outcome {
        println!("begin");
        let ending =
            if self.has_run.swap(true, Ordering::Relaxed) { "again" } else { &self.app.ending };
        match ending {
            "again" => {}
            "heed" => _ = lost().wait()?,
            "listen" => {
                let kinds = EventKinds::of(&[]);
                let options = EventOptions { kinds, initial: false, capacity: None };
                let events = self.app.cluster.events(options)?;
                while events.next_timeout(Duration::MAX).is_ok() {}
            }
            "hang" => wait_until(|| false),
            _ => wait_until(|| self.app.cue.exists()),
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
        self.app.call(&self.hold, work, async |lock: &Lock| self.work(|| lock.lost())).await
    }

    fn call_and_report(&self) {
        match catch_unwind(AssertUnwindSafe(|| block_on(self.call()))) {
            Ok(result) => print_result(result),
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

pub(crate) fn run() -> Outcome {
    let (app, hold) = (Application::start()?, Hold::parse("work", 5)?);
    let holder = Arc::new(Holder { app, hold, has_run: AtomicBool::new(false) });
    if holder.app.ending == "never" {
        holder.ask_and_hang();
    }
    let count = if holder.hold.kind == "twins" { 2 } else { 1 };
    let start = |holder: Arc<Holder>| thread::spawn(move || holder.call_and_report());
    let callers: Vec<_> = std::iter::repeat_n(Arc::clone(&holder), count).map(start).collect();
    holder.app.shut_down_at_sigterm()?;
    if holder.app.ending == "hang" {
        wait_until(|| holder.app.cue.exists());
        return Ok(());
    }
    callers.into_iter().try_for_each(|caller| caller.join().or(Err("a caller panicked".into())))
}

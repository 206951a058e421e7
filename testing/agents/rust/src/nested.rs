//! The role `nested`.
//!
//! The work never checks its holds: it awaits, and is dropped when one of them must stop.

use std::thread;
use std::time::Duration;

use futures::channel::oneshot;
use futures::executor::block_on;
use futures::future::pending;
use seafoam::{Lock, Run};

use crate::holds::{Application, Hold, POLL_INTERVAL, print_result};
use crate::{Outcome, argument};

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

struct Nested {
    app: Application,
    inner: Hold,
    target: String,
}

impl Nested {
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
        self.app.call(hold, function, async |_: &Lock| report().await).await
    }

    async fn await_cue(&self) {
        while !self.app.cue.exists() {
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

pub(crate) fn run() -> Outcome {
    let (outer, inner) = (Hold::parse("outer", 5)?, Hold::parse("inner", 7)?);
    let nested = Nested { app: Application::start()?, inner, target: argument(10)? };
    let call = || block_on(nested.run_once(&outer, async || nested.outer_work().await));
    thread::scope(|scope| {
        scope.spawn(|| print_result(call()));
        nested.app.shut_down_at_sigterm()
    })
}

//! The alarm of the systems whose own timers the runtime cannot wait for: a timer of Tokio.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use tokio::time::{Instant, Sleep, sleep_until};

#[derive(Debug)]
pub(crate) struct Alarm {
    sleep: Pin<Box<Sleep>>,
    is_set: bool,
}

impl Alarm {
    #[expect(clippy::unnecessary_wraps, reason = "the function can fail on Linux")]
    pub(crate) fn new() -> io::Result<Self> {
        Ok(Self { sleep: Box::pin(sleep_until(Instant::now())), is_set: false })
    }

    pub(crate) fn set(&mut self, delay: Option<Duration>) {
        let time = delay.and_then(|delay| Instant::now().checked_add(delay));
        self.is_set = time.is_some();
        if let Some(time) = time {
            self.sleep.as_mut().reset(time);
        }
    }

    pub(crate) fn poll(&mut self, context: &mut Context<'_>) -> Poll<()> {
        if !self.is_set {
            return Poll::Pending;
        }
        ready!(self.sleep.as_mut().poll(context));
        self.is_set = false;
        Poll::Ready(())
    }
}

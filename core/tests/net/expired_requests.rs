//! A reader that runs before the engine's timers, as it can after a pause of the process.

use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant};

use seafoam::GroupEvent;

use crate::net_support::{LONG, eventually, ran_in_own_process};
use crate::serve::Pair;

const TIMEOUT: Duration = Duration::from_millis(500);

#[test]
fn a_request_that_has_expired_is_not_handed_out_although_no_timer_has_run() {
    // The test stops the engine's thread, which all clusters of a process share.
    if ran_in_own_process() {
        return;
    }
    let pair = Pair::new();
    let ((stop, stopped), (resume, resumed)) = (mpsc::channel(), mpsc::channel::<()>());
    let (call, resumed) = (pair.client.request("b", b"", TIMEOUT / 5), Mutex::new(resumed));
    call.set_wake(Box::new(move || {
        let _ = stop.send(std::thread::current().id());
        let _ = resumed.lock().unwrap().recv_timeout(LONG);
    }));
    assert_ne!(stopped.recv_timeout(LONG).unwrap(), std::thread::current().id());

    let _calls = [(b"late", TIMEOUT), (b"good", LONG)]
        .map(|(bytes, timeout)| pair.server.request("b", bytes, timeout));
    let sent = Instant::now();
    eventually("the first one has expired", || sent.elapsed() > TIMEOUT);
    let mut events = Vec::new();
    pair.server.events().drain(&mut events, 99).unwrap();
    drop(resume);
    let requests = events.iter().filter(|event| matches!(***event, GroupEvent::Request { .. }));
    assert_eq!(requests.filter_map(|event| event.payload()).collect::<Vec<_>>(), [b"good"]);
}

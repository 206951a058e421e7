//! `serve` and its dispatcher, whose rules all languages share, and the cluster of the process.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{Mutex, RwLock, mpsc};
use std::time::Duration;

use seafoam::unstable::Concurrency;
use seafoam::{
    Cluster, Config, Error, ErrorCode, Group, GroupEvent, GroupOptions, Handlers, LockOptions,
    generate_key,
};

use crate::net_support::{LONG, address, cluster_name, config, eventually, start, wait_for};

/// The members "a" and "b" of a group.
pub(crate) struct Pair {
    pub(crate) client: Group,
    pub(crate) server: Group,
    pub(crate) clusters: [Cluster; 2],
}

/// Ends `serve` even if the test fails.
struct Leaves<'a>(&'a Group);

impl Drop for Leaves<'_> {
    fn drop(&mut self) {
        self.0.leave();
    }
}

impl Pair {
    pub(crate) fn with(change: impl Fn(Config) -> Config) -> Self {
        let config = change(config(&cluster_name()));
        let a = start(config.clone().name("a"));
        let b = start(config.name("b").initial_hosts([address(&a).as_str()]));
        let [client, server] = [&a, &b].map(|cluster| cluster.group("g").unwrap());
        client.ready(2, LONG).wait().and_then(|()| server.ready(2, LONG).wait()).unwrap();
        Self { client, server, clusters: [a, b] }
    }

    pub(crate) fn new() -> Self {
        Self::with(|config| config)
    }

    pub(crate) fn serve(&self, handlers: Handlers<'_>, test: impl FnOnce() + Send) {
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let _leaves = Leaves(&self.server);
                test();
            });
            self.server.serve(handlers).unwrap();
        });
    }

    pub(crate) fn request(&self, bytes: &[u8]) -> seafoam::Result<Vec<u8>> {
        self.client.request("b", bytes, LONG).wait().map(|response| response.to_vec())
    }
}

#[test]
fn an_error_or_a_panic_costs_only_its_event() {
    let (pair, mut seen) = (Pair::new(), Vec::new());
    let handlers = Handlers::new()
        .on_message(|_, bytes| {
            assert_ne!(bytes, b"panic");
            seen.push(str::from_utf8(bytes)?.parse::<u8>()?);
            Ok(())
        })
        .on_request(|_, bytes| Ok(vec![0; str::from_utf8(bytes)?.parse()?]));
    pair.serve(handlers, || {
        for text in ["1", "x", "panic", "2"] {
            pair.client.post(text.as_bytes()).unwrap();
        }
        for (request, reason) in [("x", "invalid digit"), ("70000000", "70000000")] {
            let error = pair.request(request.as_bytes()).unwrap_err();
            assert!(
                error.code() == ErrorCode::NotAvailable && error.message().contains(reason),
                "{error}"
            );
        }
        assert_eq!(pair.request(b"1"), Ok(vec![0]));
    });
    assert_eq!((seen, pair.clusters[1].stats().unwrap().group_failures), (vec![1, 2], 4));
}

#[test]
fn stop_on_error_ends_serve_and_leaves() {
    let pair = Pair::new();
    let rejected = pair.client.request("b", b"", LONG);
    pair.client.post(b"").unwrap();
    let handlers = Handlers::new().on_message(|_, _| Err("no disk".into())).stop_on_error();
    let error = pair.server.serve(handlers).unwrap_err();
    assert!(error.message().ends_with("a message event of a: no disk"), "{error}");
    assert!(rejected.wait().unwrap_err().message().contains("answers no requests"));
    eventually("b leaves", || pair.client.members().unwrap().len() == 1);
}

/// The requests exceed the group's queue several times, so their memory must be reported as read.
// Safety test: never retried.
#[test]
fn requests_overtake_a_slow_handler_and_messages_keep_their_order() {
    let (pair, seen, gate) = (Pair::new(), Mutex::new(Vec::new()), Mutex::new(()));
    let handlers = Handlers::new()
        .on_message(|_, bytes| {
            drop(gate.lock());
            seen.lock().unwrap().push(bytes[0]);
            Ok(())
        })
        .on_request(|_, _| Ok(seen.lock().unwrap().clone()));
    pair.serve(handlers, || {
        let _closed = gate.lock();
        for number in 0..12 {
            pair.client.post(&[number]).unwrap();
            assert_eq!(pair.request(&vec![0; 1 << 20]), Ok(vec![]));
        }
    });
    assert_eq!(seen.into_inner().unwrap(), (0..12).collect::<Vec<_>>());
}

#[test]
fn at_most_64_requests_run_and_a_leave_finishes_all() {
    let (pair, gate) = (Pair::new(), RwLock::new(()));
    let (running, most) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let handlers = Handlers::new().on_request(|_, bytes| {
        most.fetch_max(running.fetch_add(1, SeqCst) + 1, SeqCst);
        drop(gate.read());
        running.fetch_sub(1, SeqCst);
        Ok(bytes.to_vec())
    });
    pair.serve(handlers, || {
        let closed = gate.write();
        let calls: Vec<_> = (0..200).map(|it| pair.client.request("b", &[it], LONG)).collect();
        eventually("64 requests run", || running.load(SeqCst) >= 64);
        let left = pair.clusters[1].leave(LONG);
        drop(closed);
        assert!(calls.into_iter().map(|call| call.wait().unwrap()[0]).eq(0..200));
        left.wait().unwrap();
    });
    assert_eq!(most.into_inner(), 64);
}

#[test]
fn handlers_that_await_responses_make_room_for_the_requests_that_they_need() {
    let pair = Pair::new();
    let (running, most) = (AtomicUsize::new(0), AtomicUsize::new(0));
    let handlers = Handlers::new().on_request(|_, bytes| match bytes {
        b"outer" => {
            most.fetch_max(running.fetch_add(1, SeqCst) + 1, SeqCst);
            let response = pair.server.request("b", b"inner", LONG).wait();
            running.fetch_sub(1, SeqCst);
            Ok(response?.to_vec())
        }
        _ => Ok(bytes.to_vec()),
    });
    let calls: Vec<_> = (0..2000).map(|_| pair.client.request("b", b"outer", LONG)).collect();
    // This message arrives last, so all outer requests are queued before the first inner one.
    pair.client.send("b", b"").wait().unwrap();
    pair.serve(handlers, || {
        for call in calls {
            assert_eq!(*call.wait().unwrap(), *b"inner");
        }
    });
    let most = most.into_inner();
    assert!(most < 1500, "the backlog got {most} threads");
}

#[test]
fn handlers_can_form_chains_of_requests() {
    let pair = Pair::new();
    let handlers = Handlers::new().on_request(|_, bytes| match bytes {
        [] => Ok(b"end".to_vec()),
        [_, rest @ ..] => Ok(pair.server.request("b", rest, LONG).wait()?.to_vec()),
    });
    pair.serve(handlers, || {
        let calls: Vec<_> = (0..110).map(|_| pair.client.request("b", &[0; 10], LONG)).collect();
        assert!(calls.into_iter().all(|call| *call.wait().unwrap() == *b"end"));
    });
}

#[test]
fn a_newcomer_merges_the_state() {
    let (pair, mut merged) = (Pair::new(), Vec::new());
    let join = |cluster: &Cluster| cluster.group_with("s", GroupOptions { shares_state: true });
    let [old, new] = pair.clusters.each_ref().map(|cluster| join(cluster).unwrap());
    std::thread::scope(|scope| {
        let _leaves = Leaves(&old);
        scope.spawn(|| old.serve(Handlers::new().on_state(|| Ok(vec![7]), |_, _| Ok(()))).unwrap());
        let merge = |_: &_, state: &[u8]| {
            merged = state.to_vec();
            new.leave();
            Ok(())
        };
        new.serve(Handlers::new().on_state(|| Ok(vec![]), merge)).unwrap();
    });
    assert_eq!(merged, [7]);
}

// Safety test: never retried.
#[test]
#[cfg(target_os = "linux")]
fn a_handler_that_outlasts_the_work_timeout_keeps_its_keys() {
    let pair = Pair::with(|config| config.work_timeout_millis(1000_u32));
    let ((done, dones), mut changes) = (mpsc::channel(), Vec::new());
    let handlers = Handlers::new()
        .on_work(|added, removed| {
            changes.push((added.len(), removed.len()));
            Ok(added.iter().try_for_each(|_| pair.client.post(b""))?)
        })
        .on_message(|_, _| {
            std::thread::sleep(Duration::from_secs(3));
            Ok(done.send(pair.server.token("k")?)?)
        });
    pair.server.share_exclusively(["k"], 1).unwrap();
    pair.serve(handlers, move || assert!(dones.recv_timeout(LONG).unwrap().is_some()));
    assert_eq!(changes, [(1, 0), (0, 1)]);
}

/// Lets `end` take the key from a handler that is slow to stop.
fn assert_key_waits_for_its_work(end: fn(&Cluster, &Group)) {
    const KEY: &str = "account";
    /// Longer than the work timeout, a permit and its time to stop together.
    const SLOW_STOP: Duration = Duration::from_secs(8);
    let pair = Pair::with(|config| config.work_timeout_millis(500_u32));
    let (old, new) = (&pair.server, &pair.client);
    let has_key = |group: &Group| group.token(KEY).unwrap().is_some();
    let ((report, reports), (finish, finishes)) = (mpsc::channel(), mpsc::channel::<()>());
    let handlers = move || {
        Handlers::new().on_work(move |_, removed| {
            report.send(removed.len())?;
            if !removed.is_empty() {
                let _until_dropped = finishes.recv();
            }
            Ok(())
        })
    };
    old.share_exclusively([KEY], 1).unwrap();
    std::thread::scope(|scope| {
        scope.spawn(|| old.serve(handlers()));
        assert_eq!(reports.recv_timeout(LONG), Ok(0));
        end(&pair.clusters[1], old);
        assert_eq!(reports.recv_timeout(LONG), Ok(1));
        new.share_exclusively([KEY], 1).unwrap();
        let has_moved = (0..100).any(|_| {
            std::thread::sleep(SLOW_STOP / 100);
            has_key(new)
        });
        drop(finish);
        old.leave();
        assert!(!has_moved, "the key has moved while its work was running");
        eventually("the key moves", || has_key(new));
    });
}

// Safety test: never retried.
#[test]
fn a_key_outlasts_the_leave_of_the_cluster_and_its_close() {
    assert_key_waits_for_its_work(|cluster, _| {
        cluster.leave(LONG).wait().unwrap();
        cluster.close().wait().unwrap();
    });
}

// Safety test: never retried.
#[test]
fn a_key_outlasts_a_close_without_a_leave() {
    assert_key_waits_for_its_work(|cluster, _| cluster.close().wait().unwrap());
}

// Safety test: never retried.
#[test]
fn a_key_outlasts_the_leave_of_its_group() {
    assert_key_waits_for_its_work(|_, group| group.leave());
}

// Safety test: never retried.
#[test]
fn a_key_outlasts_its_removal_from_the_list() {
    assert_key_waits_for_its_work(|_, group| group.share_exclusively([""; 0], 1).unwrap());
}

// Safety test: never retried.
#[test]
fn stop_on_error_stops_the_work_before_serve_ends() {
    let (pair, mut changes) = (Pair::new(), Vec::new());
    let handlers = Handlers::new()
        .on_work(|added, removed| {
            changes.push((added.len(), removed.len()));
            Ok(added.iter().try_for_each(|_| pair.client.post(b""))?)
        })
        .on_message(|_, _| Err("no disk".into()));
    pair.server.share_exclusively(["k"], 1).unwrap();
    let error = pair.server.serve(handlers.stop_on_error()).unwrap_err();
    assert!(error.message().contains("no disk"), "{error}");
    assert_eq!(changes, [(1, 0), (0, 1)]);
}

#[test]
fn a_cancelled_serve_is_over_although_its_handler_hangs_and_the_cluster_closes() {
    let pair = Pair::new();
    let overdue = pair.server.dispatcher().begin(Concurrency::TASKS).unwrap();
    pair.server.dispatcher().cancel();
    pair.clusters[1].close().wait().unwrap();
    assert_eq!(overdue.try_next(), Ok(None));
    wait_for(&overdue, "the end", |event| matches!(event, GroupEvent::Closed { .. }));
}

#[test]
fn a_cancelled_serve_waits_for_a_request_as_long_as_leave_does() {
    let (pair, mut events) = (Pair::with(|it| it.work_timeout_millis(600_000_u32)), Vec::new());
    let dispatcher = pair.server.dispatcher();
    let overdue = dispatcher.begin(Concurrency::TASKS).unwrap();
    let _call =
        pair.client.request("b", b"", seafoam::limits::GROUP_LEAVE + Duration::from_secs(2));
    eventually("the request is handed out", || {
        pair.server.events().drain(&mut events, 9).unwrap();
        overdue.drain(&mut events, 9).unwrap();
        events.iter().any(|event| matches!(**event, GroupEvent::Request { .. }))
    });
    dispatcher.cancel();
    let next = overdue.next_timeout(LONG).unwrap().unwrap();
    let GroupEvent::Work { id, .. } = *next else { panic!("{next:?} before the request expired") };
    dispatcher.reject(id, None);
    wait_for(&overdue, "the end", |event| matches!(event, GroupEvent::Closed { .. }));
}

// Safety test: never retried.
#[test]
fn a_request_does_not_delay_the_removal_of_keys() {
    for is_exclusive in [false, true] {
        let (pair, gate, started) = (Pair::new(), RwLock::new(()), AtomicUsize::new(0));
        let keys = AtomicUsize::new(0);
        let handlers = Handlers::new()
            .on_work(|added, _| {
                keys.store(added.len(), SeqCst);
                Ok(())
            })
            .on_request(|_, _| {
                started.fetch_add(1, SeqCst);
                drop(gate.read());
                Ok(Vec::new())
            });
        match is_exclusive {
            true => pair.server.share_exclusively(["k"], 1).unwrap(),
            false => pair.server.share(["k"], 1).unwrap(),
        }
        pair.serve(handlers, || {
            let _closed = gate.write().unwrap();
            eventually("the key arrives", || keys.load(SeqCst) == 1);
            let _call = pair.client.request("b", b"", LONG);
            eventually("the request runs", || started.load(SeqCst) == 1);
            pair.server.set_weight(0).unwrap();
            eventually("the key is removed", || keys.load(SeqCst) == 0);
        });
    }
}

#[test]
fn a_member_owns_no_keys_while_its_handlers_hang() {
    let (pair, gate) = (Pair::with(|it| it.work_timeout_millis(1000_u32)), RwLock::new(()));
    let started = AtomicUsize::new(0);
    let handlers = Handlers::new().on_request(|_, _| {
        started.fetch_add(1, SeqCst);
        drop(gate.read());
        Ok(Vec::new())
    });
    pair.client.set_weight(0).unwrap();
    pair.server.share(["k"], 1).unwrap();
    let has_owner = || pair.client.owner(b"k").unwrap().is_some();
    pair.serve(handlers, || {
        let (closed, threads) = (gate.write().unwrap(), Concurrency::THREADS.requests);
        let calls: Vec<_> = (0..threads).map(|_| pair.client.request("b", b"", LONG)).collect();
        eventually("all threads are busy", || started.load(SeqCst) == threads);
        std::thread::sleep(Duration::from_secs(2));
        assert!(has_owner(), "handlers whose callers wait are only slow");
        drop(calls);
        eventually("the key is taken away", || {
            pair.client.post(b"reading is no sign of life").unwrap();
            !has_owner()
        });
        drop(closed);
        eventually("the key returns", has_owner);
    });
}

#[test]
fn a_handler_can_take_a_lock_while_its_node_leaves() {
    let (pair, gate, started) = (Pair::new(), RwLock::new(()), AtomicUsize::new(0));
    let handlers = Handlers::new().on_request(|_, _| {
        started.fetch_add(1, SeqCst);
        drop(gate.read());
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build()?;
        for _ in 0..2 {
            let block = async |_: &_| Ok::<_, Error>(());
            runtime.block_on(pair.clusters[1].lock("l", None, LockOptions::default(), block))?;
        }
        Ok(Vec::new())
    });
    pair.serve(handlers, || {
        let closed = gate.write().unwrap();
        let call = pair.client.request("b", b"", LONG);
        eventually("the request runs", || started.load(SeqCst) == 1);
        let left = pair.clusters[1].leave(LONG);
        eventually("b is no member", || pair.client.members().unwrap().len() == 1);
        drop(closed);
        call.wait().unwrap();
        left.wait().unwrap();
    });
}

#[test]
fn a_process_shares_one_cluster_unless_the_settings_contradict_it() {
    let [key, other_key] = [(); 2].map(|()| generate_key().unwrap());
    let all = config(&cluster_name()).name("one").keys(key.as_str()).meta(&[255_u8][..]);
    let first = seafoam::shared(all.clone()).unwrap();
    let port = first.local_node().unwrap().port;
    first.set("heartbeat_millis", "123").unwrap();
    let later = |key, value: &str| {
        let mut config = Config::new();
        config.set(key, value).and_then(|()| seafoam::shared(config)).map(|it| address(&it))
    };
    assert_eq!(address(&seafoam::shared(all).unwrap()), address(&first));
    let ports = format!("{}-{port}", port - 1);
    for (key, value) in [("listen_port", &*ports), ("heartbeat_millis", "123"), ("profile", "fast")]
    {
        assert_eq!(later(key, value), Ok(address(&first)), "{key}");
    }
    for (key, value, text) in [
        ("name", "two", r#"name = "one", not "two". "#),
        ("keys", &other_key, "runs with other keys. "),
        ("listen_port", "1-2", "listen_port = "),
        ("meta", "\u{fffd}", "meta = "),
    ] {
        assert!(later(key, value).is_err_and(|it| it.message().contains(text)), "{key}");
    }
    first.close().wait().unwrap();
    let second = seafoam::shared(Config::new()).unwrap();
    assert_eq!(&*second.local_node().unwrap().name, "one");
    second.close().wait().unwrap();
}

#[test]
fn subjects_and_presence_have_handlers() {
    let (pair, mut messages, mut changes) = (Pair::new(), Vec::new(), Vec::new());
    pair.server.watch_presence("room.*").unwrap();
    pair.server.subscribe("room.*").wait().unwrap();
    let handlers = Handlers::new()
        .on_subject_request(|_, subject, bytes| Ok([subject.as_bytes(), bytes].concat()))
        .on_subject_message(|_, subject, _| {
            messages.push(subject.to_owned());
            Ok(())
        })
        .on_presence(|entry, joined| {
            changes.push(format!("{} {joined}", entry.key));
            Ok(())
        });
    pair.serve(handlers, || {
        pair.client.announce("room.1", "ada", b"here").wait().unwrap();
        let entries = pair.server.presence(">").wait().unwrap();
        let entries: Vec<_> = entries.iter().map(|it| (&*it.node.name, &*it.value)).collect();
        assert_eq!(entries, [("a", &b"here"[..])]);
        pair.client.post_subject("other", b"").unwrap();
        pair.client.post_subject("room.1", b"").unwrap();
        let response = pair.client.request_subject("room.2", b"?", LONG).wait().unwrap();
        assert_eq!(*response, *b"room.2?");
    });
    assert_eq!([messages, changes], [["room.1"], ["ada true"]]);
}

#[test]
fn a_request_that_waits_beyond_its_timeout_never_starts() {
    let (pair, gate, started) = (Pair::new(), RwLock::new(()), AtomicUsize::new(0));
    let handlers = Handlers::new().on_request(|_, _| {
        started.fetch_add(1, SeqCst);
        drop(gate.read());
        Ok(Vec::new())
    });
    let threads = Concurrency::THREADS.requests;
    pair.serve(handlers, || {
        let closed = gate.write().unwrap();
        let running: Vec<_> = (0..threads).map(|_| pair.client.request("b", b"", LONG)).collect();
        eventually("all threads are busy", || started.load(SeqCst) == threads);
        let late = pair.client.request("b", b"", Duration::from_millis(100)).wait();
        assert_eq!(late.unwrap_err().code(), ErrorCode::Timeout);
        std::thread::sleep(Duration::from_secs(1));
        drop(closed);
        assert!(running.into_iter().all(|call| call.wait().is_ok()));
        pair.request(b"").unwrap();
    });
    assert_eq!(started.load(SeqCst), threads + 1);
}

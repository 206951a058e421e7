//! `serve` and its dispatcher, whose rules all languages share, and the cluster of the process.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{Mutex, RwLock, mpsc};
use std::time::Duration;

use seafoam::unstable::Concurrency;
use seafoam::{
    Cluster, Config, ErrorCode, Group, GroupEvent, GroupOptions, Handlers, generate_key,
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

    fn serve(&self, handlers: Handlers<'_>, test: impl FnOnce() + Send) {
        std::thread::scope(|scope| {
            scope.spawn(|| {
                let _leaves = Leaves(&self.server);
                test();
            });
            self.server.serve(handlers).unwrap();
        });
    }

    fn request(&self, bytes: &[u8]) -> seafoam::Result<Vec<u8>> {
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

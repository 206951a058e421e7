//! `serve_async`, on runtimes with one thread, and the clones of a group.

use std::future::{pending, ready};
use std::pin::pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker};

use seafoam::{AsyncHandlers, Group, GroupOptions};
use tokio::sync::{Barrier, mpsc, oneshot};
use tokio::task::{JoinHandle, yield_now};

use crate::net_support::{LONG, eventually};
use crate::serve::Pair;

fn spawn(group: &Group, handlers: AsyncHandlers) -> JoinHandle<seafoam::Result<()>> {
    let group = group.clone();
    tokio::spawn(async move { group.serve_async(handlers).await })
}

async fn soon<T>(future: impl Future<Output = T>) -> T {
    tokio::time::timeout(LONG, future).await.expect("a result in time")
}

/// Returns handlers that pass each request to the test, which sends the response.
fn delegating() -> (AsyncHandlers, mpsc::UnboundedReceiver<oneshot::Sender<Vec<u8>>>) {
    let (started, requests) = mpsc::unbounded_channel();
    let handlers = AsyncHandlers::new().on_request(move |_, _| {
        let (respond, response) = oneshot::channel();
        started.send(respond).unwrap();
        async { Ok(response.await?) }
    });
    (handlers, requests)
}

#[test]
fn the_membership_ends_with_the_last_clone() {
    let Pair { client, server, clusters: _clusters } = Pair::new();
    let clone = server.clone();
    drop(server);
    assert!(clone.publish(b"").wait().unwrap().is_complete());
    drop(clone);
    eventually("b leaves", || client.members().unwrap().len() == 1);
}

#[tokio::test]
async fn leave_ends_a_group_only_after_the_job_that_serves_it() {
    let pair = Pair::with(|config| config.work_timeout_millis(600_000_u32));
    let handlers = AsyncHandlers::new().on_request(async |_, _| Ok(vec![]));
    let tenure = pair.clusters[1].job("j").unwrap().leadership().next().await.unwrap();
    let (cluster, client) = (pair.clusters[1].clone(), pair.client.clone());
    let left = tokio::spawn(async move {
        client.request("b", b"", LONG).await?;
        cluster.leave(LONG).await
    });
    let mut served = pin!(pair.server.serve_async(handlers));
    let stopped = async {
        tenure.lost().await?;
        pair.client.request("b", b"", LONG).await
    };
    tokio::select! {
        _ = &mut served => panic!("the group has ended before the work"),
        response = stopped => drop(response.unwrap()),
    }
    drop(tenure);
    soon(served).await.unwrap();
    soon(left).await.unwrap().unwrap();
}

#[tokio::test]
async fn messages_keep_their_order_and_a_failure_costs_only_its_event() {
    let pair = Pair::new();
    let (seen, mut numbers) = mpsc::channel::<u8>(1);
    let handlers = AsyncHandlers::new()
        .on_message(move |_, bytes| {
            let seen = seen.clone();
            async move {
                yield_now().await;
                assert_ne!(*bytes, *b"panic");
                Ok(seen.send(str::from_utf8(&bytes)?.parse()?).await?)
            }
        })
        .on_request(async |_, bytes| Ok(vec![str::from_utf8(&bytes)?.parse()?]));
    spawn(&pair.server, handlers);
    for text in ["1", "x", "2", "panic", "3"] {
        pair.client.post(text.as_bytes()).unwrap();
    }
    for expected in 1..=3 {
        assert_eq!(soon(numbers.recv()).await, Some(expected));
    }
    let error = pair.client.request("b", b"x", LONG).await.unwrap_err();
    assert!(error.message().contains("invalid digit"), "{error}");
    assert_eq!(pair.clusters[1].stats().unwrap().group_failures, 3);
}

#[tokio::test]
async fn requests_run_concurrently_and_overtake_a_handler_that_waits() {
    let pair = Pair::new();
    let all_started = Arc::new(Barrier::new(200));
    let handlers = AsyncHandlers::new().on_message(|_, _| pending()).on_request(move |_, bytes| {
        let all_started = Arc::clone(&all_started);
        async move {
            all_started.wait().await;
            Ok(bytes.to_vec())
        }
    });
    spawn(&pair.server, handlers);
    let request = |number: u8| pair.client.request("b", &[number], LONG);
    let mut responses: Vec<_> = (0..100).map(request).collect();
    pair.client.post(b"").unwrap();
    responses.extend((100..200).map(request));
    for (number, response) in (0_u8..).zip(responses) {
        assert_eq!(response.await.unwrap().to_vec(), [number]);
    }
}

#[tokio::test]
async fn leave_lets_a_request_finish() {
    let pair = Pair::new();
    let (handlers, mut requests) = delegating();
    let serving = spawn(&pair.server, handlers);
    let response = pair.client.request("b", b"", LONG);
    let respond = soon(requests.recv()).await.unwrap();
    pair.server.leave();
    soon(async {
        while pair.client.members().unwrap().len() > 1 {
            tokio::time::sleep(std::time::Duration::from_millis(5)).await;
        }
    })
    .await;
    respond.send(vec![7]).unwrap();
    assert_eq!(response.await.unwrap().to_vec(), [7]);
    soon(serving).await.unwrap().unwrap();
}

#[tokio::test]
async fn dropping_the_future_cancels_requests_and_leaves() {
    let pair = Pair::new();
    let (handlers, mut requests) = delegating();
    let serving = spawn(&pair.server, handlers);
    let response = pair.client.request("b", b"", LONG);
    let mut respond = soon(requests.recv()).await.unwrap();
    serving.abort();
    soon(respond.closed()).await;
    let error = response.await.unwrap_err();
    assert!(error.message().contains("cancelled"), "{error}");
    eventually("b leaves", || pair.client.members().unwrap().len() == 1);
}

#[tokio::test]
async fn stop_on_error_returns_the_failure() {
    let pair = Pair::new();
    pair.client.post(b"").unwrap();
    let handlers = AsyncHandlers::new().on_message(async |_, _| Err("no disk".into()));
    let error = soon(pair.server.serve_async(handlers.stop_on_error())).await.unwrap_err();
    assert!(error.message().ends_with("no disk"), "{error}");
}

#[tokio::test]
async fn state_members_and_work_reach_their_handlers() {
    let pair = Pair::new();
    let (seen, mut lines) = mpsc::unbounded_channel();
    let report = move |line: String| ready(seen.send(line).map_err(Into::into));
    for (number, cluster) in (0_u8..).zip(&pair.clusters) {
        let group = cluster.group_with("state", GroupOptions { shares_state: true }).unwrap();
        let [state, member, work] = [(); 3].map(|()| report.clone());
        let handlers = AsyncHandlers::new()
            .on_state(move || ready(Ok(vec![number])), move |_, bytes| state(format!("{bytes:?}")))
            .on_member(move |node, joined| member(format!("{} {joined}", node.name)))
            .on_work(move |added, _| work(added.concat()));
        group.share(["feed"], 1).unwrap();
        spawn(&group, handlers);
    }
    let mut missing = vec!["[0]", "[1]", "a true", "b true", "feed"];
    while !missing.is_empty() {
        let line = soon(lines.recv()).await.unwrap();
        missing.retain(|expected| *expected != line);
    }
}

#[test]
fn another_runtime_gets_an_error() {
    let pair = Pair::new();
    let serving = std::pin::pin!(pair.server.serve_async(AsyncHandlers::new()));
    let result = serving.poll(&mut Context::from_waker(Waker::noop()));
    assert!(matches!(result, Poll::Ready(Err(error)) if error.message().contains("tokio")));
}

#[tokio::test]
async fn a_dropped_future_removes_its_keys() {
    let pair = Pair::new();
    let (seen, mut changes) = mpsc::unbounded_channel();
    let handlers = AsyncHandlers::new().on_work(move |added, removed| {
        seen.send((added.len(), removed.len())).unwrap();
        ready(Ok(()))
    });
    let serving = spawn(&pair.server, handlers);
    pair.server.share(["feed"], 1).unwrap();
    assert_eq!(soon(changes.recv()).await, Some((1, 0)));
    serving.abort();
    assert_eq!(soon(changes.recv()).await, Some((0, 1)));
}

// Safety test: never retried.
#[tokio::test]
async fn a_key_stays_until_the_last_handler_of_a_dropped_future_has_returned() {
    /// Longer than a permit and its time to stop together.
    const SLOW_STOP: std::time::Duration = std::time::Duration::from_secs(8);
    let pair = Pair::new();
    let (report, mut reports) = mpsc::unbounded_channel();
    let handlers = AsyncHandlers::new().on_work(move |_, _| {
        let (finish, finished) = oneshot::channel::<()>();
        report.send(finish).unwrap();
        async { Ok(finished.await?) }
    });
    pair.server.share_exclusively(["k"], 1).unwrap();
    let served = spawn(&pair.server, handlers);
    soon(reports.recv()).await.unwrap().send(()).unwrap();
    served.abort();
    let finish = soon(reports.recv()).await.unwrap();
    pair.client.share_exclusively(["k"], 1).unwrap();
    let moves = async || {
        while pair.client.token("k").unwrap().is_none() {
            tokio::time::sleep(SLOW_STOP / 100).await;
        }
    };
    let has_moved = tokio::time::timeout(SLOW_STOP, moves()).await.is_ok();
    assert!(!has_moved, "the key has moved while its work was running");
    finish.send(()).unwrap();
    soon(moves()).await;
}

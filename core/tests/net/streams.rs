//! Streamed responses and cancelled requests, beyond the stories that all languages play.

use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::sync::{Mutex, RwLock, mpsc};
use std::time::Duration;

use seafoam::unstable::Concurrency;
use seafoam::{ErrorCode, GroupEvent, HandlerResult, Handlers, Parts, Request, limits};

use crate::net_support::{LONG, eventually};
use crate::serve::Pair;

const LARGE: &[u8] = &[7; 16384];

fn flood(request: &Request, sent: &AtomicUsize) -> HandlerResult<Vec<u8>> {
    loop {
        request.send_part(LARGE)?;
        sent.fetch_add(1, SeqCst);
    }
}

fn error_of(parts: &mut Parts) -> ErrorCode {
    parts.iter().find_map(Result::err).expect("the stream breaks").code()
}

#[test]
fn many_parts_arrive_in_order_from_another_member_and_from_this_one() {
    let pair = Pair::new();
    let handlers = Handlers::new().on_any_request(|request| {
        (0..50_000_u32).try_for_each(|number| request.send_part(&number.to_le_bytes()))?;
        request.send_part(&vec![1; 3 * limits::STREAM_WINDOW_BYTES])?;
        Ok(b"last".to_vec())
    });
    pair.serve(handlers, || {
        for caller in [&pair.client, &pair.server] {
            let mut stream = caller.stream("b", b"", LONG).unwrap();
            let mut parts = stream.iter().map(Result::unwrap);
            assert!((0..50_000_u32).all(|number| *parts.next().unwrap() == number.to_le_bytes()));
            let rest: Vec<_> = parts.map(|part| part.len()).collect();
            assert_eq!(rest, [3 * limits::STREAM_WINDOW_BYTES, 4]);
        }
    });
}

#[test]
fn stalled_streams_have_bounded_memory_and_delay_neither_messages_nor_requests() {
    let (pair, sent, (message, messages)) = (Pair::new(), AtomicUsize::new(0), mpsc::channel());
    let handlers =
        Handlers::new().on_message(|_, _| Ok(message.send(())?)).on_any_request(|request| {
            if request.bytes() == b"flood" { flood(request, &sent) } else { Ok(vec![1]) }
        });
    // Together they exceed the total limit, beyond which each stream can add one part.
    let count = Concurrency::THREADS.requests + 2;
    let full = limits::STREAMS_BYTES.div_ceil(LARGE.len() + limits::GROUP_ITEM_BYTES);
    let messages = Mutex::new(messages);
    pair.serve(handlers, || {
        let stream = |_| pair.client.stream("b", b"flood", LONG).unwrap();
        let _unread: Vec<_> = (0..count).map(stream).collect();
        eventually("the limit is reached", || sent.load(SeqCst) + count >= full);
        pair.client.post(b"").unwrap();
        messages.lock().unwrap().recv_timeout(LONG).unwrap();
        assert_eq!(pair.request(b"").unwrap(), [1]);
        assert!(sent.load(SeqCst) <= full + count);
    });
    assert_eq!(pair.clusters[1].stats().unwrap().group_failures, 0, "a cancellation is no failure");
}

#[test]
fn a_request_that_is_cancelled_while_it_waits_never_starts() {
    let (pair, gate, started) = (Pair::new(), RwLock::new(()), AtomicUsize::new(0));
    let handlers = Handlers::new().on_request(|_, _| {
        started.fetch_add(1, SeqCst);
        drop(gate.read());
        Ok(Vec::new())
    });
    let threads = Concurrency::THREADS.requests;
    let stats = || pair.clusters[1].stats().unwrap();
    pair.serve(handlers, || {
        let closed = gate.write().unwrap();
        let mut calls: Vec<_> =
            (0..threads + 500).map(|_| pair.client.request("b", b"", LONG)).collect();
        eventually("all have arrived", || stats().requests_open == calls.len() as u64);
        eventually("all threads are busy", || started.load(SeqCst) == threads);
        calls.truncate(threads);
        eventually("the others are dropped", || stats().requests_open == threads as u64);
        drop(closed);
        assert!(calls.into_iter().all(|call| call.wait().is_ok()));
        pair.request(b"").unwrap();
    });
    assert_eq!(started.load(SeqCst), threads + 1);
}

#[test]
fn an_application_that_reads_events_gets_no_expired_request() {
    let pair = Pair::new();
    let late = pair.client.request("b", b"late", Duration::from_millis(50)).wait();
    assert_eq!(late.unwrap_err().code(), ErrorCode::Timeout);
    pair.client.send("b", b"").wait().unwrap();
    eventually("it has expired", || pair.clusters[1].stats().unwrap().requests_open == 0);
    let mut parts = pair.client.stream("b", b"next", LONG).unwrap();
    loop {
        let event = pair.server.events().next_timeout(LONG).unwrap().unwrap();
        if let GroupEvent::Request { id, bytes, .. } = &*event {
            assert_eq!(**bytes, *b"next");
            break pair.server.reply(*id, b"whole").unwrap();
        }
    }
    assert!(parts.iter().map(|part| part.unwrap().to_vec()).eq([b"whole"]));
}

#[test]
fn a_stream_that_its_own_side_ends_never_looks_complete() {
    let (pair, sent) = (Pair::new(), AtomicUsize::new(0));
    pair.serve(Handlers::new().on_any_request(|request| flood(request, &sent)), || {
        let events = pair.client.stream_events("b", b"", LONG).unwrap();
        events.close();
        let last = std::iter::from_fn(|| events.next_timeout(LONG).ok().flatten()).last().unwrap();
        assert!(matches!(*last, GroupEvent::Closed { error: Some(_) }), "{last:?}");

        let mut parts = pair.client.stream("b", b"", LONG).unwrap();
        assert!(parts.iter().next().unwrap().is_ok());
        pair.clusters[0].close().wait().unwrap();
        assert_eq!([(); 2].map(|()| error_of(&mut parts)), [ErrorCode::Closed; 2]);
        pair.clusters[1].close().wait().unwrap();
    });
}

#[test]
fn closing_the_cluster_ends_the_waits_of_its_handlers() {
    let (pair, sent, waiting) = (Pair::new(), AtomicUsize::new(0), AtomicUsize::new(0));
    let handlers = Handlers::new().on_any_request(|request| {
        if request.bytes() == b"flood" {
            return flood(request, &sent);
        }
        waiting.store(1, SeqCst);
        waiting.store(if request.wait_cancelled(LONG) { 2 } else { 3 }, SeqCst);
        Ok(Vec::new())
    });
    let streams = [b"flood", b"sleep"].map(|bytes| pair.client.stream("b", bytes, LONG).unwrap());
    pair.serve(handlers, || {
        let window = limits::STREAM_WINDOW_BYTES / LARGE.len();
        eventually("both wait", || sent.load(SeqCst) == window && waiting.load(SeqCst) == 1);
        pair.clusters[1].close().wait().unwrap();
    });
    assert_eq!(waiting.into_inner(), 2);
    drop(streams);
}

#[test]
fn a_part_for_a_caller_of_request_is_a_failure_on_both_sides() {
    let (pair, sent) = (Pair::new(), AtomicUsize::new(0));
    pair.serve(Handlers::new().on_any_request(|request| flood(request, &sent)), || {
        let error = pair.request(b"").unwrap_err();
        assert!(error.message().contains("stream"), "{error}");
        eventually("it is counted", || pair.clusters[1].stats().unwrap().group_failures == 1);
    });
}

#[test]
fn the_handler_for_any_request_gets_those_without_another_handler() {
    let pair = Pair::new();
    pair.server.subscribe("a.*").wait().unwrap();
    let handlers =
        Handlers::new().on_request(|_, _| Ok(b"own".to_vec())).on_any_request(|request| {
            Ok(format!("{} {:?}", request.sender().name, request.subject()).into_bytes())
        });
    pair.serve(handlers, || {
        assert_eq!(pair.request(b"").unwrap(), b"own");
        let response = pair.client.request_subject("a.b", b"", LONG).wait().unwrap();
        assert_eq!(*response, *br#"a Some("a.b")"#);
    });
}

#[test]
fn a_handler_that_returns_after_serve_is_over_completes_no_stream() {
    let (pair, mut events) = (Pair::new(), Vec::new());
    let dispatcher = pair.server.dispatcher();
    let overdue = dispatcher.begin(Concurrency::TASKS).unwrap();
    let mut stream = pair.client.stream("b", b"", LONG).unwrap();
    eventually("the request is handed out", || {
        pair.server.events().drain(&mut events, 9).unwrap();
        overdue.drain(&mut events, 9).unwrap();
        events.iter().any(|event| matches!(**event, GroupEvent::Request { .. }))
    });
    let id = events.iter().find_map(|event| match **event {
        GroupEvent::Request { id, .. } => Some(id),
        _ => None,
    });
    dispatcher.part(id.unwrap(), b"first").unwrap();
    dispatcher.end(true);
    dispatcher.respond(id.unwrap(), b"").unwrap();
    let error = stream.iter().find_map(Result::err).expect("the stream breaks");
    assert!(error.message().contains("stopped serving"), "{error}");
}

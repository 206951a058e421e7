//! The role `listener`.
#![allow(clippy::wildcard_enum_match_arm)]

use std::sync::OnceLock;
use std::time::Duration;

use seafoam::{
    Callback, CallbackHandle, Cluster, Config, Event, EventKind, EventKinds, EventOptions, Node,
    Result,
};

use crate::{Outcome, argument};

static CLUSTER: OnceLock<Cluster> = OnceLock::new();

fn state_of(node: &Node) -> &str {
    node.tags.get("state").map_or("-", String::as_str)
}

fn block_if_asked(word: &str) {
    if word == "block" {
        println!("blocked");
        std::io::stdin().lines().next();
    }
}

fn on_broadcast(text: &str) {
    block_if_asked(text);
    println!("broadcast {text}");
    if text == "report" {
        let nodes = CLUSTER.wait().healthy_nodes().unwrap_or_default();
        let all: Vec<_> = nodes.iter().map(|it| format!("{}={}", it.name, state_of(it))).collect();
        println!("healthy {}", all.join(" "));
    }
}

fn on_event(event: &Event) {
    match event {
        Event::Status { node, .. } => {
            let side = if node.is_healthy() { "in" } else { "out" };
            println!("{side} {} {}", node.name, state_of(node));
        }
        Event::Node { node } => {
            block_if_asked(state_of(node));
            println!("changed {} {}", node.name, state_of(node));
        }
        Event::Broadcast { bytes, .. } => on_broadcast(&String::from_utf8_lossy(bytes)),
        Event::Lagged { .. } => println!("lagged"),
        _ => {}
    }
}

fn install(
    way: &str,
    add: impl Fn(EventKinds, bool, Callback) -> Result<CallbackHandle>,
) -> Result<()> {
    use EventKind::{Broadcast, Lagged, Node, Status};
    let kinds: &[_] = match way {
        "single" => {
            return add(EventKinds::ALL, true, Box::new(on_event)).map(CallbackHandle::detach);
        }
        "stream" => &[],
        "filtered" => &[Broadcast],
        "unheard" => &[Broadcast, Status, Node],
        _ => &[Broadcast, Status, Node, Lagged],
    };
    for &kind in kinds {
        // Each callback also gets `lagged`, which only the one that has selected it may report.
        let call = move |event: &Event| {
            if event.kind() == kind {
                on_event(event);
            }
        };
        add(EventKinds::of(&[kind]), kind == Status, Box::new(call))?.detach();
    }
    Ok(())
}

pub(crate) fn run() -> Outcome {
    let way = argument(2)?;
    let prepared = Cluster::prepare(Config::from_env()?);
    if way == "early" {
        install(&way, |kinds, initial, call| prepared.on_event_with(kinds, initial, call))?;
    }
    let started = prepared.start().wait()?;
    let cluster = CLUSTER.get_or_init(|| started);
    if way != "early" {
        install(&way, |kinds, initial, call| cluster.on_event_with(kinds, initial, call))?;
    }
    let kinds = match &*way {
        "stream" => EventKinds::ALL,
        "filtered" => EventKinds::of(&[EventKind::Status, EventKind::Node, EventKind::Lagged]),
        _ => EventKinds::of(&[]),
    };
    let events = cluster.events(EventOptions { kinds, initial: true, capacity: None })?;
    loop {
        events.next_timeout(Duration::MAX)?.iter().for_each(|event| on_event(event));
    }
}

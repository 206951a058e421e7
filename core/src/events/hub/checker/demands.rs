//! What the callbacks of each run must have seen.

use std::collections::{BTreeMap, BTreeSet};

use super::hosts::{Call, Callback};
use super::{Millis, Run, STEPS};
use crate::events::turns::STEP;
use crate::{Event, EventKind, Node};

pub(super) const ONCE: &str = "no callback gets a change twice";
pub(super) const ALL: &str = "each status and each broadcast arrives";
pub(super) const TABLE: &str = "a naive table equals the member table";
pub(super) const REVIVAL: &str = "no `node` event follows the departure of its process";
pub(super) const LAGGED: &str = "no slow call causes `lagged`";
pub(super) const ORDER: &str = "quick callbacks get all events in one order";
pub(super) const BLAME: &str = "a warning needs a slow callback";
pub(super) const PROCESSOR: &str = "a waiting callback seldom reads";

pub(super) fn violated(run: &Run) -> Vec<&'static str> {
    let callbacks: Vec<_> = run.hosts.iter().flat_map(|host| &host.callbacks).collect();
    let slowest = callbacks.iter().map(|it| it.slowest).max().unwrap_or(0);
    let is_quick = slowest == 0 && run.hosts.iter().all(|it| it.other_work.unwrap_or(0) == 0);
    let tables = tables(&callbacks);
    let most_reads = run.end / STEP.as_millis() as Millis + 4 * STEPS as u64;
    let demands = [
        (ONCE, callbacks.iter().all(|it| has_no_repetition(run, it))),
        (ALL, callbacks.iter().all(|it| has_everything(run, it))),
        (TABLE, tables.iter().all(|it| is_table_right(run, *it))),
        (REVIVAL, tables.iter().all(|it| has_no_revival(run, *it))),
        (LAGGED, !run.has_lagged),
        (ORDER, !is_quick || is_in_order(run)),
        (BLAME, slowest > 1 || run.warnings.is_empty()),
        (PROCESSOR, callbacks.iter().all(|it| it.futile_reads <= most_reads)),
    ];
    demands.into_iter().filter(|(_, holds)| !holds).map(|(demand, _)| demand).collect()
}

/// Returns a text that identifies the change which an event reports.
fn change_of(event: &Event) -> String {
    if let Event::Status { source, .. } = event {
        format!("status {source}")
    } else if let Event::Node { node } = event {
        format!("node {:?}", node.tags)
    } else {
        format!("{event:?}")
    }
}

fn calls_of(run: &Run, numbers: [usize; 2]) -> impl Iterator<Item = &Event> {
    run.calls.iter().filter(move |call| numbers.contains(&call.callback)).map(|call| &*call.event)
}

fn has_no_repetition(run: &Run, callback: &Callback) -> bool {
    let mut seen = BTreeSet::new();
    calls_of(run, [callback.number; 2]).all(|event| seen.insert(change_of(event)))
}

fn has_everything(run: &Run, callback: &Callback) -> bool {
    let seen: BTreeSet<_> = calls_of(run, [callback.number; 2]).map(change_of).collect();
    let later = run.history.events[callback.earlier..].iter();
    let mut due =
        later.filter(|it| it.kind() != EventKind::Node && callback.kinds.contains(it.kind()));
    due.all(|event| seen.contains(&change_of(event)))
        && callback.events.as_ref().is_some_and(|events| !events.has_events())
}

/// Returns each pair of callbacks that can build a table: one for both kinds, or one for each. That for
/// `node` events must be installed first, because it has no initial ones.
fn tables(callbacks: &[&Callback]) -> Vec<[usize; 2]> {
    let kinds =
        |it: &Callback| [EventKind::Status, EventKind::Node].map(|of| it.kinds.contains(of));
    let pairs = callbacks.iter().flat_map(|one| callbacks.iter().map(move |two| (*one, *two)));
    let fitting = pairs.filter(|(one, two)| match (kinds(one), kinds(two)) {
        ([true, true], _) => one.number == two.number,
        ([true, false], [false, true]) => two.first_step <= one.first_step,
        _ => false,
    });
    fitting.map(|(one, two)| [one.number, two.number]).collect()
}

fn is_table_right(run: &Run, numbers: [usize; 2]) -> bool {
    let mut table = BTreeMap::<_, &Node>::new();
    for event in calls_of(run, numbers) {
        if let Event::Status { node, .. } = event
            && !node.is_healthy()
        {
            table.remove(&node.name);
        } else if let Event::Status { node, .. } | Event::Node { node } = event {
            table.insert(node.name.clone(), node);
        }
    }
    let members = run.history.members.values().filter(|node| node.is_healthy());
    table.into_values().eq(members.map(|node| &**node))
}

fn has_no_revival(run: &Run, numbers: [usize; 2]) -> bool {
    let mut departed = BTreeSet::new();
    calls_of(run, numbers).all(|event| {
        if let Event::Status { node, status: crate::NodeStatus::Left, .. } = event {
            departed.insert(node.generation);
        }
        !matches!(event, Event::Node { node } if departed.contains(&node.generation))
    })
}

/// Returns whether the callbacks that were there from the start got the events about members in their order.
fn is_in_order(run: &Run) -> bool {
    let callbacks = run.hosts.iter().flat_map(|host| &host.callbacks);
    let early: Vec<_> = callbacks.filter(|it| it.first_step == 0).map(|it| it.number).collect();
    let is_checked =
        |call: &&Call| early.contains(&call.callback) && call.event.payload().is_none();
    let place = |call: &Call| run.history.events.iter().position(|event| *event == *call.event);
    run.calls.iter().filter(is_checked).map(place).is_sorted()
}

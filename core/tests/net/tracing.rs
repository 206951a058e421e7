//! With the feature `tracing`, lines become events for the program's subscriber. There is one for the
//! process, so this test has a process of its own.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Mutex;
use std::sync::mpsc::{self, Sender};

use crate::net_support::{LONG, cluster_name, config, crash, ran_in_own_process};
use seafoam::{Cluster, flush_log};
use tracing::field::{Field, Visit};
use tracing::span::{Attributes, Id, Record};
use tracing::{Event, Level, Metadata, Subscriber};

#[derive(Default)]
struct Fields(BTreeMap<String, String>);

impl Visit for Fields {
    fn record_debug(&mut self, field: &Field, value: &dyn Debug) {
        self.0.insert(field.name().to_owned(), format!("{value:?}"));
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        self.0.insert(field.name().to_owned(), value.to_owned());
    }
}

/// Passes the events of seafoam on.
struct Collector(Mutex<Sender<(Level, Fields)>>);

impl Subscriber for Collector {
    fn enabled(&self, metadata: &Metadata<'_>) -> bool {
        metadata.target() == "seafoam"
    }

    fn event(&self, event: &Event<'_>) {
        let mut fields = Fields::default();
        event.record(&mut fields);
        self.0.lock().unwrap().send((*event.metadata().level(), fields)).unwrap();
    }

    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(1)
    }

    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

#[test]
fn lines_are_events_that_name_their_cluster_and_node() {
    if ran_in_own_process() {
        return;
    }
    let (sender, events) = mpsc::channel();
    tracing::subscriber::set_global_default(Collector(Mutex::new(sender))).unwrap();
    let name = cluster_name();
    crash(Cluster::start(config(&name).name("north")).wait().unwrap());
    flush_log(LONG);
    let (level, Fields(fields)) = events
        .try_iter()
        .find(|(_, fields)| fields.0["message"].starts_with("north: listens on "))
        .expect("the first line of a node");
    assert_eq!((level, &fields["cluster"], fields["node"].as_str()), (Level::INFO, &name, "north"));
}

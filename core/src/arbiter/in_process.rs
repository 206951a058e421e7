//! A store in the memory of this process, so that tests of an application need no database.

use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

use seafoam_proto::unstable::first_record;

use super::{Record, RecordWrite, Snapshot, Store, StoreFuture};
use crate::sync::Mutex;
use crate::system::fork::ForkLocal;
use crate::system::wall_millis;

/// The number of writes and the value of each record.
type Records = Mutex<BTreeMap<String, (u64, String)>>;

/// The records of each cluster. They are dropped when its last node has closed.
static CLUSTERS: ForkLocal<Mutex<BTreeMap<String, Weak<Records>>>> = ForkLocal::new(Mutex::default);

pub(super) struct InProcess(Arc<Records>);

impl InProcess {
    pub(super) fn of(cluster: &str) -> Self {
        let mut clusters = CLUSTERS.get().lock();
        clusters.retain(|_, records| records.strong_count() > 0);
        let records = clusters.get(cluster).and_then(Weak::upgrade).unwrap_or_else(|| {
            let (name, value) = first_record(0);
            Arc::new(Mutex::new(BTreeMap::from([(name.to_owned(), (1, value))])))
        });
        clusters.insert(cluster.to_owned(), Arc::downgrade(&records));
        Self(records)
    }
}

impl Store for InProcess {
    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
        let record = self
            .0
            .lock()
            .get(name)
            .map(|(writes, value)| Record::new(writes.to_string(), value.clone()));
        let clock = Duration::from_millis(wall_millis());
        Box::pin(std::future::ready(Ok(Snapshot::new(record, clock, Duration::from_millis(1)))))
    }

    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>> {
        let mut records = self.0.lock();
        let writes = records.get(name).map(|(writes, _)| *writes);
        if writes.map(|writes| writes.to_string()) != write.expected {
            return Box::pin(std::future::ready(Ok(None)));
        }
        let writes = writes.unwrap_or(0) + 1;
        records.insert(name.to_owned(), (writes, write.value.clone()));
        Box::pin(std::future::ready(Ok(Some(writes.to_string()))))
    }
}

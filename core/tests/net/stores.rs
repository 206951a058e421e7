//! The conformance test of stores: the built-in ones pass it, and broken ones do not.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::{Duration, SystemTime};

use seafoam::arbiter::{Record, RecordWrite, Snapshot, Store, StoreFuture, check_store};
use seafoam::unstable::open_store;
use tokio::task::yield_now;

use crate::net_support::{cluster_name, config};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Quirk {
    None,
    Slow,
    OverwritesAtCreation,
    CreatesAtUpdate,
    IgnoresVersions,
    ComparesWithoutLock,
    VersionIsValue,
    CachesReads,
    TruncatesValues,
    TruncatesNames,
    FailsConflicts,
    KeepsCancelledResponses,
    ClockInSeconds,
    ClockInLocalTime,
}

/// A client of a store in memory.
pub struct Memory {
    quirk: Quirk,
    records: Arc<Mutex<BTreeMap<String, Record>>>,
    /// What this client has last read or written.
    cache: Mutex<BTreeMap<String, Record>>,
    /// The response to a read that has not returned yet.
    unread: Mutex<Option<Record>>,
}

impl Memory {
    pub fn with(quirk: Quirk) -> Self {
        Self { quirk, records: Arc::default(), cache: Mutex::default(), unread: Mutex::default() }
    }

    fn second_client(&self) -> Self {
        Self { records: Arc::clone(&self.records), ..Self::with(self.quirk) }
    }

    fn key(&self, name: &str) -> String {
        name.chars().take(if self.quirk == Quirk::TruncatesNames { 8 } else { 9 }).collect()
    }

    fn get(&self, name: &str) -> Option<Record> {
        self.records.lock().unwrap().get(&self.key(name)).cloned()
    }

    fn clock(&self) -> Duration {
        let now = SystemTime::UNIX_EPOCH.elapsed().unwrap();
        match self.quirk {
            Quirk::ClockInSeconds => Duration::from_secs(now.as_secs()),
            Quirk::ClockInLocalTime => now + Duration::from_secs(3600),
            _ => now,
        }
    }

    fn accepts(&self, name: &str, write: &RecordWrite) -> bool {
        let version = self.get(name).map(|record| record.version);
        match self.quirk {
            Quirk::OverwritesAtCreation if write.expected.is_none() => true,
            Quirk::CreatesAtUpdate if version.is_none() => true,
            Quirk::IgnoresVersions => version.is_some() == write.expected.is_some(),
            _ => version == write.expected,
        }
    }
}

impl Store for Memory {
    fn read<'a>(&'a self, name: &'a str) -> StoreFuture<'a, Snapshot> {
        Box::pin(async move {
            let mut record = self.get(name);
            match self.quirk {
                Quirk::Slow => tokio::time::sleep(Duration::from_millis(20)).await,
                Quirk::CachesReads => {
                    record = self.cache.lock().unwrap().get(name).cloned().or(record);
                }
                Quirk::KeepsCancelledResponses => {
                    let earlier = self.unread.lock().unwrap().take();
                    *self.unread.lock().unwrap() = earlier.or(record);
                    yield_now().await;
                    record = self.unread.lock().unwrap().take();
                }
                _ => {}
            }
            Ok(Snapshot::new(record, self.clock(), Duration::ZERO))
        })
    }

    fn write<'a>(
        &'a self,
        name: &'a str,
        write: &'a RecordWrite,
    ) -> StoreFuture<'a, Option<String>> {
        Box::pin(async move {
            if !self.accepts(name, write) {
                return if self.quirk == Quirk::FailsConflicts {
                    Err("duplicate key".into())
                } else {
                    Ok(None)
                };
            }
            if self.quirk == Quirk::ComparesWithoutLock {
                yield_now().await;
            }
            let writes = self.get(name).and_then(|it| it.version.parse().ok()).unwrap_or(0_u64);
            let mut record = Record::new((writes + 1).to_string(), write.value.clone());
            match self.quirk {
                Quirk::VersionIsValue => record.version.clone_from(&write.value),
                Quirk::TruncatesValues => record.value.truncate(65_535),
                _ => {}
            }
            self.cache.lock().unwrap().insert(name.into(), record.clone());
            self.records.lock().unwrap().insert(self.key(name), record.clone());
            Ok(Some(record.version))
        })
    }
}

async fn check_built_in(url: &str) {
    let config = config(&cluster_name()).listen_ip("127.0.0.1").arbiter(url);
    let settings = config.resolve().unwrap();
    let [one, other] = [(); 2].map(|()| open_store(&settings, None).unwrap().unwrap());
    check_store(&*one, &*other).await.unwrap();
    let again = check_store(&*one, &*other).await.unwrap_err();
    assert!(again.contains("needs an empty store"), "{again}");
}

#[cfg(all(target_os = "linux", any(feature = "postgres", feature = "kubernetes")))]
async fn check_server(kind: &str) {
    use std::io::{BufRead, BufReader};
    use std::process::{Command, Stdio};

    let mut server = Command::new("python3")
        .args([concat!(env!("CARGO_MANIFEST_DIR"), "/../testing/lab/serve_store.py"), kind])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let line = BufReader::new(server.stdout.take().unwrap()).lines().next();
    let line = line.expect("the server starts").unwrap();
    match line.strip_prefix("skip: ") {
        Some(reason) => crate::net_support::skip(reason),
        None => check_built_in(&line).await,
    }
    assert!(server.wait().unwrap().success()); // closes its input
}

#[tokio::test]
async fn the_store_in_the_process_conforms() {
    check_built_in("in-process").await;
}

#[cfg(all(target_os = "linux", feature = "postgres"))]
#[tokio::test]
async fn postgres_conforms() {
    check_server("postgres").await;
}

#[cfg(all(target_os = "linux", feature = "kubernetes"))]
#[tokio::test]
#[ignore = "long"]
async fn kubernetes_conforms() {
    check_server("kubernetes").await;
}

#[tokio::test]
async fn each_broken_store_fails_with_the_rule_that_it_breaks() {
    for (quirk, rule) in [
        (Quirk::OverwritesAtCreation, "leader lacks its expected version None"),
        (Quirk::CreatesAtUpdate, "claims-10 lacks its expected version"),
        (Quirk::IgnoresVersions, "leader lacks its expected version Some"),
        (Quirk::ComparesWithoutLock, "concurrent writes"),
        (Quirk::VersionIsValue, "never recur"),
        (Quirk::CachesReads, "must return the last write"),
        (Quirk::TruncatesValues, "65535 bytes"),
        (Quirk::TruncatesNames, "concurrent writes"),
        (Quirk::FailsConflicts, "duplicate key"),
        (Quirk::KeepsCancelledResponses, "begin with \"tasks-31\""),
        (Quirk::ClockInLocalTime, "Unix epoch"),
        (Quirk::ClockInSeconds, "clock_resolution"),
    ] {
        let store = Memory::with(quirk);
        let error = check_store(&store, &store.second_client()).await.unwrap_err();
        assert!(error.contains(rule), "{quirk:?}: {error}");
    }
    let store = Memory::with(Quirk::None);
    check_store(&store, &store.second_client()).await.unwrap();
}

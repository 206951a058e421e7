//! A test of the contract of [`Store`], for the tests of its implementations.

use std::collections::BTreeSet;
use std::future::poll_fn;
use std::task::Poll;
use std::time::{Duration, Instant};

use tokio::time::{sleep, timeout};

use seafoam_proto::unstable::first_record;

use super::{RecordWrite, Snapshot, Store, StoreFuture};
use crate::system::wall_millis;

/// Time after which an operation counts as hanging.
const PATIENCE: Duration = Duration::from_secs(30);
/// Number of operations that a node can have in progress.
const CONCURRENT: usize = 10;
const LONGEST_VALUE_BYTES: usize = 100_000;
/// Number of records for whose creation, and then for whose update, writes compete.
const RACES: usize = 10;
/// Maximum difference from the local clock. A wrong unit or time zone exceeds it.
const CLOCK_TOLERANCE: Duration = Duration::from_secs(600);
/// Interval between two readings of the clock, and their maximum number.
const CLOCK_STEP: Duration = Duration::from_millis(100);
const CLOCK_STEPS: usize = 50;

type Verdict<T = ()> = Result<T, String>;

/// Tests whether an implementation of [`Store`] keeps its contract.
///
/// Pass two clients of one empty store, as two processes would open them. The test takes a few hundred operations,
/// and leaves its records behind. It writes nothing if the store has a record already. Call it in a tokio runtime
/// with timers. The [module](super) has an example.
///
/// It covers conditional writes, also concurrent and cancelled ones, versions, all names, the longest value, and
/// the clock. It cannot show that writes survive a crash, that a version does not recur after a deletion, or that
/// [`may_be_stale`](super::Record::may_be_stale) is set after a failover. Test those with your server.
///
/// # Errors
/// The first rule that is broken, or the error of an operation.
pub async fn check_store(one: &dyn Store, other: &dyn Store) -> Result<(), String> {
    let clients = Clients([one, other]);
    let claims = (0..64).map(|number| format!("claims-{number:02}"));
    let tasks = (0..32).map(|number| format!("tasks-{number:02}"));
    let names: Vec<_> = claims.chain(tasks).collect();
    let mut first_version = None;
    for name in names.iter().map(String::as_str).chain(["leader"]) {
        let Some(record) = read(one, name).await?.record else { continue };
        // Some built-in stores begin with this record.
        require((name, record.value) == first_record(0), || {
            format!("the test needs an empty store, but the record {name} exists")
        })?;
        first_version = Some(record.version);
    }
    if first_version.is_none() {
        clients.assert_record("leader", None).await?;
    }
    check_clock(one).await?;
    let version = clients.check_versions(first_version).await?;
    let (contested, others) = names.split_at(RACES);
    for name in contested {
        let created = clients.check_race(name, None).await?;
        clients.check_race(name, Some(&created)).await?;
    }
    clients.check_names(others, &version).await?;
    clients.check_cancellation(&version).await
}

struct Clients<'a>([&'a dyn Store; 2]);

impl<'a> Clients<'a> {
    fn in_turn(&self) -> impl Iterator<Item = &'a dyn Store> + use<'a> {
        self.0.into_iter().cycle()
    }

    /// Checks that both clients read this version and value.
    async fn assert_record(&self, name: &str, expected: Option<(&str, &str)>) -> Verdict {
        let mut ids = BTreeSet::new();
        for client in self.0 {
            let Snapshot { record, store_id, .. } = read(client, name).await?;
            let found = record.as_ref().map(|record| (&*record.version, &*record.value));
            require(found == expected, || {
                let (found, expected) = (describe(found), describe(expected));
                format!("a read must return the last write: {name} is {found}, not {expected}")
            })?;
            require(!record.is_some_and(|record| record.may_be_stale), || {
                format!("may_be_stale must be false after a write, but is true for {name}")
            })?;
            ids.insert(store_id);
        }
        require(ids.len() == 1, || "all clients must read the same store_id".to_owned())
    }

    /// Writes the record `leader` through both clients. Returns its last version.
    async fn check_versions(&self, first: Option<String>) -> Verdict<String> {
        let ascii = (' '..='~').chain(['\n']).cycle().take(LONGEST_VALUE_BYTES);
        let longest: String = ascii.collect();
        let mut versions = Vec::from_iter(first);
        // A value that returns must get a new version too.
        for (value, client) in ["a", " b \n", "a", &longest, "a"].into_iter().zip(self.in_turn()) {
            let version =
                replace(client, "leader", versions.last().map(String::as_str), value).await?;
            require(!versions.contains(&version), || {
                format!("a version must never recur, but {version:?} does")
            })?;
            self.assert_record("leader", Some((&version, value))).await?;
            for outdated in versions.iter().map(|version| Some(&**version)).chain([None]) {
                self.assert_conflict("leader", outdated).await?;
            }
            self.assert_record("leader", Some((&version, value))).await?;
            versions.push(version);
            client.close_idle();
        }
        Ok(versions.pop().unwrap_or_default())
    }

    async fn assert_conflict(&self, name: &str, expected: Option<&str>) -> Verdict {
        for client in self.0 {
            let written = write(client, name, &write_of(expected, "conflict")).await?;
            require(written.is_none(), || {
                format!(
                    "a write must have no effect if {name} lacks its expected version {expected:?}"
                )
            })?;
        }
        Ok(())
    }

    /// Lets writes compete for one version. Returns the new version.
    async fn check_race(&self, name: &str, expected: Option<&str>) -> Verdict<String> {
        let value = |number| format!("writer {number} after {}", expected.unwrap_or("nothing"));
        let writes: Vec<_> =
            (0..CONCURRENT).map(|number| write_of(expected, &value(number))).collect();
        let all =
            writes.iter().zip(self.in_turn()).map(|(attempt, client)| write(client, name, attempt));
        let results = concurrently(all).await;
        // A server may fail a write that has to wait for another one. The node then reads the record.
        let mut winners = results
            .iter()
            .zip(&writes)
            .filter_map(|(result, write)| Some((result.as_ref().ok()?.as_deref()?, &*write.value)));
        let winner = winners.next();
        let other_winners = winners.count();
        let rule = "exactly one of several concurrent writes of a version must succeed";
        let Some((version, value)) = winner else {
            let error = results.iter().find_map(|result| result.as_ref().err());
            return Err(error.cloned().unwrap_or_else(|| format!("{rule}, but none has")));
        };
        require(other_winners == 0, || format!("{rule}, but {} have", other_winners + 1))?;
        self.assert_record(name, Some((version, value))).await?;
        Ok(version.to_owned())
    }

    /// Checks that records are independent. Each gets its name as its value. `foreign` is the version of another one.
    async fn check_names(&self, names: &[String], foreign: &str) -> Verdict {
        if let Some(missing) = names.first() {
            self.assert_conflict(missing, Some(foreign)).await?;
            self.assert_record(missing, None).await?;
        }
        let mut versions = Vec::new();
        for (names, client) in names.chunks(CONCURRENT).zip(self.in_turn()) {
            versions.extend(
                concurrently(names.iter().map(|name| replace(client, name, None, name))).await,
            );
        }
        for (name, version) in names.iter().zip(versions) {
            self.assert_record(name, Some((&version?, name))).await?;
        }
        Ok(())
    }

    /// Drops operations that have begun, as a node does after a timeout. Later ones must not get their responses.
    async fn check_cancellation(&self, version: &str) -> Verdict {
        let [client, _] = self.0;
        let late = write_of(None, "cancelled");
        for _ in 0..CONCURRENT {
            begin_and_drop(client.write("tasks-31", &late)).await;
            self.assert_record("leader", Some((version, "a"))).await?;
            begin_and_drop(client.read("tasks-31")).await;
            self.assert_record("leader", Some((version, "a"))).await?;
        }
        Ok(())
    }
}

/// Checks that the store's clock is near the local one, and advances as its resolution promises.
async fn check_clock(store: &dyn Store) -> Verdict {
    let first = (read(store, "leader").await?.clock, Instant::now());
    let difference = first.0.abs_diff(Duration::from_millis(wall_millis()));
    require(difference <= CLOCK_TOLERANCE, || {
        format!("the clock must count from the Unix epoch, but is wrong by {difference:?}")
    })?;
    let mut previous = first;
    for step in 0..CLOCK_STEPS {
        sleep(CLOCK_STEP).await;
        let began = Instant::now();
        let Snapshot { clock, clock_resolution, .. } = read(store, "leader").await?;
        for (before, at) in [first, previous] {
            // Half of the time leaves a margin for a clock that is being adjusted.
            let passed = began.duration_since(at);
            require(clock.saturating_add(clock_resolution) >= before + passed / 2, || {
                format!(
                    "the clock must not be behind by more than clock_resolution ({clock_resolution:?}), \
                     but has moved from {before:?} to {clock:?} in {passed:?}"
                )
            })?;
        }
        if step > 0 && clock > first.0 {
            break;
        }
        previous = (clock, Instant::now());
    }
    Ok(())
}

fn require(holds: bool, violation: impl FnOnce() -> String) -> Verdict {
    if holds { Ok(()) } else { Err(violation()) }
}

fn describe(record: Option<(&str, &str)>) -> String {
    let Some((version, value)) = record else { return "missing".to_owned() };
    let start: String = value.chars().take(20).collect();
    format!("version {version:?} with {} bytes that begin with {start:?}", value.len())
}

fn write_of(expected: Option<&str>, value: &str) -> RecordWrite {
    RecordWrite::new(expected.map(str::to_owned), value.to_owned(), Some("10.0.0.1:9999".into()))
}

async fn read(store: &dyn Store, name: &str) -> Verdict<Snapshot> {
    finish(store.read(name)).await.map_err(|error| format!("a read of {name} has failed: {error}"))
}

async fn write(store: &dyn Store, name: &str, write: &RecordWrite) -> Verdict<Option<String>> {
    let written = finish(store.write(name, write)).await;
    written.map_err(|error| format!("a write of {name} has failed: {error}"))
}

/// Makes a write that must succeed, and returns the new version.
async fn replace(
    store: &dyn Store,
    name: &str,
    expected: Option<&str>,
    value: &str,
) -> Verdict<String> {
    let written = write(store, name, &write_of(expected, value)).await?;
    written.ok_or_else(|| {
        format!("a write must succeed if {name} has its expected version {expected:?}")
    })
}

async fn finish<T>(operation: StoreFuture<'_, T>) -> Verdict<T> {
    let result = timeout(PATIENCE, operation).await;
    result.unwrap_or_else(|_| Err(format!("no result within {PATIENCE:?}")))
}

async fn begin_and_drop<T>(mut operation: StoreFuture<'_, T>) {
    let _any_result = poll_fn(|context| Poll::Ready(operation.as_mut().poll(context))).await;
}

/// Returns the results in the order of the futures.
async fn concurrently<T>(futures: impl Iterator<Item = impl Future<Output = T>>) -> Vec<T> {
    let mut all: Vec<_> = futures.map(|future| (Box::pin(future), None)).collect();
    poll_fn(|context| {
        for (future, result) in all.iter_mut().filter(|(_, result)| result.is_none()) {
            if let Poll::Ready(value) = future.as_mut().poll(context) {
                *result = Some(value);
            }
        }
        if all.iter().all(|(_, result)| result.is_some()) { Poll::Ready(()) } else { Poll::Pending }
    })
    .await;
    all.into_iter().filter_map(|(_, result)| result).collect()
}

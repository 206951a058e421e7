//! `seafoam locks`: lists the locks that are held, or releases one.

use clap::Args;
use seafoam::unstable::RecordRequest;

use super::records::Records;
use crate::client::{HeldLock, Release};
use crate::outcome::{Outcome, yes_or_no};
use crate::show::{Table, print, printable, span};

/// A stored name of this length may have been cut, so it cannot be used to release the lock.
const CUT_NAME_BYTES: usize = 97;

/// Options of `seafoam locks`.
#[derive(Args, Debug)]
pub struct Locks {
    /// Take this lock from its holder, which is told to stop. Also accepts `id:` and the id from --json.
    /// Exits with 1 if the lock was free
    #[arg(long, value_name = "NAME")]
    release: Option<String>,

    /// Print the node's response as one line of JSON
    #[arg(long)]
    json: bool,

    #[command(flatten)]
    records: Records,
}

fn row(lock: &HeldLock, now_millis: u64) -> [String; 6] {
    // A lock that version 0.2.0 has stored has neither its name nor the time of the acquisition.
    let name = match lock.name.len() {
        0 => format!("id:{}", lock.id),
        CUT_NAME_BYTES.. => format!("id:{} {}", lock.id, lock.name),
        _ => lock.name.clone(),
    };
    let age = lock.acquired_millis.map(|acquired| span(now_millis.saturating_sub(acquired)));
    let state = if lock.is_revoked { " (told to stop)" } else { "" };
    let renewal = if lock.has_lease && !lock.is_revoked { " unless renewed" } else { "" };
    [
        name,
        format!("{}{state}", lock.holder),
        age.unwrap_or_else(|| "-".to_owned()),
        format!("in {}{renewal}", span(lock.remaining_millis)),
        lock.waiters.to_string(),
        lock.token.to_string(),
    ]
}

impl Locks {
    pub async fn run(self) -> Outcome {
        if let Some(name) = &self.release {
            return self.release(name).await;
        }
        let for_people = |locks: &Vec<HeldLock>| {
            let now_millis = seafoam::now_millis();
            let rows = locks.iter().map(|lock| row(lock, now_millis));
            Table::of(&["LOCK", "HOLDER", "AGE", "EXPIRES", "WAITERS", "TOKEN"], rows)
                .print_or("no lock is held")
        };
        self.records.show(RecordRequest::Locks, self.json, for_people).await?;
        Ok(0)
    }

    async fn release(&self, name: &str) -> Outcome {
        let mut name = name.to_owned();
        if name.starts_with("job:") {
            // The lock of a job has another id than an application's lock with that name.
            let (locks, _) = self.records.ask::<Vec<HeldLock>>(RecordRequest::Locks).await?;
            let named: Vec<_> = locks.iter().filter(|lock| lock.name == name).collect();
            if let [only] = named[..] {
                name = format!("id:{}", only.id);
            }
        }
        let for_people = |Release { lock }: &Release| match lock {
            Some(lock) => print(&format!(
                "taken from {}; others can acquire it within {}",
                printable(&lock.holder),
                span(lock.remaining_millis)
            )),
            None => print("not held"),
        };
        let request = RecordRequest::ReleaseLock(&name);
        yes_or_no(self.records.show(request, self.json, for_people).await?.lock.is_some())
    }
}

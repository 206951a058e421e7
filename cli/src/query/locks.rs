//! `seafoam locks`: lists the locks that are held, or releases one.

use clap::Args;
use seafoam::unstable::RecordRequest;
use serde::Deserialize;

use super::records::Records;
use crate::outcome::{NO, Outcome};
use crate::show::{Cell, Screen, Table, complain, print, print_json, printable, span};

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

#[derive(Debug, Deserialize)]
struct HeldLock {
    name: String,
    id: String,
    holder: String,
    token: u64,
    acquired_millis: Option<u64>,
    remaining_millis: u64,
    has_lease: bool,
    is_revoked: bool,
    waiters: u32,
}

#[derive(Debug, Deserialize)]
struct Release {
    lock: Option<HeldLock>,
}

impl HeldLock {
    fn row(&self, now_millis: u64) -> [Cell; 6] {
        // Version 0.2.0 stores neither the name nor the time of the acquisition.
        let name = match self.name.len() {
            0 => format!("id:{}", self.id),
            CUT_NAME_BYTES.. => format!("id:{} {}", self.id, self.name),
            _ => self.name.clone(),
        };
        let age = self.acquired_millis.map(|acquired| span(now_millis.saturating_sub(acquired)));
        let state = if self.is_revoked { " (told to stop)" } else { "" };
        let renewal = if self.has_lease && !self.is_revoked { " unless renewed" } else { "" };
        [
            printable(&name).into(),
            format!("{}{state}", printable(&self.holder)).into(),
            age.unwrap_or_else(|| "-".to_owned()).into(),
            format!("in {}{renewal}", span(self.remaining_millis)).into(),
            self.waiters.to_string().into(),
            self.token.to_string().into(),
        ]
    }
}

impl Locks {
    pub async fn run(self) -> Outcome {
        if let Some(name) = &self.release {
            return self.release(name).await;
        }
        let (locks, response) = self.records.ask::<Vec<HeldLock>>(RecordRequest::Locks).await?;
        if self.json {
            print_json(&response)?;
        } else if locks.is_empty() {
            complain("no lock is held");
        } else {
            let mut table = Table::new(&["LOCK", "HOLDER", "AGE", "EXPIRES", "WAITERS", "TOKEN"]);
            let now_millis = seafoam::now_millis();
            for lock in &locks {
                table.row(lock.row(now_millis));
            }
            print(&table.render(Screen::of_stdout()))?;
        }
        Ok(0)
    }

    async fn release(&self, name: &str) -> Outcome {
        let mut name = name.to_owned();
        if name.starts_with("job:") {
            // The lock of a job has another id than an application's lock with that name.
            let (locks, _) = self.records.ask::<Vec<HeldLock>>(RecordRequest::Locks).await?;
            if let [only] = Vec::from_iter(locks.iter().filter(|lock| lock.name == name))[..] {
                name = format!("id:{}", only.id);
            }
        }
        let (Release { lock }, response) =
            self.records.ask(RecordRequest::ReleaseLock(&name)).await?;
        match &lock {
            _ if self.json => print_json(&response)?,
            Some(lock) => print(&format!(
                "taken from {}; others can acquire it within {}\n",
                printable(&lock.holder),
                span(lock.remaining_millis)
            ))?,
            None => print("not held\n")?,
        }
        Ok(if lock.is_some() { 0 } else { NO })
    }
}

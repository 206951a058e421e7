//! Checks the arguments of calls.

use std::time::Duration;

use crate::api::error::{Error, Result};
use crate::api::task::{LockOptions, TaskOptions};
use crate::limits;

/// September 2001. An earlier time is most likely in seconds instead of milliseconds.
const EARLIEST_MILLIS: u64 = 1_000_000_000_000;
/// Maximum time by which a call can precede its occurrence.
const AHEAD: Duration = Duration::from_secs(86_400);

fn reject(text: String) -> Result<()> {
    Err(Error::invalid(text))
}

pub(super) fn check_name(kind: &str, name: &str, most: usize) -> Result<()> {
    if name.is_empty() || name.len() > most {
        return reject(format!(
            "the name of a {kind} has {} bytes; it must have 1 to {most}",
            name.len()
        ));
    }
    if name.contains(char::is_control) {
        return reject(format!("the name of a {kind} must have no control characters: {name:?}"));
    }
    Ok(())
}

fn check_lease(lease: Option<Duration>) -> Result<()> {
    let range = limits::OWN_LEASE_RANGE;
    let Some(lease) = lease.filter(|lease| !range.contains(lease)) else { return Ok(()) };
    reject(format!("lease = {lease:?}: a lease is {:?} to {:?}", range.start(), range.end()))
}

pub(super) fn check_task(
    name: &str,
    scheduled: u64,
    wall_millis: u64,
    options: &TaskOptions,
) -> Result<()> {
    check_name("task", name, limits::TASK_NAME_BYTES)?;
    let (TaskOptions { grace, retries, .. }, range) = (options, limits::TASK_GRACE_RANGE);
    if !(EARLIEST_MILLIS..=wall_millis + AHEAD.as_millis() as u64).contains(&scheduled) {
        reject(format!(
            "the scheduled time of the task {name:?} is {scheduled} ms since the epoch; it must be \
             after 2001, and at most a day after the present, which is {wall_millis}"
        ))
    } else if !range.contains(grace) {
        let (least, days) = (range.start(), range.end().as_secs() / 86_400);
        reject(format!("grace = {grace:?}: a grace period is {least:?} to {days} days"))
    } else if *retries > limits::TASK_RETRIES {
        reject(format!("retries = {retries}: the limit is {}", limits::TASK_RETRIES))
    } else {
        check_lease(options.lease)
    }
}

pub(super) fn check_lock(name: &str, options: &LockOptions) -> Result<()> {
    check_name("lock", name, limits::CLAIM_NAME_BYTES)?;
    let (LockOptions { at_least, at_most, .. }, most) = (*options, limits::LOCK_HOLD);
    let (least, days) = (at_least.max(Duration::from_millis(1)), most.as_secs() / 86_400);
    match at_most {
        _ if at_least > most => {
            reject(format!("at_least = {at_least:?}: the limit is {days} days"))
        }
        Some(at_most) if !(least..=most).contains(&at_most) => {
            reject(format!("at_most = {at_most:?}: it must be {least:?} to {days} days"))
        }
        Some(_) if options.lease.is_some() => {
            reject("a lock with at_most has no lease: pass only one of the two".to_owned())
        }
        Some(_) | None => check_lease(options.lease),
    }
}

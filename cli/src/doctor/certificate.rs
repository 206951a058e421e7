//! The certificate of a node, and when it expires.

use std::collections::BTreeMap;

use seafoam::{Settings, now_millis};

use super::finding::Finding;

const CHECK: &str = "certificate";

/// Reads the files of a configuration, as a start does.
pub fn of_files(settings: &Settings) -> Option<Finding> {
    Some(match seafoam::unstable::examine_certificate(settings).transpose()? {
        Ok(own) => {
            Finding::ok(CHECK, format!("the node has {own}, {}", remaining(own.expiry_seconds)))
        }
        Err(error) => Finding::problem(
            CHECK,
            error.message(),
            "correct it; the node does not start with these files",
        ),
    })
}

/// Judges the statistics of a running node.
pub fn of_running(stats: &BTreeMap<String, u64>) -> Option<Finding> {
    let expiry = *stats.get("certificate_expiry_timestamp_seconds").filter(|at| **at > 0)?;
    let text = format!("the certificate of the running node is valid {}", remaining(expiry));
    Some(if expiry <= now_millis() / 1000 {
        Finding::problem(
            CHECK,
            "the certificate of the running node has expired",
            "renew its files",
        )
    } else if stats.get("certificate_files_failing") == Some(&1) {
        let text = format!("{text}, but the node cannot apply its files, or they do not admit it");
        Finding::problem(CHECK, text, "its log names the file and the cause")
    } else {
        Finding::ok(CHECK, text)
    })
}

fn remaining(expiry_seconds: u64) -> String {
    match expiry_seconds.saturating_sub(now_millis() / 1000) {
        seconds @ ..120 => format!("for another {seconds} s"),
        seconds @ ..7200 => format!("for another {} minutes", seconds / 60),
        seconds @ ..172_800 => format!("for another {} hours", seconds / 3600),
        seconds => format!("for another {} days", seconds / 86_400),
    }
}

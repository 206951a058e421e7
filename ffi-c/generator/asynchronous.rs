//! The asynchronous forms of the functions that wait.
//!
//! A blocking function starts its operation with `let call = ...;` and then waits for it. The
//! asynchronous form has the same statements up to that one, and the parameters that they use.

use std::io;

use super::function::{Function, Parameter};
use super::lines;

const WIDTH: usize = 100;
const IMPORTS: &str = "\
use std::time::Duration;

use seafoam_core::{Cluster, Group, Map, Result, limits};

use crate::abi::{Out, Texts};
use crate::call::{WithoutValue, seafoam_call};
use crate::claim::remembered;
use crate::group::MOST_NAMES;
use crate::invalidator::{cache_key, seafoam_invalidator};
use crate::job::job_deposed;
use crate::lock::{Locked, lock_options};
use crate::map::condition;
use crate::run::seafoam_run;
";
const NOTES: &str = "\
///
/// Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
/// Threads: any.
/// Errors: those that are found before the call starts. All others arrive with its result.
";

/// Returns the module with all asynchronous forms.
pub(super) fn module<'a>(functions: impl Iterator<Item = &'a Function>) -> io::Result<String> {
    let mut text = IMPORTS.to_owned();
    for function in functions {
        if let Some(start) = start(&function.body) {
            text += &form(function, start)?;
        }
    }
    Ok(text)
}

/// Returns the statements up to `let call = ...;`, unless an empty line precedes that.
fn start(body: &str) -> Option<&str> {
    let (at, _) = body
        .match_indices("    let call =")
        .find(|(at, _)| *at == 0 || body[..*at].ends_with('\n'))?;
    let end = at + body[at..].find(";\n")? + ";\n".len();
    (!body[..at].contains("\n\n")).then(|| &body[..end])
}

fn form(function: &Function, start: &str) -> io::Result<String> {
    let name = &function.name;
    let (results, inputs): (Vec<_>, Vec<_>) =
        function.parameters.iter().partition(|parameter| parameter.kind.contains("Out<"));
    let words: Vec<_> = start.split(|it: char| !it.is_alphanumeric() && it != '_').collect();
    let used: Vec<_> = inputs.iter().filter(|input| words.contains(&input.name.as_str())).collect();
    let suffix =
        results.first().map_or(Some(""), |result| finish_suffix(result)).ok_or_else(|| {
            io::Error::other(format!("the result of {name} needs a row in `finish_suffix`"))
        })?;

    let mut summary = format!("Starts `{name}`, whose result `seafoam_call_finish{suffix}` gets.");
    if used.len() < inputs.len() {
        summary += " It has no timeout: free the call to end the wait.";
    }
    let comment = lines("/// ", wrap(&summary, WIDTH - "/// ".len()), "");
    let notes = if function.is_flat() { "" } else { NOTES };
    let parameters = lines("    ", used.iter().map(|it| format!("{}: {}", it.name, it.kind)), ",");
    Ok(format!(
        "
{comment}{notes}pub(crate) fn {name}_async(
{parameters}    call: Out<*mut seafoam_call>,
) -> Result<()> {{
    let out = call;
{start}    out.give(seafoam_call::new(call));
    Ok(())
}}
"
    ))
}

/// Returns the suffix of the function that takes the first result of a blocking function.
fn finish_suffix(result: &Parameter) -> Option<&'static str> {
    let (_, kind) = result.kind.strip_suffix('>')?.split_once("Out<")?;
    Some(match kind.trim_start_matches("*mut ") {
        "u64" if result.name == "version" => "_version",
        "u64" => "_lease",
        "bool" => "_bool",
        "f64" => "_double",
        "i64" => "_counter",
        "seafoam_changes" => "_changes",
        "seafoam_entries" => "_entries",
        "seafoam_entry" => "_entry",
        "seafoam_event" => "_event",
        "seafoam_joined" => "_joined",
        "seafoam_key_report" => "_key_report",
        "seafoam_presence" => "_presence",
        "seafoam_receipt" => "_receipt",
        "seafoam_run" => "_run",
        "seafoam_tasks" => "_tasks",
        _ => return None,
    })
}

fn wrap(text: &str, width: usize) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for word in text.split(' ') {
        match lines.last_mut() {
            Some(line) if line.len() + 1 + word.len() <= width => *line += &format!(" {word}"),
            _ => lines.push(word.to_owned()),
        }
    }
    lines
}

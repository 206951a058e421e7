//! Runs every fuzz target for a short time: on the regressions, on the corpus, and on inputs that
//! fixed seeds derive from the corpus. `make fuzz` runs the long, coverage-guided search.

#![allow(clippy::expect_used, missing_docs)]

use std::fs;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};

use seafoam_fuzz::mutate::{Numbers, mutate};
use seafoam_fuzz::{TARGETS, Target};

/// Inputs, each with a description of its place.
type Inputs = Vec<(String, Vec<u8>)>;

/// Returns the corpus of one target. Each line of the file is a target and an input in hexadecimal.
fn corpus(target: &str) -> Inputs {
    let input = |(index, line): (usize, &str)| {
        let (_, hex) = line.split_once(' ').filter(|(name, _)| *name == target)?;
        let byte = |at| u8::from_str_radix(&hex[at..at + 2], 16).expect("hexadecimal");
        Some((format!("corpus.txt:{}", index + 1), (0..hex.len()).step_by(2).map(byte).collect()))
    };
    include_str!("../corpus.txt").lines().enumerate().filter_map(input).collect()
}

/// Returns the earlier findings of one target, sorted by name.
fn regressions(target: &str) -> Inputs {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("regressions").join(target);
    let Ok(entries) = fs::read_dir(&folder) else { return Vec::new() };
    let mut paths: Vec<_> = entries.map(|entry| entry.expect("listed").path()).collect();
    paths.sort();
    let read = |path: &PathBuf| (path.display().to_string(), fs::read(path).expect("readable"));
    paths.iter().map(read).collect()
}

/// Runs one input. If it fails, writes it to a file and prints the path.
fn run(target: &str, play: Target, origin: &str, bytes: &[u8]) {
    if let Err(panic) = catch_unwind(AssertUnwindSafe(|| play(bytes))) {
        let file = std::env::temp_dir().join(format!("seafoam-fuzz-{target}-failed"));
        let kept = fs::write(&file, bytes).is_ok();
        eprintln!("{target}: {origin} fails; kept in {} ({kept})", file.display());
        resume_unwind(panic);
    }
}

/// Runs one target with a tenth of `runs` mutated inputs, or with all if `SLOW_TESTS=1`. The
/// environment variable `SEAFOAM_FUZZ_RUNS` overrides that number.
fn target(name: &str, runs: usize) {
    let (_, play) = TARGETS.iter().find(|(other, _)| *other == name).expect("a target");
    let runs_all = std::env::var_os("SLOW_TESTS").is_some_and(|value| value == "1");
    let runs = if runs_all { runs } else { runs / 10 };
    let runs =
        std::env::var("SEAFOAM_FUZZ_RUNS").map_or(runs, |text| text.parse().expect("a number"));
    let corpus = corpus(name);
    assert!(corpus.len() >= 5, "the corpus of {name} has {} inputs", corpus.len());
    for (place, bytes) in corpus.iter().chain(&regressions(name)) {
        run(name, *play, place, bytes);
    }
    let corpus: Vec<_> = corpus.into_iter().map(|(_, bytes)| bytes).collect();
    let mut numbers = Numbers(1);
    for number in 0..runs {
        let bytes = mutate(&mut numbers, &corpus);
        run(name, *play, &format!("mutation {number}"), &bytes);
    }
}

#[test]
fn datagrams() {
    target("datagram", 100_000);
}

#[test]
fn streams() {
    target("stream", 100_000);
}

#[test]
fn tags() {
    target("tags", 5_000);
}

#[test]
fn stories() {
    target("engine", 3_000);
}

#[test]
fn groups() {
    target("groups", 500);
}

#[test]
fn the_corpus_of_groups_reaches_connections_and_batches() {
    let reached: Vec<_> =
        corpus("groups").iter().map(|(_, bytes)| seafoam_fuzz::play_groups(bytes)).collect();
    assert!(reached.iter().any(|it| it.frames > 0), "{reached:?}");
    assert!(reached.iter().any(|it| it.batches > 0), "{reached:?}");
    assert!(reached.iter().any(|it| it.written > 0), "{reached:?}");
}

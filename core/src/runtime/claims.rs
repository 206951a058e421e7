//! Storage of claims in `state_dir`: a log of rows that is replaced when it has grown too long.
//!
//! Each line ends with its checksum. The first three have the version of the format, the cluster,
//! and the state of the voter's memory. Each further line is a row: claim, caller, attempt, the wall
//! clock time at which it expires, and the times of its expiry and of the write by the engine's clock,
//! all in milliseconds.
//!
//! Files of the first releases lack the last two. They limit the time that a row has left
//! if the wall clock is set back. One process writes all lines of a file, so they are comparable.
//!
//! The register of a task or lock is a line in the form of an expired row: its key, three zeros, the
//! word `register`, the wall clock time of the write, and the register in base64.

use std::fmt::Write as _;
use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use base64ct::{Base64Unpadded, Encoding};
use seafoam_proto::claims::{ClaimWrite, Memory, StoredClaims};
use seafoam_proto::hash::checksum;
use seafoam_proto::unstable::RegisterRow;
use seafoam_proto::wire::{ClaimRow, RowId};

use super::state::StateDir;
use crate::log::{LogLimiter, logged};
use crate::shared::Shared;
use crate::system::wall_millis;
use crate::{Error, LogLevel, Result};

pub(super) const NAME: &str = "claims";
const TITLE: &str = "seafoam claims 1";
/// Delay before a failed write is repeated.
const RETRY: Duration = Duration::from_millis(500);

/// What follows the key in the line of a register.
const REGISTER: &str = " 0 0 0 register ";

/// The claims and the registers of a file.
pub(super) type Content = (StoredClaims, Vec<RegisterRow>);

/// Why a file is not used.
#[derive(Debug, PartialEq, Eq)]
enum Rejection {
    LaterFormat,
    OtherCluster,
}

/// The time of a write.
#[derive(Clone, Copy)]
struct Clocks {
    wall_millis: u64,
    engine_millis: u64,
}

/// A row as it is read.
struct Line {
    row: ClaimRow,
    /// The times of its expiry and of its write by the engine's clock, in milliseconds.
    by_engine: Option<(u64, u64)>,
}

/// Reads the claims of an earlier process. Waits for the disk.
///
/// # Errors
/// `invalid_config` if the file cannot be read or is of a later version. The node would replace it.
pub(super) fn load(dir: &StateDir) -> Result<Content> {
    let (mut claims, registers) = read(&dir.path().join(NAME), dir.cluster())?;
    // The voter may have voted elsewhere since: on another host, or with another directory. No list
    // has the digest 0, so it first copies from the other voters, as after a change of the list.
    if dir.is_default && matches!(claims.memory, Memory::Complete(_)) {
        claims.memory = Memory::Complete(0);
    }
    Ok((claims, registers))
}

/// Like [`load`], for the file at this path.
pub(crate) fn read(path: &Path, cluster: &str) -> Result<Content> {
    let invalid = |why: &dyn std::fmt::Display| {
        let text = format!("{}: {why}; delete the file to forget its claims", path.display());
        Error::invalid(text)
    };
    let new = (StoredClaims { memory: Memory::New, rows: Vec::new() }, Vec::new());
    let bytes = match std::fs::read(path) {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(new),
        Err(error) => return Err(invalid(&error)),
    };
    let (text, now_millis) = (String::from_utf8_lossy(&bytes), wall_millis());
    match parse(&text, cluster, now_millis) {
        Ok(stored) => {
            if stored.memory == Memory::Lost {
                logged!(Error, "{}: the file is damaged, and may lack claims", path.display());
            }
            Ok((stored, parse_registers(&text, now_millis)))
        }
        Err(Rejection::LaterFormat) => Err(invalid(&"this version does not know its format")),
        Err(Rejection::OtherCluster) => {
            logged!(Warn, "{}: the file is of another cluster: it is ignored", path.display());
            Ok(new)
        }
    }
}

/// Writes the changes of the claims while the node runs. Changes that occur during a write share
/// the next one.
pub(super) async fn remember(shared: Arc<Shared>, dir: Arc<StateDir>) {
    let failing = LogLimiter::default();
    loop {
        shared.claims_changed.notified().await;
        let Err(error) = save(&shared, &dir).await else { continue };
        let path = dir.path().display();
        failing.log(
            LogLevel::Error,
            format_args!(
                "{path}: claims are not on disk, so this node does not vote on them: {error}"
            ),
        );
        tokio::time::sleep(RETRY).await;
    }
}

/// Writes the last changes when the node ends.
pub(super) async fn save_at_end(shared: &Shared, dir: &Arc<StateDir>) {
    // The result of a write that was in progress is lost with its task.
    shared.feed(|engine, now| engine.handle_claims_written(now, false));
    if let Err(error) = save(shared, dir).await {
        logged!(Warn, "{}: the last claims are not saved: {error}", dir.path().display());
    }
}

/// Writes the engine's pending changes, if there are any, and reports the result to the engine.
async fn save(shared: &Shared, dir: &Arc<StateDir>) -> io::Result<()> {
    let write = shared.feed(|engine, now| Some((engine.poll_claim_write(now)?, now.millis())));
    let Some((write, engine_millis)) = write.flatten() else { return Ok(()) };
    let now = Clocks { wall_millis: wall_millis(), engine_millis };
    let saved = Arc::clone(dir).write(move |dir| write_to(dir, &write, now)).await;
    shared.feed(|engine, now| engine.handle_claims_written(now, saved.is_ok()));
    saved
}

/// Replaces the file or appends to it. When this returns, the write survives a crash.
fn write_to(dir: &StateDir, write: &ClaimWrite, now: Clocks) -> io::Result<()> {
    let text =
        render(write, dir.cluster(), now) + &render_registers(&write.registers, now.wall_millis);
    if write.replaces {
        return dir.replace_durably(NAME, &text);
    }
    dir.append_durably(NAME, &text)
}

/// Returns the lines of the claims, preceded by the three header lines if the write replaces the
/// file.
fn render(write: &ClaimWrite, cluster: &str, now: Clocks) -> String {
    let mut text = String::new();
    let mut line = |body: &str| put_line(&mut text, body);
    if write.replaces {
        line(TITLE);
        line(&format!("cluster {cluster:?}"));
        line(&match write.claims.memory {
            Memory::Lost => "memory lost".to_owned(),
            Memory::New => "memory new".to_owned(),
            Memory::Complete(voters) => format!("memory {voters:016x}"),
        });
    }
    for ClaimRow { id, attempt, remaining } in &write.claims.rows {
        // The clock and the remaining time are both rounded down. Adding 2 ms keeps a restored
        // claim from expiring early.
        let millis = u64::try_from(remaining.as_millis()).unwrap_or(u64::MAX).saturating_add(2);
        let until = |clock: u64| if remaining.is_zero() { 0 } else { clock.saturating_add(millis) };
        let (key, caller, written) = (u128::from_be_bytes(id.key), id.caller, now.engine_millis);
        let (by_wall, by_engine) = (until(now.wall_millis), until(written));
        line(&format!("{key:032x} {caller:016x} {attempt} {by_wall} {by_engine} {written}"));
    }
    text
}

/// Appends a line with its checksum.
fn put_line(text: &mut String, body: &str) {
    let _infallible = writeln!(text, "{body} {:016x}", checksum(body.as_bytes()));
}

/// Returns one line for each register.
fn render_registers(rows: &[RegisterRow], wall_millis: u64) -> String {
    let mut text = String::new();
    for row in rows {
        let (key, row) =
            (u128::from_be_bytes(row.key), Base64Unpadded::encode_string(&row.encode()));
        // The clock was rounded down.
        put_line(&mut text, &format!("{key:032x}{REGISTER}{} {row}", wall_millis + 1));
    }
    text
}

/// Returns the complete lines without their checksums, or `None` for each that is damaged.
fn checked_lines(text: &str) -> impl Iterator<Item = Option<&str>> {
    let complete = text.split_inclusive('\n').filter_map(|line| line.strip_suffix('\n'));
    complete.map(|line| {
        let (body, sum) = line.rsplit_once(' ')?;
        (sum == format!("{:016x}", checksum(body.as_bytes()))).then_some(body)
    })
}

/// Returns the intact registers, each with its age by the wall clock.
fn parse_registers(text: &str, now_millis: u64) -> Vec<RegisterRow> {
    let row = |line: &str| {
        let (written, row) = line.split_once(REGISTER)?.1.split_once(' ')?;
        let age = Duration::from_millis(now_millis.saturating_sub(written.parse().ok()?));
        RegisterRow::decode(&Base64Unpadded::decode_vec(row).ok()?, age)
    };
    checked_lines(text).flatten().filter_map(row).collect()
}

/// Reads what is intact. An incomplete last line is a write that a crash has cut, and no vote
/// depends on it. Any other bad line means that the memory is lost.
fn parse(text: &str, cluster: &str, now_millis: u64) -> Result<StoredClaims, Rejection> {
    let mut lines = checked_lines(text);
    let mut memory = parse_header(&mut lines, cluster)?;
    let mut intact = Vec::new();
    for line in lines {
        match line.and_then(|line| parse_row(line, now_millis)) {
            Some(line) => intact.push(line),
            None => memory = Memory::Lost,
        }
    }
    // A row cannot have more time left than it had at the last write. This limits the effect of a
    // wall clock that was set back.
    let last_write = intact.iter().filter_map(|line| Some(line.by_engine?.1)).max().unwrap_or(0);
    let limited = |Line { row, by_engine }| {
        let most = by_engine.map_or(u64::MAX, |(until, _)| until.saturating_sub(last_write));
        ClaimRow { remaining: row.remaining.min(Duration::from_millis(most)), ..row }
    };
    Ok(StoredClaims { memory, rows: intact.into_iter().map(limited).collect() })
}

/// Reads the three header lines, and returns the state of the voter's memory.
fn parse_header<'a>(
    lines: &mut impl Iterator<Item = Option<&'a str>>,
    cluster: &str,
) -> Result<Memory, Rejection> {
    let [title, cluster_line, memory] = [(); 3].map(|()| lines.next().flatten());
    if title.is_some_and(|title| title != TITLE) {
        return Err(Rejection::LaterFormat);
    }
    let is_other_cluster =
        |line: &str| line.starts_with("cluster ") && line != format!("cluster {cluster:?}");
    if cluster_line.is_some_and(is_other_cluster) {
        return Err(Rejection::OtherCluster);
    }
    // The third line counts only if the whole header is intact.
    let memory = title.and(cluster_line).and(memory);
    Ok(match memory.and_then(|line| line.strip_prefix("memory ")) {
        Some("new") => Memory::New,
        Some(voters) => u64::from_str_radix(voters, 16).map_or(Memory::Lost, Memory::Complete),
        None => Memory::Lost,
    })
}

/// Parses a row. The times by the engine's clock are optional, because files of the first
/// releases lack them.
fn parse_row(line: &str, now_millis: u64) -> Option<Line> {
    let mut words = line.split(' ');
    let key = u128::from_str_radix(words.next()?, 16).ok()?.to_be_bytes();
    let id = RowId { key, caller: u64::from_str_radix(words.next()?, 16).ok()? };
    let attempt = words.next()?.parse().ok()?;
    let mut number = || words.next()?.parse::<u64>().ok();
    let remaining = Duration::from_millis(number()?.saturating_sub(now_millis));
    Some(Line { row: ClaimRow { id, attempt, remaining }, by_engine: number().zip(number()) })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_800_000_000_000;

    fn claims(millis: u64) -> StoredClaims {
        let row = |number: u8| ClaimRow {
            id: RowId { key: [number; 16], caller: number.into() },
            attempt: 3,
            remaining: Duration::from_millis(millis),
        };
        StoredClaims { memory: Memory::Complete(77), rows: vec![row(1), row(2)] }
    }

    fn file() -> String {
        let now = Clocks { wall_millis: NOW, engine_millis: 100 };
        render(
            &ClaimWrite { claims: claims(5000), registers: Vec::new(), replaces: true },
            "reef",
            now,
        )
    }

    #[test]
    fn a_clock_that_was_set_back_gives_a_row_no_more_time_than_it_had_at_the_last_write() {
        assert_eq!(parse(&file(), "reef", 0), Ok(claims(5002)));
        let mut later = claims(60_000);
        later.rows.truncate(1);
        let now = Clocks { wall_millis: NOW + 6000, engine_millis: 6100 };
        let write = ClaimWrite { claims: later, registers: Vec::new(), replaces: false };
        let file = file() + &render(&write, "reef", now);
        let rows = parse(&file, "reef", 0).expect("it is accepted").rows;
        let millis: Vec<_> = rows.iter().map(|row| row.remaining.as_millis()).collect();
        assert_eq!(millis, [0, 0, 60_002]);
    }

    #[test]
    fn rows_of_version_0_1_0_are_read() {
        let body = format!("{} {:016x} 3 {}", "01".repeat(16), 1, NOW + 4000);
        let head: String = file().split_inclusive('\n').take(3).collect();
        let file = format!("{head}{body} {:016x}\n", checksum(body.as_bytes()));
        assert_eq!(parse(&file, "reef", NOW).expect("it is accepted").rows, claims(4000).rows[..1]);
    }

    #[test]
    fn a_register_ages_by_the_wall_clock_and_is_an_expired_row_to_the_reader_of_claims() {
        let bytes = [&[7; 16][..], &[0; 25], &[100, 120, 1, 9]].concat();
        let row = |age| RegisterRow::decode(&bytes, Duration::from_millis(age)).expect("a row");
        let file = file() + &render_registers(&[row(0)], NOW);
        assert_eq!(parse_registers(&file, NOW + 31), [row(30)]);
        assert_eq!(parse_registers(&file, 0), [row(0)]);
        let StoredClaims { memory, rows } = parse(&file, "reef", NOW).expect("it is accepted");
        assert_eq!((memory, rows[2].remaining), (Memory::Complete(77), Duration::ZERO));
    }

    #[test]
    fn rows_expire_by_the_wall_clock() {
        assert_eq!(parse(&file(), "reef", NOW + 1002), Ok(claims(4000)));
        assert_eq!(parse(&file(), "reef", NOW + 6000), Ok(claims(0)));
    }

    #[test]
    fn a_cut_last_line_loses_only_that_row() {
        let file = file();
        let start = file.trim_end().rfind('\n').expect("several lines") + 1;
        for end in start..file.len() {
            let stored = parse(&file[..end], "reef", NOW).expect("it is accepted");
            assert_eq!((stored.memory, stored.rows.len()), (Memory::Complete(77), 1));
        }
    }

    #[test]
    fn damage_is_noticed() {
        for at in 0..file().len() - 1 {
            let mut bytes = file().into_bytes();
            bytes[at] ^= 1;
            let stored = parse(&String::from_utf8_lossy(&bytes), "reef", NOW);
            assert_eq!(stored.map(|stored| stored.memory), Ok(Memory::Lost), "byte {at}");
        }
    }

    #[test]
    fn files_of_later_versions_and_other_clusters_are_refused() {
        assert_eq!(parse(&file(), "kelp", NOW), Err(Rejection::OtherCluster));
        let later = format!("seafoam claims 2 {:016x}\n", checksum(b"seafoam claims 2"));
        assert_eq!(parse(&later, "reef", NOW), Err(Rejection::LaterFormat));
    }
}

//! The result of an exchange or a list. Each of its rows has the header, and one row of the table.

use std::io;
use std::time::Duration;

use base16ct::lower::decode_vec;
use seafoam_proto::unstable::rows::{
    Content, Header, Integrity, RowOutcome, RowResponse, StoredRow,
};

use crate::postgres::connection::Row;

/// Converts a timestamp to microseconds since the Unix epoch. Unlike `extract`, this needs no `numeric`, which is slow.
pub(super) fn micros(time: &str) -> String {
    format!("(date_part('epoch', {time}) * 1000000)::bigint")
}

/// Returns the columns that [`decode`] expects. `new_writer` is the transaction if it has written the row, or else
/// NULL. `value` is needed only if the row was found. `outcome` is one of these:
///
/// - `allowed`: the row has met the conditions of its write
/// - `found`: it has not, or was only read
/// - `not moved`: its record has no marker
/// - `last`: it ends a page, and has its record in the column `writer`
pub(super) fn result_columns(outcome: &str, new_writer: &str, value: &str) -> String {
    let [clock, recovery_end, held_until, kept_until] =
        ["clock", "recovery_end", "held_until", "kept_until"].map(micros);
    format!(
        "{clock}, server, visible_schema, integrity, header_writer, header_token, {recovery_end}, \
         {outcome}, encode(key, 'hex'), {new_writer}, writer, token, {held_until}, {kept_until}, encode({value}, 'hex')"
    )
}

/// Decodes the result of a statement. Also returns the schema in which the search path finds the
/// records.
pub(super) fn decode(rows: &[Row]) -> io::Result<(RowResponse, String)> {
    let Some(first) = rows.first() else { return Ok(Default::default()) };
    decode_rows(first, rows).ok_or_else(|| io::Error::other("a row of seafoam_names is damaged"))
}

/// Returns `None` if a row is malformed.
fn decode_rows(first: &Row, rows: &[Row]) -> Option<(RowResponse, String)> {
    let [clock, server, visible_schema, integrity, writer, token, recovery_end] =
        first.first_chunk()?;
    let clock = time(clock)?;
    let header = Header {
        version: format!("{server}{writer}"),
        integrity: match &**integrity {
            "intact" => Integrity::Intact,
            "other server" => Integrity::OtherServer,
            _ => Integrity::Lost,
        },
        token: token.parse().ok()?,
        recovery: time(recovery_end)?.saturating_sub(clock),
    };
    let mut response = RowResponse { clock, header, ..RowResponse::default() };
    for row in rows {
        decode_row(row, server, &mut response)?;
    }
    Some((response, visible_schema.clone()))
}

/// Adds the outcome of one row to `response`, which has its clock. Returns `None` if it is malformed.
fn decode_row(row: &Row, server: &str, response: &mut RowResponse) -> Option<()> {
    let [outcome, key, new_writer, writer, token, held_until, kept_until, value] =
        row.last_chunk()?;
    if key.is_empty() {
        return Some(()); // the result has only the header
    }
    let (key, clock) = (decode_vec(key).ok()?.try_into().ok()?, response.clock);
    let outcome = match &**outcome {
        "allowed" if new_writer.is_empty() => return Some(()), // another write has prevented it
        "allowed" => RowOutcome::Written(format!("{server}{new_writer}")),
        "found" if writer.is_empty() => RowOutcome::Found(None),
        "found" => {
            let held_until = time(held_until)?;
            let content = Content {
                value: decode_vec(value).ok()?.into(),
                held: held_until.saturating_sub(clock),
                kept: time(kept_until)?.saturating_sub(clock),
            };
            RowOutcome::Found(Some(StoredRow {
                version: format!("{server}{writer}"),
                token: token.parse().ok()?,
                content,
                expired_for: clock.saturating_sub(held_until),
            }))
        }
        "last" => {
            response.last = Some(((**writer).into(), key));
            return Some(());
        }
        _ => RowOutcome::NotMoved,
    };
    response.rows.insert(key, outcome);
    Some(())
}

/// Parses the result of [`micros`]. NULL and earlier times become the epoch.
fn time(micros: &str) -> Option<Duration> {
    let micros: i64 = if micros.is_empty() { 0 } else { micros.parse().ok()? };
    Some(Duration::from_micros(micros.try_into().unwrap_or(0)))
}

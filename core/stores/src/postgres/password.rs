//! Passwords in files. These functions wait for the disk.

use std::io;
use std::path::Path;

use seafoam_proto::api::text::decoded;
use zeroize::Zeroizing;

use super::url::Host;
use crate::files::read;

/// Reads `arbiter_password_file`. Its mode is not checked, because Kubernetes and Docker mount secrets
/// as readable by every user of the container.
pub(super) fn from_file(path: &Path) -> io::Result<Zeroizing<String>> {
    let failed = |why: String| io::Error::other(format!("arbiter_password_file: {why}"));
    let text = decoded(&read(path).map_err(|error| failed(error.to_string()))?);
    let password = text.trim_end_matches(['\r', '\n']);
    if password.is_empty() || password.contains(['\n', '\0']) {
        return Err(failed(format!("{} must have one line with the password", path.display())));
    }
    Ok(Zeroizing::new(password.to_owned()))
}

/// Looks a password up in a file like `.pgpass`: <https://www.postgresql.org/docs/current/libpq-pgpass.html>.
pub(super) fn from_passfile(
    path: &Path,
    host: &Host,
    database: &str,
    user: &str,
) -> io::Result<Zeroizing<String>> {
    let failed = |why: &str| io::Error::other(format!("{}: {why}", path.display()));
    let text = decoded(&read(path)?);
    if cfg!(unix) {
        seafoam_os::check_private(&seafoam_os::open_at_once(path)?).map_err(|why| failed(&why))?;
    }
    let names: &[&str] = match host {
        Host::Tcp { name, .. } => &[name],
        Host::Socket { directory, .. } if host.is_default_socket() => &[directory, "localhost"],
        Host::Socket { directory, .. } => &[directory],
    };
    let port = host.port().to_string();
    let wanted = [names, &[&port], &[database], &[user]];
    let found = text.lines().find_map(|line| password_in(line, wanted));
    found.ok_or_else(|| failed("no line has the password for this host, database and user"))
}

/// `wanted` has the accepted values of each field before the password.
fn password_in(mut line: &str, wanted: [&[&str]; 4]) -> Option<Zeroizing<String>> {
    for values in wanted {
        let (field, rest) = split_field(line);
        if !line.starts_with("*:") && !values.contains(&field.as_str()) {
            return None;
        }
        line = rest;
    }
    Some(split_field(line).0).filter(|password| !password.is_empty())
}

/// Returns the text before the first unescaped colon, without its escapes, and the rest of the
/// line.
fn split_field(line: &str) -> (Zeroizing<String>, &str) {
    let mut field = Zeroizing::new(String::with_capacity(line.len()));
    let mut characters = line.chars();
    while let Some(character) = characters.next().filter(|character| *character != ':') {
        field.push(if character == '\\' { characters.next().unwrap_or('\\') } else { character });
    }
    (field, characters.as_str())
}

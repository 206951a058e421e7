//! How version 0.2 reads a URL. This describes released nodes, so do not correct it.

use super::parameters::Parameters;
use super::syntax::{has_plus_for_space, is_socket_and_database};
use crate::net::{decoded, parameters};

/// The parameters that 0.2 knows. The last value under any name of a group counts.
const KNOWN: [&[&str]; 12] = [
    &["user"],
    &["password"],
    &["host"],
    &["port"],
    &["dbname"],
    &["options"],
    &["schema", "currentSchema", "search_path"],
    &["sslmode", "ssl"],
    &["sslrootcert"],
    &["sslcert"],
    &["sslkey"],
    &["channel_binding", "channelBinding"],
];

/// Returns `None` if the form of the URL keeps 0.2 from logging in.
pub(super) fn parse(url: &str) -> Option<Parameters> {
    let (scheme, rest) = url.split_once("://")?;
    let scheme = scheme.to_ascii_lowercase();
    let product = scheme.trim_start_matches("jdbc:").split('+').next()?;
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (credentials, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
    let (hosts, database) = rest.split_once('/').unwrap_or((rest, ""));
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let mut read = Parameters::default();
    for (name, text) in
        [("user", user), ("password", password), ("host", hosts), ("dbname", database)]
    {
        read.set(name, &decoded(text));
    }
    let query = parameters(query)?;
    for names in KNOWN {
        if let Some((_, value)) = query.iter().rfind(|(name, _)| names.contains(name)) {
            read.set(names[0], value);
        }
    }
    if let Some(path) = read.owned("schema") {
        read.set("schema", path.split(',').next()?.trim());
    }
    let fails = !matches!(product, "postgres" | "postgresql" | "postgis")
        || read.get("port").is_some_and(|port| port.parse::<u16>().is_err())
        || read.get("options").is_some_and(has_plus_for_space)
        || is_socket_and_database(&read);
    read.set_default("host", "host", "localhost");
    (!fails).then_some(read)
}

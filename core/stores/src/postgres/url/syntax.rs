//! Splits the connection strings of libpq, pgjdbc, SQLAlchemy, Django and Prisma into parameters.
//!
//! <https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-CONNSTRING>. A general URL parser
//! does not serve: these URLs have several hosts, or a user and no host.

use zeroize::Zeroizing;

use super::destination::split_port;
use super::parameters::{Dialect, MALFORMED, Parameters};
use crate::net::{decoded, is_parameter_name};

const MALFORMED_KEYWORDS: &str = "the connection string is malformed: it takes pairs such as \
    host=db password='two words', with a backslash before ' and \\ in a value";

const MISPLACED_PASSWORD: &str = "the password seems to be part of another parameter: separate pairs such \
    as host=db password=word by spaces, and those of a URL by &. In postgres://user:password@host/database, \
    characters such as / ? # @ in the password must be percent-encoded";

pub(super) fn parse(text: &str) -> Result<Parameters, String> {
    let parameters = match text.split_once(':').filter(|(scheme, _)| !scheme.contains('=')) {
        Some((scheme, rest)) => url(scheme, rest).ok_or(MALFORMED)?,
        None => keywords(text).ok_or(MALFORMED_KEYWORDS)?,
    };
    if parameters.iter().any(|(_, value)| value.contains('\0')) {
        return Err("the URL must not contain %00".to_owned());
    }
    if parameters.iter().any(|(name, value)| has_swallowed_password(name, value)) {
        return Err(MISPLACED_PASSWORD.to_owned());
    }
    Ok(parameters)
}

/// Returns whether a wrong separator has made the password a part of another parameter. Errors and the
/// server's log quote those, and a host goes to the name server.
fn has_swallowed_password(name: &str, value: &str) -> bool {
    let value = Zeroizing::new(value.to_ascii_lowercase().replace(' ', ""));
    let has_credentials = match name {
        // A socket's directory can have any name.
        "host" => value.contains('@') && !value.starts_with(['/', '@']),
        "dbname" => value.contains('@') && value.contains([':', '/']),
        _ => false,
    };
    let has_keyword = value.contains("password=") || value.contains("pwd=");
    has_credentials || (has_keyword && !name.to_ascii_lowercase().contains("password"))
}

/// Reads the form `host=db password='two words'`. Returns `None` if it is malformed.
fn keywords(text: &str) -> Option<Parameters> {
    let mut parameters = Parameters::default();
    let mut rest = text.trim_ascii_start();
    while !rest.is_empty() {
        let (name, after) = rest.split_once('=')?;
        let after = after.trim_ascii_start();
        let quoted = after.strip_prefix('\'');
        let mut characters = quoted.unwrap_or(after).chars();
        let mut value = Zeroizing::new(String::new());
        loop {
            match characters.next() {
                None if quoted.is_some() => return None,
                None => break,
                Some('\\') => value.extend(characters.next()),
                Some('\'') if quoted.is_some() => break,
                Some(space) if space.is_ascii_whitespace() && quoted.is_none() => break,
                Some(character) => value.push(character),
            }
        }
        let name = name.trim_ascii_end();
        parameters.remove(name); // an empty value restores the default
        add(&mut parameters, name, &value)?;
        rest = characters.as_str().trim_ascii_start();
    }
    Some(parameters)
}

/// Reads a URL, whose scheme selects the dialect. Returns `None` if it is malformed.
fn url(scheme: &str, rest: &str) -> Option<Parameters> {
    let (dialect, rest) = if scheme.eq_ignore_ascii_case("jdbc") {
        (Dialect::Jdbc, rest.split_once(':')?.1)
    } else if scheme.contains('+') {
        (Dialect::SqlAlchemy, rest)
    } else {
        (Dialect::Libpq, rest)
    };
    let after_slashes = rest.strip_prefix("//");
    let (credentials, rest) = after_slashes.map_or(("", rest), split_credentials);
    let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
    let (hosts, database) = match after_slashes {
        Some(_) => rest.split_once('/').unwrap_or((rest, "")),
        None => ("", rest.trim_start_matches('/')), // jdbc:postgresql:DATABASE
    };
    let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
    let mut parameters = Parameters::new(dialect);
    parameters.set("user", &decoded(user));
    parameters.set("password", &Zeroizing::new(decoded(password)));
    parameters.set("dbname", &decode(database, dialect == Dialect::Jdbc));
    let hosts = decoded(hosts);
    let (hosts, ports): (Vec<_>, Vec<_>) = hosts.split(',').map(split_port).unzip();
    parameters.set("host", &hosts.join(","));
    parameters.set("port", &ports.join(","));
    add_query(&mut parameters, query)?;
    if is_socket_and_database(&parameters) {
        let path = parameters.owned("dbname")?;
        let (directory, database) = path.rsplit_once('/')?;
        parameters.remove("dbname");
        parameters.set("dbname", database);
        parameters.set("host", directory);
    }
    Some(parameters)
}

/// Splits off `user:password@`. Without encoding, libpq accepts `?` in a password, SQLAlchemy `/`, and
/// Django `@`; pgjdbc accepts `@` in the query.
fn split_credentials(text: &str) -> (&str, &str) {
    let Some((before, after)) = text.split_once('@') else { return ("", text) };
    // The first `@` ends no credentials if it is in the path or in the query.
    let is_in_path = before.split(':').next().is_some_and(|user| user.contains(['/', '?']));
    let is_in_query = before.split_once('?').is_some_and(|(start, query)| {
        start.contains('/') || query.contains("user=") || query.contains("password=")
    });
    if is_in_path || is_in_query {
        return ("", text);
    }
    // Otherwise they end at the last `@` before the path or the query.
    let authority = &text[..=before.len() + after.find(['/', '?']).unwrap_or(after.len())];
    let end = authority.rfind('@').unwrap_or(before.len());
    (&text[..end], &text[end + 1..])
}

/// Adds the parameters of a query. Returns `None` if a name is malformed.
fn add_query(parameters: &mut Parameters, query: &str) -> Option<()> {
    let dialect = parameters.dialect;
    let (mut hosts, mut ports) = (Vec::new(), Vec::new());
    for pair in query.split('&').filter(|pair| !pair.is_empty()) {
        let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
        let name = decoded(name.trim_ascii());
        if matches!(name.as_str(), "schema" | "currentSchema" | "search_path") {
            parameters.literal_schema =
                decoded(value).split(',').next().map(|first| first.trim().to_owned());
        }
        let is_form = dialect != Dialect::Libpq || (name == "options" && has_plus_for_space(value));
        let value = decode(if is_form { value } else { value.trim_ascii() }, is_form);
        add(parameters, &name, &value)?;
        match name.as_str() {
            "host" => hosts.push(value.to_string()),
            "port" => ports.push(value.to_string()),
            _ => {}
        }
    }
    // libpq takes the last `host`, but accepts no port in it.
    let has_port = |host: &String| !split_port(host).1.is_empty();
    if hosts.len() > 1 && (dialect == Dialect::SqlAlchemy || hosts.iter().any(has_port)) {
        parameters.set("host", &hosts.join(","));
    }
    if dialect == Dialect::SqlAlchemy {
        parameters.set("port", &ports.join(","));
    }
    Some(())
}

/// Adds a parameter under libpq's name. Returns `None` if the name is malformed.
fn add(parameters: &mut Parameters, name: &str, value: &str) -> Option<()> {
    let is_jdbc = parameters.dialect == Dialect::Jdbc;
    match (name, value) {
        ("ssl", "") if is_jdbc => parameters.set_default(name, "sslmode", "true"),
        ("ssl", _) if is_jdbc => {
            parameters.set_default(name, "sslmode", &value.to_ascii_lowercase());
        }
        ("sslmode", _) if is_jdbc => parameters.set(name, &value.to_ascii_lowercase()),
        ("ssl", "true" | "1") => parameters.set_from(name, "sslmode", value),
        ("ssl", _) => parameters.set_default(name, "sslmode", value),
        ("requiressl", "1") => parameters.set_default(name, "sslmode", "require"),
        ("channelBinding", _) => parameters.set_from(name, "channel_binding", value),
        ("requireAuth", _) => parameters.set_from(name, "require_auth", value),
        ("gssEncMode", _) => parameters.set_from(name, "gssencmode", &value.to_ascii_lowercase()),
        ("database", _) if !is_jdbc => parameters.set_default(name, "dbname", value),
        ("PGHOST" | "PGPORT" | "PGDBNAME", _) if is_jdbc => {
            parameters.set_from(name, &name["PG".len()..].to_ascii_lowercase(), value);
        }
        ("currentSchema", _) => parameters.set_from(name, "search_path", value),
        ("schema", _) => {
            parameters.remove("search_path");
            parameters.set(name, value);
        }
        _ if is_parameter_name(name) => parameters.set(name, value),
        _ => return None,
    }
    Some(())
}

/// In the encoding of an HTML form, a plus sign is a space.
fn decode(text: &str, is_form: bool) -> Zeroizing<String> {
    Zeroizing::new(if is_form { decoded(&text.replace('+', " ")) } else { decoded(text) })
}

/// Returns whether `options` begins like `-c+name=`, which every server rejects if the plus sign stays.
/// An old server can accept any name that has a dot.
fn has_plus_for_space(options: &str) -> bool {
    let name = options.strip_prefix("-c+").and_then(|rest| rest.split(['=', '%']).next());
    name.is_some_and(|name| !name.contains('.'))
}

/// Returns whether the URL has the form of django-environ: `postgres://user@//DIRECTORY/DATABASE`.
fn is_socket_and_database(parameters: &Parameters) -> bool {
    let path = parameters.get("dbname").and_then(|path| path.strip_prefix('/'));
    !parameters.has("host") && path.is_some_and(|path| path.contains('/'))
}

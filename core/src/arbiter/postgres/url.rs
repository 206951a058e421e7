//! Connection URLs, as libpq, JDBC and other drivers write them.
//!
//! <https://www.postgresql.org/docs/current/libpq-connect.html#LIBPQ-CONNSTRING-URIS>. An error never
//! quotes the URL, because a part of a malformed one can be the password.

use std::fmt;

use zeroize::Zeroizing;

use crate::arbiter::net::{Server, decoded, parameters};
use crate::arbiter::tls::{TlsOptions, Verification};

const DEFAULT_PORT: u16 = 5432;
const MALFORMED: &str = "the URL is malformed: it takes postgres://user:password@host:port/database, \
    and characters such as / ? # @ in the password must be percent-encoded";

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Host {
    Tcp(Server),
    /// The path of a Unix socket.
    Socket(String),
}

impl fmt::Display for Host {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(server) => server.fmt(f),
            Self::Socket(path) => f.write_str(path),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Need {
    Disable,
    Prefer,
    Require,
}

pub(super) struct Options {
    pub(super) hosts: Vec<Host>,
    pub(super) user: String,
    pub(super) password: Option<Zeroizing<String>>,
    pub(super) database: String,
    /// The schema of the table, or `None` for the search path.
    pub(super) schema: Option<String>,
    /// Settings for the server, in the form of its command line.
    pub(super) options: Option<String>,
    pub(super) encryption: Need,
    pub(super) channel_binding: Need,
    pub(super) tls: TlsOptions,
}

impl Options {
    /// Ignores the parameters that it does not know: the URL is also that of the application's driver.
    pub(super) fn parse(url: &str) -> Result<Self, String> {
        let (_, rest) = url.split_once("://").ok_or(MALFORMED)?;
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (credentials, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
        let (hosts, database) = rest.split_once('/').unwrap_or((rest, ""));
        let (user, password) = credentials.split_once(':').unwrap_or((credentials, ""));
        let query = parameters(query).ok_or(MALFORMED)?;
        let get = |names: &[&str]| {
            let found = query.iter().rfind(|(name, _)| names.contains(name));
            found.map(|(_, value)| value.clone()).filter(|value| !value.is_empty())
        };
        let either = |name, text| get(&[name]).or(Some(decoded(text)).filter(|it| !it.is_empty()));
        let user = either("user", user).ok_or("the URL names no user")?;
        let port =
            get(&["port"]).map_or(Ok(DEFAULT_PORT), |it| it.parse().map_err(|_| MALFORMED))?;
        let hosts = either("host", hosts).unwrap_or_else(|| "localhost".to_owned());
        let hosts = hosts.split(',').map(|host| parse_host(host, port)).collect::<Option<_>>();
        let roots = get(&["sslrootcert"]);
        let (encryption, verification) =
            ssl_mode(get(&["sslmode", "ssl"]).as_deref(), roots.as_deref())?;
        let client = match (get(&["sslcert"]), get(&["sslkey"])) {
            (Some(_), None) | (None, Some(_)) => Err("sslcert and sslkey must both be set")?,
            (certificate, key) => certificate.zip(key),
        };
        let channel_binding = match get(&["channel_binding", "channelBinding"]).as_deref() {
            Some("disable") => Need::Disable,
            Some("prefer") | None => Need::Prefer,
            Some("require") => Need::Require,
            Some(_) => Err("channel_binding takes disable, prefer or require")?,
        };
        let path = get(&["schema", "currentSchema", "search_path"]);
        Ok(Self {
            hosts: hosts.ok_or(MALFORMED)?,
            password: either("password", password).map(Zeroizing::new),
            database: either("dbname", database).unwrap_or_else(|| user.clone()),
            user,
            schema: path.and_then(|path| Some(path.split(',').next()?.trim().to_owned())),
            options: get(&["options"]),
            encryption,
            channel_binding,
            tls: TlsOptions { verification, roots: roots.filter(|it| it != "system"), client },
        })
    }
}

fn parse_host(text: &str, port: u16) -> Option<Host> {
    if !text.starts_with('/') {
        return Server::parse(text, port).map(Host::Tcp);
    }
    // The directories of Cloud SQL have colons in their names.
    let with_port = text.rsplit_once(':').and_then(|(path, port)| Some((path, port.parse().ok()?)));
    let (directory, port) = with_port.unwrap_or((text, port));
    Some(Host::Socket(format!("{directory}/.s.PGSQL.{port}")))
}

fn ssl_mode(mode: Option<&str>, roots: Option<&str>) -> Result<(Need, Verification), String> {
    // As in libpq, naming the trusted certificates turns their check on.
    let implied = match roots {
        None => Verification::Nothing,
        Some("system") => Verification::IssuerAndName,
        Some(_) => Verification::Issuer,
    };
    Ok(match mode {
        Some("disable" | "false" | "0") => (Need::Disable, Verification::Nothing),
        Some("allow" | "prefer") | None if roots.is_none() => (Need::Prefer, implied),
        Some("allow" | "prefer" | "require") | None => (Need::Require, implied),
        Some("no-verify") => (Need::Require, Verification::Nothing),
        // Anybody can get a certificate from one of the system's authorities.
        Some("verify-ca") if roots.is_some() => (Need::Require, implied),
        Some("verify-ca" | "verify-full" | "true" | "1") => {
            (Need::Require, Verification::IssuerAndName)
        }
        Some(_) => Err("sslmode takes disable, prefer, require, verify-ca or verify-full")?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn summary(url: &str) -> String {
        let it = Options::parse(url).unwrap_or_else(|error| panic!("{url}: {error}"));
        let hosts = Vec::from_iter(it.hosts.iter().map(Host::to_string)).join(",");
        let (password, schema) = (it.password.unwrap_or_default(), it.schema.unwrap_or_default());
        let (encryption, verification) = (it.encryption, it.tls.verification);
        format!(
            "{} {} {hosts} {} [{schema}] {encryption:?} {verification:?}",
            it.user, *password, it.database
        )
    }

    #[test]
    fn urls_of_providers_and_drivers_are_understood() {
        for (url, expected) in [
            ("postgres://u:p@db/shop", "u p db:5432 shop [] Prefer Nothing"),
            ("postgresql://u@[::1]:6", "u  [::1]:6 u [] Prefer Nothing"),
            ("postgres://u%40x:a+b%2F@c/d@db/shop", "u@x a+b/@c/d db:5432 shop [] Prefer Nothing"),
            ("postgres://u:p@a:1,b/shop?sslmode=require", "u p a:1,b:5432 shop [] Require Nothing"),
            (
                "postgresql://u.ref:p@pool:6543/shop?pgbouncer=true&schema=app&connection_limit=1",
                "u.ref p pool:6543 shop [app] Prefer Nothing",
            ),
            (
                "jdbc:postgresql://db/shop?user=u&password=p@x&ssl=true&currentSchema=a,public",
                "u p@x db:5432 shop [a] Require IssuerAndName",
            ),
            (
                "postgresql+asyncpg://u:p@/shop?host=/cloudsql/project:region:db",
                "u p /cloudsql/project:region:db/.s.PGSQL.5432 shop [] Prefer Nothing",
            ),
            ("postgres://u@%2Frun:7/shop", "u  /run/.s.PGSQL.7 shop [] Prefer Nothing"),
            ("postgres://u@db?sslrootcert=ca.pem", "u  db:5432 u [] Require Issuer"),
            ("postgres://u@db?sslrootcert=system", "u  db:5432 u [] Require IssuerAndName"),
            ("postgres://u@db?sslmode=verify-ca", "u  db:5432 u [] Require IssuerAndName"),
            ("postgres://u@db?sslmode=disable", "u  db:5432 u [] Disable Nothing"),
        ] {
            assert_eq!(summary(url), expected);
        }
    }

    #[test]
    fn errors_never_have_a_part_of_the_password() {
        for url in [
            "postgres://u:123?hunter@db/shop",
            "postgres://u:hunter/shop",
            "postgres://u:hunter@db:port/shop",
            "postgres://db/shop?password=hunter",
            "postgres://u@db?sslmode=hunter",
            "postgres://u@db?sslkey=hunter",
        ] {
            let error = Options::parse(url).err().unwrap_or_else(|| panic!("{url} is accepted"));
            assert!(!error.contains("hunter") && !error.contains("123"), "{error}");
        }
    }
}

//! The meaning of a connection string: `docs/reference/postgres.md#urls`.
//!
//! A URL is read twice, as the application's driver and as version 0.2 read it. Nodes of both versions
//! run side by side during an upgrade, and would elect two leaders in two databases. A URL that can
//! work with 0.2 therefore keeps its destination, or is rejected.
//!
//! A message never quotes a value, because any part of a malformed URL can be the password.

mod destination;
mod environment;
mod parameters;
mod protection;
mod released;
mod syntax;
#[cfg(test)]
mod tests;

use std::path::PathBuf;

use zeroize::Zeroizing;

pub(super) use destination::{Destination, Host};
pub(super) use environment::Environment;
use parameters::{Dialect, Parameters};
pub(super) use protection::{Method, Need, Protection};

pub(super) struct Options {
    pub(super) destination: Destination,
    pub(super) protection: Protection,
    /// The spellings of the table's schema, with that of 0.2 first. Empty for the search path.
    pub(super) schemas: Vec<String>,
    /// The spellings of the password, with that of 0.2 first.
    pub(super) passwords: Vec<Zeroizing<String>>,
    /// A file in the format of `.pgpass`, which need not exist.
    pub(super) passfile: Option<PathBuf>,
    /// What the defaults of 0.3 would obey or reject.
    pub(super) warnings: Vec<String>,
}

impl Options {
    /// Reads a URL. With `follows_driver`, the driver's protections apply, and the URL is rejected
    /// if the two readings can lead to different databases. Otherwise such differences are
    /// warnings.
    pub(super) fn parse(
        url: &str,
        environment: &Environment,
        follows_driver: bool,
    ) -> Result<Self, String> {
        let driver = syntax::parse(url).map(|parameters| environment.complete(parameters));
        let released = released::parse(url);
        let working = released.as_ref().and_then(|parameters| Self::of(parameters).ok());
        let (Some(released), Some(mut options)) = (released, working) else {
            // No node of 0.2 can work with this URL, so only the driver's reading counts.
            return Self::of(&driver?);
        };
        let destination = driver.as_ref().map_err(String::clone);
        if let Err(why) = destination.and_then(|driver| options.destination.reconcile(driver)) {
            if follows_driver {
                return Err(why);
            }
            options.warn(&format!("{why}. This node connects as 0.2 does"), "rejects the URL");
        }
        let Ok(driver) = driver else { return Ok(options) };
        if follows_driver {
            options.protection = Protection::of(&driver)?;
        } else {
            options.keep_protection(&released, &driver);
        }
        if !options.schemas.is_empty() {
            options.schemas.extend(schemas_of(&driver));
            options.schemas.dedup();
        }
        options.passwords.extend(driver.owned("password").map(Zeroizing::new));
        options.passwords.dedup();
        options.passfile = driver.get("passfile").map(PathBuf::from);
        Ok(options)
    }

    fn of(parameters: &Parameters) -> Result<Self, String> {
        Ok(Self {
            destination: Destination::of(parameters)?,
            protection: Protection::of(parameters)?,
            schemas: schemas_of(parameters),
            passwords: parameters.owned("password").map(Zeroizing::new).into_iter().collect(),
            passfile: parameters.get("passfile").map(PathBuf::from),
            warnings: Vec::new(),
        })
    }

    /// Keeps connecting wherever 0.2 does, and warns of each protection that this drops.
    fn keep_protection(&mut self, released: &Parameters, driver: &Parameters) {
        match Protection::of(driver) {
            Ok(demanded) => {
                // 0.2 has read some URLs of pgjdbc as `verify-full` that only ask for encryption.
                if driver.dialect == Dialect::Jdbc && demanded.encryption == Need::Require {
                    let verification = &mut self.protection.tls.verification;
                    *verification = demanded.tls.verification.min(*verification);
                }
                if demanded != self.protection {
                    let ignored = Protection::differences(driver, released).join(", ");
                    self.warn(&format!("this node ignores {ignored}"), "obeys that");
                }
            }
            Err(why) => self.warn(&format!("{why}. This node ignores it"), "rejects the URL"),
        }
        self.protection.tls.tolerates_expired_roots = true;
    }

    fn warn(&mut self, problem: &str, consequence: &str) {
        self.warnings.push(format!("{problem}; with defaults = \"0.3\" it {consequence}"));
    }
}

/// Prisma's `schema` is a name. The other parameters are a search path, whose first entry counts. After
/// `$user`, which often does not exist, the second one counts too.
fn schemas_of(parameters: &Parameters) -> Vec<String> {
    let Some(path) = parameters.get("search_path") else {
        return parameters.owned("schema").into_iter().collect();
    };
    let first = first_entry(path);
    if first.as_deref() != Some("$user") {
        return first.into_iter().collect();
    }
    let second = path.split_once(',').and_then(|(_, rest)| first_entry(rest));
    parameters.owned("user").into_iter().chain(second).collect()
}

/// Returns the first schema of a search path. As in SQL, a name without quotes is lowercased.
fn first_entry(path: &str) -> Option<String> {
    Some(match path.trim_start().strip_prefix('"') {
        // No value has a NUL, so it can stand for a doubled quote.
        Some(quoted) => quoted.replace("\"\"", "\0").split('"').next()?.replace('\0', "\""),
        None => path.split(',').next()?.trim().to_ascii_lowercase(),
    })
}

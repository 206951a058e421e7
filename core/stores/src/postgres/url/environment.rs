//! The values that drivers use for what a URL leaves out.
//!
//! <https://www.postgresql.org/docs/current/libpq-envars.html>

use std::path::{Path, PathBuf};

use seafoam_proto::api::config::Settings;

use super::destination::{PACKAGED_SOCKETS, UPSTREAM_SOCKETS};
use super::parameters::{Dialect, Parameters};

const VARIABLES: [(&str, &str); 21] = [
    ("PGHOST", "host"),
    ("PGHOSTADDR", "hostaddr"),
    ("PGPORT", "port"),
    ("PGDATABASE", "dbname"),
    ("PGUSER", "user"),
    ("PGPASSWORD", "password"),
    ("PGPASSFILE", "passfile"),
    ("PGSERVICE", "service"),
    ("PGREQUIREAUTH", "require_auth"),
    ("PGCHANNELBINDING", "channel_binding"),
    ("PGSSLMODE", "sslmode"),
    ("PGSSLCERT", "sslcert"),
    ("PGSSLKEY", "sslkey"),
    ("PGSSLCERTMODE", "sslcertmode"),
    ("PGSSLROOTCERT", "sslrootcert"),
    ("PGSSLCRL", "sslcrl"),
    ("PGSSLCRLDIR", "sslcrldir"),
    ("PGSSLSNI", "sslsni"),
    ("PGSSLMINPROTOCOLVERSION", "ssl_min_protocol_version"),
    ("PGREQUIREPEER", "requirepeer"),
    ("PGGSSENCMODE", "gssencmode"),
];

/// Paths below the home directory.
const CERTIFICATES: &str = if cfg!(windows) { "postgresql" } else { ".postgresql" };
const PASSFILE: &str = if cfg!(windows) { "postgresql/pgpass.conf" } else { ".pgpass" };

type Variables = dyn Fn(&str) -> Option<String>;

/// The inputs besides the URL, which tests replace.
pub(crate) struct Environment {
    pub(super) variable: Box<Variables>,
    pub(super) user: fn() -> Option<String>,
    pub(super) exists: fn(&Path) -> bool,
}

impl Environment {
    pub(crate) fn of_node(settings: &Settings) -> Self {
        let variables = settings.environment().clone();
        Self {
            variable: Box::new(move |name| variables.get(name)?.into_string().ok()),
            user: seafoam_os::user_name,
            exists: Path::exists,
        }
    }

    /// Fills in what the driver would take from variables, the user's name and default files.
    pub(super) fn complete(&self, mut parameters: Parameters) -> Parameters {
        let names_certificate = parameters.has("sslcert");
        self.add_variables(&mut parameters);
        if !parameters.has("user") {
            parameters.set("user", &(self.user)().unwrap_or_default());
        }
        self.add_hosts(&mut parameters);
        self.add_file(&mut parameters, "passfile", PASSFILE);
        self.add_certificates(&mut parameters, names_certificate);
        parameters
    }

    fn add_variables(&self, parameters: &mut Parameters) {
        let value_of = |variable| (self.variable)(variable).unwrap_or_default();
        if parameters.dialect == Dialect::Jdbc {
            return parameters.set_default("PGPASSFILE", "passfile", &value_of("PGPASSFILE"));
        }
        for (variable, name) in VARIABLES {
            parameters.set_default(variable, name, &value_of(variable));
        }
        if value_of("PGREQUIRESSL") == "1" {
            parameters.set_default("PGREQUIRESSL", "sslmode", "require");
        }
        // Other settings do not affect which table a node uses.
        let options = value_of("PGOPTIONS");
        if ["search_path", "search-path", "role="].iter().any(|name| options.contains(name)) {
            parameters.set_default("PGOPTIONS", "options", &options);
        }
    }

    /// Fills the empty entries of the host list.
    fn add_hosts(&self, parameters: &mut Parameters) {
        let addresses = parameters.owned("hostaddr").unwrap_or_default();
        parameters.set_default("hostaddr", "host", &addresses);
        let local = if cfg!(windows) || parameters.dialect == Dialect::Jdbc {
            "localhost"
        } else if (self.exists)(Path::new(PACKAGED_SOCKETS)) {
            PACKAGED_SOCKETS
        } else {
            UPSTREAM_SOCKETS
        };
        let hosts = parameters.get("host").unwrap_or_default().split(',');
        if hosts.clone().any(str::is_empty) {
            let hosts: Vec<_> =
                hosts.map(|host| if host.is_empty() { local } else { host }).collect();
            parameters.set_from("the empty host", "host", &hosts.join(","));
        }
    }

    /// Adds the default files for TLS that the driver would use. `names_certificate` is whether the
    /// URL itself has `sslcert`, which is the only source that Prisma reads.
    fn add_certificates(&self, parameters: &mut Parameters, names_certificate: bool) {
        let is_jdbc = parameters.dialect == Dialect::Jdbc;
        let add = |parameters: &mut Parameters, name, file| {
            self.add_file(parameters, name, &format!("{CERTIFICATES}/{file}"));
        };
        add(parameters, "sslcert", "postgresql.crt");
        if parameters.has("sslcert") {
            add(parameters, "sslkey", if is_jdbc { "postgresql.pk8" } else { "postgresql.key" });
        }
        // A certificate without a key is no client certificate.
        if !parameters.has("sslkey") {
            if !names_certificate {
                parameters.remove("sslcert");
            } else if parameters.dialect == Dialect::Libpq && !parameters.has("sslrootcert") {
                self.move_authority_of_prisma(parameters);
            }
        }
        let mode = parameters.get("sslmode").unwrap_or_default();
        if matches!(mode, "verify-ca" | "verify-full" | "true") || (mode == "require" && !is_jdbc) {
            add(parameters, "sslrootcert", "root.crt");
        }
        if parameters.get("sslrootcert").is_some_and(|roots| roots != "system") && !is_jdbc {
            add(parameters, "sslcrl", "root.crl");
        }
    }

    /// Turns `sslcert` into `sslrootcert`. For Prisma it is the server's authority, relative to the
    /// directory of `schema.prisma`.
    fn move_authority_of_prisma(&self, parameters: &mut Parameters) {
        let named = PathBuf::from(parameters.get("sslcert").unwrap_or_default());
        let beside_schema = Path::new("prisma").join(&named);
        let path = if (self.exists)(&beside_schema) { beside_schema } else { named };
        parameters.remove("sslcert");
        if parameters.get("sslaccept") != Some("accept_invalid_certs") {
            parameters.set_from("sslcert", "sslrootcert", &path.to_string_lossy());
        }
    }

    /// Makes a file below the home directory the default of a parameter, if it exists.
    fn add_file(&self, parameters: &mut Parameters, name: &str, file: &str) {
        let home = (self.variable)(if cfg!(windows) { "APPDATA" } else { "HOME" });
        let path = home.map(|home| format!("{home}/{file}"));
        if let Some(path) = path.filter(|path| (self.exists)(Path::new(path))) {
            parameters.set_default(&path, name, &path);
        }
    }
}

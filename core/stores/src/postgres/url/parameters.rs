//! The parameters of a connection, under the names that libpq has for them.

use zeroize::Zeroizing;

pub(super) const MALFORMED: &str = "the URL is malformed: it takes postgres://user:password@host:port/database, \
    and characters such as / ? # @ in the password must be percent-encoded";

/// The driver for which a connection string is written, as far as its form shows that.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(super) enum Dialect {
    /// Also that of Django and Prisma.
    #[default]
    Libpq,
    Jdbc,
    SqlAlchemy,
}

#[derive(Default)]
pub(super) struct Parameters {
    pub(super) dialect: Dialect,
    /// The first schema in the last parameter of a URL that names schemas, with its quotes, capital
    /// letters and plus signs.
    pub(super) literal_schema: Option<String>,
    entries: Vec<Parameter>,
}

struct Parameter {
    name: String,
    value: Zeroizing<String>,
    /// The parameter, environment variable or file that the value is from, for messages.
    origin: String,
}

impl Parameters {
    pub(super) fn new(dialect: Dialect) -> Self {
        Self { dialect, ..Self::default() }
    }

    /// Replaces a value, unless the new one is empty.
    pub(super) fn set(&mut self, name: &str, value: &str) {
        self.set_from(name, name, value);
    }

    pub(super) fn set_from(&mut self, origin: &str, name: &str, value: &str) {
        if !value.is_empty() {
            self.remove(name);
            let value = Zeroizing::new(value.to_owned());
            self.entries.push(Parameter {
                name: name.to_owned(),
                value,
                origin: origin.to_owned(),
            });
        }
    }

    pub(super) fn set_default(&mut self, origin: &str, name: &str, value: &str) {
        if !self.has(name) {
            self.set_from(origin, name, value);
        }
    }

    pub(super) fn remove(&mut self, name: &str) {
        self.entries.retain(|entry| entry.name != name);
    }

    pub(super) fn has(&self, name: &str) -> bool {
        self.find(name).is_some()
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.find(name).map(|entry| entry.value.as_str())
    }

    pub(super) fn owned(&self, name: &str) -> Option<String> {
        self.get(name).map(str::to_owned)
    }

    pub(super) fn origin<'a>(&'a self, name: &'a str) -> &'a str {
        self.find(name).map_or(name, |entry| &entry.origin)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.entries.iter().map(|entry| (entry.name.as_str(), entry.value.as_str()))
    }

    fn find(&self, name: &str) -> Option<&Parameter> {
        self.entries.iter().find(|entry| entry.name == name)
    }
}

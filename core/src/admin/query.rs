//! The parameters of a request, behind the `?`.

use std::time::Duration;

use super::answer::Failure;

/// A parameter that a route accepts: its name, and what it does.
pub(super) type Parameter = (&'static str, &'static str);

/// Decoded parameters, in their order.
pub(super) struct Query(Vec<(String, String)>);

impl Query {
    /// # Errors
    /// Names a parameter that is not among the accepted ones.
    pub(super) fn parse(text: &str, accepted: &[Parameter]) -> Result<Self, Failure> {
        let pairs: Vec<_> = form_urlencoded::parse(text.as_bytes()).into_owned().collect();
        for (name, _) in &pairs {
            if !accepted.iter().any(|(known, _)| known == name) {
                let known: Vec<_> = accepted.iter().map(|(known, _)| *known).collect();
                let known = if known.is_empty() { "none".to_owned() } else { known.join(", ") };
                let text = format!("unknown parameter {name:?}; accepted here: {known}");
                return Err(Failure::bad_request(text));
            }
        }
        Ok(Self(pairs))
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.all(name).next()
    }

    /// Returns a parameter that the request must have.
    pub(super) fn required(&self, name: &str, meaning: &str) -> Result<&str, Failure> {
        let missing = || format!("the parameter `{name}` is missing: {meaning}");
        self.get(name).ok_or_else(|| Failure::bad_request(missing()))
    }

    /// Returns the parameter `limit`, which can be 0 to `most`.
    pub(super) fn limit(&self, most: usize) -> Result<Option<usize>, Failure> {
        let parse = |text: &str| text.parse().ok().filter(|limit| *limit <= most);
        self.value("limit", &format!("a number from 0 to {most}"), parse)
    }

    /// Returns every value of a parameter that may be repeated.
    pub(super) fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Returns a value, or `None` if the parameter is missing.
    ///
    /// # Errors
    /// Names the parameter, its value and what is accepted.
    pub(super) fn value<T>(
        &self,
        name: &str,
        accepts: &str,
        parse: impl Fn(&str) -> Option<T>,
    ) -> Result<Option<T>, Failure> {
        let Some(text) = self.get(name) else { return Ok(None) };
        let refused = || Failure::bad_request(format!("{name} = {text:?}: accepted is {accepts}"));
        parse(text).map(Some).ok_or_else(refused)
    }

    /// Reads a parameter with words of a table, separated by commas.
    pub(super) fn words<T: Copy + std::fmt::Display>(
        &self,
        name: &str,
        all: &[T],
    ) -> Result<Vec<T>, Failure> {
        let known = || all.iter().map(T::to_string).collect::<Vec<_>>().join(", ");
        let given = self
            .all(name)
            .flat_map(|text| text.split(','))
            .map(str::trim)
            .filter(|text| !text.is_empty());
        let word = |text: &str| {
            let found =
                all.iter().copied().find(|word| word.to_string().eq_ignore_ascii_case(text));
            found.ok_or_else(|| {
                Failure::bad_request(format!("{name} = {text:?}: accepted are {}", known()))
            })
        };
        given.map(word).collect()
    }

    /// Returns a duration in seconds, at most a minute.
    pub(super) fn seconds(&self, name: &str) -> Result<Option<Duration>, Failure> {
        self.value(name, "a number of seconds from 0 to 60", |text| {
            let seconds: f64 = text.parse().ok()?;
            (0.0..=60.0).contains(&seconds).then(|| Duration::from_secs_f64(seconds))
        })
    }

    /// Returns whether a flag is set: `true`, `1`, or the name alone.
    pub(super) fn flag(&self, name: &str) -> Result<bool, Failure> {
        let value = self.value(name, "true or false", |text| match text {
            "" | "1" | "true" => Some(true),
            "0" | "false" => Some(false),
            _ => None,
        })?;
        Ok(value.unwrap_or(false))
    }
}

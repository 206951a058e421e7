//! The log lines about requests that change something, and about rejected ones.

use std::fmt::{Display, Write};

use hyper::{Method, StatusCode};
use seafoam_proto::secure::{Key, KeyId};

use super::answer::{Failure, Outcome};
use super::asked::Asked;
use super::routes::{self, Route};
use crate::api::text::shown_path;
use crate::log::{LogLimiter, logged};

/// An action that has begun. It writes its line when it is dropped, because a client that disconnects cancels the
/// handler, but not what the handler has started.
pub(super) struct Action {
    text: String,
    result: String,
}

impl Action {
    /// Returns `None` for a request that only reads.
    pub(super) fn begin(
        route: &Route,
        asked: &Asked,
        who: impl FnOnce() -> String,
    ) -> Option<Self> {
        (route.method != Method::GET).then(|| Self {
            text: format!("{} {}{} by {}", route.method, route.path, details(route, asked), who()),
            result: "the connection has ended before the result".to_owned(),
        })
    }

    pub(super) fn end(mut self, outcome: &Outcome) {
        self.result = match outcome {
            Ok(response) => response.status().to_string(),
            // The message of an error can quote the body.
            Err(failure) => format!("{} {}", failure.status.as_u16(), failure.code),
        };
    }
}

impl Drop for Action {
    fn drop(&mut self) {
        logged!(Info, "admin: {}: {}", self.text, self.result);
    }
}

/// Describes the object of an action. A body appears only if it is a name.
fn details(route: &Route, asked: &Asked) -> String {
    let mut text = String::new();
    let mut add = |name: &str, value: &str| {
        let _ = write!(text, " {name}={}", shown_path(value)); // writing to a string cannot fail
    };
    let body = asked.text().unwrap_or_default().trim();
    match route.path {
        "/keys" => Key::parse(body).iter().for_each(|key| add("id", &key.id().to_string())),
        // A client can send the key in place of its id.
        path if path.starts_with("/keys/") => {
            KeyId::parse(&asked.segment).iter().for_each(|id| add("id", &id.to_string()));
        }
        "/claims" | "/voters" if route.body.is_some() => add("name", body),
        _ if !asked.segment.is_empty() => add("name", &asked.segment),
        _ => {}
    }
    // A header belongs to the payload, and can have a credential.
    for (name, _) in route.parameters.iter().filter(|(name, _)| *name != "header") {
        asked.query.get(name).into_iter().for_each(|value| add(name, value));
    }
    text
}

/// Logs the requests that lack a permission, at a limited rate.
#[derive(Default)]
pub(super) struct Refusals(LogLimiter);

impl Refusals {
    pub(super) fn note(&self, method: &Method, path: &str, from: &str, failure: &Failure) {
        if ![StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&failure.status) {
            return;
        }
        // Only the route's own text, so that a stranger cannot write to the log.
        let route = routes::find(method, path).ok();
        let what = route.map(|(route, _)| format!("{} {}", route.method, route.path));
        let what = what.as_deref().unwrap_or("a request");
        let status = failure.status;
        self.log(what, from, &status);
    }

    pub(super) fn log(&self, what: &str, from: &str, cause: &dyn Display) {
        self.0.warn(format_args!("admin: rejected {what} from {from}: {cause}"));
    }
}

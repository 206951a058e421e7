//! Answers to requests, and failures.

use std::convert::Infallible;

use http_body_util::{BodyExt, Full, combinators::UnsyncBoxBody};
use hyper::body::Bytes;
use hyper::header::{self, HeaderName, HeaderValue};
use hyper::{Response, StatusCode};
use serde::Serialize;
use serde_json::json;

use super::model::{Refusal, RefusalText};
use crate::api::error::{Error, ErrorCode};

pub(super) type Body = UnsyncBoxBody<Bytes, Infallible>;

/// The response to a request, or why it failed.
pub(super) type Outcome = Result<Response<Body>, Failure>;

/// Why a request failed. The client receives it as JSON.
#[derive(Debug)]
pub(super) struct Failure {
    pub(super) status: StatusCode,
    pub(super) code: &'static str,
    message: String,
    /// `Allow` for status 405, `WWW-Authenticate` for 401.
    headers: Vec<(HeaderName, HeaderValue)>,
}

impl Failure {
    pub(super) fn new(status: StatusCode, code: &'static str, message: impl Into<String>) -> Self {
        Self { status, code, message: message.into(), headers: Vec::new() }
    }

    /// Adds a header, or replaces an earlier one with this name.
    pub(super) fn with_header(mut self, name: HeaderName, value: &str) -> Self {
        self.headers.retain(|(earlier, _)| *earlier != name);
        self.headers.extend(HeaderValue::from_str(value).ok().map(|value| (name, value)));
        self
    }

    /// Returns the failure for a path that accepts only these `methods`.
    pub(super) fn wrong_method(methods: &[&str], message: impl Into<String>) -> Self {
        Self::new(StatusCode::METHOD_NOT_ALLOWED, "bad_request", message)
            .with_header(header::ALLOW, &methods.join(", "))
    }

    pub(super) fn busy(message: &str) -> Self {
        Self::new(StatusCode::SERVICE_UNAVAILABLE, "busy", message)
    }

    pub(super) fn bad_request(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, "bad_request", message)
    }

    pub(super) fn into_response(self) -> Response<Body> {
        let error = RefusalText { code: self.code.to_owned(), message: self.message };
        let mut response = json_response(Refusal { error });
        *response.status_mut() = self.status;
        response.headers_mut().extend(self.headers);
        response
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        let status = match error.code() {
            ErrorCode::UnknownNode => StatusCode::NOT_FOUND,
            ErrorCode::InvalidConfig
            | ErrorCode::InvalidAddress
            | ErrorCode::BadKey
            | ErrorCode::KeyRequired => StatusCode::BAD_REQUEST,
            ErrorCode::PayloadTooLarge => StatusCode::PAYLOAD_TOO_LARGE,
            ErrorCode::NotLeader
            | ErrorCode::NotValid
            | ErrorCode::AddressInUse
            | ErrorCode::Conflict => StatusCode::CONFLICT,
            ErrorCode::Timeout => StatusCode::GATEWAY_TIMEOUT,
            ErrorCode::Busy
            | ErrorCode::Closed
            | ErrorCode::ResolveFailed
            | ErrorCode::NotAvailable => StatusCode::SERVICE_UNAVAILABLE,
            ErrorCode::Forked | ErrorCode::Internal => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self::new(status, error.code().word(), error.message())
    }
}

/// Media type of most responses.
pub(super) const JSON: &str = "application/json";

/// Everything that the page may load comes from this endpoint, and no other page may embed it.
const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; \
                      connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

/// Responds with JSON.
pub(super) fn respond(value: impl Serialize) -> Outcome {
    Ok(json_response(value))
}

fn json_response(value: impl Serialize) -> Response<Body> {
    whole(JSON, json!(value).to_string() + "\n")
}

/// Returns a response with a text of the media type `kind`.
pub(super) fn whole(kind: &'static str, text: impl Into<Bytes>) -> Response<Body> {
    response(kind, Full::new(text.into()).boxed_unsync())
}

/// Returns a response whose body has an unknown length.
pub(super) fn stream(kind: &'static str, body: Body) -> Response<Body> {
    let mut response = response(kind, body);
    // Without this header, nginx holds events back until its buffer is full.
    response.headers_mut().insert("x-accel-buffering", HeaderValue::from_static("no"));
    response
}

fn response(kind: &'static str, body: Body) -> Response<Body> {
    let mut response = Response::new(body);
    let headers = response.headers_mut();
    let fixed = [
        (header::CONTENT_TYPE, kind),
        (header::CACHE_CONTROL, "no-store"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        (header::CONTENT_SECURITY_POLICY, POLICY),
    ];
    for (name, value) in fixed {
        headers.insert(name, HeaderValue::from_static(value));
    }
    response
}

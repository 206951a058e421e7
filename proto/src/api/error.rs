//! The error type of all calls.

use std::fmt;

use super::words::words;

words! {
    /// Kind of an [`Error`]. The codes are the same in every language.
    ErrorCode {
        InvalidConfig = 1, "invalid_config", "A configuration key is unknown, or a value or argument is not accepted.";
        AddressInUse = 2, "address_in_use", "Another socket uses the address and port to listen on.";
        InvalidAddress = 3, "invalid_address", "The text is not an address, or the address cannot be used here.";
        ResolveFailed = 4, "resolve_failed", "A host name could not be resolved.";
        UnknownNode = 5, "unknown_node", "No node in the table has this name or address.";
        PayloadTooLarge = 6, "payload_too_large", "The payload exceeds the limit. Nothing was sent.";
        NotLeader = 7, "not_leader", "The call requires this node to be the leader, or a lock or run was lost.";
        NotValid = 8, "not_valid", "The call requires a quorum, an arbiter or voters.";
        NotAvailable = 9, "not_available", "A request was rejected, or there is no subscriber, map or leader for it.";
        Timeout = 10, "timeout", "The timeout passed before the condition was met.";
        Busy = 11, "busy", "A bounded queue is full. Try again later.";
        Conflict = 12, "conflict", "The name belongs to another node or user, or the call contradicts an earlier one.";
        Closed = 13, "closed", "The cluster was closed before the call.";
        Forked = 14, "forked", "The cluster belongs to the parent process. Start a new one in the child.";
        KeyRequired = 15, "key_required", "Listening beyond loopback requires a key, or `insecure`.";
        BadKey = 16, "bad_key", "A key has the wrong length or encoding, or another key has its id.";
        Internal = 17, "internal", "A defect in seafoam. The cluster was closed; the application keeps running.";
    }
}

/// Error of a failed call: a code for applications and a message for people.
///
/// The message says what failed and what would have been accepted. Unless the documentation of a
/// call says otherwise, a call that fails has changed nothing.
#[derive(Clone, Eq)]
pub struct Error {
    code: ErrorCode,
    message: String,
    cause: Option<Cause>,
}

/// A distinction between errors with the same code.
#[doc(hidden)]
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Cause {
    /// The value of this configuration key is not accepted, or names a resource that is not
    /// available.
    Key(&'static str),
    /// Another node uses `state_dir`.
    StateDirInUse,
    /// Another node refuses this one, because its member table is full.
    TableFull,
    /// See [`Error::is_member_gone`].
    MemberGone,
    /// See [`Error::application_code`].
    Application(i32),
}

/// Result of a call that can fail.
pub type Result<T, E = Error> = std::result::Result<T, E>;

/// Defines a constructor for each of these frequent codes.
macro_rules! constructors {
    ($($name:ident: $code:ident,)+) => {$(
        #[doc(hidden)]
        pub fn $name(message: impl Into<String>) -> Self {
            Self::new(ErrorCode::$code, message)
        }
    )+};
}

impl Error {
    constructors! {
        busy: Busy,
        timeout: Timeout,
        invalid: InvalidConfig,
        internal: Internal,
        not_available: NotAvailable,
        closed_because: Closed,
        conflict: Conflict,
        not_valid: NotValid,
        not_leader: NotLeader,
        too_large: PayloadTooLarge,
        invalid_address: InvalidAddress,
    }

    /// Creates an error.
    #[must_use]
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), cause: None }
    }

    /// Creates the error with which the handler of a request passes a code to its caller, who gets `not_available`
    /// with that [`application_code`](Self::application_code). The code 0 stands for none.
    #[must_use]
    pub fn application(code: i32, message: impl Into<String>) -> Self {
        Self {
            cause: (code != 0).then_some(Cause::Application(code)),
            ..Self::not_available(message)
        }
    }

    #[doc(hidden)]
    pub fn member_gone(message: impl Into<String>) -> Self {
        Self::timeout(message).with_cause(Cause::MemberGone)
    }

    /// Returns the kind of the error.
    #[must_use]
    pub const fn code(&self) -> ErrorCode {
        self.code
    }

    /// Returns the message, without the code.
    #[must_use]
    pub fn message(&self) -> &str {
        &self.message
    }

    /// Returns whether a `timeout` came early, because the member has died, has left, is unreachable or has lost
    /// the request. It may have handled the message nevertheless.
    #[must_use]
    pub fn is_member_gone(&self) -> bool {
        self.is_caused_by(Cause::MemberGone)
    }

    /// Returns the code with which the handler of a request has rejected it, if it gave one.
    #[must_use]
    pub const fn application_code(&self) -> Option<i32> {
        if let Some(Cause::Application(code)) = self.cause { Some(code) } else { None }
    }

    #[doc(hidden)]
    #[must_use]
    pub fn with_cause(self, cause: Cause) -> Self {
        Self { cause: Some(cause), ..self }
    }

    #[doc(hidden)]
    #[must_use]
    pub fn is_caused_by(&self, cause: Cause) -> bool {
        self.cause == Some(cause)
    }

    #[doc(hidden)]
    pub fn closed() -> Self {
        Self::new(ErrorCode::Closed, "the cluster is closed: start a new one to continue")
    }

    #[doc(hidden)]
    pub fn forked() -> Self {
        Self::new(
            ErrorCode::Forked,
            "this cluster belongs to the parent process: start a new one in the forked child",
        )
    }
}

/// Returns the error for a configuration value or an argument that is not accepted.
pub(crate) fn invalid(message: impl Into<String>) -> Error {
    Error::new(ErrorCode::InvalidConfig, message)
}

/// Compares the code and the message.
impl PartialEq for Error {
    fn eq(&self, other: &Self) -> bool {
        (self.code, &self.message) == (other.code, &other.message)
    }
}

impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { code, message, cause: _ } = self;
        f.debug_struct("Error").field("code", code).field("message", message).finish()
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.message)
    }
}

impl std::error::Error for Error {}

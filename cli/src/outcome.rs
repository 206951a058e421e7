//! How a command ends: the exit codes, and errors that carry one.

use std::ffi::OsStr;
use std::{fmt, io};

use seafoam::ErrorCode;

/// The answer is no: no such member, no leader, no confirmation.
pub const NO: u8 = 1;
/// Wrong usage or configuration. clap uses the same number.
pub const USAGE: u8 = 2;
/// The node's endpoint cannot be reached, or does not answer.
pub const UNREACHABLE: u8 = 3;
/// The node refuses or fails to do it.
pub const REFUSED: u8 = 4;

/// Exit code of `lead` and `once` if they time out, and of `lead --once` if it loses the lead. Both
/// pass on the exit code of their command, so their own codes are those of `timeout` and of shells.
pub const TIMED_OUT: u8 = 124;
pub const FAILED: u8 = 125;
const NOT_RUNNABLE: u8 = 126;
const NOT_FOUND: u8 = 127;

/// Result of a command: its exit code, unless it fails.
pub type Outcome<T = u8> = Result<T, Failure>;

/// Reason why a command ends early.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// Exit code of the process.
    pub exit: u8,
    /// Text for standard error. Empty if nothing is to be said.
    pub message: String,
}

impl Failure {
    pub fn new(exit: u8, message: impl Into<String>) -> Self {
        Self { exit, message: message.into() }
    }

    pub fn usage(message: impl Into<String>) -> Self {
        Self::new(USAGE, message)
    }

    pub fn cannot_run(program: &OsStr, error: &io::Error) -> Self {
        let exit = if error.kind() == io::ErrorKind::NotFound { NOT_FOUND } else { NOT_RUNNABLE };
        // The kernel gives the same error for a missing interpreter, as after a first line that ends in CRLF.
        let hint = if exit == NOT_FOUND && std::path::Path::new(program).is_file() {
            ". The file exists, so check the interpreter in its first line, and that its lines end in LF"
        } else {
            ""
        };
        Self::new(exit, format!("cannot run {}: {error}{hint}", program.display()))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

/// An error of standard output. If its reader has gone, as `head` does, the command ends in silence.
impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        if error.kind() == io::ErrorKind::BrokenPipe {
            return Self::new(0, "");
        }
        Self::new(REFUSED, format!("cannot write the output: {error}"))
    }
}

/// An error of a node that this command runs itself.
impl From<seafoam::Error> for Failure {
    fn from(error: seafoam::Error) -> Self {
        Self::new(exit_of(error.code().word()), error.message())
    }
}

/// Returns the exit code for an error code of the library or of the endpoint.
pub fn exit_of(code: &str) -> u8 {
    match ErrorCode::from_word(code) {
        Some(
            ErrorCode::UnknownNode
            | ErrorCode::NotLeader
            | ErrorCode::NotValid
            | ErrorCode::Timeout
            | ErrorCode::Conflict,
        ) => NO,
        Some(
            ErrorCode::InvalidConfig
            | ErrorCode::InvalidAddress
            | ErrorCode::PayloadTooLarge
            | ErrorCode::KeyRequired
            | ErrorCode::BadKey,
        ) => USAGE,
        Some(
            ErrorCode::AddressInUse
            | ErrorCode::ResolveFailed
            | ErrorCode::NotAvailable
            | ErrorCode::Busy
            | ErrorCode::Closed
            | ErrorCode::Forked
            | ErrorCode::Internal,
        ) => REFUSED,
        None if code == "bad_request" => USAGE,
        None => REFUSED,
    }
}

/// Returns the exit code of a command that responds to a question.
pub const fn yes_or_no(is_yes: bool) -> Outcome {
    Ok(if is_yes { 0 } else { NO })
}

/// Returns the exit code that shells report for a program that this signal has ended.
pub fn by_signal(number: i32) -> u8 {
    u8::try_from(128 + number).unwrap_or(FAILED)
}

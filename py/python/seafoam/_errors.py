"""Exceptions: a class for all errors, and subclasses that are also built-in exceptions."""

from seafoam._words import ErrorCode


class SeafoamError(Exception):
    """The error of a failed call: `code` is for programs, `message` for people.

    The message describes the failure and, for a rejected value, what is accepted. Unless the
    documentation of a call says otherwise, a call that raises has changed nothing.
    """

    # The native module creates exceptions and sets these attributes. It must not run Python code,
    # so this class has no __init__.
    code: ErrorCode = ErrorCode.INTERNAL
    is_member_gone: bool = False
    """Whether a `timeout` came early, because the member has died, has left, is unreachable or has
    lost the request. It may have handled the message nevertheless."""
    application_code: int | None = None
    """The code with which the handler of a request has rejected it, if it gave one."""

    @staticmethod
    def application(code: int, message: str) -> SeafoamError:
        """Return the exception that the handler of a request raises to give its caller a code.

        The caller gets `not_available` with that `application_code`. Nothing is logged or counted.
        """
        if not hasattr(code, "__index__") or code == 0 or not -(2**31) <= code < 2**31:
            text = f"code = {code!r} is refused: it takes a signed number of 32 bits other than 0"
            raise failure(ErrorCode.INVALID_CONFIG, text)
        error = failure(ErrorCode.NOT_AVAILABLE, message)
        error.application_code = code
        return error

    @property
    def message(self) -> str:
        """The message without the error code."""
        return str(self.args[0]) if self.args else ""

    def __str__(self) -> str:
        """Return the error code and the message."""
        return f"{self.code}: {self.message}"


class SeafoamTimeoutError(SeafoamError, TimeoutError):
    """The condition was not met in time (`timeout`)."""

    code = ErrorCode.TIMEOUT


class SeafoamValueError(SeafoamError, ValueError):
    """A value is invalid (`invalid_config`, `invalid_address`, `payload_too_large`, `bad_key`)."""


class SeafoamLookupError(SeafoamError, LookupError):
    """The table contains no such node (`unknown_node`)."""


class LeadershipLost(SeafoamError):  # noqa: N818 - it reports an event, not a mistake
    """This node lost the lead inside `async with cluster.leadership():` (`not_leader`).

    `term` is the term of the lost tenure.
    """

    code = ErrorCode.NOT_LEADER

    def __init__(self, term: int) -> None:
        """Create the error for the tenure with this term."""
        super().__init__(f"the lead of term {term} was lost")
        self.term = term

    def __reduce__(self) -> tuple[type[LeadershipLost], tuple[int]]:
        """Support pickling."""
        return (LeadershipLost, (self.term,))


class LockLost(SeafoamError):  # noqa: N818 - it reports an event, not a mistake
    """The lock of a `cluster.lock()` block was lost before the block ended (`not_leader`)."""

    code = ErrorCode.NOT_LEADER


_CLASSES: dict[ErrorCode, type[SeafoamError]] = {
    ErrorCode.TIMEOUT: SeafoamTimeoutError,
    ErrorCode.INVALID_CONFIG: SeafoamValueError,
    ErrorCode.INVALID_ADDRESS: SeafoamValueError,
    ErrorCode.PAYLOAD_TOO_LARGE: SeafoamValueError,
    ErrorCode.BAD_KEY: SeafoamValueError,
    ErrorCode.UNKNOWN_NODE: SeafoamLookupError,
}

EXCEPTIONS: dict[int, type[SeafoamError]] = {
    int(code): _CLASSES.get(code, SeafoamError) for code in ErrorCode
}
"""Exception class of each error code."""


def failure(code: ErrorCode, message: str) -> SeafoamError:
    """Return the exception for an error, as the native module creates it."""
    error = EXCEPTIONS[code](message)
    error.code = code
    return error


def has_succeeded(error: BaseException | None) -> bool:
    """Return whether a block has ended without an exception, or with `sys.exit(0)`."""
    return error is None or (isinstance(error, SystemExit) and error.code in (None, 0))

"""The errors that the command reports without a traceback."""


class ProblemError(Exception):
    """Something that the person at the keyboard can repair. The message says how."""


class MissingError(ProblemError):
    """This machine lacks something. A trial that needs it is skipped."""


class ImpossibleError(ProblemError):
    """No machine that builds packages can run this trial."""


def missing(what: str, purpose: str, cure: str) -> MissingError:
    """Return the error for a program that is not installed."""
    return MissingError(f"{what} is not installed. It {purpose}. To install it: {cure}")

"""The request that the handler `any_request` receives."""

from seafoam._arguments import Headers
from seafoam._native import NativeGroup, Node, RequestEvent, SubjectRequestEvent


class Request:
    """A request whose handler is running. `Group.serve` passes it to `any_request`."""

    def __init__(self, group: NativeGroup, event: RequestEvent | SubjectRequestEvent) -> None:
        """Create a request. Applications get requests from `Group.serve`."""
        self._group, self._id = group, event.id
        self.sender: Node = event.sender
        """The member that sent the request."""
        self.subject: str | None = getattr(event, "subject", None)
        """The subject of the request, or None if it was sent to this member."""
        self.bytes: bytes = event.bytes
        """The payload."""
        self.headers: Headers = event.headers
        """The headers."""

    def set_response_headers(self, headers: Headers) -> None:
        """Set the headers of the response. Errors and streams have none.

        Raises `invalid_config` for a header that is not accepted; `payload_too_large`.
        """
        self._group.set_response_headers(self._id, headers)

    def remaining(self) -> float | None:
        """Return the seconds until the caller's timeout, or None if it has none.

        The result is 0 once the caller has given up. Pass it on as the timeout of further calls.
        """
        return self._group.remaining(self._id)


Request.__module__ = "seafoam"

"""The request that the handler `any_request` receives on a thread."""

from seafoam import _request
from seafoam._duration import Duration, to_seconds
from seafoam._errors import SeafoamError
from seafoam._words import ErrorCode


class Request(_request.Request):
    """A request whose handler is running. `Group.serve` passes it to `any_request`."""

    def wait_cancelled(self, timeout: Duration | None = None) -> bool:
        """Wait until the request is cancelled. Return false if it is not after `timeout`.

        It is cancelled when its caller gives up or is gone, and when this cluster closes.
        With a timeout of 0, the call only checks. Use it in place of `time.sleep`.
        """
        timeout = to_seconds("timeout", timeout)
        if timeout != 0:
            try:
                self._group.cancellation(self._id).wait_for(timeout)
            except SeafoamError as error:
                if error.code is not ErrorCode.CLOSED:
                    raise
        return self._group.is_cancelled(self._id)


Request.__module__ = "seafoam.blocking"

"""Leadership for asyncio: a block that runs while this node leads."""

from contextlib import suppress
from types import TracebackType

from seafoam._cancellation import shielded
from seafoam._errors import LeadershipLost, SeafoamTimeoutError
from seafoam._forked import left_to_parent
from seafoam._loop import result
from seafoam._stop import BlockStop
from seafoam._tenure import Standing, role_of
from seafoam._work import note_end
lazy from seafoam._log import OwnLogger


class Tenure(Standing):
    """A tenure: one period of leadership of this node, with one term. For asyncio."""

    async def wait_lost(self) -> None:
        """Wait until this tenure ends, for any reason. Return at once if it has ended."""
        await result(self._role._deposed(self.term))
        note_end(self._rank)

    async def resign(self) -> None:
        """Give up the lead if this tenure has not ended. Later tenures are not affected.

        Another node can then begin at once. For the lead of the cluster, the call completes when a
        majority of the voters has confirmed it.
        """
        await result(self._end())


class Leadership:
    """The result of `Cluster.leadership`: `async with cluster.leadership() as tenure:`.

    It can be entered again after the block has ended. If the task that entered the block has
    already ended, the loss of the lead is only logged.
    """

    def __init__(self, cluster: OwnLogger, resign: bool, job: str | None = None) -> None:
        """Store the arguments. Nothing happens before the block is entered."""
        self._cluster = cluster
        self._resign = resign
        self._job = job
        self._block: tuple[Tenure, BlockStop] | None = None

    async def __aenter__(self) -> Tenure:
        """Wait until this node leads, and return the tenure."""
        if self._block is not None:
            raise RuntimeError("this block is entered already: call leadership() for another")
        role = role_of(self._cluster, self._job)
        lease = None
        while lease is None:
            # A timeout means that the loop was stuck, and the node has given up the tenure.
            with suppress(SeafoamTimeoutError):
                lease = await result(role._elected(0))
        tenure = Tenure(role, lease, self._job)
        loss = f"the lead of term {tenure.term} was lost"
        stop = BlockStop(self._cluster._work, tenure._hold(self._cluster), loss)
        stop.watch(stop.caller, role._deposed(tenure.term))
        self._block = tenure, stop
        return tenure

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        """Give up the lead. Raise LeadershipLost if the block was cancelled for its loss."""
        block, self._block = self._block, None
        if block is None:
            return
        tenure, stop = block
        was_lost = stop.leave(error)
        # A job that was lost moves sooner if the node reports that its work has stopped.
        resigns = self._job is not None if was_lost else self._resign
        if resigns:
            with left_to_parent(), shielded():
                await tenure.resign()
        else:
            tenure._keep()
        if was_lost:
            raise LeadershipLost(tenure.term) from error


Tenure.__module__ = Leadership.__module__ = "seafoam"

"""What the demo, the lab and the soak test share: agents, their register, and their history."""

import asyncio
import math
import signal
from collections.abc import Callable, Mapping, Sequence
from pathlib import Path

from rig.fleet import AgentError, Cast, Fleet
from rig.history import History, Mark, Tenure, Write
from rig.register import Register
from rig.show import Show

INTERRUPTED = 130
# Agents sample every 5 ms, and may have to wait for a core.
SLACK_S = 0.5
# The time for which a beacon counts (docs/internals/protocol.md, "Quorum").
EVIDENCE_S, TRAVEL_S = 5.0, 0.25


def cancel_on(*signals: signal.Signals) -> None:
    """Let these signals end the current task, as Ctrl-C does."""
    if task := asyncio.current_task():
        for number in signals:
            asyncio.get_running_loop().add_signal_handler(number, task.cancel)


class Cluster:
    """The nodes of one run. A subclass adds the network between them."""

    patience_s = 40.0
    """The default deadline of a wait."""

    def __init__(self, cast: Sequence[Cast], folder: Path, history: History, show: Show) -> None:
        """Begin without processes."""
        self.cast = cast
        self.houses = [each.name for each in cast if each.lighthouse]
        self.plain = [each.name for each in cast if not each.lighthouse]
        self.names = [each.name for each in cast]
        self.history = history
        self.show = show
        self._folder = folder
        self._register = Register(folder / "register", self.written)
        self.fleet = Fleet(history, self.settings, self.inside, show.say, self.worked)
        self.validity_s = EVIDENCE_S + TRAVEL_S * math.ceil(math.log2(len(cast)))

    def inside(self, name: str) -> Sequence[str]:
        """Return the prefix that runs a command on the host of a node."""
        return ()

    def written(self, write: Write) -> None:
        """Keep a write that the register answered."""
        self.history.writes.append(write)

    def worked(self, name: str, row: dict[str, object]) -> bool:
        """Record a report of an agent about its load. The lab has none."""
        return False

    def settings(self, cast: Cast) -> Mapping[str, str]:
        """Return the environment of a node."""
        state = self._folder / cast.name
        state.mkdir(exist_ok=True)
        return {
            "SEAFOAM_CLUSTER_NAME": self._folder.name,
            "SEAFOAM_IS_LIGHTHOUSE": str(cast.lighthouse).lower(),
            "SEAFOAM_MULTICAST_ENABLED": "false",
            "SEAFOAM_STATE_DIR": str(state),
            "SEAFOAM_LOG_LEVEL": "error",
            "LAB_REGISTER": str(self._register.path),
        }

    async def close(self) -> None:
        """End all processes, and the register."""
        await self.fleet.end()
        await self._register.close()

    def act(self, what: str, text: str) -> Mark:
        """Print a fault or command, and record it in the history."""
        self.show.act(text)
        return self.history.mark(what, text)

    def leading(self) -> Tenure:
        """Return the current tenure."""
        leading = self.history.leading()
        if leading is None:
            raise AgentError("nobody leads any more")
        return leading

    def others(self, *names: str) -> list[str]:
        """Return all nodes except these."""
        return [each for each in self.names if each not in names]

    def running(self) -> list[str]:
        """Return the nodes whose processes have not ended."""
        return [name for name, agent in self.fleet.agents.items() if agent.running]

    async def until(
        self, what: str, condition: Callable[[], bool], seconds: float | None = None
    ) -> None:
        """Wait until a condition holds."""
        await self.fleet.until(what, condition, seconds or self.patience_s)

    async def successor(self, since: Mark) -> Tenure:
        """Wait for the first tenure after this."""
        await self.until("a leader", lambda: bool(self.history.after(since.at)))
        return self.history.after(since.at)[0]

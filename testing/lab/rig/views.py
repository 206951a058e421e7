"""What each node of the demo reports about the other members and about broadcasts."""

from collections.abc import Iterable
from dataclasses import dataclass

Instance = tuple[str, int]
"""The name and the generation of a process."""


@dataclass(frozen=True)
class Status:
    """An observer reported a status of an instance."""

    observer: str
    instance: Instance
    status: str


class Views:
    """Collects the reports of all agents."""

    def __init__(self) -> None:
        """Begin without reports."""
        self.generations: dict[str, int] = {}
        self.statuses: list[Status] = []
        # The answer to the last `receipt` of each node, and its number of received broadcasts.
        self.receipts: dict[str, str] = {}
        self.broadcasts: dict[str, int] = {}

    def take(self, node: str, row: dict[str, object]) -> bool:
        """Record one line of an agent. Returns False if it is not about members or broadcasts."""
        match row:
            case {"event": "started", "generation": int(generation)}:
                self.generations[node] = generation
            case {"event": "status", "node": str(name), "generation": int(generation)}:
                self.statuses.append(Status(node, (name, generation), str(row["status"])))
            case {"event": "did", "what": "receipt", "text": str(text)}:
                self.receipts[node] = text
            case {"event": "state", "heard": int(count)}:
                self.broadcasts[node] = count
            case _:
                return row["event"] == "did"
        return True

    def instance(self, node: str) -> Instance:
        """Return the latest process of a node."""
        return node, self.generations[node]

    def all_see(self, observers: Iterable[str], node: str, status: str) -> bool:
        """Return whether all other observers last reported the node's latest process so."""
        instance = self.instance(node)
        last = {it.observer: it.status for it in self.statuses if it.instance == instance}
        return all(last.get(observer) == status for observer in observers if observer != node)

    def false_deaths(self, killed: Instance) -> list[str]:
        """Describe each report of a death other than that of the killed process."""
        wrong = [it for it in self.statuses if it.status == "dead" and it.instance != killed]
        return [f"{it.observer} reported {it.instance[0]} as dead" for it in wrong]

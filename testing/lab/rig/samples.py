"""Turns the samples of an agent into tenures, verdicts and known leaders."""

from collections.abc import Callable

from rig.history import SECOND, Heard, History, Tenure, Verdict


class Samples:
    """Adds the samples of one process to a history, and describes each change to `tell`."""

    def __init__(self, history: History, node: str, run: int, tell: Callable[[str], None]) -> None:
        """Begin without a sample."""
        self._history, self._node, self._run, self._tell = history, node, run, tell
        self._tenure: Tenure | None = None
        self._valid: bool | None = None
        self._leader: str | None = ""

    def lead(self, before: int, term: int, after: int) -> None:
        """Take the term that the node had between two times, which is 0 if it did not lead.

        A tenure begins after its first sample and ends before its last one, so it is never longer
        than the real one.
        """
        if (tenure := self._tenure) and tenure.term == term:
            tenure.end = max(tenure.end, before)
            return
        if tenure:
            tenure.ended = True
            self._tell(f"leads no more, after {(tenure.end - tenure.begin) / SECOND:.2f} s")
        self._tenure = Tenure(self._node, self._run, term, after, after) if term else None
        if self._tenure:
            self._history.tenures.append(self._tenure)
            self._tell(f"LEADS in term {term}")

    def view(self, at: int, valid: bool, leader: str | None) -> None:
        """Take the results of is_valid() and leader()."""
        if valid != self._valid:
            self._history.verdicts.append(Verdict(at, self._node, valid))
            if valid or len(self._history.verdicts_of(self._node)) > 1:
                self._tell("is VALID" if valid else "is INVALID")
        if leader != self._leader:
            self._history.heard.append(Heard(at, self._node, leader))
        self._valid, self._leader = valid, leader

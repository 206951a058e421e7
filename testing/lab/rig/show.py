"""Prints the progress of a run, and the timeline at its end."""

from collections.abc import Mapping, Sequence

import rich.table
from rich.console import Console
from rich.text import Text

from rig.history import History, now
from rig.report import Table

WIDTH = 72
STYLES = {
    "python": "cyan",
    "node": "green",
    "c": "yellow",
    "go": "blue",
    "cpp": "magenta",
    "rust": "red",
    "java": "dark_orange",
}
LEADS, VALID, INVALID, GONE = "█", "─", "·", " "


class Show:
    """Lines with relative times, coloured by language."""

    def __init__(self, console: Console, history: History, *, verbose: bool = True) -> None:
        """Count times from the start of the history.

        Without `verbose`, the only report of nodes that is printed is that they lead.
        """
        self._console = console
        self._history = history
        self._verbose = verbose
        self.quiet = False

    def say(self, name: str, text: str) -> None:
        """Print the report of a node, in red if it has lost its quorum."""
        if self.quiet or not (self._verbose or "LEADS" in text):
            return
        style = "bold green" if "LEADS" in text else "bold red" if "INVALID" in text else ""
        self._line(name, Text(text, style))

    def act(self, text: str) -> None:
        """Print a fault or command."""
        self._line("", Text(text, "bold"))

    def result(self, text: str) -> None:
        """Print the result of a step."""
        self._line("", Text(text, "green"))

    def _line(self, name: str, text: Text) -> None:
        at = self._history.seconds(now())
        line = Text(f"{at:6.2f} s  ", "dim")
        line.append(f"{name:<10} ", _style(self._history.nodes, name))
        self._console.print(line + text, soft_wrap=True)

    def timeline(self) -> None:
        """Draw who led when, node by node."""
        history = self._history
        begin, end = history.begin, now()
        columns = max(min(WIDTH, self._console.width - 14), 20)

        def column(at: int) -> int:
            return min(max((at - begin) * columns // (end - begin), 0), columns - 1)

        ruler = [" "] * columns
        for number, mark in enumerate(history.marks, 1):
            ruler[column(mark.at)] = str(number)
        self._console.print()
        self._console.print(Text(f"{'':<11}" + "".join(ruler), "bold"), soft_wrap=True)
        for name in history.nodes:
            row = [GONE] * columns
            verdicts = history.verdicts_of(name)
            ends = [it.at for it in verdicts[1:]] + [end]
            for verdict, until in zip(verdicts, ends, strict=False):
                for at in range(column(verdict.at), column(until) + 1):
                    row[at] = VALID if verdict.valid else INVALID
            for mark in history.marks:
                if mark.what in (f"kill {name}", f"leave {name}"):
                    starts = (it.at for it in history.marks if it.what == f"restart {name}")
                    back = next((column(at) for at in starts if at > mark.at), columns)
                    for at in range(column(mark.at), back):
                        row[at] = GONE
            for tenure in history.tenures:
                if tenure.node == name:
                    for at in range(column(tenure.begin), column(tenure.end) + 1):
                        row[at] = LEADS
            style = _style(history.nodes, name)
            self._console.print(Text(f"{name:<11}", style) + "".join(row), soft_wrap=True)
        self._below(
            f"{LEADS} is_leader()  {VALID} VALID  {INVALID} not VALID; "
            f"0 to {history.seconds(end):.1f} s"
        )
        for number, mark in enumerate(history.marks, 1):
            self._below(f"{number}  {history.seconds(mark.at):6.2f} s  {mark.text}")
        for tenure in sorted(history.tenures, key=lambda each: each.begin):
            first, last = history.seconds(tenure.begin), history.seconds(tenure.end)
            self._below(f"{first:6.2f} to {last:6.2f} s  {tenure.node:<8} term {tenure.term}")

    def _below(self, text: str) -> None:
        self._console.print(f"{'':<11}{text}", style="dim", soft_wrap=True)


def print_table(console: Console, table: Table) -> None:
    """Print a table of a report."""
    shown = rich.table.Table(*table.headings, title=table.title, title_justify="left")
    for row in table.rows:
        shown.add_row(*map(str, row))
    console.print(shown)


def print_verdict(console: Console, broken: Sequence[str], *summary: str) -> int:
    """Print the violations and a summary that ends with the verdict. Return the exit code."""
    *details, verdict = summary
    for text in broken:
        console.print(f"broken: {text}", style="bold red", soft_wrap=True)
    for text in details:
        console.print(text)
    console.print(verdict, style="bold red" if broken else "bold green")
    return 1 if broken else 0


def _style(nodes: Mapping[str, str], name: str) -> str:
    return STYLES.get(nodes.get(name, "").partition(" ")[0], "")

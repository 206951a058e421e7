"""The tables in the reports of the lab, the soak test and the production rig."""

from collections.abc import Sequence
from typing import NamedTuple

Row = Sequence[object]


class Table(NamedTuple):
    """A table. Its cells are shown with `str`."""

    title: str
    headings: Sequence[str]
    rows: Sequence[Row]

    def markdown(self) -> str:
        """Return the table without its title. Each line has a line end."""
        rows = [self.headings, ["---"] * len(self.headings), *self.rows]
        return "".join(f"| {' | '.join(map(str, row))} |\n" for row in rows)

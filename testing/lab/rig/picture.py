"""Draws a history: the leaders, the nodes without a quorum, and the faults."""

from pathlib import Path

import pygal
from pygal.style import Style

from rig.history import History

COLOURS = ("#d62728", "#1f77b4", "#444444")
# The library's own rule for lines that react to the mouse would make all of them thin.
WIDTHS = "inline:.serie-0 .line{stroke-width:4!important}"
WIDTHS += ".serie-1 .line{stroke-width:10!important}"


def new_chart(title: str, colours: tuple[str, ...], **options: object) -> pygal.XY:
    """Return a chart of lines on a white background. Its file loads no scripts."""
    style = Style(colors=colours, background="white", plot_background="white")
    return pygal.XY(
        title=title, style=style, show_dots=False, legend_at_bottom=True, js=[], **options
    )


def draw(history: History, path: Path) -> None:
    """Write an SVG: one row a node, seconds from left to right."""
    names = list(history.nodes)
    rows = {name: len(names) - number for number, name in enumerate(names)}

    def at(moment: int) -> float:
        return round(history.seconds(moment), 3)

    ends = [it.end for it in history.tenures] + [it.at for it in history.verdicts]
    last = at(max([*ends, *(mark.at for mark in history.marks)]))
    chart = new_chart(
        "Who led when",
        COLOURS,
        x_title="seconds",
        width=1600,
        height=90 + 34 * len(names),
        range=(0, len(names) + 1),
        xrange=(0, last),
        show_y_guides=False,
        allow_interruptions=True,
        css=["file://style.css", "file://graph.css", WIDTHS],
    )
    chart.y_labels = [{"label": name, "value": row} for name, row in rows.items()]
    invalid = []
    for name in names:
        verdicts = history.verdicts_of(name)
        changes = [*(at(it.at) for it in verdicts[1:]), last]
        invalid += [
            (name, at(verdict.at), end)
            for verdict, end in zip(verdicts, changes, strict=False)
            if not verdict.valid
        ]
    chart.add("not VALID", _lines(rows, invalid))
    led = [(it.node, at(it.begin), at(it.end)) for it in history.tenures]
    chart.add("is_leader()", _lines(rows, led))
    acts = [{"value": (at(mark.at), 0.2), "label": mark.text} for mark in history.marks]
    chart.add("what was done", acts, stroke=False, show_dots=True, dots_size=3)
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(chart.render())


def _lines(
    rows: dict[str, int], spans: list[tuple[str, float, float]]
) -> list[tuple[float, int] | None]:
    points: list[tuple[float, int] | None] = []
    for name, begin, end in spans:
        points += [(begin, rows[name]), (end, rows[name]), None]
    return points

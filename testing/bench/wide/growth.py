"""How the cost of a group grows with the number of groups."""

from measure import SLOW_TURNS, Bench, Side
from processes import own_children
from report import Figures, Goal, Row, Sample
from team import Cluster, together

ROWS = ("groups.first_message", "groups.message", "groups.leave")
MEMBERS = "abcd"
GOAL = Goal(10 / 12, is_outside=False)
"""Ten times the groups may cost twelve times as much."""


def _live(groups: int) -> list[Sample]:
    """Return each row's cost per group in a new cluster, whose members join the same groups."""
    with own_children():
        members = Cluster().start("go", MEMBERS)
        together(members, "groups.join", count=groups)
        together(members, "groups.ready", len(members), groups)
        publish = Side("", members, "groups.publish", 100, count=groups)
        samples = [publish.turn(), publish.turn()]
        left = Side("", members[-1:], "leave", others=members[:-1]).turn()
        return [*samples, Sample(left.cpu / groups, left.elapsed / groups)]


def measure(bench: Bench) -> None:
    """Compare up to 1,000 groups with a tenth of them."""
    if not bench.languages(*ROWS, among=["go"]):
        return
    few = bench.vary(83)
    turns = [(_live(few * 10), _live(few)) for _ in range(SLOW_TURNS)]
    for index, name in enumerate(ROWS):
        if bench.languages(name, among=["go"]):
            own = Figures("seafoam", [many[index] for many, _ in turns])
            tenth = Figures("per group, with a tenth", [tenth[index] for _, tenth in turns])
            bench.add(Row(name, "go", f"{few * 10} groups", GOAL, [own, tenth]))

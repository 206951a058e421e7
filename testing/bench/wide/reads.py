"""Local reads in a cluster of about 300 members."""

import os

from measure import Bench, Side
from report import Goal
from team import CORES, LANGUAGES, Cluster, Worker, together

READS = {f"read.{operation}": operation for operation in ("members", "node", "leader", "owner")}
# Python reads in the same way with asyncio.
READERS = [language for language in LANGUAGES if language != "asyncio"]


def measure(bench: Bench) -> None:
    """Compare the member list with memberlist's, and each binding's reads with those of C."""
    languages = bench.languages("members", *READS, among=READERS)
    if not languages:
        return
    size = bench.vary(300)
    cluster = Cluster(["b"], profile="patient", tags="role=api,zone=eu-1")
    voter = cluster.add("go", "b")
    voter.do("ready", 1)
    voter.do("lead")
    readers = {it: cluster.add(it, it, leader_eligible="false") for it in {"c", *languages}}
    together(list(readers.values()), "ready", len(readers) + 1)
    crowd = cluster.add("go", "crowd", listen_port=0, leader_eligible="false", last_will="false")
    os.sched_setaffinity(crowd.pid, CORES)
    for _ in range(size - len(readers) - 1):
        crowd.do("crowd")
    together(list(readers.values()), "ready", size)
    memberlist = Worker("go")
    memberlist.do("memberlist.add", count=size)
    label = f"{size} members"
    for language in languages:
        with bench.part(f"reads in {language}"):
            own = Side("seafoam", [readers[language]], "members", size)
            theirs = Side("memberlist in Go", [memberlist], "memberlist.members", size)
            bench.compare("members", Goal(1), own, theirs, size=label)
            for name, operation in READS.items() if language != "c" else ():
                own = Side("seafoam", [readers[language]], operation, size)
                floor = Side("seafoam in C", [readers["c"]], operation, size)
                bench.compare(name, Goal(0.5, is_outside=False), own, floor, size=label)

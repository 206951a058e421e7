"""Each check of the production rig finds its violation, and each excuse has limits."""

import itertools
import math
import os
import shutil
import socket
import sys
from dataclasses import replace

import pytest

from rig.production.census import has_port
from rig.production.checks import CEILINGS, CHECKS, PLAIN
from rig.production.conditions import Conditions
from rig.production.faults import Fault, possible, schedule
from rig.production.history import (
    Breakdown,
    Connections,
    CutOff,
    Excuse,
    History,
    Hold,
    LostTerm,
    MapCall,
    Operation,
    Record,
    Stall,
    Step,
    TaskCall,
    Traffic,
    Win,
    Window,
)
from rig.production.summary import summarize


def handover(
    kind: str, held_until: float = 4, worked_until: float = 4, token: int = 8
) -> list[Record]:
    """Return two holds, of which the second begins at 5."""
    return [
        Hold("a", kind, kind, 7, 1, held_until, worked_until),
        Hold("b", kind, kind, token, 5, 9, 9),
    ]


def twice(kind: str) -> list[Record]:
    return [Win("a", kind, 1, 5), Win("b", kind, 1, 9)]


LOSS, EARLIER_LOSS = Window(Excuse.LOST_WRITES, 4, 6), Window(Excuse.LOST_WRITES, 0, 3)
FAILED_LOGIN = Operation("login", 5, 5.1, "too many connections")
STALLED = Stall("a", 0, 9)
"""It excuses the work of the first holder, but not what seafoam confirms to it."""
SLOW_KEY = [
    *handover("key", worked_until=6),
    Hold("c", "lead", "lead", 3, 1, 2, 2),
    CutOff("c", 0, 9),
]
SLOW_LEADER = [*handover("lead", worked_until=6), LostTerm("a", 7, 5, 4)]
STARTED, SUCCEEDED = Step("a", "attempt", 1, 4), Step("a", "success", 1, 5)
RETRIED, RETURNED = Step("b", "attempt", 1, 8), Step("b", "return", 1, 9)
REPEATED = [STARTED, SUCCEEDED, RETRIED]
EXCESS = [Connections("a", 4, 5), Connections("a", 1, 9)]
TICK = TaskCall("a", has_retries=False, number=1, begin=2, end=3)
MANY_TICKS = [replace(TICK, number=n) for n in range(CEILINGS["each_occurrence_runs"] + 1)]
IDLE: list[Record] = [Window("kill", 1, 60), Hold("a", "job", "job", 1, 50, 60, 60)]
LOST = [Traffic("b", "joined", 0), Traffic("a", "sent", 6, "x", 1)]
NEXT, LAGGED = Traffic("b", "received", 8, "x", 2), Traffic("b", "lagged", 7)
EARLY = [Traffic("b", "joined", 4), Traffic("b", "ready", 5), LOST[1], NEXT]
CUT, SERVED = Window("partition", 1, 6), Traffic("b", "served", 1, "x", 1)
WRONG = [Traffic("a", "wrong presence", at) for at in (1, 40)]
FORGOTTEN = [MapCall("a", "add", "k", 1, 2, version=1), MapCall("b", "get", "k", 5, 6)]
REJECTED = MapCall("a", "get", "k", 2, 2, error="not_available")

CASES: dict[str, tuple[list[Record], str | None]] = {
    "a handover": (handover("job"), None),
    "two leaders": ([*handover("lead", held_until=6), LOSS, STALLED], "one_holder"),
    "a term repeats": ([*handover("lead", token=7), LOSS, STALLED], "one_holder"),
    "a token falls": ([*handover("run", token=6), STALLED], "one_holder"),
    "a lock is lost": ([*handover("lock", held_until=6), LOSS, STALLED], "one_holder"),
    "work stops late": ([*handover("key", worked_until=6), Stall("a", 1, 2)], "one_worker"),
    "stalled work stops late": ([*handover("key", worked_until=6), Stall("a", 4, 5.9)], None),
    "a leader stops late": ([*handover("lead", worked_until=6), LOSS], "one_worker"),
    "a run stops late": ([*handover("run", worked_until=6), CutOff("a", 0, 9)], "one_worker"),
    "a lock's work stops late": ([*handover("lock", worked_until=6), EARLIER_LOSS], "one_worker"),
    "a cut ends a lease in a stop": ([*SLOW_LEADER, CutOff("a", 0, 9)], None),
    "an outage does": ([*SLOW_LEADER, Window(Excuse.OUTAGE, 0, 9)], "one_worker"),
    "lost work goes on": (
        [*handover("job", worked_until=9), LostTerm("a", 7, 4, 4), CutOff("a", 0, 9)],
        "one_worker",
    ),
    "a permit ends in a stop": ([*SLOW_KEY, LostTerm("c", 3, 5, 4)], None),
    "within a fifth of the lease": ([*SLOW_KEY, LostTerm("c", 3, 5, 6)], "one_worker"),
    "the lead was lost earlier": ([*SLOW_KEY, LostTerm("c", 3, 3, 4)], "one_worker"),
    "the lead is lost later": ([*SLOW_KEY, LostTerm("c", 3, 9, 4)], "one_worker"),
    "another job is lost": ([*SLOW_KEY, LostTerm("c", 4, 5, 4)], "one_worker"),
    "a retry": ([STARTED, RETRIED, Step("b", "success", 1, 8.5), RETURNED], None),
    "a success in an outage": ([*REPEATED, Window(Excuse.OUTAGE, 0, 9)], "one_success"),
    "a success is lost": ([*REPEATED, LOSS], None),
    "a kill right after a success": ([*REPEATED, CutOff("a", 5.1, math.inf)], None),
    "a cut within the lease": ([*REPEATED, CutOff("a", 4, 30), STALLED], "one_success"),
    "a later kill": ([*REPEATED, CutOff("a", 7.5, math.inf), CutOff("b", 0, 99)], "one_success"),
    "a kill after the call": (
        [*REPEATED, Step("a", "return", 1, 5.1), CutOff("a", 5.2, math.inf)],
        "one_success",
    ),
    "dropped retries": ([STARTED, RETURNED, EARLIER_LOSS, CutOff("a", 0, 9)], "retries_continue"),
    "a missed occurrence": ([TICK, Window("deploy", 1, 9)], "each_occurrence_runs"),
    "the same in a partition": ([TICK, CUT], None),
    "the same with retries": ([replace(TICK, has_retries=True), CUT], "each_occurrence_runs"),
    "an occurrence runs elsewhere": ([TICK, Win("b", "occurrence", 1, 9)], None),
    "too many excuses": ([*MANY_TICKS, CUT], "each_occurrence_runs"),
    "only the job is idle": (
        [*IDLE, Hold("a", PLAIN, PLAIN, 0, 0, 60, 60)],
        "as_steady_as_a_plain_row",
    ),
    "both are idle": ([*IDLE, Hold("a", PLAIN, PLAIN, 0, 40, 60, 60)], None),
    "two connections stay": (
        [Connections("a", 2, 1), Connections("a", 1, 40), CUT],
        "one_connection",
    ),
    "many lost resets": (
        [Connections("a", 7, 5), EXCESS[1], Window(Excuse.LOST_RESETS, 4, 10)],
        "connection_budget",
    ),
    "a lost reset": ([*EXCESS, Window(Excuse.LOST_RESETS, 4, 10)], None),
    "an excess before it": ([*EXCESS, Window(Excuse.LOST_RESETS, 6, 10)], "connection_budget"),
    "an excess after it": ([*EXCESS, Window(Excuse.LOST_RESETS, 4, 8)], "connection_budget"),
    "two winners": ([*twice("claim"), EARLIER_LOSS], "one_winner"),
    "a claim is lost": ([*twice("claim"), LOSS], None),
    "two runs": ([*twice("occurrence"), Window(Excuse.OUTAGE, 0, 9)], "one_winner"),
    "three connections each": (
        [Connections("a", 3, 1), Connections("b", 3, 1), Window("kill", 0)],
        None,
    ),
    "four connections": ([Connections("a", 4, 1), Connections("a", 1, 2)], "connection_budget"),
    "four connections at the end": (
        [Connections("a", 4, 1), Window("kill", 0)],
        "connection_budget",
    ),
    "a login in an outage": ([FAILED_LOGIN, Window(Excuse.OUTAGE, 4, 6)], None),
    "a login after it": ([FAILED_LOGIN, Window(Excuse.OUTAGE, 3, 4)], "application_unharmed"),
    "a blocked query": ([Operation("query", 0, 40)], "application_unharmed"),
    "a gap": ([*LOST, NEXT, CUT, Traffic("b", "lagged", 5)], "no_silent_loss"),
    "a gap after ready": ([*EARLY], "no_silent_loss"),
    "a reported gap after ready": ([*EARLY, LAGGED], "no_needless_lagged"),
    "the same between newcomers": ([*EARLY, Traffic("a", "joined", 4), LAGGED], None),
    "a reported gap": ([*LOST, LAGGED, NEXT, CUT], None),
    "a lost last message": ([*LOST, Traffic("b", "leaving", 40)], "no_silent_loss"),
    "a message to a member that leaves": ([*LOST, Traffic("b", "leaving", 7)], None),
    "a message twice": ([NEXT, NEXT], "once_in_order"),
    "a request twice": ([SERVED, SERVED], "once_in_order"),
    "a damaged message": ([Traffic("b", "damaged", 1)], "once_in_order"),
    "lagged in a deployment": ([LAGGED, Window("deploy", 1, 9)], "no_needless_lagged"),
    "stale presence": ([*WRONG], "presence_converges"),
    "presence recovers": ([WRONG[0], Traffic("a", "right presence", 2), WRONG[1]], None),
    "a lost entry": ([*FORGOTTEN], "linearizable"),
    "an entry without replicas": ([*FORGOTTEN, Window(Excuse.NO_REPLICA, 3, 3)], None),
    "a failed call in a deployment": ([REJECTED, Window("deploy", 1, 9)], "no_failed_call"),
    "no recovery": ([Breakdown("stuck")], "progress"),
}


@pytest.mark.parametrize("case", CASES)
def test_a_history_violates_only_the_expected_check(case: str) -> None:
    records, check = CASES[case]
    if FORGOTTEN[0] in records and not shutil.which("go"):
        pytest.skip("Go is not installed")
    history = History(Conditions.of("postgres", seed=1))
    for record in records:
        history.add(record)
    assert list(summarize(case, history).violations) == ([check] if check else [])


def test_each_check_has_a_control() -> None:
    assert {check.__name__ for check in CHECKS} <= {check for _, check in CASES.values()}


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_a_connection_counts_only_for_its_own_process() -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:
        port = server.getsockname()[1]
        assert has_port(os.getpid(), port)
        assert not has_port(os.getppid(), port)


def test_the_seed_decides_the_order_of_a_round_of_all_faults() -> None:
    faults = possible("postgres", ())

    def first_round(seed: int) -> list[Fault]:
        return list(itertools.islice(schedule(Conditions.of("postgres", seed), ()), len(faults)))

    assert first_round(1) == first_round(1) != first_round(2)
    assert set(first_round(1)) == set(faults)

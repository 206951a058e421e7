"""A short run of the production rig, and its controls: each check must notice a real defect."""

# Safety tests: never retried.

import contextlib
import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import psycopg
import pytest

from harness import StuckError, until
from rig.production import faults
from rig.production.conditions import CONNECTION_BUDGET, DATABASES, Conditions
from rig.production.history import Operation
from rig.production.replicas import MAP_USER
from rig.production.site import STORE, Site, missing
from rig.production.summary import Summary, describe, summarize


@pytest.fixture
def decider() -> str:
    return "postgres"


@pytest.fixture
def site(tmp_path: Path, decider: str) -> Iterator[Site]:
    if lack := missing(decider):
        pytest.skip(lack)
    # With this seed, the short run cuts the leader off from the store for more than a lease.
    conditions = Conditions(decider, seed=28, round_trip_ms=30, lease_s=3)
    with Site(conditions, tmp_path).opened() as site:
        site.start(site.size)
        site.await_progress()
        assert not summarize("control", site.history).violations
        yield site


def assert_no_violation(summary: Summary) -> None:
    # The violations come first, because a report may show only the first line.
    assert not summary.violations, f"{summary.violations}{describe([summary])}"
    assert summary.counts["success"] > 0


def test_the_guarantees_hold_and_the_application_is_unharmed(site: Site) -> None:
    for fault in (faults.deploy, faults.store_link, faults.migration, faults.failover):
        site.inject(fault)
    summary = summarize(str(site.directory), site.history)
    assert_no_violation(summary)
    assert summary.most_connections > 0
    logins = [each for each in site.history.all(Operation) if each.kind == "login"]
    fastest_s = min(login.end - login.begin for login in logins if login.error is None)
    assert fastest_s > 6 * 0.03, "a login takes six round trips or more"


@pytest.mark.parametrize("decider", ["machine"])
def test_the_guarantees_hold_on_one_machine(site: Site) -> None:
    for fault in (faults.kill, faults.pause, faults.deploy, faults.kill_all):
        site.inject(fault)
    summary = summarize(str(site.directory), site.history)
    assert_no_violation(summary)


def await_violation(site: Site, check: str, text: str) -> None:
    def found() -> str:
        return "\n".join(summarize("control", site.history).violations.get(check, ()))

    until(f"{check} reports {text}", lambda: text in found())


@pytest.mark.parametrize("decider", ["postgres", "machine"])
@pytest.mark.slow
def test_a_second_cluster_is_noticed(site: Site) -> None:
    site.start(SEAFOAM_CLUSTER_NAME="other")
    for name in ("lead", "job", "account 0", "run", "lock"):
        await_violation(site, "one_holder", f"{name}: two holders")
    for kind in ("claim", "occurrence"):
        await_violation(site, "one_winner", f"both got {kind}")


@pytest.mark.slow
def test_work_that_does_not_stop_is_noticed(site: Site) -> None:
    slow = site.holder("account 0")
    slow.share(stop_s=600)
    site.network.drop_outbound(slow.host)
    await_violation(site, "one_worker", slow.name)


@pytest.mark.slow
def test_each_kind_of_work_that_outlasts_its_hold_is_noticed(site: Site) -> None:
    site.stop(*site.running)
    site.start(RIG_DEFECT="never stops")
    site.await_progress()
    site.network.drop_outbound(site.running[0].host)
    site.start()
    for name in ("lead", "job", "run", "lock"):
        await_violation(site, "one_worker", f"{name}: two holders")


@pytest.mark.parametrize(
    ("defect", "check"),
    [
        ("hides success", "one_success"),
        ("hides failure", "retries_continue"),
        ("is late", "each_occurrence_runs"),
    ],
)
@pytest.mark.slow
def test_a_wrong_outcome_of_a_task_is_noticed(site: Site, defect: str, check: str) -> None:
    site.stop(*site.running)
    site.start(RIG_DEFECT=defect)
    await_violation(site, check, site.running[0].name)


@pytest.mark.slow
def test_defects_of_messaging_are_noticed(site: Site) -> None:
    for defect in ("drops messages", "posts twice", "hides presence"):
        site.start(RIG_DEFECT=defect)
    await_violation(site, "no_silent_loss", f"{site.running[-3].name} lacks")
    await_violation(site, "once_in_order", "received")
    site.kill(site.running[0])  # outside of a fault
    await_violation(site, "no_needless_lagged", "got lagged")
    await_violation(site, "presence_converges", "wrong presence")


@pytest.mark.parametrize("decider", DATABASES)
@pytest.mark.slow
def test_abandoned_connections_are_noticed(site: Site) -> None:
    replica = site.running[0]
    sleeping = "SELECT 1 FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
    with site.network.entered(replica.host), contextlib.ExitStack() as stack:
        for _ in range(CONNECTION_BUDGET + 1):
            connection = psycopg.connect(site.database.url, application_name="seafoam")
            stack.callback(connection.close)
            connection.pgconn.send_query(b"SELECT pg_sleep(600)")
        until("all statements run", lambda: site.database.execute(sleeping)[CONNECTION_BUDGET:])
    await_violation(site, "connection_budget", replica.name)
    await_violation(site, "one_connection", replica.name)


@pytest.mark.slow
def test_a_job_that_is_idle_beside_a_working_plain_row_is_noticed(site: Site) -> None:
    with site.history.during("control"), site.database.connect() as connection:
        connection.execute("BEGIN; LOCK seafoam_records")
        await_violation(site, "as_steady_as_a_plain_row", "the job was idle")


@pytest.mark.slow
def test_rejected_logins_are_noticed(site: Site) -> None:
    site.database.limit_connections(1)
    await_violation(site, "application_unharmed", "too many connections")


@pytest.mark.slow
def test_a_crash_and_missing_progress_are_noticed(site: Site) -> None:
    site.running[0].process.kill()
    site.await_progress()
    await_violation(site, "progress", "exited with -9")
    site.network.drop_inbound(STORE)
    time.sleep(site.lease_s)
    with pytest.raises(StuckError, match="lead, job"):
        site.await_progress(within_s=site.lease_s)
    site.network.heal()


@pytest.mark.slow
def test_an_add_that_counts_twice_is_noticed(tmp_path: Path) -> None:
    if lack := missing("voters") if shutil.which("go") else "Go is not installed":
        pytest.skip(lack)
    with Site(Conditions.of("voters", seed=2, lease_s=3), tmp_path, MAP_USER).opened() as site:
        site.start(site.size, RIG_DEFECT="adds twice")
        await_violation(site, "linearizable", "is not linearizable")

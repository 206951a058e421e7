"""Scheduled tasks and locks in virtual time."""

# Safety tests: never retried.

from collections.abc import Iterator

import pytest
from seafoam import SeafoamTimeoutError, SeafoamValueError, sim
from support import fails


@pytest.fixture
def cluster() -> Iterator[sim.Cluster]:
    with sim.Cluster(nodes=5, lighthouses=3) as cluster:
        cluster.run_until(cluster.leader)
        yield cluster


def test_an_occurrence_is_retried_until_it_succeeds(cluster: sim.Cluster) -> None:
    calls = [member.run_task("report", 20, retries=5) for member in cluster]

    def running() -> list[sim.Task]:
        return [call for call in calls if call.held()]

    (first,) = cluster.run_until(running, timeout=30)
    assert (int(cluster.now), first.attempt) == (20, 1)
    first.fail()
    (second,) = cluster.run_until(running)
    assert second.attempt == 2
    second.succeed()
    cluster.run_until(lambda: all(call.done() for call in calls))
    with fails(match="no work in progress"):
        second.succeed()


def test_a_paused_holder_loses_its_lock_to_a_waiter(cluster: sim.Cluster) -> None:
    first = cluster["n3"].lock("migrate")
    token = cluster.run_until(lambda: first.token)
    tried = cluster["n0"].try_lock("migrate")
    assert cluster.run_until(lambda: tried.holder) == "n3"
    with pytest.raises(TypeError, match="held"):
        bool(tried)
    with pytest.raises(SeafoamTimeoutError, match=r"migrate.*n3"):
        cluster.run_until(cluster["n1"].lock("migrate", timeout=1).done)
    second = cluster["n4"].lock("migrate")
    cluster.pause("n3", 60)
    assert cluster.run_until(lambda: second.token, timeout=20) > token
    assert first.lost()
    second.release()
    cluster.run_until(second.done)


def test_an_extended_lock_outlives_its_process(cluster: sim.Cluster) -> None:
    first = cluster["n3"].try_lock("migrate", at_most=5)
    cluster.run_until(first.held)
    first.extend(at_most=30)
    expiry = cluster.now + 30
    cluster.advance(1)
    cluster.crash("n3")
    assert not first.held()
    cluster.run_until(cluster["n4"].lock("migrate").held, timeout=35)
    assert cluster.now >= expiry


def test_arguments_are_checked_as_in_a_real_node(cluster: sim.Cluster) -> None:
    with pytest.raises(SeafoamValueError, match="retries"):
        cluster["n0"].run_task("report", None, retries=101)
    with pytest.raises(SeafoamValueError, match="lease"):
        cluster["n0"].lock("migrate", lease=5, at_most=5)

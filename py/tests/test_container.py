"""A node on loopback inside a container, which cannot see its replicas."""

from collections.abc import Callable
from contextlib import AbstractContextManager

import pytest
from seafoam import ErrorCode, SeafoamError, blocking
from support import own

MESSAGE = "no arbiter is set inside a container"


def hold(block: AbstractContextManager[object]) -> None:
    with block as held:
        assert held


CALLS: dict[str, Callable[[blocking.Cluster], object]] = {
    "claim": lambda cluster: cluster.claim("invoice", remember=86_400),
    "try_lock": lambda cluster: hold(cluster.try_lock("report")),
    "lock": lambda cluster: hold(cluster.lock("report")),
    "task": lambda cluster: cluster.run_task("report", None, print),
    "lead": lambda cluster: hold(cluster.leadership()),
    "job": lambda cluster: hold(cluster.leadership(job="mailer")),
    "group": lambda cluster: cluster.group("feeds"),
    "map": lambda cluster: cluster.map("prices"),
}


@pytest.fixture(autouse=True)
def in_container(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("container", "podman")


@pytest.mark.parametrize("call", CALLS)
def test_each_call_that_needs_the_replicas_is_rejected(call: str) -> None:
    with (
        blocking.Cluster(**own(arbiter=None)) as cluster,
        pytest.raises(SeafoamError, match=MESSAGE) as caught,
    ):
        CALLS[call](cluster)
    assert caught.value.code == ErrorCode.NOT_VALID


def test_a_single_container_can_be_confirmed() -> None:
    with blocking.Cluster(**own(arbiter="none")) as cluster:
        assert cluster.claim("invoice", remember=86_400)

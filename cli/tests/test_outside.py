"""A node that has left, or waits for its name, does not act or report as a member."""

import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from uuid import uuid4

import pytest
from endpoint import get
from program import environment, run
from seafoam import ErrorCode, SeafoamError, WorkEvent, blocking

from harness import LONG_S, free_port, until

KEYS = [f"key {number}" for number in range(40)]


class Replica:
    """An application with an endpoint, which works on shared and on exclusive keys."""

    def __init__(self, cluster: blocking.Cluster, endpoint: str) -> None:
        self.cluster, self.endpoint = cluster, endpoint
        self.groups = {name: cluster.group(name) for name in ("shared", "exclusive")}
        self.groups["shared"].share(KEYS)
        self.groups["exclusive"].share_exclusively(KEYS)
        self._work = {name: set[str]() for name in self.groups}

    def work(self, name: str) -> set[str]:
        """Read the events of a group, and return the keys that the application has now."""
        group, keys = self.groups[name], self._work[name]
        for event in group.events().next_batch(0):
            if isinstance(event, WorkEvent):
                keys.difference_update(event.removed)
                keys.update(event.added)
                group.reply(event.id, b"")
        return keys

    def leave(self) -> None:
        for group in self.groups.values():
            group.leave()
            for event in group.events():
                if isinstance(event, WorkEvent):
                    group.reply(event.id, b"")
        self.cluster.leave()

    def owned(self) -> set[str]:
        me = self.cluster.local_node().identity
        return {key for key in KEYS if (node := self.cluster.owner(key)) and node.identity == me}

    def ask(self, *words: str) -> tuple[int, str]:
        return run(*words, env=environment(SEAFOAM_ADMIN_ADDRESS=self.endpoint))[:2]


Start = Callable[[str], Replica]


@pytest.fixture
def start() -> Iterator[Start]:
    """Yield a function that starts a replica with a name. The earlier replicas are its seeds."""
    cluster_name, seeds = f"test-{uuid4()}", list[str]()
    with ExitStack() as stack:

        def start_replica(name: str) -> Replica:
            endpoint = f"127.0.0.1:{free_port()}"
            cluster = blocking.Cluster(
                name=name,
                wait_for_name=True,
                cluster_name=cluster_name,
                listen_port=0,
                multicast_enabled=False,
                arbiter="none",
                initial_hosts=list(seeds),
                admin_address=endpoint,
            )
            stack.enter_context(cluster).ready(timeout=LONG_S)
            seeds.append(cluster.local_node().address)
            return Replica(cluster, endpoint)

        yield start_replica


def wait_until_divided(replicas: list[Replica]) -> None:
    """Wait until each key has exactly one owner, one worker and one exclusive worker."""

    def is_divided() -> bool:
        divisions = [[replica.owned() for replica in replicas]]
        divisions += [[replica.work(it) for replica in replicas] for it in ("shared", "exclusive")]
        return all(
            all(shares) and sorted(key for share in shares for key in share) == sorted(KEYS)
            for shares in divisions
        )

    until("the keys are divided", is_divided)


def test_an_overlapping_update_with_fixed_names_completes(start: Start) -> None:
    running = {name: start(name) for name in "ab"}
    wait_until_divided(list(running.values()))
    for name, old in running.copy().items():
        new = start(name)
        # The platform stops the old process only when the new one is ready.
        assert get(new.endpoint, "/readyz") == (200, "ready\n")
        assert get(new.endpoint, "/readyz?members=2")[0] == 503
        code, line = new.ask("status")
        assert (code, line.startswith("problem: Another process has this node's name")) == (1, True)
        time.sleep(2)  # a node takes its first shared keys after 1 s
        assert (new.cluster.owner("key"), new.cluster.owners("key", 2)) == (None, [])
        assert (new.work("shared"), new.work("exclusive")) == (set(), set())

        old.leave()
        old.cluster.close()
        running[name] = new
        wait_until_divided(list(running.values()))
    assert running["b"].ask("status")[1].startswith("ok: All 2 members are healthy")


def test_a_node_that_has_left_is_neither_ready_nor_ok(start: Start) -> None:
    leaver, other = start("a"), start("b")
    wait_until_divided([leaver, other])
    leaver.leave()

    assert [get(leaver.endpoint, path)[0] for path in ("/healthz", "/readyz")] == [200, 503]
    code, line = leaver.ask("status")
    assert (code, line.startswith("problem: This node has left")) == (1, True), line
    code, report = leaver.ask("doctor")
    assert (code, "This node has left" in report) == (1, True), report
    assert leaver.cluster.owner("key") is None
    for members in (None, 1):
        with pytest.raises(SeafoamError, match="has left") as failure:
            leaver.cluster.ready(members, timeout=LONG_S)
        assert failure.value.code is ErrorCode.CLOSED

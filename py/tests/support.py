"""What the tests share: clusters of their own on loopback, the manifest, and subprocesses."""

import asyncio
import json
import os
import subprocess
import sys
import textwrap
import threading
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterator
from contextlib import AsyncExitStack, ExitStack, asynccontextmanager, contextmanager
from functools import wraps
from pathlib import Path
from typing import Any
from uuid import uuid4

import pytest
import seafoam
from seafoam import blocking

TREE = Path(__file__).resolve().parents[2]
MANIFEST: dict[str, Any] = json.loads((TREE / "include" / "seafoam-api.json").read_text())

# Long enough for a busy machine; nothing waits for all of it unless it fails.
SECONDS = 20.0

# For a lease or timeout that must not expire. It outlasts the time limit of a test.
ENDLESS_MILLIS = 600_000

# What makes the loops of `run` where it is not asyncio itself.
new_loop: Callable[[], asyncio.AbstractEventLoop] | None = None

# Nobody listens at this port: n0 is the only voter.
VOTER: dict[str, Any] = {"lighthouses": "n0=127.0.0.1:1"}

# For a quick first election, in a test that also passes if a stall ends a tenure.
QUICK_VOTER: dict[str, Any] = {**VOTER, "leader_lease_millis": 500}

# No stall ends a tenure. It has no voters, because they wait a lease before they elect.
LONG_LEASE: dict[str, Any] = {"arbiter": "none", "leader_lease_millis": ENDLESS_MILLIS}

needs_proc = pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
needs_unix = pytest.mark.skipif(
    sys.platform == "win32", reason="Windows has neither fork nor signals"
)


@contextmanager
def lease_is_renewed(lease_millis: int) -> Iterator[None]:
    """Skip the test if the block fails after a stall that is long enough to expire a lease.

    This is only for guarantees that hold while a lease is renewed. Such a run proves nothing.
    """
    with watched(lease_millis / 3000) as was_held_up:
        try:
            yield
        except Exception:
            if was_held_up():
                pytest.skip("a pause of the process let the lease expire")
            raise


@contextmanager
def watched(stall: float) -> Iterator[Callable[[], bool]]:
    """Watch whether threads have to wait for a processor."""
    stalled, ended = threading.Event(), threading.Event()

    def watch() -> None:
        slept = time.monotonic()
        while not ended.wait(0.01):
            now = time.monotonic()
            if now > slept + stall:
                stalled.set()
            slept = now

    watcher = threading.Thread(target=watch)
    watcher.start()
    try:
        yield stalled.is_set
    finally:
        ended.set()
        watcher.join()


def until(holds: Callable[[], bool]) -> bool:
    """Wait until something holds, before the deadline; tell whether it does."""
    late = time.monotonic() + SECONDS
    while not holds():
        if time.monotonic() > late:
            return False
        time.sleep(0.01)
    return True


async def until_true(condition: Callable[[], bool]) -> None:
    """Wait on the event loop until something holds."""
    deadline = time.monotonic() + SECONDS
    while not condition():
        assert time.monotonic() < deadline
        await asyncio.sleep(0.01)


def run[T](main: Coroutine[Any, Any, T], seconds: float = SECONDS * 2) -> T:
    """Run a test's coroutine with a deadline."""

    async def limited() -> T:
        return await asyncio.wait_for(main, seconds)

    return asyncio.run(limited(), loop_factory=new_loop)


def in_loop[**P](test: Callable[P, Coroutine[Any, Any, None]]) -> Callable[P, None]:
    """Make a plain test of a coroutine function, which `run` runs."""

    @wraps(test)
    def plain(*given: P.args, **named: P.kwargs) -> None:
        run(test(*given, **named))

    return plain


def own(**more: object) -> dict[str, Any]:
    """Return the configuration of a cluster that meets no other one."""
    return {
        "cluster_name": f"test-{uuid4()}",
        "listen_port": 0,
        "multicast_enabled": False,
        "arbiter": "none",  # in a container, groups and exclusive calls need the setting
        **more,
    }


@asynccontextmanager
async def joined(count: int, **more: object) -> AsyncIterator[list[seafoam.Cluster]]:
    """Start nodes n0, n1 and so on, which all know each other when this returns."""
    config = own(**more)
    async with AsyncExitStack() as stack:
        clusters: list[seafoam.Cluster] = []
        for number in range(count):
            seeds = [cluster.local_node().address for cluster in clusters]
            cluster = seafoam.Cluster(name=f"n{number}", initial_hosts=seeds, **config)
            clusters.append(await stack.enter_async_context(cluster))
        for cluster in clusters:
            await cluster.ready(count, timeout=SECONDS)
        yield clusters


@contextmanager
def joined_blocking(count: int, **more: object) -> Iterator[list[blocking.Cluster]]:
    """Start nodes n0, n1 and so on, which all know each other when this returns."""
    config = own(**more)
    with ExitStack() as stack:
        clusters: list[blocking.Cluster] = []
        for number in range(count):
            seeds = [cluster.local_node().address for cluster in clusters]
            cluster = blocking.Cluster(name=f"n{number}", initial_hosts=seeds, **config)
            clusters.append(stack.enter_context(cluster))
        for cluster in clusters:
            cluster.ready(count, timeout=SECONDS)
        yield clusters


@asynccontextmanager
async def groups(
    count: int, name: str, *, shares_state: bool = False
) -> AsyncIterator[list[seafoam.Group]]:
    """Join a group with several clusters that know each other."""
    async with joined(count) as clusters, AsyncExitStack() as stack:
        joined_groups = [cluster.group(name, shares_state) for cluster in clusters]
        for group in joined_groups:
            await stack.enter_async_context(group)
        if not shares_state:
            for group in joined_groups:
                await group.ready(count, timeout=SECONDS)
        yield joined_groups


@contextmanager
def blocking_groups(count: int, name: str) -> Iterator[list[blocking.Group]]:
    """Join a group with several clusters that know each other."""
    with joined_blocking(count) as clusters, ExitStack() as stack:
        made = [stack.enter_context(cluster.group(name)) for cluster in clusters]
        for group in made:
            group.ready(count, timeout=SECONDS)
        yield made


@contextmanager
def in_threads(*targets: Callable[[], object]) -> Iterator[None]:
    """Run each function in a thread during the block, and then wait for all of them.

    An exception in a thread fails the test, because pytest's warning about it is an error.
    """
    threads = [threading.Thread(target=target) for target in targets]
    for thread in threads:
        thread.start()
    yield
    for thread in threads:
        thread.join(SECONDS * 3)
        assert not thread.is_alive()


@contextmanager
def fails(code: seafoam.ErrorCode | None = None, match: str | None = None) -> Iterator[None]:
    """Expect a `SeafoamError`, optionally with a code and a pattern in its text."""
    with pytest.raises(seafoam.SeafoamError, match=match) as caught:
        yield
    assert code is None or caught.value.code is code, caught.value


async def in_time[T](awaitable: Awaitable[T]) -> T:
    """Wait for a result, before the deadline."""
    return await asyncio.wait_for(awaitable, SECONDS)


async def collect(events: seafoam.Events) -> list[seafoam.Event]:
    """Read a subscription to its end."""
    return [event async for event in events]


async def next_of[T](events: seafoam.Events, kind: type[T]) -> T:
    """Return the next event of a class, before the deadline."""
    while True:
        event = await in_time(anext(events))
        if isinstance(event, kind):
            return event


async def status_of(events: seafoam.Events, name: str, status: seafoam.NodeStatus) -> None:
    """Wait until a node is seen in a status, before the deadline."""
    while True:
        event = await next_of(events, seafoam.StatusEvent)
        if (event.node.name, event.status) == (name, status):
            return


def refuse_thread(_: threading.Thread) -> None:
    """Fail as `Thread.start` does at the limit of processes."""
    raise RuntimeError("can't start new thread")


def python(
    source: str, *arguments: str, seconds: float = SECONDS * 2
) -> subprocess.CompletedProcess[str]:
    """Run a program in an interpreter of its own to its end.

    Its nodes have the settings of `own`, unless the code or the environment has others.
    """
    settings = {f"SEAFOAM_{key.upper()}": str(value).lower() for key, value in own().items()}
    return subprocess.run(
        [sys.executable, "-c", textwrap.dedent(source), *arguments],
        env={**settings, **os.environ},
        capture_output=True,
        text=True,
        timeout=seconds,
        check=False,
    )


def output_of(source: str, *arguments: str) -> str:
    """Run a program that must succeed, and return its standard output."""
    done = python(source, *arguments)
    assert done.returncode == 0, done.stderr
    return done.stdout

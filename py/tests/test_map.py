"""What Python adds to a shared map: arguments, results, and the loops over a watch."""

import asyncio
import math
from collections.abc import Callable, Iterator
from datetime import timedelta
from typing import Any

import pytest
import seafoam
from seafoam import MapEntry, MapEventKind, blocking
from support import SECONDS, in_loop, joined, needs_unix, own, python, run


@pytest.fixture(scope="module")
def cluster() -> Iterator[blocking.Cluster]:
    with blocking.Cluster(**own(name="n0")) as started:
        yield started


def test_arguments_and_results_are_converted(cluster: blocking.Cluster) -> None:
    logins = cluster.map("logins", max_bytes=8192, lease=timedelta(minutes=5), timeout=SECONDS)
    logins.ready()
    version = logins.set("é", "ü", ttl=timedelta(hours=1), if_version=0)
    assert logins.set("é", b"", if_version=0) is None
    match logins.get("é"):
        case MapEntry("é", b"\xc3\xbc", found, float(ttl)):
            assert (found, 3000 < ttl <= 3600) == (version, True)
        case other:
            pytest.fail(repr(other))
    logins.set("empty", memoryview(b""))
    assert logins.entries("e") == [logins.peek("empty")] == [run(logins.asyncio.get("empty"))]
    assert logins.delete("empty", if_version=version) is None
    assert logins.delete("empty")
    assert logins.get("empty") is logins.peek("empty") is None
    assert logins.add("count", -(2**63)).value == -(2**63)
    (info,) = (info for info in cluster.maps() if info.name == logins.name)
    assert (info.entries, info.max_bytes, info.copies, info.problem) == (2, 8192, ["n0"], None)
    assert repr(logins.asyncio.blocking) == "<seafoam.blocking.Map logins>"


@pytest.mark.parametrize(
    ("call", "error", "text"),
    [
        (lambda shared: shared.set("a", 1), TypeError, "value takes bytes or str"),
        (lambda shared: shared.set("a", "", ttl="1"), TypeError, "ttl takes seconds"),
        (lambda shared: shared.set("a", "", ttl=0), ValueError, "ttl"),
        (lambda shared: shared.set("a", "", ttl=-1), ValueError, "ttl = -1"),
        (lambda shared: shared.set("a", "", ttl=math.inf), ValueError, "ttl = inf"),
        (lambda shared: shared.set("a", "", if_version=-1), ValueError, "if_version = -1"),
        (lambda shared: shared.add("a", 2**63), ValueError, f"amount = {2**63}"),
        (lambda shared: shared.add("a", 1.5), TypeError, "float"),
        (lambda shared: shared.peek(""), ValueError, "key"),
    ],
)
def test_a_rejected_argument_changes_nothing(
    cluster: blocking.Cluster, call: Callable[[Any], object], error: type[Exception], text: str
) -> None:
    shared = cluster.map("rejected", timeout=SECONDS)
    with pytest.raises(error, match=text):
        call(shared)
    assert shared.get("a") is None


def test_a_blocking_watch_continues_after_a_timeout_and_ends_with_the_cluster() -> None:
    with blocking.Cluster(**own()) as cluster:
        rooms = cluster.map("rooms")
        rooms.ready()
        watch = rooms.watch("a", timeout=0.01)
        assert next(watch).kind is MapEventKind.SYNCED
        with pytest.raises(seafoam.SeafoamTimeoutError):
            next(watch)
        rooms.set("b", "")
        rooms.set("a", "")
        assert next(watch).entry == rooms.get("a")
    assert list(watch) == []


@in_loop
async def test_cancelled_and_concurrent_readers_of_a_watch_get_each_event_once() -> None:
    async with joined(2) as (first, second):
        rooms = first.map("rooms", copy=False, timeout=SECONDS)
        watch = second.map("rooms").watch()
        assert str((await anext(watch)).kind) == "synced"
        with pytest.raises(TimeoutError):
            await asyncio.wait_for(anext(watch), 0.01)
        readers = asyncio.gather(anext(watch), anext(watch))
        counter = await rooms.add("a", ttl=3600)
        assert await rooms.set("a", "", if_version=0) is None
        assert await rooms.delete("a", if_version=counter.version)
        assert sorted(str(event.kind) for event in await readers) == ["removed", "set"]
        last = asyncio.ensure_future(anext(watch, None))
    assert await last is None


@needs_unix
def test_the_map_of_a_parent_fails_in_a_forked_child() -> None:
    done = python(f"""
        import os, seafoam
        logins = seafoam.shared(**{own()}).map("logins")
        if os.fork() == 0:
            for call in (logins.get, logins.peek, logins.entries):
                try:
                    call("a")
                except seafoam.SeafoamError as error:
                    print(error.code, flush=True)
            os._exit(0)
        os.wait()
    """)
    assert done.stdout.split() == ["forked"] * 3, done.stderr

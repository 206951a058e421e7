"""Invalidations reach every process, and a cache that may be stale is emptied."""

import queue
import uuid
from collections.abc import Iterator

import pytest
from processes import started
from seafoam import MessageEvent, _shared, blocking
from seafoam.caches import Invalidator
from support import SECONDS, output_of, own, until

ALL = "all"
GROUP = "sf:caches"
INVALIDATE = """
import sys, seafoam.caches
seafoam.caches.Invalidator(sys.argv[1], clear=list).invalidate(sys.argv[2])
"""


class Cache:
    """Records the calls of an invalidator."""

    def __init__(self) -> None:
        self.name = uuid.uuid4().hex[:8]
        self.calls = queue.Queue[str]()
        self.invalidator = Invalidator(self.name, evict=self.evict, clear=self.clear)

    def evict(self, key: str) -> None:
        if key == "fails":
            raise RuntimeError("intended")
        self.calls.put(key)

    def clear(self) -> None:
        self.calls.put(ALL)

    def next(self) -> str:
        return self.calls.get(timeout=SECONDS)

    def frame(self, body: bytes) -> bytes:
        return self.name.encode() + b"\0" + body


@pytest.fixture
def cache(seed: blocking.Cluster) -> Iterator[Cache]:
    cache = Cache()
    link = cache.invalidator._link()
    yield cache
    _shared.leave()  # each test begins without a history
    link._thread.join(SECONDS)  # it clears all caches when it ends, even those of the next test


@pytest.fixture
def other(seed: blocking.Cluster) -> Iterator[blocking.Cluster]:
    config = {
        "cluster_name": seed.get("cluster_name"),
        "initial_hosts": [seed.local_node().address],
    }
    with blocking.Cluster(**{**own(), **config}) as cluster:
        yield cluster


def messages(group: blocking.Group) -> Iterator[bytes]:
    events = group.events(SECONDS)
    return (event.bytes for event in events if isinstance(event, MessageEvent) and event.bytes)


def test_a_process_that_ends_at_once_invalidates_only_its_key(cache: Cache) -> None:
    output_of(INVALIDATE, cache.name, "tea ☕")
    assert cache.next() == "tea ☕"


ON_A_LOOP = """
import asyncio, os, sys, threading
from seafoam import caches

def off_the_loop(call):
    def checked(*args, **options):
        assert threading.current_thread() is not threading.main_thread()
        return call(*args, **options)
    return checked

caches.CacheLink._confirm = off_the_loop(caches.CacheLink._confirm)

async def main():
    caches.Invalidator(sys.argv[1], clear=list).invalidate("tea")

asyncio.run(main())
os._exit(0)
"""


FORKED_FROM_A_LOOP = """
import asyncio, os, sys
from seafoam import caches

async def main():
    if os.fork() == 0:
        caches.Invalidator(sys.argv[1], clear=list).invalidate("tea")
        os._exit(0)
    os.wait()

asyncio.run(main())
"""


@pytest.mark.parametrize("program", [ON_A_LOOP, FORKED_FROM_A_LOOP], ids=["loop", "forked child"])
def test_the_invalidation_of_an_event_loop_arrives(cache: Cache, program: str) -> None:
    output_of(program, cache.name)
    assert cache.next() == "tea"


def test_a_member_that_is_found_later_gets_earlier_invalidations(
    cache: Cache, other: blocking.Cluster
) -> None:
    for key in ("a", "b", "a"):
        cache.invalidator.invalidate(key)
    assert [cache.next() for _ in range(3)] == ["a", "b", "a"]
    with other.group(GROUP) as group:
        received = messages(group)
        assert [next(received), next(received)] == [cache.frame(b"\1a"), cache.frame(b"\1b")]
        cache.invalidator.invalidate_all()
        assert (cache.next(), next(received)) == (ALL, cache.frame(b"\0"))


def test_many_invalidations_are_repeated_as_one(cache: Cache, other: blocking.Cluster) -> None:
    for number in range(5000):
        cache.invalidator.invalidate(str(number))
    with other.group(GROUP) as group:
        assert next(messages(group)) == cache.frame(b"\0")


def test_each_doubt_empties_the_cache(cache: Cache, other: blocking.Cluster) -> None:
    group = other.group(GROUP)
    group.ready(2)
    group.post(b"")  # it invalidates nothing
    for body in (b"\1\xff", b"\7", b"\1fails", b"\1tea"):
        group.post(cache.frame(body))
    assert [cache.next() for _ in range(4)] == [ALL, ALL, ALL, "tea"]
    other.abort()
    assert cache.next() == ALL


def test_no_version_lasts_while_the_cluster_is_closed(cache: Cache) -> None:
    def versions() -> int:
        return len({cache.invalidator.version for _ in range(3)})

    _shared.leave()
    assert cache.next() == ALL
    assert versions() == 3
    cache.invalidator.invalidate("tea")  # starts a new cluster
    assert versions() == 1


def test_a_forked_child_gets_invalidations(cache: Cache) -> None:
    code = f"""if True:
        import os, queue, seafoam.caches
        keys = queue.Queue()
        cache = seafoam.caches.Invalidator({cache.name!r}, evict=keys.put, clear=list)
        if os.fork() == 0:
            print("forked", flush=True)
            print(keys.get(), flush=True)
            os._exit(0)
        os.wait()
    """
    with started("-c", code, pipes=True) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == "forked\n"
        cache.invalidator.invalidate("tea")
        assert process.stdout.readline() == "tea\n"


def test_a_process_can_have_many_caches_and_other_groups(
    cache: Cache, other: blocking.Cluster
) -> None:
    caches = [Cache() for _ in range(40)]
    _shared.shared().group("g" * 64)
    group = other.group(GROUP)
    # `ready(2)` could count a process of an earlier test that has just exited.
    receiver = _shared.shared().local_node().name
    assert until(lambda: receiver in [member.name for member in group.members()])
    group.post(b"unknown\0\0")
    for each in caches:
        group.post(b"%s\0\1for %s" % (each.name.encode(), each.name.encode()))
    group.post(b"no name")
    for each in caches:
        assert [each.next(), each.next()] == [f"for {each.name}", ALL]
    caches[-1].invalidator.invalidate("tea")
    assert next(messages(group)) == b"%s\0\1tea" % caches[-1].name.encode()


def run_job(cache: Cache, action: str) -> None:
    """Run a process that ends with `os._exit`, and wait until it is reported as dead."""
    code = f"""if True:
        import os, seafoam.caches
        cache = seafoam.caches.Invalidator({cache.name!r}, clear=list, name="job")
        seafoam.shared().set_tags({{"cache": "open"}})
        {action}
        os._exit(0)
    """
    with started("-c", code, pipes=True) as process:
        if "input" in action:
            # The tags of a member arrive together with its groups.
            members = _shared.shared().healthy_nodes
            assert until(lambda: any(node.name == "job" and node.tags for node in members()))
        process.communicate("\n", timeout=3 * SECONDS)
    assert until(lambda: str(_shared.shared().why("job").node.status) == "dead")


# Safety test: never retried.
def test_a_job_that_never_invalidates_clears_nothing(cache: Cache) -> None:
    run_job(cache, "input()")
    output_of(INVALIDATE, cache.name, "last")
    assert cache.next() == "last"


# Safety test: never retried.
def test_the_invalidation_of_a_job_survives_its_exit(cache: Cache) -> None:
    run_job(cache, "cache.invalidate('tea')")
    assert cache.next() == "tea"
    assert until(lambda: ALL in cache.calls.queue), "it may have had later ones"


def test_the_version_changes_before_the_cache_does(cache: Cache) -> None:
    seen = list[int]()
    twin: Invalidator = Invalidator(cache.name, clear=lambda: seen.append(twin.version))
    before = twin.version
    cache.invalidator.invalidate("tea")
    twin.invalidate_all()
    assert len({before, *seen}) == 3


def test_a_name_must_be_simple(cache: Cache) -> None:
    with pytest.raises(ValueError, match="name = 'a b' is refused"):
        Invalidator("a b", clear=list)


def test_a_key_must_be_text(cache: Cache) -> None:
    with pytest.raises(TypeError, match="key 7 is refused"):
        cache.invalidator.invalidate(7)  # type: ignore[arg-type]

"""Several loops, one after the other and at the same time."""

import asyncio
import gc
import sys
import threading
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from contextvars import ContextVar
from pathlib import Path

import pytest
import seafoam
from seafoam import EventKind
from seafoam._loop import Arrival, LoopHub
from support import SECONDS, joined, needs_proc, next_of, python, run, until


class PlainLoop(asyncio.SelectorEventLoop):
    """A loop that cannot watch descriptors, such as asyncio's default loop on Windows."""

    def add_reader(self, fd: object, callback: Callable[..., object], *args: object) -> None:
        raise NotImplementedError


def test_a_loop_in_each_thread() -> None:
    async def talk() -> None:
        async with joined(2) as (one, two):
            heard = two.events(kinds=EventKind.BROADCAST)
            for number in range(20):
                one.broadcast(f"{number}")
                await next_of(heard, seafoam.BroadcastEvent)

    with ThreadPoolExecutor(3) as pool:
        list(pool.map(run, [talk(), talk(), talk()]))


def test_a_cluster_outlives_its_loop() -> None:
    stack = joined(2)
    opened = asyncio.new_event_loop()
    one, two = opened.run_until_complete(stack.__aenter__())
    heard = two.events(kinds=EventKind.BROADCAST)
    one.broadcast("first")
    first = opened.run_until_complete(next_of(heard, seafoam.BroadcastEvent))
    opened.close()

    async def later() -> None:
        one.broadcast("second")
        second = await next_of(heard, seafoam.BroadcastEvent)
        assert (first.bytes, second.bytes) == (b"first", b"second")
        await stack.__aexit__(None, None, None)

    run(later())


def test_the_thread_of_a_loop_ends_with_it() -> None:
    """The package starts a thread for a loop that cannot watch descriptors."""

    async def once() -> set[threading.Thread]:
        async with joined(2) as (one, two):
            heard = two.events(kinds=EventKind.BROADCAST)

            async def tell() -> None:
                one.broadcast("now")

            # The thread starts with the first wait, so the reader begins before there is an event.
            await asyncio.gather(next_of(heard, seafoam.BroadcastEvent), tell())
            return set(threading.enumerate())

    before = set(threading.enumerate())
    with closing(PlainLoop()) as loop:
        during = loop.run_until_complete(once())
        (thread,) = (thread for thread in during - before if thread.name == "seafoam-loop")
        assert thread.is_alive()
    del loop
    gc.collect()
    thread.join(SECONDS)
    assert not thread.is_alive()


def test_an_open_loop_does_not_prevent_the_exit() -> None:
    ended = python(f"""
        import sys
        sys.path[:0] = {sys.path!r}
        import seafoam, test_loops

        async def main():
            cluster = seafoam.Cluster()
            return await cluster.__aenter__()

        loop = test_loops.PlainLoop()
        cluster = loop.run_until_complete(main())
        print(cluster.local_node().status)
    """)
    assert (ended.returncode, ended.stdout.strip()) == (0, "alive"), ended


@needs_proc
def test_loops_leave_no_descriptors_behind() -> None:
    async def once() -> None:
        async with joined(1) as (one,):
            await one.ready(1)

    run(once())
    gc.collect()
    before = _descriptors()
    for _ in range(5):
        run(once())
    gc.collect()
    # The engine's own go a moment after its last cluster.
    assert until(lambda: _descriptors() <= before + 1)


def _descriptors() -> int:
    return len(list(Path("/proc/self/fd").iterdir()))


def test_an_arrival_resumes_a_task_that_ctrl_c_cancels_meanwhile() -> None:
    async def main() -> bool:
        class Interrupted(Arrival):
            def remove_done_callback(self, fn, /):
                removed = super().remove_done_callback(fn)
                task.cancel()  # as the signal handler of `asyncio.run` does
                return removed

        async def wait() -> None:
            await arrival

        loop = asyncio.get_running_loop()
        arrival, task = Interrupted(loop=loop), asyncio.create_task(wait())
        loop.call_soon(arrival.arrive, True)
        await asyncio.wait([task], timeout=5)
        return task.cancelled()

    assert run(main())


# Safety test: never retried.
def test_an_arrival_resumes_its_task_once_and_in_the_context_of_the_task() -> None:
    name = ContextVar("name", default="loop")

    async def wait(arrival: Arrival) -> str:
        name.set("task")
        await arrival
        return name.get()

    async def main(resumes: bool, cancels: bool) -> object:
        loop = asyncio.get_running_loop()
        arrival, was_done = Arrival(loop=loop), loop.create_future()
        task = asyncio.create_task(wait(arrival))

        def ring() -> None:
            if cancels:
                task.cancel()
            arrival.arrive(resumes)
            arrival.arrive(True)
            was_done.set_result(task.done())

        loop.call_soon(ring)
        await asyncio.wait([task])
        return await was_done, task.cancelled() or task.result()

    assert run(main(True, False)) == (True, "task")
    assert run(main(False, False)) == (False, "task")
    assert run(main(True, True)) == (False, True)


def test_tasks_are_not_resumed_if_they_could_nest_loops(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    def resumes(loop: asyncio.AbstractEventLoop) -> list[bool]:
        with closing(loop):
            hub, calls = LoopHub(loop), list[bool]()
            hub.call([hub.add(calls.append)])
            return calls

    class OtherLoop(asyncio.SelectorEventLoop):
        pass

    assert resumes(asyncio.SelectorEventLoop()) == [True]
    assert resumes(OtherLoop()) == [False]
    (tmp_path / "nest_asyncio.py").touch()
    monkeypatch.syspath_prepend(tmp_path)
    assert resumes(asyncio.SelectorEventLoop()) == [False]

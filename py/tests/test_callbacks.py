"""Callbacks: on the loop's thread, or on one of Python's; they may do everything."""

import asyncio
import logging
import sys
import threading
import time
from queue import Queue
from types import SimpleNamespace
from unittest.mock import patch

import pytest
import seafoam
from seafoam import EventKind, NodeStatus, blocking
from support import (
    SECONDS,
    in_loop,
    in_time,
    joined,
    joined_blocking,
    own,
    refuse_thread,
    run,
    until,
)


@in_loop
async def test_asyncio_calls_on_the_thread_of_the_loop() -> None:
    async with joined(2) as (one, two):
        calls: asyncio.Queue[tuple[str, object, int]] = asyncio.Queue()
        here = threading.get_ident()

        def heard(origin: seafoam.Node, data: bytes) -> None:
            calls.put_nowait((origin.name, data, threading.get_ident()))

        def seen(node: seafoam.Node, status: NodeStatus) -> None:
            calls.put_nowait((node.name, status, threading.get_ident()))

        one.on_status(seen)
        two.on_broadcast(heard)
        one.broadcast("hello")
        assert await in_time(calls.get()) == ("n0", b"hello", here)
        await two.leave()
        while True:
            call = await in_time(calls.get())
            if call == ("n1", NodeStatus.LEFT, here):
                return


def test_asyncio_callbacks_can_make_any_call(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        async with joined(2) as (one, two):
            done = asyncio.Event()
            calls: list[str] = []

            def inside(event: seafoam.Event) -> None:
                calls.append(str(event.kind))
                two.all_nodes()
                two.stats()
                other.remove()
                two.on_event(lambda _: calls.append("new"), kinds=EventKind.BROADCAST)
                two.broadcast("answer")
                done.set()
                raise ValueError("on purpose")

            handle = two.on_event(inside, kinds=[EventKind.BROADCAST])
            other = two.on_event(lambda _: calls.append("removed"), kinds=EventKind.MESSAGE)
            answers = one.events(kinds=EventKind.BROADCAST)
            for expected in ("first", "second"):  # it stays after it raised
                done.clear()
                one.broadcast(expected)
                await in_time(done.wait())
                await in_time(anext(answers))
            handle.remove()
            handle.remove()
            assert repr(handle) == "<seafoam.CallbackHandle ended>"
            assert calls.count("broadcast") == 2
            assert "removed" not in calls

    with caplog.at_level(logging.ERROR, logger="seafoam"):
        run(main())
    raised = [record for record in caplog.records if record.exc_info]
    assert len(raised) == 2
    assert "a callback raised on a broadcast event; it stays" in raised[0].getMessage()


@in_loop
async def test_asyncio_no_callback_starts_after_removal() -> None:
    async with joined(2) as (one, two):
        calls: list[bytes] = []
        handle = two.on_broadcast(lambda _, data: calls.append(data))
        events = two.events(kinds=EventKind.BROADCAST)
        one.broadcast("one")
        await in_time(anext(events))
        handle.remove()
        before = list(calls)
        one.broadcast("two")
        await in_time(anext(events))
        await asyncio.sleep(0)
        assert calls == before
        assert two.stats()["subscriptions"] == 1


@in_loop
async def test_asyncio_no_callback_starts_after_close() -> None:
    async with joined(2) as (one, two):
        calls: list[str] = []

        def slow(event: seafoam.Event) -> None:
            time.sleep(0.05)
            calls.append(str(event.kind))

        quick: list[str] = []
        two.on_event(lambda event: quick.append(str(event.kind)))
        two.on_event(slow)
        heard = two.events(kinds=EventKind.BROADCAST)._reader.subscription
        for number in range(60):
            one.broadcast(f"{number}")
        arrived = 0
        while arrived < 60:  # without the loop's turn, which would be the callbacks' too
            arrived += len(heard.drain() or ())
        # Only the slow calls use up the second for which `close` waits.
        with patch("seafoam._cluster.time", SimpleNamespace(monotonic=lambda: 0.05 * len(calls))):
            await two.close()
        before = list(calls)
        assert quick == ["broadcast"] * 60 + ["closed"]  # what waited was not lost
        assert 0 < len(before) < 61  # the slow one would have taken three seconds
        await asyncio.sleep(0.2)  # time for some more calls
        assert calls == before
        await one.close()  # nobody is left to acknowledge that it leaves


def test_asyncio_a_callback_needs_a_loop() -> None:
    cluster = run(seafoam.Cluster.start(**own()))
    with pytest.raises(RuntimeError, match="no running event loop"):
        cluster.on_event(print)
    run(cluster.close())


@in_loop
async def test_asyncio_many_events_do_not_block_the_loop() -> None:
    async with joined(2) as (one, two):
        finished = asyncio.Event()
        turns = {"callback": 0, "loop": 0}

        def slow(event: seafoam.Event) -> None:
            turns["callback"] += 1
            if turns["callback"] == 200:
                finished.set()

        counter = two.events(kinds=EventKind.BROADCAST)
        waiting = two.events(kinds=EventKind.BROADCAST)._reader.subscription
        for number in range(200):
            one.broadcast(f"{number}")
        for _ in range(200):
            await in_time(anext(counter))
        assert waiting.has_events()
        two.on_event(slow, kinds=EventKind.BROADCAST)
        for number in range(200):
            one.broadcast(f"{number}")
        while not finished.is_set():
            turns["loop"] += 1
            await asyncio.sleep(0)
        assert turns["callback"] == 200
        assert turns["loop"] > 3


def test_blocking_callbacks_run_on_one_python_thread() -> None:
    with joined_blocking(2) as (one, two):
        calls: Queue[tuple[object, str]] = Queue()

        def told(value: object) -> None:
            calls.put((value, threading.current_thread().name))

        two.on_broadcast(lambda origin, data: told((origin.name, data)))
        one.on_status(lambda node, status: told((node.name, status)))
        one.broadcast("hello")
        assert calls.get(timeout=SECONDS) == (("n0", b"hello"), "seafoam-callbacks")
        two.leave()
        while calls.get(timeout=SECONDS) != (("n1", NodeStatus.LEFT), "seafoam-callbacks"):
            pass


def test_blocking_callbacks_can_make_any_call(caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.ERROR, logger="seafoam"), joined_blocking(2) as (one, two):
        calls: Queue[str] = Queue()

        def inside(event: seafoam.Event) -> None:
            two.all_nodes()
            two.broadcast("answer")
            if isinstance(event, seafoam.BroadcastEvent) and event.bytes == b"last":
                handle.remove()
                two.close()
            calls.put("called")
            raise ValueError("on purpose")

        handle = two.on_event(inside, kinds=EventKind.BROADCAST)
        for text in ("first", "second", "last"):
            one.broadcast(text)
            assert calls.get(timeout=SECONDS) == "called"
        assert two.is_closed()
        one.close()  # nobody is left to acknowledge that it leaves
        # The last one raises after it was heard of.
        assert until(lambda: sum(bool(record.exc_info) for record in caplog.records) >= 3)
    assert len([record for record in caplog.records if record.exc_info]) == 3


def test_blocking_system_exit_ends_only_the_call(caplog: pytest.LogCaptureFixture) -> None:
    with caplog.at_level(logging.ERROR, logger="seafoam"), joined_blocking(2) as (one, two):
        calls: Queue[tuple[str, bytes]] = Queue()

        def leaves(origin: seafoam.Node, data: bytes) -> None:
            calls.put(("leaves", data))
            sys.exit(3)

        two.on_broadcast(leaves)
        two.on_broadcast(lambda _, data: calls.put(("stays", data)))
        for data in (b"first", b"second"):
            one.broadcast(data)
            called = {calls.get(timeout=SECONDS) for _ in range(2)}
            assert called == {("leaves", data), ("stays", data)}
        assert until(lambda: sum(bool(record.exc_info) for record in caplog.records) >= 2)
        two.close()
    raised = [record for record in caplog.records if record.exc_info]
    assert [record.exc_info[0] for record in raised if record.exc_info] == [SystemExit, SystemExit]


def test_blocking_a_thread_that_ended_is_replaced(monkeypatch: pytest.MonkeyPatch) -> None:
    with joined_blocking(2) as (one, two):
        ended: Queue[object] = Queue()
        monkeypatch.setattr(threading, "excepthook", lambda told: ended.put(told.exc_type))
        with monkeypatch.context() as broken:
            broken.setattr(seafoam.CallbackHandle, "turn", None)
            two.on_event(print, kinds=EventKind.BROADCAST)
            one.broadcast("x")
            assert ended.get(timeout=SECONDS) is TypeError
        calls: Queue[bytes] = Queue()
        two.on_broadcast(lambda _, data: calls.put(data))
        one.broadcast("y")
        assert calls.get(timeout=SECONDS) == b"y"


def test_blocking_removal_waits_for_a_running_call() -> None:
    with joined_blocking(2) as (one, two):
        begun, end = threading.Event(), threading.Event()
        finished: list[bool] = []

        def slow(event: seafoam.Event) -> None:
            begun.set()
            end.wait(SECONDS)
            finished.append(True)

        handle = two.on_event(slow, kinds=EventKind.BROADCAST)
        one.broadcast("x")
        assert begun.wait(SECONDS)
        threading.Timer(0.1, end.set).start()
        with patch("seafoam.blocking.JOIN_SECONDS", SECONDS):
            handle.remove()
        assert finished == [True]


def test_blocking_close_detaches_from_a_call_that_hangs() -> None:
    with joined_blocking(2) as (one, two):
        begun, end = threading.Event(), threading.Event()
        finished: list[bool] = []

        def hang(event: seafoam.Event) -> None:
            begun.set()
            finished.append(end.wait(SECONDS))

        two.on_event(hang, kinds=EventKind.BROADCAST)
        one.broadcast("x")
        assert begun.wait(SECONDS)
        clock = time.monotonic()
        two.close()
        assert time.monotonic() - clock > 0.5
        assert not finished
        end.set()
        one.close()  # nobody is left to acknowledge that it leaves


def test_blocking_no_callback_starts_after_close() -> None:
    with joined_blocking(2) as (one, two):
        calls: list[str] = []

        def slow(event: seafoam.Event) -> None:
            calls.append(str(event.kind))  # at once: a call that runs may end later
            time.sleep(0.05)

        two.on_event(slow)
        heard = two.events(kinds=EventKind.BROADCAST)
        for number in range(60):
            one.broadcast(f"{number}")
        for _ in range(60):
            assert heard.next(SECONDS) is not None
        two.close()
        before = list(calls)
        assert 0 < len(before) < 61  # it would take three seconds to call them all
        time.sleep(0.2)  # time for some more calls
        assert calls == before
        one.close()  # nobody is left to acknowledge that it leaves


def test_blocking_the_thread_lives_as_long_as_there_are_callbacks(
    cluster: blocking.Cluster,
) -> None:
    handles = [cluster.on_event(print, kinds=EventKind.MESSAGE) for _ in range(3)]
    dispatcher = cluster._dispatcher
    assert dispatcher is not None
    assert _has_thread(dispatcher)
    for handle in handles:
        handle.remove()
    assert until(lambda: not _has_thread(dispatcher))
    again = cluster.on_event(print, kinds=EventKind.MESSAGE)
    assert _has_thread(dispatcher)
    again.remove()


def test_blocking_a_refused_thread_is_tried_again(monkeypatch: pytest.MonkeyPatch) -> None:

    config = own()
    with blocking.Cluster(**config) as one:
        two = blocking.Cluster(name="two", initial_hosts=[one.local_node().address], **config)
        early, late = Queue[str](), Queue[str]()
        two.on_status(lambda node, _: early.put(node.name))
        with monkeypatch.context() as full:
            full.setattr(threading.Thread, "start", refuse_thread)
            with pytest.raises(RuntimeError):
                one.on_status(lambda node, _: late.put(node.name))
            with pytest.raises(RuntimeError):
                two.start()
        one.on_status(lambda node, _: late.put(node.name))
        with two:
            assert early.get(timeout=SECONDS) == one.local_node().name
            assert late.get(timeout=SECONDS) == "two"


def _has_thread(dispatcher: blocking._Dispatcher) -> bool:
    return dispatcher._thread is not None


def test_exceptions_reach_the_error_handler() -> None:
    errors: list[BaseException] = []

    def raises(event: seafoam.Event) -> None:
        raise ValueError(str(event.kind))

    async def main() -> None:
        async with seafoam.Cluster(**own(on_callback_error=errors.append)) as cluster:
            cluster.on_event(raises, kinds="closed")

    run(main())
    with blocking.Cluster(**own(on_callback_error=errors.append)) as cluster:
        cluster.on_event(raises, kinds="closed")
    assert [str(error) for error in errors] == ["closed", "closed"]
    with pytest.raises(TypeError, match="on_callback_error takes a function, not int"):
        seafoam.Cluster(**own(on_callback_error=7))


def test_the_backlog_of_a_slow_callback_does_not_hold_up_another():
    with joined_blocking(2) as (one, two):
        handled, seen = [], Queue()
        two.on_broadcast(lambda _, data: (time.sleep(0.05), handled.append(data)))
        two.on_event(lambda _: seen.put(len(handled)), EventKind.MESSAGE)
        for number in range(199):
            one.broadcast(f"{number}")
        one.broadcast("last", receipt=True)
        one.send("n1", "urgent")
        assert seen.get(timeout=SECONDS) < 150


def test_a_filtered_callback_need_not_expect_the_closed_event():
    errors = []
    with blocking.Cluster(**own(on_callback_error=errors.append)) as cluster:
        cluster.on_event(lambda event: event.node, ["status"])
        cluster.on_event(lambda event: event.misspelled, ["closed"])
        cluster.on_event(lambda event: event.payload, {seafoam.EventKind.CLOSED})
    assert sorted(error.name for error in errors) == ["misspelled", "payload"]


def test_exceptions_reach_the_logger_of_the_cluster(caplog):
    with blocking.Cluster(**own(logger=logging.getLogger("shop"))) as cluster:
        cluster.on_event(lambda _: 1 / 0, ["closed"])
    raised = [(record.name, record.exc_info[0]) for record in caplog.records if record.exc_info]
    assert raised == [("shop", ZeroDivisionError)]


@in_loop
@pytest.mark.parametrize("is_blocking", [False, True])
async def test_exceptions_of_handlers_reach_the_logger_of_the_cluster(caplog, is_blocking):
    config = own()
    async with seafoam.Cluster(**config, logger=logging.getLogger("shop")) as cluster:
        group = cluster.group("orders")
        handlers = {"member": lambda *_: 1 / 0, "stop_on_error": True}
        serving = (
            asyncio.to_thread(group.blocking.serve, **handlers)
            if is_blocking
            else group.serve(**handlers)
        )
        address = cluster.local_node().address
        async with seafoam.Cluster(**config, initial_hosts=address) as other, other.group("orders"):
            with pytest.raises(ZeroDivisionError):
                await asyncio.wait_for(serving, SECONDS)
    raised = [(record.name, record.exc_info[0]) for record in caplog.records if record.exc_info]
    assert raised == [("shop", ZeroDivisionError)]


@in_loop
async def test_a_busy_loop_does_not_change_the_order_of_callbacks():
    async with seafoam.Cluster(**own()) as cluster:
        seen = []
        cluster.on_status(lambda _, status: seen.append(status))
        cluster.on_event(lambda event: seen.append(event.node.tags["step"]), ["node"])
        for step in "abc":
            cluster.set_tag("step", step)
        cluster.blocking.leave()
        deadline = time.monotonic() + SECONDS
        while len(seen) < 4 and time.monotonic() < deadline:
            time.sleep(0.03)  # noqa: ASYNC251 - the other work of the loop
            await asyncio.sleep(0)
    assert seen == ["a", "b", "c", NodeStatus.LEFT]


@in_loop
async def test_a_callback_sleeps_while_it_waits_for_another_thread(monkeypatch):
    turns, turn = [], seafoam.CallbackHandle._take_turn
    monkeypatch.setattr(
        seafoam.CallbackHandle,
        "_take_turn",
        lambda self, *rest: turns.append(self) or turn(self, *rest),
    )
    async with seafoam.Cluster(**own()) as cluster:
        seen = asyncio.Event()
        cluster.blocking.on_event(lambda _: time.sleep(0.08), ["node"])
        waiting = cluster.on_event(lambda _: seen.set(), ["status"])
        cluster.set_tag("state", "draining")
        await cluster.leave()
        await in_time(seen.wait())
        # One for each 20 ms, even if a busy machine stretches the wait to seconds.
        assert 1 <= turns.count(waiting) < 200

"""Streams and cancellations in Python's own forms. The stories cover what all languages share."""

import asyncio
import logging
import signal
import sys
import threading
from contextlib import asynccontextmanager, contextmanager, suppress
from functools import partial
from itertools import repeat

import pytest
from seafoam import ErrorCode
from support import (
    SECONDS,
    blocking_groups,
    fails,
    groups,
    in_loop,
    in_threads,
    in_time,
    joined_blocking,
    refuse_thread,
    until,
)


@pytest.fixture(autouse=True)
def errors(caplog):
    """Check the logged errors against the list of classes that a test expects."""
    caplog.set_level(logging.ERROR, "seafoam")
    expected = []
    yield expected
    records = [it for it in caplog.get_records("call") if it.levelno >= logging.ERROR]
    assert [record.exc_info and record.exc_info[0] for record in records] == expected


@asynccontextmanager
async def served(handler):
    """Yield a group whose member n1 responds with `handler(payload)`."""
    async with groups(2, "streams") as (caller, server):
        serving = asyncio.create_task(server.serve(request=lambda _, payload: handler(payload)))
        yield caller
    await serving


@contextmanager
def served_by_threads(**handlers):
    with (
        blocking_groups(2, "streams") as (caller, server),
        in_threads(partial(server.serve, **handlers)),
    ):
        try:
            yield caller
        finally:
            server.leave()


class Endless:
    """A handler that sends one part, and whose cleanup has to wait."""

    def __init__(self):
        self.begun, self.cleaned = asyncio.Event(), asyncio.Event()

    async def __call__(self, payload):
        self.begun.set()
        try:
            if payload == b"part":
                yield b"part"
            while payload == b"flood":
                yield b"part"
            await asyncio.Event().wait()
        finally:
            await asyncio.sleep(0.05)
            self.cleaned.set()


@in_loop
async def test_each_kind_of_result_is_a_stream():
    async def generator():
        yield "a"
        yield bytearray(b"b")

    async def coroutine():
        return generator()

    results = {
        b"async": generator,
        b"awaited": coroutine,
        b"plain": lambda: (part for part in "ab"),
        b"forwarded": lambda: caller.stream("n1", "async", SECONDS),
        b"single": lambda: "ab",
    }
    async with served(lambda payload: results[payload]()) as caller:
        for kind in results:
            parts = [part async for part in caller.stream("n1", kind, SECONDS)]
            assert parts == ([b"ab"] if kind == b"single" else [b"a", b"b"]), kind


@pytest.mark.parametrize("payload", ["part", "flood"])
@in_loop
async def test_leaving_the_loop_stops_the_handler_once(payload):
    handler = Endless()
    async with served(handler) as caller:
        async for _ in caller.stream("n1", payload, None):
            break
        await in_time(handler.cleaned.wait())


@in_loop
async def test_a_cancelled_read_cancels_the_stream_which_never_looks_complete():
    handler = Endless()
    async with served(handler) as caller:
        parts = caller.stream("n1", "", None)
        reading = asyncio.ensure_future(anext(parts))
        await in_time(handler.begun.wait())
        reading.cancel()
        await in_time(handler.cleaned.wait())
        for _ in range(2):
            with fails(ErrorCode.CLOSED):
                await anext(parts)


@in_loop
async def test_a_cancellation_passes_through_a_forwarding_handler():
    handler = Endless()

    def handle(payload):
        return caller.stream("n1", "part", None) if payload == b"outer" else handler(payload)

    async with served(handle) as caller:
        parts = caller.stream("n1", "outer", None)
        assert await anext(parts) == b"part"
        await parts.aclose()
        await in_time(handler.cleaned.wait())


@in_loop
async def test_a_generator_that_returns_when_serve_ends_is_incomplete():
    async def quiet(_sender, _payload):
        yield b"part"
        with suppress(asyncio.CancelledError):
            await asyncio.Event().wait()

    async with groups(2, "streams") as (caller, server):
        serving = asyncio.create_task(server.serve(request=quiet))
        parts = caller.stream("n1", "", None)
        assert await anext(parts) == b"part"
        serving.cancel()
        await asyncio.sleep(0)
        serving.cancel()  # the second cancellation ends the handlers
        with fails(ErrorCode.NOT_AVAILABLE):
            await anext(parts)


@in_loop
async def test_an_invalid_part_breaks_the_stream(errors):
    async with served(lambda _: iter(["a", 7])) as caller:
        parts = caller.stream("n1", "", SECONDS)
        assert await anext(parts) == b"a"
        for _ in range(2):
            with fails(ErrorCode.NOT_AVAILABLE, "part"):
                await anext(parts)
    errors.append(TypeError)


@in_loop
async def test_requests_that_are_cancelled_early_do_not_delay_the_leave():
    async with served(lambda _: asyncio.Event().wait()) as caller:
        for turns in range(50):
            parts = caller.stream("n1", "", None)
            for _ in range(turns):
                await asyncio.sleep(0)
            await parts.aclose()


@pytest.mark.parametrize("is_coroutine", [False, True])
def test_a_request_that_is_cancelled_behind_a_blocked_loop_never_starts(is_coroutine):
    begun, first_has_begun, is_cancelled = [], threading.Event(), threading.Event()

    def block(_sender, payload):
        begun.append(payload)
        first_has_begun.set()
        assert is_cancelled.wait(SECONDS)
        return b""

    async def block_in_task(sender, payload):
        return block(sender, payload)

    with joined_blocking(1) as (cluster,):
        group = cluster.group("streams")
        first, second = (group.stream("n0", payload, None) for payload in ("1", "2"))
        serving = group.asyncio.serve(request=block_in_task if is_coroutine else block)
        with in_threads(partial(asyncio.run, serving)):
            assert first_has_begun.wait(SECONDS)
            second.close()
            assert until(lambda: cluster.stats()["requests_abandoned"] == 1)
            is_cancelled.set()
            assert list(first) == []
            group.leave()
    assert begun == [b"1"]


def test_leaving_the_loop_closes_the_generator_on_its_thread():
    closed = threading.Event()

    def flood(_sender, _payload):
        try:
            yield from repeat(bytes(1000))
        finally:
            closed.set()

    with served_by_threads(request=flood) as caller:
        for _ in caller.stream("n1", "", None):
            break
        assert closed.wait(SECONDS)


def test_a_stream_without_a_thread_has_not_started(monkeypatch, errors):
    with served_by_threads(request=lambda *_: "part") as caller:
        assert caller.request("n1", "", SECONDS) == b"part"  # serving has begun
        with monkeypatch.context() as full, fails(ErrorCode.UNKNOWN_NODE, "thread"):
            full.setattr(threading.Thread, "start", refuse_thread)
            next(caller.stream("n1", "", SECONDS))
        assert list(caller.stream("n1", "", SECONDS)) == [b"part"]
    errors.append(RuntimeError)


def test_any_request_gets_what_has_no_other_handler():
    def describe(request):
        yield f"{request.sender.name} {request.subject} {request.wait_cancelled(0)}"
        yield request.bytes

    with served_by_threads(any_request=describe) as caller:
        assert list(caller.stream("n1", "a", SECONDS)) == [b"n0 None False", b"a"]
    with served_by_threads(any_request=describe, request=lambda *_: "own") as caller:
        assert caller.request("n1", "", SECONDS) == b"own"


@pytest.mark.skipif(sys.platform == "win32", reason="needs pthread_kill")
@pytest.mark.parametrize("is_stream", [False, True])
def test_ctrl_c_cancels_a_request(is_stream):
    stopped = threading.Event()

    def interrupt(request):
        signal.pthread_kill(threading.main_thread().ident, signal.SIGUSR1)
        if request.wait_cancelled(SECONDS):
            stopped.set()
        return b""

    previous = signal.signal(signal.SIGUSR1, signal.default_int_handler)
    try:
        with served_by_threads(any_request=interrupt) as caller:
            call = (lambda *given: next(caller.stream(*given))) if is_stream else caller.request
            with pytest.raises(KeyboardInterrupt):
                call("n1", "", None)
            assert stopped.wait(SECONDS)
    finally:
        signal.signal(signal.SIGUSR1, previous)

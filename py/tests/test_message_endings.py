"""What the end of a process, a cluster or a call does to messages, and what handlers share."""

import asyncio
import threading
from contextvars import ContextVar

import pytest
import seafoam
from seafoam import ErrorCode, SeafoamError, blocking
from support import (
    SECONDS,
    blocking_groups,
    fails,
    groups,
    in_loop,
    in_threads,
    in_time,
    own,
    python,
)

STRANDED = {"initial_hosts": ["file:/no/such/file"]}
tenant = ContextVar("tenant", default=b"nobody")


def swap_tenant(payload):
    before = tenant.get()
    tenant.set(payload)
    return before


@pytest.mark.parametrize(
    "end", ["pass", "cluster.close(); os._exit(0)", "ctypes.CDLL(None).exit(0)"]
)
def test_a_script_delivers_what_it_has_sent(end):
    program = f"""
        import ctypes, os, sys
        from seafoam.blocking import Cluster

        cluster = Cluster.start(cluster_name=sys.argv[1], initial_hosts=sys.argv[2])
        group = cluster.group("news", reads=False)
        cluster.broadcast("notice")
        group.post(bytes(8 << 20))
        {end}
    """
    config = own()
    with blocking.Cluster(**config) as server:
        notices, news = server.events("broadcast"), server.group("news")
        server.ready()
        done = python(program, config["cluster_name"], server.local_node().address)
        assert done.returncode == 0, done.stderr
        assert notices.next(SECONDS).bytes == b"notice"
        message = next(it for it in news.events(SECONDS) if type(it) is seafoam.MessageEvent)
        assert len(message.bytes) == 8 << 20


def test_no_wait_returns_while_the_exit_delivers_messages():
    program = """
        import ctypes, os, threading
        from seafoam.blocking import Cluster

        cluster = Cluster.start(initial_hosts=["file:/no/such/file"])
        cluster.broadcast("undeliverable")
        events = cluster.events("message")

        def wait():
            events.next(1)
            os.write(1, b"returned")

        threading.Thread(target=wait).start()
        ctypes.CDLL(None).exit(3)
    """
    done = python(program)
    assert (done.returncode, done.stdout) == (3, ""), done.stderr


def test_close_fails_if_it_cannot_deliver_and_abort_does_not():
    closed, aborted = (blocking.Cluster.start(**own(**STRANDED)) for _ in range(2))
    for cluster in (closed, aborted):
        cluster.broadcast("lost")
    aborted.abort()
    with fails(ErrorCode.TIMEOUT, "1 queued messages"):
        closed.close()
    assert closed.is_closed()
    closed.close()


@in_loop
async def test_ask_fails_without_a_cluster():
    async with seafoam.Cluster(**own(**STRANDED)) as cluster:
        group = cluster.group("workers")
        with fails(ErrorCode.TIMEOUT):
            assert not [answer async for answer in group.ask("busy?", 0.1)]
        with fails(ErrorCode.TIMEOUT):
            assert not list(group.blocking.ask("busy?", 0.1))


@in_loop
async def test_an_answer_has_the_code_of_its_handler():
    def reject(*_):
        raise SeafoamError.application(404, "no such order")

    async with groups(2, "orders") as (caller, server):
        serving = asyncio.create_task(server.serve(request=reject))
        (answer,) = [answer async for answer in caller.ask("7", SECONDS)]
        assert (answer.failure.application_code, str(answer.failure)) == (404, answer.error)
    await serving


@pytest.mark.parametrize("code", [0, 2**31, "404"])
def test_an_invalid_code_is_rejected(code):
    with fails(ErrorCode.INVALID_CONFIG, "32 bits other than 0"):
        SeafoamError.application(code, "no")


@in_loop
async def test_the_context_of_a_coroutine_reaches_no_other_handler():
    seen = asyncio.Queue()

    async def message(_, payload):
        before = swap_tenant(payload)
        await asyncio.sleep(0)  # the handler resumes in its own context
        seen.put_nowait((before, tenant.get()))

    async with groups(2, "orders") as (caller, server):
        handlers = {"member": lambda *_: tenant.set(b"member"), "message": message}
        serving = asyncio.create_task(server.serve(request=lambda *_: tenant.get(), **handlers))
        for name in (b"a", b"b"):
            caller.post(name)
            assert await in_time(seen.get()) == (b"nobody", name)
        assert await caller.request("n1", "", SECONDS) == b"nobody"
    await serving


def test_the_context_of_a_thread_reaches_no_other_handler():
    def handle(_, payload):
        return swap_tenant(payload)

    with (
        blocking_groups(2, "orders") as (caller, server),
        in_threads(lambda: server.serve(message=handle, request=handle)),
    ):
        caller.publish("first")
        responses = [caller.request("n1", name, SECONDS) for name in "ab"]
        server.leave()
    assert responses == [b"nobody"] * 2


@in_loop
async def test_what_a_plain_generator_returns_is_its_last_part():
    def rows(*_):
        yield "row"
        return "total"

    async with groups(2, "rows") as (caller, server):
        serving = asyncio.create_task(server.serve(request=rows))
        assert [part async for part in caller.stream("n1", "")] == [b"row", b"total"]
    await serving


def test_a_cancellation_closes_the_idle_stream_that_a_thread_relays():
    stopped = threading.Event()

    def source(request):
        yield "first"
        if request.wait_cancelled(SECONDS):
            stopped.set()

    with (
        blocking_groups(3, "watch") as (caller, relay, worker),
        in_threads(
            lambda: worker.serve(any_request=source),
            lambda: relay.serve(request=lambda *_: relay.stream("n2", "")),
        ),
    ):
        parts = caller.stream("n1", "")
        assert next(parts) == b"first"
        parts.close()
        has_stopped = stopped.wait(SECONDS / 2)
        relay.leave()
        worker.leave()
    assert has_stopped


@pytest.mark.parametrize("is_complete", [False, True])
def test_a_task_fails_only_if_it_reaches_the_end_that_a_shutdown_has_caused(is_complete):
    began, results = threading.Event(), []

    def collect(_):
        began.set()
        for event in group:
            if is_complete and type(event) is seafoam.RequestEvent:
                group.reply(event.id, "")
                break

    def schedule():
        try:
            results.append(cluster.run_task("report", None, collect))
        except SeafoamError as error:
            results.append(error.code)

    with blocking.Cluster(**own(arbiter="in-process")) as cluster:
        group = cluster.group("reports")
        with in_threads(schedule):
            assert began.wait(SECONDS)
            if is_complete:
                group.request(cluster.local_node(), "report", SECONDS)
            cluster.leave()
    assert results == [True if is_complete else ErrorCode.NOT_LEADER]

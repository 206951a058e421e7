"""`Group.serve`: one bad event or slow function harms only itself, and the end is graceful."""

import asyncio
import logging
import threading
import time

import pytest
import seafoam
from support import (
    SECONDS,
    blocking_groups,
    groups,
    in_loop,
    in_threads,
    in_time,
    joined,
    next_of,
    run,
    until,
    until_true,
)


def only_ones(seen: list[bytes]) -> None:
    """Stand for a function that cannot read a message."""
    if seen[-1] == b"bad":
        raise ValueError("not a message")


# Safety test: never retried.
def test_a_failed_handler_loses_only_its_event(caplog: pytest.LogCaptureFixture) -> None:
    async def main() -> None:
        async with joined(2) as clusters:
            sender, receiver = (cluster.group("chat") for cluster in clusters)
            await sender.ready(2, timeout=SECONDS)
            seen: list[bytes] = []
            done = asyncio.Event()

            async def message(_sender: seafoam.Node, payload: bytes) -> None:
                await asyncio.sleep(0)
                seen.append(payload)
                only_ones(seen)
                if payload == b"good":
                    done.set()

            serving = asyncio.create_task(receiver.serve(message=message))
            await sender.publish(b"bad")
            await sender.publish(b"good")
            await in_time(done.wait())
            assert clusters[1].stats()["group_failures"] == 1
            receiver.leave()
            await in_time(serving)

    with caplog.at_level(logging.ERROR, "seafoam"):
        run(main())
    (record,) = [record for record in caplog.records if "failed to handle" in record.message]
    assert record.message == "group chat: this program failed to handle a message event of n0"
    assert record.exc_info is not None


# Safety test: never retried.
def test_a_failed_handler_loses_only_its_event_in_threads() -> None:
    with blocking_groups(2, "chat") as (sender, receiver):
        seen: list[bytes] = []

        def message(_sender: seafoam.Node, payload: bytes) -> None:
            seen.append(payload)
            only_ones(seen)

        with in_threads(lambda: receiver.serve(message=message)):
            sender.publish(b"bad")
            sender.publish(b"good")
            assert until(lambda: seen == [b"bad", b"good"])
            receiver.leave()


@in_loop
async def test_stop_on_error_ends_serve_and_leaves() -> None:
    async with groups(2, "chat") as (sender, receiver):

        def check(_sender: seafoam.Node, payload: bytes) -> None:
            assert payload == b"expected"

        await sender.publish(b"another")
        with pytest.raises(AssertionError):
            await in_time(receiver.serve(message=check, stop_on_error=True))
        await until_true(lambda: len(sender.members()) == 1)


@in_loop
async def test_a_state_that_cannot_be_merged_or_sent_does_not_end_serve() -> None:
    async with groups(2, "cache", shares_state=True) as (old, new):
        seen = asyncio.Event()

        def merge(_node: seafoam.Node, _state: bytes) -> None:
            raise ValueError("another version")

        serving = [
            asyncio.create_task(
                old.serve(message=lambda *_: seen.set(), state=lambda: bytes(65 << 20), merge=merge)
            ),
            asyncio.create_task(new.serve(state=lambda: b"new", merge=merge)),
        ]
        await until_true(lambda: len(new.members()) == 2)
        await new.publish(b"hello")
        await in_time(seen.wait())
        assert not any(task.done() for task in serving)


@in_loop
async def test_requests_are_answered_while_a_function_runs() -> None:
    async with groups(2, "both") as (one, two):
        done: list[str] = []

        def serve(group: seafoam.Group, other: str) -> asyncio.Task[None]:
            async def message(_sender: seafoam.Node, payload: bytes) -> None:
                if payload == b"changed":
                    done.append((await group.request(other, b"?", SECONDS)).decode())

            return asyncio.create_task(
                group.serve(message=message, request=lambda *_: f"answer to {other}")
            )

        serving = [serve(one, "n1"), serve(two, "n0")]
        await asyncio.gather(*(group.publish(b"changed") for group in (one, two) * 3))
        await until_true(lambda: len(done) == 6)
        assert sorted(set(done)) == ["answer to n0", "answer to n1"]
        assert not any(task.done() for task in serving)


# Safety test: never retried.
@in_loop
async def test_a_request_sees_what_an_earlier_message_did_and_messages_keep_their_order() -> None:
    async with groups(2, "order") as (sender, receiver):
        seen: list[bytes] = []
        first = asyncio.Event()

        async def message(_sender: seafoam.Node, payload: bytes) -> None:
            if payload == b"0":
                await first.wait()
            await asyncio.sleep(0.001)
            seen.append(payload)

        serving = asyncio.create_task(
            receiver.serve(message=message, request=lambda *_: b" ".join(seen))
        )
        for number in range(1, 4):
            await sender.publish(str(number))
            answer = await sender.request("n1", b"", SECONDS)
            assert answer.split()[-1] == str(number).encode()
        for number in range(4):
            await sender.publish(str(number))
        assert await sender.request("n1", b"", SECONDS) == b"1 2 3"  # the function 0 still runs
        first.set()
        await sender.publish(b"last")
        await until_true(lambda: len(seen) == 8)
        assert seen == [b"1", b"2", b"3", b"0", b"1", b"2", b"3", b"last"]
        serving.cancel()


@in_loop
async def test_a_blocked_event_loop_lets_no_request_overtake() -> None:
    async with groups(2, "blocked") as (sender, receiver):
        seen: list[bytes] = []

        def message(_sender: seafoam.Node, payload: bytes) -> None:
            if payload == b"blocks":
                time.sleep(0.2)  # ten times as long as a request waits for a handler
            seen.append(payload)

        serving = asyncio.create_task(
            receiver.serve(message=message, request=lambda *_: str(len(seen)))
        )
        for payload in [b"blocks", *[b""] * 10_000]:
            sender.post(payload)
        assert await sender.request("n1", b"", SECONDS) == b"10001"
        serving.cancel()


@pytest.mark.parametrize("kind", ["blocks", "blocks in a coroutine", "awaits"])
@in_loop
async def test_a_request_overtakes_a_series_of_slow_handlers_only_if_they_await(kind: str) -> None:
    handled = list[bytes]()

    def block(_: object, data: bytes) -> None:
        time.sleep(0.006)
        handled.append(data)

    async def handle(sender: object, data: bytes) -> None:
        if kind == "awaits":
            handled.append(await asyncio.sleep(0.006, data))
        else:
            block(sender, data)

    async with groups(2, "g") as (one, other):
        message = block if kind == "blocks" else handle
        serving = asyncio.create_task(
            other.serve(message=message, request=lambda *_: str(len(handled)))
        )
        for _ in range(100):
            one.post("")
        assert (int(await one.request("n1", "", SECONDS)) < 100) == (kind == "awaits")
    await serving


def test_threads_answer_requests_while_a_function_runs() -> None:
    with blocking_groups(2, "order") as (sender, receiver):
        seen: list[bytes] = []
        release = threading.Event()

        def message(_sender: seafoam.Node, payload: bytes) -> None:
            if payload == b"0":
                assert release.wait(SECONDS)
            seen.append(payload)

        with in_threads(
            lambda: receiver.serve(message=message, request=lambda *_: b" ".join(seen))
        ):
            for _ in range(3):
                release.clear()
                seen.clear()
                for number in range(4):
                    sender.publish(str(number))
                assert sender.request("n1", b"", SECONDS) == b""
                release.set()
                assert until(lambda: len(seen) == 4)
                assert seen == [b"0", b"1", b"2", b"3"]
                sender.publish(b"5")
                assert sender.request("n1", b"", SECONDS) == b"0 1 2 3 5"
            receiver.leave()


@in_loop
async def test_a_cancelled_serve_finishes_running_handlers() -> None:
    async with groups(2, "end") as (asker, server):
        begun, release, handled = asyncio.Event(), asyncio.Event(), list[bytes]()

        async def message(_sender: seafoam.Node, payload: bytes) -> None:
            await release.wait()
            handled.append(payload)

        async def request(_sender: seafoam.Node, payload: bytes) -> bytes:
            begun.set()
            await release.wait()
            return payload

        serving = asyncio.create_task(server.serve(message=message, request=request))
        answer = asyncio.create_task(asker.request("n1", b"question", SECONDS))
        await in_time(begun.wait())
        await asker.publish(b"1")
        await asker.publish(b"2")
        serving.cancel()
        await asyncio.sleep(0)
        release.set()
        assert await answer == b"question"
        with pytest.raises(asyncio.CancelledError):
            await in_time(serving)
        assert handled == [b"1", b"2"]


@in_loop
async def test_the_end_of_a_block_waits_for_a_long_request_but_not_for_a_hanging_handler() -> None:
    async with groups(2, "end") as (asker, server):
        begun = asyncio.Event()

        async def message(*_: object) -> None:
            begun.set()
            await asyncio.Event().wait()

        async def request(*_: object) -> bytes:
            await asyncio.sleep(11)  # longer than a leave waits for other handlers
            return b"done"

        async with server:
            serving = asyncio.create_task(server.serve(message=message, request=request))
            response = asyncio.create_task(asker.request("n1", b"", 60))
            await asyncio.sleep(0)
            await asker.publish(b"")
            await in_time(begun.wait())
        assert serving.done()
        assert await response == b"done"


@in_loop
async def test_a_second_cancellation_ends_serve_at_once() -> None:
    async with groups(2, "end") as (sender, server):
        begun = asyncio.Event()

        async def message(*_: object) -> None:
            begun.set()
            await asyncio.Event().wait()

        serving = asyncio.create_task(server.serve(message=message))
        await sender.publish(b"")
        await in_time(begun.wait())
        for _ in range(2):
            serving.cancel()
            await asyncio.sleep(0.01)
        assert serving.cancelled()


@in_loop
async def test_post_needs_no_event_loop() -> None:
    async with groups(2, "posts") as (sender, receiver):
        await asyncio.to_thread(sender.post, "hello")
        assert (await next_of(receiver.events(), seafoam.MessageEvent)).bytes == b"hello"


@in_loop
async def test_publish_and_send_take_a_timeout() -> None:
    async with groups(2, "limits") as (sender, receiver):
        assert (await sender.publish(b"a", timeout=SECONDS)).is_complete
        await sender.send("n1", b"b", timeout=SECONDS)
        with pytest.raises(seafoam.SeafoamValueError, match="timeout = -1"):
            await sender.publish(b"a", timeout=-1)
        assert len(receiver.members()) == 2

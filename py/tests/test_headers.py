"""Headers and the handler `any_event`. The stories cover each call that sends."""

import asyncio
import pickle
import threading

import pytest
import seafoam
from seafoam import ErrorCode
from support import SECONDS, blocking_groups, fails, groups, in_loop, joined, until, until_true

LIMIT = 16 * 1024


def next_message(group: seafoam.blocking.Group) -> seafoam.MessageEvent:
    return next(it for it in group.events(SECONDS) if isinstance(it, seafoam.MessageEvent))


def test_headers_have_a_limit_of_their_own() -> None:
    largest = {"a": "x" * (LIMIT - 3)}
    with blocking_groups(2, "chat") as (one, other):
        with fails(ErrorCode.PAYLOAD_TOO_LARGE, str(LIMIT)):
            one.post("first", headers={"ab": largest["a"]})
        one.post(bytes(64 << 20), headers=largest)
        message = next_message(other)
        assert (len(message.bytes), message.headers) == (64 << 20, largest)


@pytest.mark.parametrize(
    "headers", [{"": "1"}, {"é": "1"}, {"a" * 256: "1"}, {"a": "secret\0"}, {"a": b"secret"}, "a"]
)
def test_a_wrong_header_sends_nothing_and_shows_no_value(headers: object) -> None:
    with blocking_groups(2, "chat") as (one, other):
        with pytest.raises(seafoam.SeafoamError, match="rejected") as caught:
            one.post("wrong", headers=headers)
        assert "secret" not in str(caught.value)
        one.post("right", headers={"a": "1"})
        copy = pickle.loads(pickle.dumps(next_message(other)))
        assert (copy.bytes, copy.headers) == (b"right", {"a": "1"})


@in_loop
async def test_any_event_gets_what_has_no_other_handler() -> None:
    events, subjects = [], []
    async with groups(2, "chat") as (one, other):
        serving = asyncio.create_task(
            other.serve(any_event=events.append, subject_message=lambda *it: subjects.append(it))
        )
        await other.subscribe("room")
        one.post("1", subject="room")
        with fails(ErrorCode.NOT_AVAILABLE):
            await one.request("n1", "2")
        one.post("3", headers={"trace": "t"})
        await until_true(lambda: len(events) == 2)
        assert [str(it.kind) for it in events] == ["member", "message"]
        assert (events[1].headers, len(subjects)) == ({"trace": "t"}, 1)
        other.leave()
        await serving


@in_loop
async def test_a_loss_is_logged_although_any_event_gets_it(
    caplog: pytest.LogCaptureFixture,
) -> None:
    events = []
    async with joined(2) as (sender, receiver):
        one, other = sender.group("chat"), receiver.group("chat")
        serving = asyncio.create_task(other.serve(any_event=events.append))
        await one.ready(2)
        await one.publish("1")
        await sender.abort()
        await until_true(lambda: "missed" in caplog.text)
        assert [it.sender.name for it in events if isinstance(it, seafoam.LaggedEvent)] == ["n0"]
        other.leave()
        await serving


def test_after_a_failure_any_event_still_stops_the_work() -> None:
    keys, failures = set(), []

    def handle(event: seafoam.Event) -> None:
        if isinstance(event, seafoam.MessageEvent):
            raise KeyError
        if isinstance(event, seafoam.WorkEvent):
            keys.symmetric_difference_update([*event.added, *event.removed])

    def serve(group: seafoam.blocking.Group) -> None:
        with pytest.raises(KeyError) as caught:
            group.serve(any_event=handle, stop_on_error=True)
        failures.append(caught.value)

    with blocking_groups(2, "work") as (one, other):
        other.share_exclusively(["tea"])
        thread = threading.Thread(target=serve, args=[other])
        thread.start()
        assert until(lambda: keys == {"tea"})
        one.post("fail")
        thread.join(SECONDS)
        assert (keys, len(failures)) == (set(), 1)


@in_loop
async def test_a_short_interval_spreads_state_without_messages() -> None:
    own, merged = [b"old"], []
    async with groups(2, "cache", shares_state=True) as (one, other), asyncio.TaskGroup() as tasks:
        tasks.create_task(one.serve(state=lambda: own[0]))
        tasks.create_task(other.serve(state=bytes, merge=lambda _, state: merged.append(state)))
        await other.ready(2)
        one.set_state_interval(0.1)
        for state in (b"1", b"2", b"3"):
            own[0] = state
            await until_true(lambda: merged[-1:] == own)
        one.leave()
        other.leave()

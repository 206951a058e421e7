"""However `serve` ends, its exclusive keys do not move while their work is running."""

# Safety tests: never retried.

import asyncio
import time

import pytest
from support import (
    SECONDS,
    VOTER,
    in_loop,
    in_time,
    joined,
    joined_blocking,
    lease_is_renewed,
    until_true,
)

LEASE_MILLIS = 1000
STOP_SECONDS = 3  # longer than a permit and its margin
DEADLINE_SECONDS = 10  # for the other handlers after a cancellation


@pytest.mark.parametrize("ending", ["cancel", "cancel twice", "failure"])
@lease_is_renewed(LEASE_MILLIS)
@in_loop
async def test_a_key_stays_while_its_work_stops(ending: str) -> None:
    started, stopping, stopped = asyncio.Event(), asyncio.Event(), asyncio.Event()

    async def work(added: list[str], _removed: list[str]) -> None:
        (started if added else stopping).set()
        if not added:
            await stopped.wait()

    async with joined(2, **VOTER, leader_lease_millis=LEASE_MILLIS) as (voter, node):
        old, new = node.group("feeds"), voter.group("feeds")
        await new.ready(2, timeout=SECONDS)
        old.share_exclusively(["feed"])
        serve = old.serve(work=work, message=lambda *_: 1 / 0, stop_on_error=True)
        served = asyncio.create_task(serve)
        await in_time(started.wait())
        if ending == "failure":
            await new.publish(b"")
        else:
            served.cancel()
        await in_time(stopping.wait())
        if ending == "cancel twice":
            served.cancel()
        new.share_exclusively(["feed"])
        await asyncio.sleep(STOP_SECONDS + (DEADLINE_SECONDS if ending == "cancel" else 0))
        assert new.token("feed") is None
        assert served.done() == (ending == "cancel twice")
        stopped.set()
        with pytest.raises(ZeroDivisionError if ending == "failure" else asyncio.CancelledError):
            await in_time(served)
        if ending != "cancel twice":
            await until_true(lambda: new.token("feed") is not None)


@pytest.mark.parametrize("error", [KeyboardInterrupt, SystemExit])
@lease_is_renewed(LEASE_MILLIS)
def test_a_key_stays_if_its_removal_is_interrupted(error: type[BaseException]) -> None:
    def work(added: list[str], _removed: list[str]) -> None:
        if not added:
            raise error
        old.leave()

    with joined_blocking(2, **VOTER, leader_lease_millis=LEASE_MILLIS) as (voter, node):
        old, new = node.group("feeds"), voter.group("feeds")
        old.share_exclusively(["feed"])
        with pytest.raises(error):
            old.serve(work=work)
        new.share_exclusively(["feed"])
        time.sleep(STOP_SECONDS)
        assert new.token("feed") is None


def test_stop_on_error_stops_the_work_on_this_thread() -> None:
    def work(added: list[str], removed: list[str]) -> None:
        seen.append((added, removed))
        if added:
            raise ValueError("no disk")

    seen: list[tuple[list[str], list[str]]] = []
    with joined_blocking(1, **VOTER) as (node,):
        group = node.group("feeds")
        group.share_exclusively(["feed"])
        with pytest.raises(ValueError, match="no disk"):
            group.serve(work=work, stop_on_error=True)
    assert seen == [(["feed"], []), ([], ["feed"])]

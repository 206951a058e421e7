"""A replica of the production rig. It does each kind of work, and reports what it really did.

    replica.py KEY...
    replica.py --jobs    only competes for three jobs

The SEAFOAM_ variables configure its node. Without keys, it is only a member. Each line of the
output is a record of `rig/production/history.py`. Each line of the input is `resign`, or has the
arguments of `Replica.share`. SIGTERM or the end of the input makes it leave.
"""

import asyncio
import contextlib
import itertools
import json
import logging
import os
import re
import signal
import sys
import threading
import time
from collections import deque
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator, Sequence
from functools import cached_property, partial

import seafoam

from messenger import Messenger

PERIOD_S = float(os.environ["RIG_PERIOD_S"])
"""Interval between two occurrences or new claims. It is the same in all replicas."""
CHOSEN_LEASE_S = int(os.environ.get("SEAFOAM_LEADER_LEASE_MILLIS", "0")) / 1000 or None
LEASE_S = CHOSEN_LEASE_S or PERIOD_S
TASK_LEASE_S = None if "RIG_DEFAULT_TASK_LEASE" in os.environ else CHOSEN_LEASE_S
GRACE_S = 5 * CHOSEN_LEASE_S if CHOSEN_LEASE_S else 60.0
"""Like the default, it outlasts an election or a handover."""
SAMPLE_S = 0.02
REPORT_S = 0.25
STALL_S = LEASE_S / 10
OLD_CLAIM_PERIODS = 12
URGENT_STOP_S = LEASE_S / 20
"""Time that lost work needs to stop. With an unreported stall, it fits into a fifth of a lease."""
VOLUNTARY_STOP_S = LEASE_S / 2
"""Time that work needs to stop after `leave` or `resign`, which must wait for it."""
RETRIED_TASKS = 64
"""The occurrences take these names in turn, because a later occurrence would end the retries."""
HAS_PEERS = os.environ.get("SEAFOAM_PEERS_ENABLED") != "false"
ARBITER = os.environ.get("SEAFOAM_ARBITER", "")
DEFECT = os.environ.get("RIG_DEFECT")
"""A control: `hides success`, `hides failure`, `never stops`, `is late`, or a messenger's."""
OUTPUT_LOCK = threading.Lock()
HAS_PLAIN_ROW = ARBITER.startswith("postgres") and "--jobs" not in sys.argv

if HAS_PLAIN_ROW:  # psycopg is slow to import
    from plain_row import competing


class AttemptError(Exception):
    """The intended failure of a task."""


def report(record: str, **fields: object) -> None:
    """Print one record. Any thread may call this."""
    with OUTPUT_LOCK:
        print(json.dumps({"record": record, **fields}), flush=True)


def report_lost_term(record: logging.LogRecord) -> bool:
    """Report a warning of a lost term, and let it pass. Stopping work gets no other sign."""
    found = re.search(r"(?:stopped leading \(|must stop: )term (\d+)", record.getMessage())
    if found and record.levelno >= logging.WARNING:
        report("lost term", term=int(found[1]), at=time.monotonic(), lease_s=LEASE_S)
    return True


class Hold:
    """Work under one token."""

    def __init__(self, kind: str, name: str, token: int, is_held: Callable[[], bool]) -> None:
        """Begin the work."""
        self._fields = {"kind": kind, "name": name, "token": token, "begin": time.monotonic()}
        self.kind = kind
        self._is_held = is_held
        self._held_until = self._reported = 0.0
        self.sample()

    def sample(self, *, is_last: bool = False) -> bool:
        """Return whether the hold lasts."""
        now = time.monotonic()  # before the check, so that a pause cannot prolong the hold
        if is_held := self._is_held():
            self._held_until = now
        if self._held_until and (is_last or now > self._reported + REPORT_S):
            self._reported = now
            report("hold", **self._fields, held_until=self._held_until, worked_until=now)
        return is_held


async def periods(period_s: float) -> AsyncIterator[int]:
    """Yield the number of each period at its start, so that all replicas compete."""
    while True:
        await asyncio.sleep(period_s - time.time() % period_s)
        yield round(time.time() / period_s)


class Replica:
    """Each workload is a coroutine that runs until it is cancelled."""

    def __init__(self, cluster: seafoam.Cluster) -> None:
        """Begin without work."""
        self._cluster = cluster
        self._holds: set[Hold] = set()
        self._keys: dict[str, Hold] = {}
        self._key_stop_s = 0.0
        self._is_leaving = self._is_resigning = False

    @cached_property
    def _group(self) -> seafoam.Group:
        return self._cluster.group("accounts")

    async def sample(self, interval_s: float = SAMPLE_S) -> None:
        """Sample all holds, and report the times in which this process did not run."""
        last = time.monotonic()
        while True:
            await asyncio.sleep(interval_s)
            if (now := time.monotonic()) > last + STALL_S:
                report("stall", begin=last, end=now)
            last = now
            for hold in self._holds:
                hold.sample()
            for key in [key for key, hold in self._keys.items() if not hold.sample()]:
                self._begin_key(key)  # it may have a new token

    def _stop_s(self, kind: str) -> float:
        # A leave lets runs and locks finish, so only a loss stops them.
        is_voluntary = self._is_leaving and kind in {"lead", "job", "key"}
        is_voluntary |= self._is_resigning and kind == "lead"
        return VOLUNTARY_STOP_S if is_voluntary else URGENT_STOP_S

    @contextlib.asynccontextmanager
    async def _working(self, hold: Hold) -> AsyncIterator[None]:
        self._holds.add(hold)
        try:
            yield
        finally:
            while DEFECT == "never stops":
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.Event().wait()
            try:
                await asyncio.sleep(self._stop_s(hold.kind))
            finally:
                self._holds.remove(hold)
                hold.sample(is_last=True)

    async def lead(self) -> None:
        """Lead the cluster whenever possible."""

        async def work(run: seafoam.Run) -> None:
            async with self._working(Hold("lead", "lead", run.token, run.held)):
                await asyncio.Event().wait()

        await self._cluster.run_as_leader(work).wait()

    async def hold_job(self, name: str = "job") -> None:
        """Hold a job whenever possible."""
        while True:
            with contextlib.suppress(seafoam.LeadershipLost):
                async with (
                    self._cluster.leadership(job=name) as tenure,
                    self._working(Hold(name, name, tenure.term, tenure.held)),
                ):
                    await asyncio.Event().wait()

    async def hold_plain_row(self) -> None:
        """Do the same without seafoam."""
        with competing(ARBITER, LEASE_S) as is_held:
            while True:
                hold = Hold("plain row", "plain row", 0, is_held)
                was_held = hold.sample()
                await asyncio.sleep(SAMPLE_S)
                while was_held and hold.sample():  # noqa: ASYNC110
                    await asyncio.sleep(SAMPLE_S)

    async def resign(self) -> None:
        """Give the lead up while its work runs."""
        self._is_resigning = True
        with contextlib.suppress(seafoam.SeafoamError):
            await self._cluster.resign()
        self._is_resigning = False

    async def leave(self) -> None:
        """Leave the cluster while all work runs."""
        self._is_leaving = True
        await self._cluster.leave()

    def share(self, keys: Sequence[str], weight: int = 1, stop_s: float = 0) -> None:
        """Set the keys, the weight, and the time that the work on a key needs to stop."""
        self._key_stop_s = stop_s
        self._group.share_exclusively(keys, weight=weight)

    async def work_on_keys(self, keys: Sequence[str]) -> None:
        """Work on a key from the call that adds it to the end of the call that removes it."""

        async def work(added: Sequence[str], removed: Sequence[str]) -> None:
            if removed:
                await asyncio.sleep(self._key_stop_s or self._stop_s("key"))
            for key in removed:
                self._end_key(key)
            for key in added:
                self._begin_key(key)

        self.share(keys)
        await self._group.serve(work=work)

    def _begin_key(self, key: str) -> None:
        # A key can be gone again by now, if the previous call took long.
        if (token := self._group.fence(key)) is not None:
            self._end_key(key)
            self._keys[key] = Hold("key", key, token, lambda: self._group.fence(key) == token)

    def _end_key(self, key: str) -> None:
        if hold := self._keys.pop(key, None):
            hold.sample(is_last=True)

    async def claim(self) -> None:
        """Claim a new name in even periods, and in odd ones a name that must still be taken."""
        won = set[int]()
        async for period in periods(PERIOD_S / 2):
            number = period - 1 - OLD_CLAIM_PERIODS if period % 2 else period
            with contextlib.suppress(seafoam.SeafoamError):
                if number not in won and await self._cluster.claim(
                    str(number), remember=86_400, timeout=LEASE_S
                ):
                    won.add(number)
                    report("win", kind="claim", number=number, at=time.monotonic())

    @contextlib.contextmanager
    def _calling(self, number: int, *, has_retries: bool) -> Iterator[None]:
        begin = time.monotonic()
        with contextlib.suppress(seafoam.SeafoamError):
            yield
        if not self._is_leaving:
            end = time.monotonic()
            report("task call", has_retries=has_retries, number=number, begin=begin, end=end)

    async def schedule(self) -> None:
        """Run an occurrence of a task in each period."""

        async def occurrence(number: int, run: seafoam.Run) -> None:
            report("win", kind="occurrence", number=number, at=time.monotonic())
            async with self._working(Hold("run", "run", run.token, run.held)):
                await asyncio.sleep(PERIOD_S / 2)

        async for number in periods(PERIOD_S):
            with self._calling(number, has_retries=False):
                await asyncio.sleep(GRACE_S + PERIOD_S if DEFECT == "is late" else 0)
                function = partial(occurrence, number)
                await self._cluster.run_task(
                    "tick", number * PERIOD_S, function, grace=GRACE_S, lease=TASK_LEASE_S
                )

    async def retry(self) -> None:
        """Run tasks with retries. Every other one fails in its first attempt."""
        period_s = 2 * PERIOD_S
        calls = deque[asyncio.Task[None]]()
        async for number in periods(period_s):
            while calls and calls[0].done():
                calls.popleft().result()
            if len(calls) == RETRIED_TASKS - 1:
                raise RuntimeError(f"a call with retries has lasted {len(calls)} periods")
            calls.append(asyncio.create_task(self._call_with_retries(number, number * period_s)))

    async def _call_with_retries(self, number: int, scheduled: float) -> None:
        name = f"report {number % RETRIED_TASKS}"

        def report_step(kind: str) -> None:
            report("step", kind=kind, number=number, at=time.monotonic())

        async def attempt(run: seafoam.Run) -> None:
            report_step("attempt")
            async with self._working(Hold("run", name, run.token, run.held)):
                await asyncio.sleep(PERIOD_S)
            # A function that has seen its stop has not succeeded, even if it returns.
            if succeeds := run.held() and run.attempt > number % 2:
                report_step("success")
            if DEFECT == "hides success" or not (succeeds or DEFECT == "hides failure"):
                raise AttemptError

        with self._calling(number, has_retries=True):
            # A call raises the failure of its own last attempt, even if another replica succeeds.
            with contextlib.suppress(AttemptError, seafoam.LeadershipLost):
                await self._cluster.run_task(
                    name, scheduled, attempt, retries=100, lease=TASK_LEASE_S
                )
            if not self._is_leaving:
                report_step("return")

    async def lock(self) -> None:
        """Hold a lock again and again, for long enough that it needs a renewal."""
        timed = partial(self._try_lock, at_most=LEASE_S)
        ways: list[Callable[[], Awaitable[None]]] = [self._try_lock, self._wait_for_lock, timed]
        for acquire in itertools.cycle(ways):
            with contextlib.suppress(seafoam.SeafoamError):
                await acquire()
            await asyncio.sleep(PERIOD_S)

    async def _try_lock(self, at_most: float | None = None) -> None:
        async with await self._cluster.try_lock("lock", at_most=at_most) as lock:
            if lock:
                async with self._working(Hold("lock", "lock", lock.token, lock.held)):
                    with contextlib.suppress(asyncio.TimeoutError):
                        await asyncio.wait_for(lock.wait_lost(), PERIOD_S / 2)

    async def _wait_for_lock(self) -> None:
        async with (
            self._cluster.lock("lock") as lock,
            self._working(Hold("lock", "lock", lock.token, lock.held)),
        ):
            await asyncio.sleep(PERIOD_S / 2)


async def follow_input(replica: Replica) -> None:
    """Return at the end of the input, or on SIGTERM."""
    loop, lines = asyncio.get_running_loop(), asyncio.StreamReader()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(lines), sys.stdin)
    loop.add_signal_handler(signal.SIGTERM, lines.feed_eof)
    async for line in lines:
        if line == b"resign\n":
            await replica.resign()
        else:
            replica.share(**json.loads(line))


async def main(keys: Sequence[str]) -> None:
    """Work until it is time to leave. An error of a workload makes the process fail."""
    logging.getLogger("seafoam").addFilter(report_lost_term)
    async with seafoam.Cluster() as cluster:
        replica = Replica(cluster)
        parts = [follow_input(replica)]
        if "--jobs" in keys:
            parts += [
                replica.sample(REPORT_S),
                *map(replica.hold_job, ("job", "outbox", "cleanup")),
            ]
        elif keys:
            parts += [replica.sample(), replica.lead(), replica.hold_job(), replica.claim()]
            parts += [replica.schedule(), replica.retry(), replica.lock()]
            if HAS_PLAIN_ROW:
                parts.append(replica.hold_plain_row())
            if HAS_PEERS:
                messenger = Messenger(cluster, report, DEFECT)
                parts += [messenger.serve(), messenger.talk(), replica.work_on_keys(keys)]
        tasks = [asyncio.create_task(part) for part in parts]
        report("ready")
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        for task in done:
            task.result()
        report("traffic", kind="leaving", at=time.monotonic())
        await replica.leave()
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


if __name__ == "__main__":
    asyncio.run(main(sys.argv[1:]))

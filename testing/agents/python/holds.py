"""The arguments, calls and shutdown of the roles `holder` and `nested`, in both forms."""

import asyncio
import contextlib
import signal
import sys
import threading
import time
from pathlib import Path

import seafoam.blocking

from output import say

ENDING, CUE, SCHEDULED_MILLIS, *ROLE_ARGUMENTS = sys.argv[2:]
SCHEDULED = int(SCHEDULED_MILLIS) / 1000


class Unusual(BaseException):
    """Like `gevent.Timeout`, it is not an `Exception`."""


class Hold:
    def __init__(self, name, kind, lease_millis):
        self.name, self.kind, self.lease = name, kind, int(lease_millis) / 1000
        self.progress_timeout = 2 if kind == "watched" else None

    def call(self, cluster, work, await_job):
        """Run the work. For a job, return when `await_job(worker)` does."""
        if self.kind == "task":
            cluster.run_task(self.name, SCHEDULED, work, retries=2, lease=self.lease)
        elif self.kind == "lock":
            with cluster.lock(self.name, lease=self.lease) as lock:
                work(lock)
        else:
            timeout = self.progress_timeout
            await_job(cluster.run_as_leader(work, job=self.name, progress_timeout=timeout))

    async def call_async(self, cluster, work, job_end=None):
        """Run the work. For a job, return at the event `job_end`, or else when the worker stops."""
        if self.kind == "task":
            await cluster.run_task(self.name, SCHEDULED, work, retries=2, lease=self.lease)
        elif self.kind == "lock":
            async with cluster.lock(self.name, lease=self.lease) as lock:
                await work(lock)
        else:
            timeout = self.progress_timeout
            async with cluster.run_as_leader(work, job=self.name, progress_timeout=timeout) as job:
                await (job_end or job).wait()


def await_file(path):
    while not Path(path).exists():
        time.sleep(0.05)


def start(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


@contextlib.contextmanager
def printing_result(expected_errors=BaseException):
    try:
        yield
    except expected_errors as error:
        say(f"raised {error!r}")
    else:
        say("returned")


@contextlib.contextmanager
def node_until_sigterm():
    signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
    with seafoam.blocking.Cluster() as cluster:
        yield cluster
        signal.sigwait([signal.SIGTERM])
        say("leaving")
    say("closed")


@contextlib.asynccontextmanager
async def running_until_sigterm(cluster):
    """Start an asyncio cluster, and yield the event that SIGTERM sets."""
    terminated = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, terminated.set)
    async with cluster:
        yield terminated
        await terminated.wait()
        say("leaving")
    say("closed")

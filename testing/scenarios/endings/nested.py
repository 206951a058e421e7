"""Nested holds in Python with threads. README.md of the parent directory has the arguments."""

import contextlib
import signal
import sys
import threading
import time
from pathlib import Path

import seafoam.blocking

OUTER, INNER, ENDING, _, TARGET, CUE, *TIMES = sys.argv[1:]
SCHEDULED, OUTER_LEASE, INNER_LEASE = (int(millis) / 1000 for millis in TIMES)
runs, workers = {}, {}


def say(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def await_file(path):
    while not Path(path).exists():
        time.sleep(0.05)


def hold(name, kind, lease, function):
    """Run the function once under a hold."""
    has_ended = threading.Event()

    def work(run):
        if has_ended.is_set():
            say(f"{name}-again")
            return
        runs[name] = run
        say(f"{name}-begin")
        try:
            function()
        finally:
            say(f"{name}-end")
            has_ended.set()

    if kind == "task":
        cluster.run_task(name, SCHEDULED, work, retries=2, lease=lease)
    elif kind == "lock":
        with cluster.lock(name, lease=lease) as lock:
            work(lock)
    else:
        with cluster.run_as_leader(work, job=name) as workers[name]:
            has_ended.wait()


def inner_work():
    await_file(CUE)
    if ENDING == "complete" or all(run.held() for run in runs.values()):
        say("commit")
    else:
        raise InterruptedError


def outer_work():
    with contextlib.suppress(seafoam.SeafoamError, InterruptedError):
        hold("inner", INNER, INNER_LEASE, inner_work)
    if ENDING == "check" and runs["outer"].wait_lost(2 if TARGET == "inner" else None):
        say("told")


def outer_call():
    try:
        hold("outer", OUTER, OUTER_LEASE, outer_work)
    except seafoam.SeafoamError as error:
        say(f"raised {error!r}")
    else:
        say("returned")


def stop_when_asked():
    await_file(f"{CUE}.stop")
    say("stopping")
    workers[TARGET].stop()


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with seafoam.blocking.Cluster() as cluster:
    caller = threading.Thread(target=outer_call, daemon=True)
    caller.start()
    threading.Thread(target=stop_when_asked, daemon=True).start()
    signal.sigwait([signal.SIGTERM])
say("closed")
caller.join()

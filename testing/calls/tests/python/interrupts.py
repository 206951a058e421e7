"""Presses Ctrl-C while the main thread is in a blocking call."""

import contextlib
import os
import queue
import signal
import threading
import time

import seafoam
import world
from abandoned import KINDS, expect_release
from group_calls import open_map
from report import Stopwatch, violation


def idle(seconds):
    """Sleep in short steps, because one `sleep` misses a signal that arrives as it begins."""
    for _ in range(int(seconds * 50)):
        time.sleep(0.02)


def idle_in(manager):
    with manager:
        idle(5)


WAITS = {
    "ready": lambda cluster, _name: cluster.ready(99),
    "events": lambda cluster, _name: list(cluster.events()),
    "watch": lambda cluster, _name: list(open_map(cluster).watch()),
    "serve": lambda cluster, name: cluster.group(name).serve(),
    "lock": lambda cluster, name: idle_in(cluster.lock(name, lease=world.LONG_LEASE_S)),
    "job": lambda cluster, name: idle_in(cluster.leadership(job=name)),
    "task": lambda cluster, name: cluster.run_task(
        name, None, lambda run: run.wait_lost(5), lease=world.LONG_LEASE_S
    ),
}


def interrupt(kind, context, delay_s):
    name, go, stopwatches = world.unique("interrupted"), queue.SimpleQueue(), []

    def press():
        go.get()
        time.sleep(delay_s)
        stopwatches.append(Stopwatch())
        os.kill(os.getpid(), signal.SIGINT)

    # The thread waits for `go`, so that the signal arrives neither in `start` nor before `try`.
    threading.Thread(target=press, daemon=True).start()
    try:
        go.put(None)
        with contextlib.suppress(seafoam.SeafoamError):
            WAITS[kind](context.cluster, name)
        idle(world.PATIENCE_S + 5)
        violation("Ctrl-C was swallowed", kind)
    except KeyboardInterrupt:
        stopwatches[0].report("end of a loop" if kind == "serve" else "Ctrl-C", kind)
    if kind in KINDS:
        expect_release(kind, name, context)


async def press_ctrl_c(context):
    interrupt(context.pick(*WAITS), context, context.random.random() * context.pick(0.003, 0.1))

"""The role `nested` with threads."""

import contextlib
import threading

import seafoam

import holds
from holds import CUE, ENDING, ROLE_ARGUMENTS, Hold, await_file, start
from output import say

OUTER, INNER = Hold("outer", *ROLE_ARGUMENTS[:2]), Hold("inner", *ROLE_ARGUMENTS[2:4])
TARGET = ROLE_ARGUMENTS[5]
runs, workers = {}, {}


def run_once(hold, function):
    """Run the function once under a hold."""
    has_ended = threading.Event()

    def work(run):
        if has_ended.is_set():
            say(f"{hold.name}-again")
            return
        runs[hold.name] = run
        say(f"{hold.name}-begin")
        try:
            function()
        finally:
            say(f"{hold.name}-end")
            has_ended.set()

    def await_job(worker):
        with worker as workers[hold.name]:
            has_ended.wait()

    hold.call(cluster, work, await_job)


def inner_work():
    await_file(CUE)
    if ENDING == "complete" or all(run.held() for run in runs.values()):
        say("commit")
    else:
        raise InterruptedError


def outer_work():
    with contextlib.suppress(seafoam.SeafoamError, InterruptedError):
        run_once(INNER, inner_work)
    if ENDING == "check" and runs["outer"].wait_lost(2 if TARGET == "inner" else None):
        say("told")


def outer_call():
    with holds.printing_result(seafoam.SeafoamError):
        run_once(OUTER, outer_work)


def stop_when_asked():
    await_file(f"{CUE}.stop")
    say("stopping")
    workers[TARGET].stop()


with holds.node_until_sigterm() as cluster:
    caller = start(outer_call)
    start(stop_when_asked)
caller.join()

"""The role `holder` with threads."""

import threading

import holds
from holds import CUE, ENDING, Unusual, await_file, start
from output import say

HOLD = holds.Hold("work", *holds.ROLE_ARGUMENTS)
first_run = threading.Lock()


def work(run):
    say("begin")
    match ENDING if first_run.acquire(blocking=False) else "again":
        case "return" | "ignore":
            await_file(CUE)
        case "fail" | "throw" | "exit":
            await_file(CUE)
            say("quit")
            raise {"fail": RuntimeError, "throw": Unusual, "exit": SystemExit}[ENDING]("broken")
        case "heed":
            run.wait_lost()
            say("quit")
            return
        case "pretend":  # only for the control: it reports success without having done the work
            await_file(CUE)
            say("quit")
            return
        case "listen":
            list(cluster.events(["closed"]))
        case "hang":
            threading.Event().wait()
    say("done")


def stop_at_cue(worker):
    await_file(CUE)
    worker.stop()


def await_job(worker):
    if ENDING == "heed":
        start(stop_at_cue, worker)
    worker.wait()


def call():
    with holds.printing_result():
        HOLD.call(cluster, work, await_job)


with holds.node_until_sigterm() as cluster:
    callers = [start(call) for _ in range(2 if HOLD.kind == "twins" else 1)]
if ENDING == "hang":
    await_file(CUE)
else:
    for caller in callers:
        caller.join()

"""The holder in Python with threads. README.md of the parent directory describes the arguments."""

import signal
import sys
import threading
import time
from pathlib import Path

import seafoam.blocking

KIND, ENDING, CUE, SCHEDULED_MILLIS, LEASE_MILLIS = sys.argv[1:]
SCHEDULED, LEASE = int(SCHEDULED_MILLIS) / 1000, int(LEASE_MILLIS) / 1000
first_run = threading.Lock()


class Unusual(BaseException):
    """Like `gevent.Timeout`, it is not an `Exception`."""


def say(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def await_cue():
    while not Path(CUE).exists():
        time.sleep(0.05)


def work(run):
    say("begin")
    match ENDING if first_run.acquire(blocking=False) else "again":
        case "return" | "ignore":
            await_cue()
        case "fail" | "throw" | "exit":
            await_cue()
            say("quit")
            raise {"fail": RuntimeError, "throw": Unusual, "exit": SystemExit}[ENDING]("broken")
        case "heed":
            run.wait_lost()
            say("quit")
            return
        case "pretend":  # only for the control: it reports success without having done the work
            await_cue()
            say("quit")
            return
        case "listen":
            list(cluster.events(["closed"]))
        case "hang":
            threading.Event().wait()
    say("done")


def stop_at_cue(worker):
    await_cue()
    worker.stop()


def call():
    try:
        if KIND == "task":
            cluster.run_task("work", SCHEDULED, work, retries=2, lease=LEASE)
        elif KIND == "lock":
            with cluster.lock("work", lease=LEASE) as lock:
                work(lock)
        else:
            timeout = 2 if KIND == "watched" else None
            worker = cluster.run_as_leader(work, job="work", progress_timeout=timeout)
            if ENDING == "heed":
                start(stop_at_cue, worker)
            worker.wait()
    except BaseException as error:  # noqa: BLE001 - the driver judges it
        say(f"raised {error!r}")
    else:
        say("returned")


def start(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread


signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
with seafoam.blocking.Cluster() as cluster:
    callers = [start(call) for _ in range(2 if KIND == "twins" else 1)]
    signal.sigwait([signal.SIGTERM])
    say("leaving")
say("closed")
if ENDING == "hang":
    await_cue()
else:
    for caller in callers:
        caller.join()

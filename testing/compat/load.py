"""An application that keeps working, with the released or the current package.

It competes for two jobs and a lock. With LOAD=all, it also uses a task, claims, a group and a map.
It leaves at the end of its input, in the middle of that work.

Events, with times of CLOCK_MONOTONIC in milliseconds:

    steady TOKEN FROM TO       it has held the job that it keeps for as long as it can
    moving TOKEN FROM TO       it has held the job that it gives up after a moment
    locked TOKEN FROM TO       it has held the lock
    ran SCHEDULED              it has run an occurrence of the task
    won NAME                   it has won a claim
    received PID SENDER NUMBER a message of the group has arrived; SENDER is a process id too
    lagged                     it may have missed messages
    stored KEY                 the map has acknowledged a new entry
    counted COUNT              the map has acknowledged an increment
    error WORK CODE TEXT       a call has failed before the node began to leave

Commands: `leader`, `transfer NAME`, `keys` (those of the map), `claim NAME`.
"""

import itertools
import os
import sys
import threading
import time
from collections.abc import Callable

import seafoam
from seafoam import blocking

CALL_SECONDS = 30.0
PAUSE_SECONDS = 0.1
SAMPLE_SECONDS = 0.05

cluster = blocking.Cluster.start()
entries: blocking.Map
group: blocking.Group
leaving = threading.Event()
printing = threading.Lock()
numbers = itertools.count()


def say(*words: object) -> None:
    """Print an event."""
    with printing:
        print(*words, flush=True)


def now() -> int:
    """Return the time that all processes of this machine share."""
    return time.monotonic_ns() // 1_000_000


def hold(
    kind: str, token: int, held: blocking.Run | blocking.Tenure | blocking.Lock, millis: float
) -> None:
    """Report a hold until it is lost or has lasted for a time.

    The start is read after the grant, and each end before a successful check. So the reports
    never exceed the true time of the hold, even if the process is paused.
    """
    start = now()
    while (end := now()) < start + millis and held.held():
        say(kind, token, start, end)
        held.wait_lost(SAMPLE_SECONDS)


def take_job() -> None:
    """Wait for the job `moving`, and give it up soon."""
    with cluster.leadership(job="moving") as tenure:
        hold("moving", tenure.term, tenure, millis=500)


def take_lock() -> None:
    """Wait for the lock, and release it soon."""
    with cluster.lock("migrate") as lock:
        hold("locked", lock.token, lock, millis=100)


def run_task() -> None:
    """Compete for the task's occurrence of this second."""
    scheduled = int(time.time())
    cluster.run_task("report", scheduled, lambda _: say("ran", scheduled))
    leaving.wait(0.5)


def claim() -> None:
    """Compete for a name that changes twice per second."""
    name = f"order-{now() // 500}"
    if cluster.claim(name, remember=86_400, timeout=CALL_SECONDS):
        say("won", name)


def write() -> None:
    """Add an entry to the map, and raise its counter."""
    key = f"{os.getpid()}-{now()}"
    entries.set(key, "value")
    say("stored", key)
    say("counted", entries.add("count").value)


def publish() -> None:
    """Send the next number to the group."""
    group.publish(f"{os.getpid()} {next(numbers)}")


def receive() -> None:
    """Report the messages of the group."""
    for event in group:
        if isinstance(event, seafoam.MessageEvent):
            say("received", os.getpid(), event.bytes.decode())
        elif isinstance(event, seafoam.LaggedEvent):
            say("lagged")


def repeat(work: Callable[[], None]) -> None:
    """Call a function until the node leaves."""
    while not leaving.wait(PAUSE_SECONDS):
        try:
            work()
        except seafoam.SeafoamError as error:
            if not leaving.is_set():
                say("error", work.__name__, error.code, error)


def transfer(name: str) -> str:
    """Pass the lead on. Return the code of a failure, which the caller retries."""
    try:
        cluster.transfer_leadership(name)
    except seafoam.SeafoamError as error:
        return str(error.code)
    return "ok"


COMMANDS: dict[str, Callable[..., object]] = {
    "leader": lambda: getattr(cluster.leader(), "name", "-"),
    "transfer": transfer,
    "keys": lambda: " ".join(entry.key for entry in entries.scan()),
    "claim": lambda name: cluster.claim(name, remember=86_400, timeout=CALL_SECONDS),
}

say("started", seafoam.__file__)
works = [take_job, take_lock]
if os.environ["LOAD"] == "all":
    entries = cluster.map("shop", timeout=CALL_SECONDS)
    entries.ready()
    group = cluster.group("news")
    group.ready()
    works += [run_task, claim, write, publish, receive]
cluster.run_as_leader(lambda run: hold("steady", run.token, run, float("inf")), job="steady")
threads = [threading.Thread(target=repeat, args=(work,)) for work in works]
for thread in threads:
    thread.start()
for line in sys.stdin:
    command, *arguments = line.split()
    say("done", command, COMMANDS[command](*arguments))
leaving.set()
cluster.leave(timeout=CALL_SECONDS)
cluster.close()
for thread in threads:
    thread.join()

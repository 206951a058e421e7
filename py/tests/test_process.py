"""The process around a cluster: import, Ctrl-C, fork, and the end of the interpreter."""

import contextlib
import platform
import resource
import signal
import subprocess
import sys
import textwrap
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
import seafoam
from seafoam import _native
from support import SECONDS, output_of, python, until

from harness import Process

# What a shell starts in the background ignores Ctrl-C, and so do its children.
LISTENS = "signal.signal(signal.SIGINT, signal.default_int_handler)"
BLOCKED = {
    "events": "for event in cluster.events(kinds='message'): pass",
    "next": "cluster.events(kinds='message').next()",
    "ready": "cluster.ready(9, timeout=None)",
}


@contextlib.contextmanager
def running(source: str) -> Iterator[Process]:
    """Run a program that says "waiting"."""
    with Process([sys.executable, "-c", textwrap.dedent(source)]) as child:
        assert child.read_line() == "waiting"
        yield child


def interrupt(child: Process) -> None:
    """Send Ctrl-C when the main thread sleeps in its wait.

    Python checks for signals before an event loop waits. A signal that arrives in between is
    handled only when something wakes the loop.
    """
    time.sleep(0.15)
    if sys.platform == "linux":
        assert until(lambda: "State:\tS" in Path(f"/proc/{child.pid}/status").read_text())
    child.send_signal(signal.SIGINT)


@pytest.mark.parametrize("wait", BLOCKED)
def test_ctrl_c_ends_a_wait(wait: str) -> None:
    source = f"""
    import signal, seafoam
    {LISTENS}
    cluster = seafoam.blocking.Cluster.start(listen_port=0, multicast_enabled=False)
    try:
        print("waiting", flush=True)
        {BLOCKED[wait]}
    except KeyboardInterrupt:
        print("interrupted", flush=True)
    cluster.close()
    """
    with running(source) as child:
        interrupt(child)
        assert child.read_line() == "interrupted"
        assert child.wait(SECONDS) == 0


def test_ctrl_c_ends_asyncio() -> None:
    source = f"""
    import asyncio, signal, seafoam
    {LISTENS}
    async def main():
        async with seafoam.Cluster(listen_port=0, multicast_enabled=False) as cluster:
            print("waiting", flush=True)
            async for event in cluster.events(kinds="message"):
                pass
    try:
        asyncio.run(main())
    except KeyboardInterrupt:
        print("interrupted")
    """
    with running(source) as child:
        interrupt(child)
        assert child.read_line() == "interrupted"
        assert child.wait(SECONDS) == 0


BUSY = """
import asyncio, threading, time
import seafoam

config = dict(heartbeat_millis=20, log_level="all")

def storm(cluster):
    while True:
        try:
            cluster.broadcast("x")
        except seafoam.SeafoamError as error:
            if error.code is not seafoam.ErrorCode.BUSY:
                return

def read(events):
    for event in events:
        pass
"""

ENDS = {
    "asyncio": """
async def main():
    one = await seafoam.Cluster.start(name="a", **config)
    seed = one.local_node().address
    two = await seafoam.Cluster.start(name="b", initial_hosts=seed, **config)
    await one.ready(2)
    two.on_event(lambda event: None)
    tasks = [asyncio.ensure_future(drain(two.events())) for _ in range(3)]
    threading.Thread(target=storm, args=(one,), daemon=True).start()
    await asyncio.sleep(0.05)
    keep.extend([one, two])

async def drain(events):
    async for event in events:
        pass

keep = []
asyncio.run(main())
""",
    "threads": """
one = seafoam.blocking.Cluster.start(name="a", **config)
seed = one.local_node().address
two = seafoam.blocking.Cluster.start(name="b", initial_hosts=seed, **config)
one.ready(2)
two.on_event(lambda event: None)
for _ in range(3):
    threading.Thread(target=read, args=(two.events(),), daemon=True).start()
threading.Thread(target=storm, args=(one,), daemon=True).start()
time.sleep(0.05)
""",
}


# Each kind of end so often, or less where that takes long, and so many of them at once.
RUNS = 50
AT_ONCE = 4


@pytest.mark.parametrize("runs", [1, pytest.param(RUNS, marks=pytest.mark.slow)])
@pytest.mark.parametrize("end", ENDS)
def test_the_interpreter_ends_with_busy_clusters(end: str, runs: int) -> None:
    late = time.monotonic() + SECONDS

    def once(_: int) -> subprocess.CompletedProcess[str] | None:
        if time.monotonic() > late:
            return None
        return python(BUSY + ENDS[end], seconds=SECONDS)

    with ThreadPoolExecutor(AT_ONCE) as pool:
        for number, done in enumerate(pool.map(once, range(runs))):
            if done is not None:
                assert (done.returncode, done.stdout) == (0, ""), f"run {number}: {done.stderr}"


@pytest.mark.skipif(platform.libc_ver()[0] != "glibc", reason="only glibc unwinds at pthread_exit")
def test_the_module_uses_the_unwinder_of_the_system() -> None:
    """With its own, some of the exits in the last test abort."""
    assert b"libgcc_s.so.1" in Path(_native.__file__).read_bytes()


def test_a_thread_goes_on_with_a_cluster_after_the_main_one_has_ended() -> None:
    output = output_of(
        """
        import threading, seafoam
        def work(cluster):
            threading.main_thread().join()
            print(len(cluster.all_nodes()))
            cluster.close()
        cluster = seafoam.blocking.Cluster.start()
        threading.Thread(target=work, args=(cluster,)).start()
        """
    )
    assert output == "1\n"


def test_a_forked_child() -> None:
    output = output_of(
        """
        import os, sys, seafoam
        from seafoam import blocking
        parent = blocking.Cluster.start(name="parent")
        events = parent.events()
        handle = parent.on_event(lambda event: None, kinds="message")
        seafoam.log("info", "before")

        def forked(call):
            try:
                call()
            except seafoam.SeafoamError as error:
                return error.code is seafoam.ErrorCode.FORKED
            return False

        if (child := os.fork()) == 0:
            calls = [parent.local_node, parent.all_nodes, parent.stats, parent.events, parent.leave,
                     parent.close, lambda: parent.broadcast("x"), lambda: next(events),
                     lambda: events.next(timeout=1), lambda: parent.ping_node("parent"),
                     lambda: parent.on_event(print), lambda: parent.ready(1)]
            failed = [number for number, call in enumerate(calls) if not forked(call)]
            assert failed == [], failed
            assert not parent.is_leader() and parent.is_closed()
            with blocking.Cluster(name="child") as fresh:
                fresh.on_event(lambda event: None)
                assert fresh.local_node().name == "child"
            del parent, events, handle, fresh
            sys.exit(7)
        _, status = os.waitpid(child, 0)
        assert os.waitstatus_to_exitcode(status) == 7, status
        assert [node.name for node in parent.all_nodes()] == ["parent"]
        parent.close()
        print("done")
        """
    )
    assert output == "done\n"


def test_a_forked_child_joins_its_parent() -> None:
    output = output_of(
        """
        import os, sys, seafoam
        from seafoam import blocking
        parent = blocking.Cluster.start(name="parent")
        seen = parent.events(kinds="status", timeout=20)
        seed = parent.local_node().address
        if (child := os.fork()) == 0:
            with blocking.Cluster(name="child", initial_hosts=seed) as fresh:
                fresh.ready(2, timeout=20)
            os._exit(7)
        for event in seen:
            if isinstance(event, seafoam.StatusEvent) and event.node.name == "child":
                if event.status is seafoam.NodeStatus.LEFT:
                    break
        _, status = os.waitpid(child, 0)
        assert os.waitstatus_to_exitcode(status) == 7, status
        parent.close()
        print("done")
        """
    )
    assert output == "done\n"


@pytest.mark.slow
def test_import_takes_less_than_half_as_long_as_that_of_asyncio() -> None:
    # Processor time, and a ratio: neither what else this machine does nor how fast it is may count.
    empty, loaded, beside = [], [], []
    for _ in range(9):
        empty.append(_processor_seconds("pass"))
        loaded.append(_processor_seconds("import seafoam"))
        beside.append(_processor_seconds("import asyncio"))
    assert min(loaded) - min(empty) < (min(beside) - min(empty)) / 2


def _processor_seconds(source: str) -> float:
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    subprocess.run([sys.executable, "-c", source], check=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def test_import_loads_neither_asyncio_nor_logging() -> None:
    output = output_of(
        "import sys, seafoam; print(sorted({'asyncio', 'logging', 'threading'} & set(sys.modules)))"
    )
    assert output == "[]\n"


def test_the_calls_for_threads_load_no_slow_modules() -> None:
    output = output_of(
        "import logging, sys; before = set(sys.modules); import seafoam; "
        "cluster = seafoam.shared(); "
        "cluster.group('a').publish('x'); cluster.keyring().list(); "
        "print(sorted({'asyncio', 'inspect', 'ssl'} & set(sys.modules) - before))"
    )
    assert output == "[]\n"


def test_the_module_checks_itself() -> None:
    done = subprocess.run(
        [sys.executable, "-m", "seafoam"],
        capture_output=True,
        text=True,
        timeout=SECONDS * 2,
        check=False,
    )
    lines = done.stdout.splitlines()
    assert done.returncode == 0, done.stdout + done.stderr
    assert lines[0] == f"seafoam {seafoam.__version__}"
    assert lines[1:4] == ["joined: one, two", "one hears two: hello", "two: alive -> left"]
    assert lines[-1] == "self-check passed"


def test_the_cluster_closes_between_exit_handlers_from_after_and_before_its_start() -> None:
    ended = python("""
        import atexit
        from seafoam.blocking import Cluster
        atexit.register(lambda: list(events))
        cluster = Cluster.start()
        events = cluster.events()
        atexit.register(lambda: print(bool(cluster.broadcast("bye"))))
    """)
    assert (ended.stdout, "Traceback" in ended.stderr) == ("True\n", False), ended.stderr

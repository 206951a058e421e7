"""Ports are exclusive, children do not outlive a test, and failures show the output."""

import signal
import sys
from pathlib import Path

import pytest

from harness import Process, StuckError, free_port, is_running, process_state, until

PARENT = ["sh", "-c", "sleep 600 & echo $!; wait"]


def python(source: str, *, own_group: bool = False) -> Process:
    command = [sys.executable, "-uc", f"import harness; {source}"]
    return Process(command, cwd=Path(__file__).parents[1], own_group=own_group)


def test_another_process_skips_a_reserved_port() -> None:
    port = free_port()
    order = f"harness.ports._untried = iter([{port}, *harness.ports.PORTS])"
    with python(f"{order}; print(harness.free_port())") as other:
        assert int(other.read_line()) != port


@pytest.mark.parametrize("kind", ["SOCK_STREAM", "SOCK_DGRAM"])
def test_a_bound_port_is_skipped(kind: str) -> None:
    source = f"""import socket
taken = socket.socket(type=socket.{kind})
port = harness.free_port()
taken.bind(("127.0.0.1", port))
harness.ports._untried = iter([port, *harness.ports.PORTS])
print(harness.free_port() == port)
"""
    with python(source) as test:
        assert test.read_line() == "False"


def test_a_concurrent_fork_does_not_keep_the_port() -> None:
    source = """import os, signal, socket
bind = socket.socket.bind

def bind_and_fork(self, address):
    socket.socket.bind = bind
    bind(self, address)
    if os.fork() == 0:
        signal.pause()

socket.socket.bind = bind_and_fork
socket.socket().bind(("127.0.0.1", harness.free_port()))
print("bound")
"""
    with python(source, own_group=True) as test:
        assert test.read_line() == "bound"


def test_a_group_is_killed_after_its_block() -> None:
    with Process(PARENT, own_group=True) as parent:
        child = int(parent.read_line())
    until("the child exits", lambda: not is_running(child))


def test_a_group_is_killed_with_its_test() -> None:
    start = f"parent = harness.Process({PARENT}, own_group=True)"
    with python(f"{start}; print(parent.read_line()); parent.wait()") as test:
        child = int(test.read_line())
    until("the child exits", lambda: not is_running(child))


def test_a_wait_ends_at_the_deadline_or_exit_and_shows_the_output() -> None:
    with Process(["head", "-n1"]) as process:
        with pytest.raises(StuckError, match="not within"):
            process.read_line(within_s=0.01)
        process.write_line("wrong")
        with pytest.raises(StuckError, match=r"(?s)end of the output.*wrong"):
            process.read_line("right")


def test_a_failed_block_shows_the_log(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    with pytest.raises(AssertionError), Process(["ls", "/absent"], log=tmp_path / "log") as process:
        assert process.wait() == 0
    assert "ls: " in capsys.readouterr().err


@pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")
def test_all_threads_have_stopped_when_sigstop_has_been_sent() -> None:
    source = """import threading, time
threads = [threading.Thread(target=time.sleep, args=[600]) for _ in range(200)]
[thread.start() for thread in threads]
print(*(thread.native_id for thread in threads))
"""
    with python(source) as child:
        threads = [int(word) for word in child.read_line().split()]
        for _ in range(20):
            child.send_signal(signal.SIGSTOP)
            assert {process_state(thread) for thread in reversed(threads)} == {"T"}
            child.send_signal(signal.SIGCONT)

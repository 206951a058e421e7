"""What the package may do in the application's process: signals, forks and file descriptors."""

import sys
from pathlib import Path

import pytest
from support import python

import harness

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")

MASKS = """
import contextlib, os, pathlib, queue, signal, subprocess, time
import seafoam.caches

def mask(status):
    return int(status.split("SigBlk:")[1].split()[0], 16)

signal.pthread_sigmask(signal.SIG_SETMASK, [signal.SIGUSR2])
children = queue.Queue()

def start_child(kind):
    status = subprocess.check_output(["cat", "/proc/self/status"], text=True)
    children.put((kind, mask(status)))

cluster = seafoam.shared()
seafoam.set_logger(lambda *_: start_child("logger"))
seafoam.log("error", "a line")
prices = seafoam.caches.Invalidator("prices", clear=lambda: None)
callback = cluster.on_status(lambda *_: start_child("callback"), initial=True)
job = cluster.run_as_leader(lambda run: start_child("job"))
seen = set()
while len({kind for kind, _ in seen}) < 3:
    seen.add(children.get(timeout=20))
assert {mask for _, mask in seen} == {1 << signal.SIGUSR2 - 1}, seen

def takers():
    for task in pathlib.Path("/proc/self/task").iterdir():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # the thread has ended
            if not mask((task / "status").read_text()) >> signal.SIGTERM - 1 & 1:
                yield task.name

deadline = time.monotonic() + 20
while (found := list(takers())) != [str(os.getpid())]:
    assert time.monotonic() < deadline, found
"""
EXECUTES = """
import _thread, os, subprocess
import seafoam.caches

prices = seafoam.caches.Invalidator("prices", clear=lambda: None)
_thread.start_new_thread = lambda *_: os.write(1, b"joins ")
subprocess.run(["true"], preexec_fn=os.setsid)
os.spawnlp(os.P_WAIT, "true", "true")
os.write(1, b"worker ")
if os.fork() == 0:
    os._exit(0)
os.wait()
"""
INTERRUPTED = """
import ctypes, signal
import seafoam

prices = seafoam.shared().map("prices")
prices.ready()
libc = ctypes.CDLL(None)
libc.signal(signal.SIGALRM, libc.exit)  # the exit code is the number of the signal
signal.setitimer(signal.ITIMER_REAL, 0.1)
while True:
    prices.set("tea", b"3")
"""
DESCRIPTORS = """
import os, resource, sys
import seafoam.blocking

sys.path.append(sys.argv[1])
from harness import Process, free_port

port = free_port()
CLIENTS = f'''
import socket, urllib.request
idle = [socket.create_connection(("127.0.0.1", {port})) for _ in range(200)]
print(urllib.request.urlopen("http://127.0.0.1:{port}/healthz").status, flush=True)
input()
'''
resource.setrlimit(resource.RLIMIT_NOFILE, (256, 256))
with seafoam.blocking.Cluster(admin_address=f"127.0.0.1:{port}"):
    before = len(os.listdir("/proc/self/fd"))
    with Process([sys.executable, "-c", CLIENTS]) as clients:
        assert clients.read_line().strip() == "200"
        assert len(os.listdir("/proc/self/fd")) - before <= 256 // 4
"""


def test_idle_threads_block_signals_and_children_get_the_applications_mask():
    done = python(MASKS)
    assert done.returncode == 0, done.stderr


def test_a_child_that_only_executes_a_program_starts_no_node():
    done = python(EXECUTES)
    assert done.stdout.split() == ["worker", "joins"], done.stderr


def test_exit_in_a_signal_handler_does_not_hang_in_a_call():
    assert python(INTERRUPTED).returncode == 14


def test_idle_clients_of_the_admin_endpoint_stay_within_the_share():
    done = python(DESCRIPTORS, str(Path(harness.__file__).parents[1]))
    assert done.returncode == 0, done.stderr

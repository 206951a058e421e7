"""uWSGI, imitated by its module. testing/hosts runs the real one."""

import sys

import pytest
from support import python

UWSGI = """
import os, sys, types
uwsgi = sys.modules["uwsgi"] = types.ModuleType("uwsgi")
uwsgi.numproc, uwsgi.opt = 2, {}
uwsgi.masterpid, uwsgi.worker_id = os.getpid, lambda: 0
"""
WORKER = """
import threading
import seafoam.caches

# The child of a fork without hooks can hang, so only the id of the process changes.
uwsgi.post_fork_hook = lambda: print("the application's hook")
cleared = threading.Event()
prices = seafoam.caches.Invalidator("prices", clear=cleared.set)
master = seafoam.shared()
uwsgi.worker_id = lambda: 1
uwsgi.post_fork_hook()  # without a master, the first worker is the process that has loaded this
print(seafoam.shared() is master, *sorted(it.name for it in threading.enumerate()))
cleared.clear()
os.getpid = lambda: -1
uwsgi.post_fork_hook()
print(cleared.is_set(), seafoam.shared() is master)
"""


HOOKS = "uwsgi.opt['py-call-uwsgi-fork-hooks'] = "
THREADS = """
import threading
import seafoam.caches
prices = seafoam.caches.Invalidator("prices", clear=print)
print(threading.active_count())
seafoam.shared().on_broadcast(print)
"""


@pytest.mark.parametrize(
    ("change", "may_run"),
    [
        ("", False),
        ("uwsgi.masterpid = lambda: 0", False),
        ("uwsgi.masterpid, uwsgi.numproc = lambda: 0, 1", True),
        (HOOKS + "True", True),
        (HOOKS + "b'true'", True),
        (HOOKS + "b'false'", False),
        ("uwsgi.worker_id = lambda: 1", True),
        ("sys.modules['uwsgi'] = types.ModuleType('uwsgi')", True),
    ],
)
def test_no_thread_runs_before_a_fork_without_hooks(change, may_run):
    done = python(UWSGI + change + THREADS)
    outcome = (done.stdout.split()[0], done.returncode, "add --lazy-apps" in done.stderr)
    assert outcome == (("3", 0, False) if may_run else ("1", 1, True)), done.stderr


def test_a_worker_gets_a_node_and_clears_its_caches():
    done = python(UWSGI + WORKER)
    hook = "the application's hook"
    first = "True MainThread seafoam-caches seafoam-log"
    assert done.stdout.splitlines() == [hook, first, hook, "True False"], done.stderr


PENDING_STOP = """
import signal, threading
from seafoam._threads import Thread, as_application

uwsgi.worker_id = lambda: 1
signal.signal(signal.SIGTERM, lambda *_: None)
may_begin, has_run = threading.Event(), threading.Event()
Thread("seafoam-test", lambda: may_begin.wait() and as_application(has_run.set)()).start()
# The main thread is slow to take the signal.
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGTERM])
os.kill(os.getpid(), signal.SIGTERM)
may_begin.set()
assert not has_run.wait(0.3) and signal.SIGTERM in signal.sigpending()
signal.pthread_sigmask(signal.SIG_UNBLOCK, [signal.SIGTERM])
assert has_run.wait(20)
"""


@pytest.mark.skipif(sys.platform == "win32", reason="needs signal masks")
def test_a_thread_leaves_a_pending_signal_to_the_main_thread():
    done = python(UWSGI + PENDING_STOP)
    assert done.returncode == 0, done.stderr

"""uWSGI, imitated by its module. testing/hosts runs the real one."""

import pytest
from support import python

UWSGI = """
import os, sys, types
uwsgi = sys.modules["uwsgi"] = types.ModuleType("uwsgi")
uwsgi.has_threads, uwsgi.numproc, uwsgi.opt = 1, 2, {}
uwsgi.masterpid, uwsgi.worker_id = os.getpid, lambda: 0
"""
START = """
import seafoam
seafoam.blocking.Cluster().start().close()
seafoam.blocking.Cluster().start().close()
"""
WORKER = """
import threading
import seafoam.caches

# The child of a fork without hooks can hang, so only the id of the process changes.
uwsgi.post_fork_hook = lambda: print("the application's hook")
cleared = threading.Event()
prices = seafoam.caches.Invalidator("prices", clear=cleared.set)
master = seafoam.shared()
uwsgi.post_fork_hook()  # without a master, the first worker is the process that has loaded this
print(seafoam.shared() is master, cleared.is_set())
os.getpid = lambda: -1
uwsgi.post_fork_hook()
print(cleared.wait(20), seafoam.shared() is master)
"""


@pytest.mark.parametrize(
    ("change", "advice"),
    [
        ("", "--lazy-apps"),
        ("uwsgi.masterpid = lambda: 0", "--lazy-apps"),
        ("uwsgi.masterpid, uwsgi.numproc = lambda: 0, 1", None),
        ("uwsgi.opt['py-call-uwsgi-fork-hooks'] = True", None),
        ("uwsgi.worker_id = lambda: 1", None),
        ("uwsgi.worker_id, uwsgi.has_threads = lambda: 1, 0", "--enable-threads"),
        ("sys.modules['uwsgi'] = types.ModuleType('uwsgi')", None),
    ],
)
def test_the_first_start_names_the_missing_option(change, advice):
    done = python(UWSGI + change + START)
    assert done.returncode == 0, done.stderr
    warnings = [line for line in done.stderr.splitlines() if "uWSGI" in line]
    assert [advice in line for line in warnings] == ([True] if advice else [])


def test_a_worker_gets_a_node_and_clears_its_caches():
    done = python(UWSGI + WORKER)
    hook = "the application's hook"
    assert done.stdout.splitlines() == [hook, "True False", hook, "True False"], done.stderr

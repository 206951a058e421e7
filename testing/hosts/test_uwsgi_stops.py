"""uWSGI exits after SIGTERM. UWSGI_STOPS sets the number of stops in each of the four cases."""

import os
import signal
import socket

import pytest
from runtimes import PROGRAMS, uwsgi
from test_uwsgi import get

from harness import free_port, until

STOPS = int(os.environ.get("UWSGI_STOPS", "3"))
STOP_S = 15
"""More than the 5 s for which an exit waits, and less than the 60 s after which uWSGI kills."""


@pytest.mark.parametrize("send", [os.kill, os.killpg], ids=["master", "group"])
@pytest.mark.parametrize("state", ["idle", "busy"])
@pytest.mark.parametrize("stop", range(STOPS))
def test_sigterm_stops_the_server(stage, send, state, stop):
    port = free_port()
    words = ["--wsgi-file", PROGRAMS / "stopped.py", "--master", "--workers=4", "--lazy-apps"]
    command = uwsgi(*words, port=port)
    # On one processor, a signal stays pending while other threads run.
    processors = sorted(os.sched_getaffinity(0))
    server = stage.start(["taskset", "-c", str(processors[stop % len(processors)]), *command])
    until("the workers", lambda: server.output().count("WSGI app 0") == 4)
    assert get(port, "")
    with socket.socket() as client:
        if state == "busy":
            client.connect(("127.0.0.1", port))
            client.sendall(b"GET /busy HTTP/1.0\r\n\r\n")
            until("the request", lambda: "busy\n" in server.output())
        send(server.pid, signal.SIGTERM)
        assert server.wait(STOP_S) == 0


def test_a_worker_exits_if_the_thread_of_a_job_takes_the_signal(stage):
    port = free_port()
    words = ["--wsgi-file", PROGRAMS / "signalled_job.py", "--master", "--lazy-apps"]
    server = stage.start(uwsgi(*words, port=port))
    until("the job", lambda: "the job runs" in server.output())
    assert get(port, "")
    (stage.directory / "cue").touch()
    until("the next worker", lambda: server.output().count("WSGI app 0") == 2)

"""An agent reports the functions that fail, hang or do not start in other processes."""

import contextlib
import json
import os
import signal
import subprocess
import sys
import time
import urllib.request
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

import pytest
from program import PROGRAM, environment, new_key, run, running

from harness import LONG_S, Process, free_port, until

ERROR = 'no "database" <b>\x1b[2J'
# Its arguments are the behaviour, and the name of the job unless it works as the leader.
REPLICA = f"""
import asyncio, os, sys, threading
import seafoam
from seafoam.blocking import Cluster

behaviour, job = sys.argv[1], (sys.argv[2:] or [None])[0]

def work(run):
    if behaviour == "fail" and not os.path.exists(os.environ["REPAIRED"]):
        raise OSError({ERROR!r} + "x" * 5000)
    if behaviour == "outlast":
        threading.Thread(target=cluster.close).start()
    if behaviour in ("hang", "outlast"):
        threading.Event().wait()
    if behaviour == "work":
        run.wait_lost()

async def block():
    async with seafoam.Cluster() as cluster:
        cluster.run_as_leader(lambda run: asyncio.Event().wait(), job=job, progress_timeout=1)
        await asyncio.sleep(0.1)
        print("blocked", flush=True)
        threading.Event().wait()

if behaviour == "block":
    asyncio.run(block())
with Cluster.start() as cluster:
    cluster.run_as_leader(work, job=job, progress_timeout=1 if behaviour == "hang" else None)
    threading.Event().wait()
"""


@dataclass
class Shop:
    """An agent that is the only voter, and its replicas."""

    directory: Path
    stack: contextlib.ExitStack
    admin: str
    variables: dict[str, str]

    def start(self, name, *arguments):
        env = environment(**self.variables, SEAFOAM_NAME=name, SEAFOAM_LISTEN_PORT="0")
        command = [sys.executable, "-c", REPLICA, *arguments]
        return self.stack.enter_context(Process(command, log=self.directory / name, env=env))

    def ask(self, *words, **variables):
        return run(*words, env=environment(SEAFOAM_ADMIN_ADDRESS=self.admin, **variables))[:2]

    def await_status(self, start):
        return until(start, lambda: (it := self.ask("status"))[1].startswith(start) and it)

    def get(self, path):
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(f"http://{self.admin}{path}", timeout=LONG_S) as response:
            return response.read().decode()


@contextlib.contextmanager
def open_shop(directory: Path, *options: str, **variables: str) -> Iterator[Shop]:
    port, admin = free_port(), f"127.0.0.1:{free_port()}"
    variables |= {
        "SEAFOAM_CLUSTER_NAME": f"shop-{uuid.uuid4()}",
        "SEAFOAM_LIGHTHOUSES": f"agent=127.0.0.1:{port}",
        "SEAFOAM_LISTEN_IP": "127.0.0.1",
        "REPAIRED": str(directory / "repaired"),
    }
    words = ("agent", "--name=agent", f"--listen-port={port}", f"--admin-address={admin}", *options)
    with contextlib.ExitStack() as stack:
        stack.enter_context(running(*words, log=directory / "agent", env=environment(**variables)))
        yield Shop(directory, stack, admin, variables)


@pytest.fixture
def shop(tmp_path):
    with open_shop(tmp_path) as made:
        yield made


def test_a_job_that_fails_in_every_replica_is_a_problem_until_it_succeeds(shop):
    for name in ("north", "south"):
        shop.start(name, "fail", "mailer")
    code, status = shop.await_status("problem: The job mailer keeps failing on north and south")
    assert code == 1
    assert r'"OSError: no \"database\" <b>\u{1b}[2Jxxx' in status
    assert len(status) < 600

    code, work = shop.ask("work")
    assert code == 1
    assert "\nmailer " in work
    assert "The job mailer keeps failing" in work
    assert "\x1b" not in work
    (failing,) = json.loads(shop.ask("work", "mailer", "--json")[1])["failing"]
    assert sorted(it["name"] for it in failing["members"]) == ["north", "south"]
    assert failing["members"][0]["text"].startswith(f"OSError: {ERROR}")
    assert json.loads(shop.get("/work?name=other"))["failing"] == []
    metrics = shop.get("/metrics")
    assert 'seafoam_job_failing{name="mailer"} 1\n' in metrics
    assert 'seafoam_job_failures{name="mailer",member="north"} ' in metrics
    shop.get("/readyz?members=3")

    (shop.directory / "repaired").touch()
    shop.await_status("ok")


@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGSTOP")
@pytest.mark.parametrize("path", ["/members", "/metrics", "/status?cached=true"])
def test_a_request_does_not_wait_for_a_paused_member_with_failures(tmp_path, path):
    def is_quick():
        shop.await_status("problem: The job mailer keeps failing on north")
        time.sleep(0.6)  # after which the node asks again
        north.send_signal(signal.SIGSTOP)
        try:
            began = time.monotonic()
            shop.get(path)
            return time.monotonic() - began < 0.8
        finally:
            north.send_signal(signal.SIGCONT)

    with open_shop(tmp_path) as shop:
        north = shop.start("north", "fail", "mailer")
        until("a failure", lambda: "OSError" in (tmp_path / "north").read_text())
        assert any(is_quick() for _ in range(3))


@pytest.mark.skipif(sys.platform == "win32", reason="needs SIGSTOP")
def test_a_failure_without_details_is_not_ok(shop):
    north = shop.start("north", "fail", "mailer")
    until("failures", lambda: (shop.directory / "north").read_text().count("OSError: no") >= 3)
    north.send_signal(signal.SIGSTOP)
    try:
        assert "A job has failed on north" in shop.get("/status?cached=true")
    finally:
        north.send_signal(signal.SIGCONT)


@pytest.mark.skipif(sys.platform == "win32", reason="needs a pseudoterminal")
def test_the_first_headline_of_the_members_has_the_details_of_a_failing_job(shop):
    shop.start("north", "fail", "mailer")
    until("failures", lambda: (shop.directory / "north").read_text().count("OSError: no") >= 3)
    main, terminal = os.openpty()  # a pipe gets no headline
    with os.fdopen(main, "rb") as screen, os.fdopen(terminal, "wb") as output:
        env = environment(SEAFOAM_ADMIN_ADDRESS=shop.admin)
        subprocess.run([PROGRAM, "members"], stdout=output, env=env, check=True, timeout=LONG_S)
        assert b"The job mailer keeps failing on north" in screen.readline()


def test_scrapes_alone_find_a_failing_job(shop):
    shop.start("north", "fail", "mailer")
    until("a failure", lambda: "OSError" in (shop.directory / "north").read_text())
    until("the gauge", lambda: 'seafoam_job_failing{name="mailer"} 1\n' in shop.get("/metrics"))


def test_a_function_that_hangs_is_a_warning_once_another_replica_works(shop):
    shop.start("north", "hang", "mailer")
    shop.await_status("problem: The job mailer hangs on north")
    until("the reason", lambda: "north hangs" in shop.ask("work")[1])
    shop.start("south", "work", "mailer")
    shop.await_status("warning: The job mailer hangs on north, and now runs on south")
    until("a worker", lambda: shop.ask("work")[0] == 0)
    assert 'seafoam_job_failing{name="mailer"} 0\n' in shop.get("/metrics")


def test_a_job_that_a_closed_node_keeps_for_too_long_is_a_problem(tmp_path):
    with open_shop(tmp_path, SEAFOAM_WORK_TIMEOUT_MILLIS="1000") as shop:
        shop.start("north", "outlast", "mailer")
        assert "no stop within 1s" in shop.await_status("problem: The job mailer hangs on north")[1]


def test_a_job_that_is_granted_to_a_blocked_application_is_a_problem(shop):
    holder = shop.start("north", "work", "mailer")
    until("a worker", lambda: shop.ask("work")[0] == 0)
    shop.start("south", "block", "mailer")
    until("the block", lambda: "blocked" in (shop.directory / "south").read_text())
    holder.kill()
    until("the report", lambda: "The job mailer has not started on south" in shop.ask("status")[1])
    assert 'seafoam_job_failing{name="mailer"} 1\n' in shop.get("/metrics")


def test_only_a_client_with_a_key_reads_the_error_of_the_leader(tmp_path):
    key = new_key()
    with open_shop(tmp_path, SEAFOAM_KEYS=key) as shop:
        shop.start("north", "fail")
        until("the report", lambda: "database" in shop.ask("status", SEAFOAM_KEYS=key)[1])
        assert "database" in shop.ask("work", SEAFOAM_KEYS=key)[1]
        assert shop.ask("work") == (4, "")
        metrics = shop.get("/metrics")
        assert 'seafoam_job_failures{name="",member="hidden-' in metrics
        assert "database" not in metrics
        assert "north" not in metrics

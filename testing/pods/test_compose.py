"""The Compose files of the examples and the steps of the tutorial, on a Docker engine."""

# Safety tests: never retried.

import contextlib
import json
import re
import secrets

import pytest
from docker import engine
from kubernetes import PATIENCE_S, poll

from stores import TOP

VARIABLES = (f"SEAFOAM_KEYS={secrets.token_hex(32)}", "POSTGRES_PASSWORD=secret")
MEMBERS = (
    "import urllib.request as u; print(u.urlopen('http://127.0.0.1:8000/members').read().decode())"
)
# The node tells the work to stop only if the database's rejection has not ended it already.
LOSS_OF_THE_JOB = r'must stop|the lease of the lock "job:billing" has expired'
FILES = sorted(file.name for file in TOP.glob("examples/deploy/compose*.yaml"))


@pytest.fixture(scope="module")
def host(control, images):
    with engine(control, images) as made:
        yield made


@contextlib.contextmanager
def running(host, file: str):
    """Start the services of a file, and yield a function that calls Compose for them."""

    def compose(*words: str) -> str:
        command = ("env", *VARIABLES, "docker-compose", f"--file=examples/{file}", *words)
        return host.run(*command, within_s=PATIENCE_S)

    try:
        compose("up", "--detach", "--no-build")
        yield compose
    finally:
        print(compose("logs", "--tail=30"))
        compose("down", "--volumes")


def exit_code(host, container: str) -> int:
    return int(host.run("docker", "wait", container))


@pytest.mark.parametrize("name", FILES)
def test_containers_join_and_leave(host, name) -> None:
    def statuses(container: str) -> list[str]:
        members = json.loads(host.run("docker", "exec", container, "python", "-c", MEMBERS))
        return [member["status"].lower() for member in members]

    with running(host, f"deploy/{name}") as compose:
        first, second, _ = compose("ps", "--quiet", "shop").split()
        everyone = ["alive"] * (6 if "voters" in name else 3)
        poll("all are members", lambda: statuses(first) == statuses(second) == everyone)
        host.run("docker", "stop", second)
        assert exit_code(host, second) == 0
        poll("it has left", lambda: "left" in statuses(first))


def test_the_tutorial_issues_each_invoice_once(host) -> None:
    issued: set[tuple[int, str]] = set()

    def next_worker(other_than: str = "") -> str:
        """Wait for a new invoice, and return the container that has issued it."""

        def read() -> set[tuple[int, str]]:
            lines = re.findall(
                r"(billing-\d+) +\| issued invoice (\d+)", compose("logs", "billing")
            )
            issued.update((int(number), f"tutorial-{name}") for name, number in lines)
            return issued

        before = max(read(), default=(0, ""))[0]
        new = poll(
            "an invoice", lambda: [it for it in read() if it[0] > before and it[1] != other_than]
        )
        return max(new)[1]

    with running(host, "tutorial/compose.yaml") as compose:
        next_worker()
        compose("up", "--detach", "--no-build", "--force-recreate", "--no-deps", "billing")
        crashed = next_worker()
        host.run("docker", "kill", crashed)
        frozen = next_worker(other_than=crashed)
        # `docker pause` needs a cgroup.
        host.run("docker", "kill", "--signal=STOP", frozen)
        next_worker(other_than=frozen)
        host.run("docker", "kill", "--signal=CONT", frozen)
        logs = f"docker logs {frozen} 2>&1"
        poll("it has noticed", lambda: re.search(LOSS_OF_THE_JOB, host.shell(logs)))
        next_worker()
    numbers = [number for number, _ in issued]
    assert len(numbers) == len(set(numbers))

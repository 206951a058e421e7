"""Web applications keep their maps through deployments and kills."""

# Safety tests: never retried.

import random
import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from pathlib import Path

import httpx
import pytest
from processes import APPS, started
from seafoam import blocking
from support import SECONDS, TREE, until

from harness import free_port

pytestmark = pytest.mark.slow

RECIPES = TREE / "examples" / "python" / "recipes"
UVICORN = "-m uvicorn --log-level warning --port {port}"
GUNICORN = "-m gunicorn --log-level warning --no-control-socket -b 127.0.0.1:{port} -w 2"


class Replica:
    """A server that has become ready."""

    def __init__(
        self, stack: ExitStack, command: str, folder: Path = APPS, **variables: str
    ) -> None:
        port = free_port()
        words = command.format(port=port).split()
        self.process = stack.enter_context(started(*words, folder=folder, pipes=False, **variables))
        address, headers = f"http://127.0.0.1:{port}", {"Connection": "close"}
        client = httpx.Client(base_url=address, headers=headers, timeout=SECONDS, trust_env=False)
        self.http = stack.enter_context(client)
        assert any(until(self._is_ready) for _ in range(3))

    def _is_ready(self) -> bool:
        with suppress(httpx.TransportError):
            return self.http.get("/ready").is_success
        return False

    def stop(self) -> None:
        self.process.terminate()
        self.process.wait(3 * SECONDS)


@pytest.fixture
def stack(seed: blocking.Cluster) -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


def test_djangos_cache_outlives_each_server_even_without_traffic(stack: ExitStack) -> None:
    old = Replica(stack, f"{GUNICORN} --preload visits:wsgi()")
    assert [old.http.get("/visit").text for _ in range(3)] == ["1", "2", "3"]
    for command in (
        f"{UVICORN} visits:asgi",
        f"{GUNICORN} visits:wsgi()",
        f"{UVICORN} visits:asgi",
    ):
        new = Replica(stack, command)
        old.stop()
        old = new
    assert old.http.get("/visit").text == "4"


class Users:
    """Clients that request and use links, behind a load balancer."""

    def __init__(self) -> None:
        self.replicas: dict[str, Replica] = {}
        self.tokens: dict[str, str | None] = {}
        """The user of each token, or None after the download."""
        self.has_ended = threading.Event()
        self._routing = threading.Lock()

    def request(self, method: str, path: str, token: str = "", **body: str) -> httpx.Response:
        with self._routing:
            replica = random.choice(list(self.replicas.values()))
            return replica.http.request(method, path, headers={"Token": token}, json=body or None)

    def drain(self, name: str) -> Replica:
        with self._routing:
            return self.replicas.pop(name)

    def run(self) -> None:
        while not self.has_ended.wait(0.05):
            user = f"user-{len(self.tokens)}"
            link = self.request("POST", "/link", user=user, password="sesame")
            token = link.raise_for_status().json()
            stays = len(self.tokens) % 2 == 0
            if not stays:
                self.request("POST", "/download", token).raise_for_status()
            self.tokens[token] = user if stays else None
            self.check(token)

    def check(self, token: str) -> None:
        response = self.request("GET", "/link", token)
        user = None if response.status_code == 401 else response.raise_for_status().json()
        assert user == self.tokens[token]


def test_links_and_a_rate_limit_survive_a_deployment_and_kills(
    stack: ExitStack, seed: blocking.Cluster
) -> None:
    users = Users()
    seed.map("links", copy=False)
    seed.map("attempts", copy=False)

    def start(name: str) -> None:
        command = f"{UVICORN} downloads:app"
        users.replicas[name] = Replica(
            stack, command, RECIPES, SEAFOAM_NAME=name, PASSWORD="sesame"
        )

    def guess() -> int:
        return users.request("POST", "/link", user="forgetful", password="wrong").status_code

    for number in range(3):
        start(f"old-{number}")
    traffic = stack.enter_context(ThreadPoolExecutor()).submit(users.run)
    stack.callback(users.has_ended.set)
    guesses = [guess()]
    for number in range(3):
        start(f"new-{number}")
        users.drain(f"old-{number}").stop()
        guesses.append(guess())
    for number in range(3):
        assert until(lambda: all(set(info.copies) == set(users.replicas) for info in seed.maps()))
        primary = seed.maps()[number % 2].copies[0]
        users.drain(primary).process.kill()
        guesses.append(guess())
        start(f"restarted-{number}")
    users.has_ended.set()
    traffic.result()
    assert guesses == [401] * 5 + [429] * 2
    assert len(users.tokens) > 1
    for token in users.tokens:
        users.check(token)

"""Chats under the servers that people run, with real websocket clients."""

import asyncio
import json
import os
import shutil
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from http.client import HTTPConnection
from pathlib import Path

import pytest
from processes import APPS, started
from seafoam import blocking
from seafoam.channels import ChannelLayer
from support import SECONDS, until
from websockets.exceptions import WebSocketException
from websockets.sync.client import connect

from harness import free_port

pytestmark = pytest.mark.slow

# Several servers load Django at the same time.
START_SECONDS = 3 * SECONDS
UVICORN = "-m uvicorn --log-level warning --port {port} --workers 2"
GUNICORN = "-m gunicorn --log-level warning --no-control-socket -b 127.0.0.1:{port} -w 2"
GUNICORN_ASGI = f"{GUNICORN} -k uvicorn_worker.UvicornWorker"


class Client:
    """A client of the Channels chat."""

    PATH = "/"

    def __init__(self, stack: ExitStack, port: int) -> None:
        address = f"ws://127.0.0.1:{port}{self.PATH}"
        self.socket = stack.enter_context(connect(address, proxy=None, close_timeout=0.1))
        self.greet()
        self.pid = int(self.read())

    def greet(self) -> None:
        pass

    def say(self, text: str) -> None:
        self.socket.send(text)

    def read(self) -> str:
        return str(self.socket.recv(SECONDS))


class SocketIoClient(Client):
    """A client of the Socket.IO chats."""

    PATH = "/socket.io/?EIO=4&transport=websocket"

    def greet(self) -> None:
        self.socket.send("40")

    def say(self, text: str) -> None:
        self.socket.send("42" + json.dumps(["say", text]))

    def read(self) -> str:
        while not (packet := super().read()).startswith("42"):
            if packet == "2":
                self.socket.send("3")
        return str(json.loads(packet[2:])[1])


@pytest.fixture
def stack(seed: blocking.Cluster) -> Iterator[ExitStack]:
    with ExitStack() as stack:
        yield stack


def client_of(
    stack: ExitStack, port: int, is_new: Callable[[int], bool], kind: type[Client] = Client
) -> Client:
    """Connect until the client is served by a process whose id is accepted."""
    deadline = time.monotonic() + START_SECONDS
    while time.monotonic() < deadline:
        with ExitStack() as attempt, suppress(OSError, WebSocketException):
            client = kind(attempt, port)
            if is_new(client.pid):
                stack.enter_context(attempt.pop_all())
                return client
        time.sleep(0.02)
    raise AssertionError(f"no new process answered on port {port}")


def check_chat(*clients: Client) -> None:
    """Check that all clients get the lines of each client in order, the first one included."""
    for sender in reversed(clients):
        lines = [f"{sender.pid} {number}" for number in range(150)]
        for line in lines:
            sender.say(line)
        for client in clients:
            assert [client.read() for _ in lines] == lines


def statuses(seed: blocking.Cluster, names: set[str]) -> list[str]:
    return [str(node.status) for node in seed.all_nodes() if node.name in names]


def names(seed: blocking.Cluster) -> set[str]:
    return {node.name for node in seed.all_nodes()}


# Safety test: never retried.
@pytest.mark.parametrize(
    ("command", "kind"),
    [
        pytest.param(f"{UVICORN} chat:application", Client, id="channels-uvicorn"),
        pytest.param(f"{GUNICORN_ASGI} chat:application", Client, id="channels-gunicorn"),
        pytest.param(f"{GUNICORN_ASGI} --preload chat:application", Client, id="channels-preload"),
        pytest.param(f"{UVICORN} sio_asgi:application", SocketIoClient, id="socketio-uvicorn"),
        pytest.param(
            f"{GUNICORN_ASGI} --preload sio_asgi:application", SocketIoClient, id="socketio-preload"
        ),
        pytest.param(
            f"{GUNICORN} --threads 8 --preload sio_wsgi:application",
            SocketIoClient,
            id="socketio-threads",
        ),
        pytest.param(
            f"{GUNICORN} -k gevent -e ASYNC_MODE=gevent sio_wsgi:application",
            SocketIoClient,
            id="socketio-gevent",
        ),
    ],
)
def test_workers_share_a_chat_and_leave(
    stack: ExitStack, seed: blocking.Cluster, command: str, kind: type[Client]
) -> None:
    port, earlier = free_port(), names(seed)
    server = stack.enter_context(started(*command.format(port=port).split()))
    with ExitStack() as connections:
        first = client_of(connections, port, lambda _: True, kind)
        second = client_of(connections, port, lambda pid: pid != first.pid, kind)
        check_chat(first, second)
    workers = names(seed) - earlier
    server.terminate()
    assert until(lambda: statuses(seed, workers) == ["left", "left"]), statuses(seed, workers)


# Safety test: never retried.
@pytest.mark.parametrize(
    ("mode", "worker"), [("threading", "--threads 8"), ("gevent", "-k gevent")]
)
def test_flask_socketio_shares_a_room_with_workers_and_a_job(
    stack: ExitStack, mode: str, worker: str
) -> None:
    port = free_port()
    command = f"{GUNICORN} {worker} sio_flask:app".format(port=port)
    stack.enter_context(started(*command.split(), ASYNC_MODE=mode))
    first = client_of(stack, port, lambda _: True, SocketIoClient)
    second = client_of(stack, port, lambda pid: pid != first.pid, SocketIoClient)
    check_chat(first, second)
    assert stack.enter_context(started("sio_flask.py")).wait(START_SECONDS) == 0
    assert [first.read(), second.read()] == ["done", "done"]


def test_daphne_and_runserver_share_a_chat_across_a_reload(
    stack: ExitStack, seed: blocking.Cluster, tmp_path: Path
) -> None:
    folder = Path(shutil.copytree(APPS, tmp_path / "project"))
    port, other_port, earlier = free_port(), free_port(), names(seed)
    daphne = stack.enter_context(started("-m", "daphne", "-v0", f"-p{port}", "chat:application"))
    first = client_of(stack, port, lambda _: True)
    (node,) = names(seed) - earlier
    runserver = ("-m", "django", "runserver", "--settings=chat_runserver_settings", f"{other_port}")
    stack.enter_context(started(*runserver, folder=folder))
    second = client_of(stack, other_port, lambda _: True)
    check_chat(first, second)

    def has_reloaded(pid: int) -> bool:
        if pid == second.pid:
            (folder / "chat.py").touch()
        return pid != second.pid

    third = client_of(stack, other_port, has_reloaded)
    view = HTTPConnection("127.0.0.1", other_port, timeout=SECONDS)
    stack.callback(view.close)
    view.request("GET", "/say/view")
    assert (view.getresponse().status, first.read(), third.read()) == (200, "view", "view")
    check_chat(first, third)
    daphne.terminate()
    assert until(lambda: statuses(seed, {node}) == ["left"])


# Safety test: never retried.
async def test_workers_share_jobs_and_survive_a_kill(
    stack: ExitStack, seed: blocking.Cluster
) -> None:
    layer = ChannelLayer()
    reply = await layer.new_channel()

    async def work(count: int) -> set[int]:
        for number in range(count):
            await layer.send("jobs", {"type": "job", "number": number, "reply": reply})
        done = [await asyncio.wait_for(layer.receive(reply), START_SECONDS) for _ in range(count)]
        assert sorted(each["number"] for each in done) == [*range(count)]
        return {each["by"] for each in done}

    command = ("-m", "django", "runworker", "jobs")
    pids = {stack.enter_context(started(*command)).pid for _ in range(2)}
    deadline = time.monotonic() + START_SECONDS
    while await work(10) != pids:  # the first jobs wait for a worker
        assert time.monotonic() < deadline
    router = await layer._ready()
    os.kill(pids.pop(), signal.SIGKILL)
    assert until(lambda: len(router._readers) == 1)
    assert await work(10) == pids

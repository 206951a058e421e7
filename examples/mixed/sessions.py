#!/usr/bin/env python3
"""Run examples/sessions through a deployment, a crash, a pause and the loss of a zone.

The checks read only the HTTP responses that clients get. Each response must list exactly the turns
that its session has had. A stream may break only if its worker or gateway has failed, and then
visibly. Two controls misconfigure the service, and must fail these checks.
"""

import itertools
import json
import os
import signal
import sys
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection, IncompleteRead
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "testing" / "lab"))

from harness import LONG_S, Process, free_port, until  # the path above makes it importable
from languages import EXAMPLES, environment

ZONES = (1, 2)
WEIGHTS = (1, 3)
IDLE_SESSIONS = 120
BUSY_SESSIONS = 12
LONG_WORDS = 80  # a stream of 8 s


class CutOffError(AssertionError):
    """A stream has broken, although its worker and gateway have not failed."""


class LostTurnError(AssertionError):
    """A response lists other turns than its session has had."""


@dataclass
class Member:
    """A worker or a gateway."""

    name: str
    zone: int
    process: Process
    address: str
    argument: int
    """The weight of a worker, or the port of a gateway."""


class Service:
    """The processes of the example."""

    def __init__(self, stack: ExitStack, settings: dict[str, str]) -> None:
        """Start workers of each weight and a gateway in each zone."""
        self._stack, self._settings = stack, settings
        self._variables = environment(f"sessions-{os.getpid()}") | {"SEAFOAM_ARBITER": "none"}
        self._numbers = itertools.count()
        self.workers: list[Member] = []
        self.gateways: list[Member] = []
        self.failed: set[str] = set()
        """The names of the members that were killed or paused."""
        for zone, weight in itertools.product(ZONES, WEIGHTS):
            self.start_worker(zone, weight)
        for zone in ZONES:
            self.start_gateway(zone)

    def start_worker(self, zone: int, weight: int) -> None:
        """Start a worker, and wait until it is ready."""
        self.workers.append(self._start(sys.executable, "worker.py", zone, weight))

    def start_gateway(self, zone: int) -> None:
        """Start a gateway, and let clients use it."""
        self.gateways = [*self.gateways, self._start("node", "gateway.mjs", zone, free_port())]

    def _start(self, interpreter: str, file: str, zone: int, argument: int) -> Member:
        name = f"{Path(file).stem}-{next(self._numbers)}"
        own = {
            "SEAFOAM_NAME": name,
            "SEAFOAM_DATACENTER": str(zone),
            "SEAFOAM_INITIAL_HOSTS": ",".join(worker.address for worker in self.workers),
        }
        command = [interpreter, str(EXAMPLES / "sessions" / file), str(argument)]
        process = Process(command, env=self._variables | own | self._settings)
        self._stack.callback(process.close)
        return Member(name, zone, process, process.read_line("ready").split()[1], argument)

    def send_signal(self, member: Member, number: signal.Signals) -> None:
        """Take a member out of service."""
        if number != signal.SIGTERM:
            self.failed.add(member.name)
        self.workers = [it for it in self.workers if it is not member]
        self.gateways = [it for it in self.gateways if it is not member]
        member.process.send_signal(number)


class Session:
    """A client, which sends one turn after the other."""

    def __init__(self, service: Service, name: str, counts: Counter[str]) -> None:
        """Begin a session. `counts` receives the outcomes of its turns."""
        self._service, self._name, self._counts = service, name, counts
        self._turns: list[str] = []
        self.worker: str | None = None
        """The worker that has sent the first part of the last turn."""

    def turn(self, words: int) -> None:
        """Send a turn. Retry it if a failure of a member breaks its response."""
        self._turns.append(f"{len(self._turns):06}")
        while True:
            gateway = self._gateway()
            try:
                self._post(gateway, words)
            except (IncompleteRead, ConnectionError) as error:
                if self._service.failed & {self.worker, gateway.name}:
                    self._counts["broken by a failure"] += 1
                elif self.worker is not None or gateway in self._service.gateways:
                    raise CutOffError(f"{self._name} at {self.worker}: {error!r}") from error
                # Otherwise the gateway had stopped listening, which a load balancer would hide.
            else:
                self._counts["streams of 8 s" if words == LONG_WORDS else "short turns"] += 1
                return

    def read_copies(self) -> None:
        """Check that each zone has all turns."""
        for gateway in self._service.gateways:
            with closing(
                HTTPConnection("127.0.0.1", gateway.argument, timeout=LONG_S)
            ) as connection:
                connection.request("GET", f"/{self._name}")
                self._check(json.load(connection.getresponse()))

    def _gateway(self) -> Member:
        gateways = self._service.gateways
        return gateways[len(self._turns) % len(gateways)]

    def _post(self, gateway: Member, words: int) -> None:
        self.worker = None
        with closing(HTTPConnection("127.0.0.1", gateway.argument, timeout=LONG_S)) as connection:
            connection.request("POST", f"/{self._name}?turn={self._turns[-1]}&words={words}")
            response = connection.getresponse()
            assert response.status == HTTPStatus.OK, response.read()
            first = json.loads(response.readline())
            self.worker = first["worker"]
            self._check(first["turns"])
            rest = response.read().decode().splitlines()  # raises if the response is incomplete
            assert rest == [f"word {number}" for number in range(words)], rest

    def _check(self, turns: list[str]) -> None:
        if turns != self._turns:
            raise LostTurnError(f"{self._name} has {turns} in place of {self._turns}")


class Trial:
    """A service with its clients. Each public method is a phase."""

    def __init__(self, service: Service, pool: ThreadPoolExecutor) -> None:
        """Begin sessions that are idle during each fault, so that only a handover moves them."""
        self._service, self._pool = service, pool
        self._names = (f"session-{number}" for number in itertools.count())
        self._streams: list[Future[None]] = []
        self.counts = Counter[str]()
        self._idle = [self._session() for _ in range(IDLE_SESSIONS)]
        self._check_sessions()

    def _session(self) -> Session:
        return Session(self._service, next(self._names), self.counts)

    def _check_sessions(self) -> None:
        """Give each idle session a turn, and wait for the streams."""
        for session in self._idle:
            session.turn(0)
        while self._streams:
            self._streams.pop().result()

    def _open_stream(self, worker: Member) -> None:
        """Begin a stream of 8 s on a worker, so that the next fault meets one for certain."""

        def try_new_session() -> Session | None:
            session = self._session()
            session.turn(0)
            return session if session.worker == worker.name else None

        session = until(f"{worker.name} owns a session", try_new_session)
        assert session is not None
        session.worker = None
        self._streams.append(self._pool.submit(session.turn, LONG_WORDS))
        until("the stream begins", lambda: session.worker)

    @contextmanager
    def _busy(self) -> Iterator[None]:
        """Send short turns and long streams during the block, and then check all sessions."""
        is_over = threading.Event()

        def chat(session: Session, words: int) -> None:
            while not is_over.is_set():
                session.turn(words)

        lengths = itertools.islice(itertools.cycle((1, LONG_WORDS)), BUSY_SESSIONS)
        clients = [self._pool.submit(chat, self._session(), words) for words in lengths]
        try:
            yield
            self._check_sessions()
        finally:
            is_over.set()
        for client in clients:
            client.result()

    def placement(self) -> None:
        """Check the weights and the copies."""
        owned = Counter(session.worker for session in self._idle)
        light, heavy = (
            sum(owned[it.name] for it in self._service.workers if it.argument == weight)
            for weight in WEIGHTS
        )
        assert 0 < 1.5 * light < heavy, owned
        for session in self._idle:
            session.read_copies()

    def drain(self) -> None:
        """Replace the oldest worker by one with a new name."""
        service = self._service
        old = service.workers[0]
        service.start_worker(old.zone, old.argument)
        self._open_stream(old)
        service.send_signal(old, signal.SIGTERM)
        self._streams.pop().result()
        assert old.process.wait(LONG_S) == 0, old.name

    def deployment(self) -> None:
        """Replace each worker and each gateway."""
        service = self._service
        with self._busy():
            for _ in list(service.workers):
                self.drain()
            for old in service.gateways:
                service.start_gateway(old.zone)
                service.send_signal(old, signal.SIGTERM)
                assert old.process.wait(LONG_S) == 0, old.name

    def crash(self) -> None:
        """Kill a worker, and replace it."""
        worker = self._service.workers[-1]
        with self._busy():
            self._open_stream(worker)
            self._service.send_signal(worker, signal.SIGKILL)
            self._check_sessions()
            self._service.start_worker(worker.zone, worker.argument)

    def pause(self) -> None:
        """Pause a worker until its sessions have moved. It returns with stale copies."""
        worker = self._service.workers[1]
        with self._busy():
            self._open_stream(worker)
            self._service.send_signal(worker, signal.SIGSTOP)
            self._check_sessions()
            worker.process.send_signal(signal.SIGCONT)
            self._open_stream(worker)
        self._service.workers.append(worker)
        self._service.failed.remove(worker.name)

    def zone_loss(self) -> None:
        """Kill all members of a zone."""
        service = self._service
        lost = [it for it in (*service.workers, *service.gateways) if it.zone == ZONES[-1]]
        with self._busy():
            self._open_stream(lost[0])
            for member in lost:
                service.send_signal(member, signal.SIGKILL)


def run(*phases: Callable[[Trial], None], **settings: str) -> None:
    """Run phases with a new service, and print what the clients saw in each."""
    with ThreadPoolExecutor(2 * BUSY_SESSIONS) as pool, ExitStack() as stack:
        trial = Trial(Service(stack, settings), pool)
        for phase in phases:
            begun = time.monotonic()
            phase(trial)
            print(f"{phase.__name__}: {time.monotonic() - begun:.0f} s,", dict(trial.counts))
            trial.counts.clear()


def control(
    expected: type[AssertionError], phase: Callable[[Trial], None], **settings: str
) -> None:
    """Check that a phase fails in the expected way with these settings."""
    try:
        run(phase, SEAFOAM_LOG_LEVEL="off", **settings)
    except expected as error:
        print(f"control with {settings} fails: {error}")
    else:
        raise AssertionError(f"{phase.__name__} has passed with {settings}")


if __name__ == "__main__":
    run(Trial.placement, Trial.deployment, Trial.crash, Trial.pause, Trial.zone_loss)
    control(CutOffError, Trial.drain, SEAFOAM_WORK_TIMEOUT_MILLIS="1000")
    control(LostTurnError, Trial.zone_loss, SEAFOAM_DATACENTER="1")

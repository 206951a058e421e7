"""One rig: its network, its store, and the platform that runs the replicas."""

import contextlib
import random
import secrets
import shutil
import threading
import time
from collections import deque
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

from certificates import Authority
from harness import LONG_S, StuckError, until
from rig import netns
from rig.production.application import Application
from rig.production.census import has_port, keep_counting
from rig.production.checks import SLOW_OPERATION_S
from rig.production.conditions import DATABASES, Conditions
from rig.production.database import Database
from rig.production.history import Breakdown, Excuse, History, Window
from rig.production.replicas import COORDINATION, KEYS, MAP_USER, MEMBER_ONLY, Replica, Workload
from stores import POSTGRES, Kubernetes, Postgres, convert_store, find, servers

HOSTS = tuple("abcdefghijkl")
VOTERS = HOSTS[:3]
STORE, CLIENT = "store", "client"
THREAD_STOP_S = 5.0
LISTED_COPIES = 3
RENEWAL_S, CERTIFICATE_LIFETIME_S = 2, 10


def missing(decider: str) -> str | None:
    """Return what this machine lacks for a rig, or None."""
    if decider in DATABASES and POSTGRES is None:
        return "PostgreSQL is not installed"
    program = {"pgbouncer": "pgbouncer", "kubernetes": "kube-apiserver"}.get(decider)
    if program and not find(program):
        return f"{program} is not installed"
    return netns.missing(distant=True)


class Site:
    """What a fault acts on. Only a rig with PostgreSQL has `database` and `application`."""

    def __init__(
        self, conditions: Conditions, directory: Path, workload: Workload = COORDINATION
    ) -> None:
        """Prepare a rig that writes its logs and its history into a directory."""
        self.conditions, self.directory, self.workload = conditions, directory, workload
        self.lease_s = conditions.lease_s
        self.has_voters = conditions.decider == "voters"
        self.is_one_machine = conditions.decider == "machine"
        self.size = 5 if self.has_voters else 3
        self.history, self.network = History(conditions), netns.Network()
        self.random = random.Random(conditions.seed)
        self.running: list[Replica] = []
        self.all: list[Replica] = []
        self.variables = {
            "SEAFOAM_KEYS": secrets.token_hex(32),
            "SEAFOAM_CLUSTER_NAME": "shop",
            "RIG_PERIOD_S": str(self.lease_s),
        }
        if conditions.has_default_leases:
            # The checks rely on it, even after a restart with another `leader_lease_millis`.
            self.variables["RIG_DEFAULT_TASK_LEASE"] = "1"
        else:
            self.variables["SEAFOAM_LEADER_LEASE_MILLIS"] = f"{self.lease_s * 1000:.0f}"
        if not conditions.has_peers:
            self.variables["SEAFOAM_PEERS_ENABLED"] = "false"
        self._vacant = deque(HOSTS[: self.size] if self.has_voters else HOSTS)
        self._subjects = [it for it in workload.subjects if conditions.has_peers or it not in KEYS]
        self._kubernetes: Kubernetes | None = None
        self._stack = contextlib.ExitStack()

    @contextlib.contextmanager
    def opened(self) -> Iterator[Site]:
        """Create the network and the store. In the block, this thread is on the store's host."""
        with self._stack as stack:
            stack.callback(self.history.write, self.directory / "history.jsonl")
            stack.callback(self.network.down)
            self.network.up([*self._vacant, CLIENT])
            self.store_link = self.network.add_distant(STORE, self.conditions.round_trip_ms / 1000)
            stack.enter_context(self.network.entered(STORE))
            if self.conditions.has_certificates:
                authority = Authority(self.directory / "certificates")
                renewing = authority.renewing("shop/a", RENEWAL_S, CERTIFICATE_LIFETIME_S)
                self.variables |= stack.enter_context(renewing)
                del self.variables["SEAFOAM_KEYS"]
            if self.has_voters:
                self._open_voters()
            elif self.is_one_machine:
                # In a container, only `none` selects the store of the machine.
                self.variables["SEAFOAM_ARBITER"] = "none"
                self.variables["SEAFOAM_STORE_DIR"] = str(self.directory / "store")
            else:
                self._open_store()
            yield self

    def _open_voters(self) -> None:
        addresses = {host: f"{self.network.ip(host)}:{netns.PORT}" for host in self._vacant}
        self.variables |= {
            "SEAFOAM_LIGHTHOUSES": ",".join(f"{host}={addresses[host]}" for host in VOTERS),
            "SEAFOAM_INITIAL_HOSTS": ",".join(addresses.values()),
            "SEAFOAM_MULTICAST_ENABLED": "false",
        }
        if self.conditions.seed % 2:  # a neighbour can execute the last will of a replica
            for host in addresses:
                self.start_neighbour(host)

    def _open_store(self) -> None:
        running = self._stack.enter_context(servers(self.network.ip(STORE)))
        self._stack.callback(self._keep_logs, running.directory)
        # A query can still be waiting when an interrupted run stops the servers.
        self._stack.callback(lambda: self.history.add(Window(Excuse.OUTAGE, time.monotonic())))
        if self.conditions.decider == "kubernetes":
            self._kubernetes = Kubernetes(running).create()
            self.variables["SEAFOAM_ARBITER"] = self._kubernetes.url()
            return
        self.database = Database(running, is_pooled=self.conditions.decider == "pgbouncer")
        self.application = Application(self.database, self.history)
        self.variables["SEAFOAM_ARBITER"] = self.database.url
        if self.conditions.has_rows:
            self.application.tables.append("seafoam_names")
        else:
            convert_store("records", **self.variables)
        self._subjects += ["query", "login"]
        self._in_background(self.application.keep_querying)
        self._in_background(self.application.keep_logging_in)
        self._in_background(partial(keep_counting, self.database, self.history, self._owner))

    def _keep_logs(self, directory: Path) -> None:
        for log in directory.glob("*.log"):
            shutil.copy(log, self.directory)

    def _in_background(self, loop: Callable[[threading.Event], None]) -> None:
        def run() -> None:
            try:
                with self.network.entered(CLIENT):
                    loop(stopping)
            except Exception as error:
                self.history.add(Breakdown(f"a thread of the rig failed: {error!r}"))
                raise

        stopping, thread = threading.Event(), threading.Thread(target=run, daemon=True)
        thread.start()
        self._stack.callback(thread.join, THREAD_STOP_S)
        self._stack.callback(stopping.set)

    def _owner(self, ip: str, port: int, at: float) -> str:
        on_host = [
            replica
            for replica in self.all
            if replica.started <= at and self.network.ip(replica.host) == ip
        ]
        # A replica can share its address with a neighbour that has started later.
        for replica in on_host[:-1]:
            if replica.process.returncode is None and has_port(replica.process.pid, port):
                return replica.name
        return on_host[-1].name if on_host else ip

    def _identity(self, host: str, name: str, port: int) -> dict[str, str]:
        return {
            "SEAFOAM_NAME": name,
            "SEAFOAM_LISTEN_IP": self.network.ip(host),
            "SEAFOAM_LISTEN_PORT": str(port),
            "SEAFOAM_STATE_DIR": str(self.directory / name),
        }

    @property
    def store(self) -> Postgres | Kubernetes:
        """The server that is the arbiter at present."""
        return self._kubernetes or self.database.primary

    def spawn(self, host: str, workload: Workload, variables: dict[str, str]) -> Replica:
        """Start a process that the platform does not supervise."""
        log = self.directory / f"{host}{len(self.all)}.log"
        with self.network.entered(STORE if self.is_one_machine else host):
            replica = Replica(host, log, workload, variables, self.history)
        self._stack.callback(replica.kill)
        self.all.append(replica)
        return replica

    def start(self, count: int = 1, **variables: str) -> None:
        """Start replicas on the hosts that have been vacant for longest, and wait for them."""
        for _ in range(count):
            host = self._vacant.popleft()
            own = self._identity(host, host, netns.PORT) if self.has_voters else {}
            self.running.append(self.spawn(host, self.workload, self.variables | own | variables))
        until("the replicas start", lambda: all(replica.is_ready for replica in self.running))

    def start_neighbour(self, host: str) -> Replica:
        """Start a second member on a host, which neither works nor leads."""
        own = self._identity(host, f"{host}-neighbour", netns.PORT + 1) if self.has_voters else {}
        own["SEAFOAM_LEADER_ELIGIBLE"] = "false"
        return self.spawn(host, MEMBER_ONLY, self.variables | own)

    def stop(self, *replicas: Replica) -> None:
        """Send SIGTERM to replicas, and wait until they have exited."""
        for replica in replicas:
            replica.process.terminate()
        for replica in replicas:
            replica.await_exit()
        self.kill(*replicas)

    def kill(self, *replicas: Replica) -> None:
        """Kill replicas, which makes their hosts vacant."""
        for replica in replicas:
            replica.kill()
            self.running.remove(replica)
            self._vacant.append(replica.host)
        if not self.running:
            self.history.add(Window(Excuse.NO_REPLICA, time.monotonic(), time.monotonic()))

    def holder(self, name: str) -> Replica:
        """Return the replica that last held a name. If that is gone, return a random one."""
        other, hold = self.random.choice(self.running), self.history.latest_holds.get(name)
        holders = (replica for replica in self.running if hold and replica.name == hold.process)
        return next(holders, other)

    def victim(self) -> Replica:
        """Return a replica, most often one that has something to lose."""
        for replica in self.running:
            state = self.history.map_states.get(replica.name)
            if state and state.is_primary and self.random.randrange(3):
                return replica
        return self.holder(self.random.choice(["lead", "lead", "job", "lock", "nothing"]))

    def leases(self, least: float, most: float) -> float:
        """Return a random number of leases, in seconds."""
        return self.random.uniform(least, most) * self.lease_s

    def linger(self) -> None:
        """Let a fault last: mostly for about the lease, sometimes for much longer."""
        seconds = self.leases(0, self.random.choice([2, 2, 2, 6]))
        # A longer pause of the database would itself harm the application.
        time.sleep(min(seconds, SLOW_OPERATION_S - 5))

    def await_progress(self, within_s: float | None = None) -> None:
        """Wait until each kind of work is done again."""
        since = time.monotonic()

        def has_resumed() -> bool:
            self._supervise()
            return not self._idle(since)

        try:
            until("work resumes", has_resumed, within_s or LONG_S + self.conditions.task_lease_s)
        except StuckError as error:
            raise StuckError(f"{error}: {', '.join(self._idle(since))}") from None

    def _idle(self, since: float) -> list[str]:
        idle = [name for name in self._subjects if self.history.last_done.get(name, 0) < since]
        if self.workload is MAP_USER:
            return idle + [
                replica.name for replica in self.running if not self._has_whole_map(replica, since)
            ]
        if idle or not self.has_voters:  # a replica with a random name may get no key
            return idle
        workers = {self.history.latest_holds[key].process for key in KEYS}
        return [
            f"keys of {replica.name}" for replica in self.running if replica.name not in workers
        ]

    def _has_whole_map(self, replica: Replica, since: float) -> bool:
        state, wanted = (
            self.history.map_states.get(replica.name),
            min(LISTED_COPIES, len(self.running)),
        )
        return state is not None and state.at > since and state.copies == wanted

    def _supervise(self) -> None:
        for replica in list(self.running):
            if (code := replica.process.poll()) is not None:
                if code == 0 or not self.workload.restarts_on_failure:
                    self.history.add(Breakdown(f"{replica.name} exited with {code}"))
                self.kill(replica)
                self.start()

    def inject(self, fault: Callable[[Site], None]) -> None:
        """Cause a fault, and wait for the recovery."""
        # The timing of one fault must not change what the later ones draw.
        self.random.seed(f"{self.conditions.seed}/{len(self.history.faults())}")
        with self.history.during(fault.__name__):
            time.sleep(self.leases(0, 0.5))  # not always at the same point of a period
            fault(self)
            self.await_progress()

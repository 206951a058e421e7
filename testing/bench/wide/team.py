"""Workers, and the clusters that they form.

A worker reads lines `OPERATION SIZE FIRST COUNT`. It runs the operation COUNT times, with numbers
from FIRST on and a payload of SIZE bytes, and prints `done NANOSECONDS`. It exits if a call fails
or has a wrong result. An operation of the setup runs once, and takes SIZE as its argument.
"""

import itertools
import os
import sys
import time
from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path

from processes import NETWORK, TOOLS, WORK, Process, collect
from servers import ETCD_PORT, raft_leader

LANGUAGES = ("c", "cpp", "rust", "go", "java", "node", "python", "asyncio")
CORES = os.sched_getaffinity(0)
BUILT = TOOLS / "wide"
_SOURCES = Path(__file__).resolve().parent / "workers"
_TIMEOUT_S = 90
_numbers = itertools.count()
_ports = itertools.count(20_000)

type Variables = dict[str, str]


def _command_of(language: str) -> list[object]:
    match language:
        case "python":
            return [sys.executable, _SOURCES / "with_threads.py"]
        case "asyncio":
            return [sys.executable, _SOURCES / "with_asyncio.py"]
        case "node":
            return ["node", _SOURCES / "worker.mjs"]
        case "rust":
            return [Path(os.environ["LIBRARY_DIR"], "wide-worker")]
        case "java":
            java = [Path(os.environ["JDK"], "bin", "java"), "--enable-native-access=ALL-UNNAMED"]
            # A compiler thread that exits would leave its time in that of the process.
            java += ["-XX:-UseDynamicNumberOfCompilerThreads"]
            return [*java, "-cp", f"{BUILT}/classes:{BUILT}/jars/*:{BUILT}/java", "Worker"]
        case _:
            return [BUILT / language]


class Worker(Process):
    """A process that runs operations."""

    def __init__(self, language: str, variables: Variables | None = None, name: str = "a") -> None:
        """Start it. Only the operation `ready` starts its node."""
        number = next(_numbers)
        own = {"SEAFOAM_NAME": name, "WIDE_KEY": f"{os.environ['WIDE_KEY']}{number:03}"}
        label = f"{language}-{name}-{number}"
        super().__init__(label, _command_of(language), variables=own | (variables or {}))
        self.language = language
        self._next = Counter[str]()
        self._known_compilers: list[Path] | None = None

    def begin(self, operation: str, size: int, count: int) -> None:
        """Send a command. Its numbers are new, and are recent times in milliseconds for `task`."""
        first = max(self._next[operation], time.time_ns() // 1_000_000 - 30_000)
        self._next[operation] = first + count
        self.tell(operation, size, first, count)

    def do(self, operation: str, size: int = 0, count: int = 1) -> None:
        """Run an operation."""
        together([self], operation, size, count)

    def cpu(self) -> int:
        """Return the processor time in nanoseconds, without that of Java's compilers."""
        compiling = sum(int((it / "schedstat").read_text().split()[0]) for it in self._compilers())
        return super().cpu() - compiling

    def _compilers(self) -> list[Path]:
        """Return Java's compiler threads, and let them use all cores."""
        if self._known_compilers is None:
            threads = Path(f"/proc/{self.pid}/task").iterdir() if self.language == "java" else ()
            self._known_compilers = [it for it in threads if "Compiler" in _name_of(it)]
            for thread in self._known_compilers:
                os.sched_setaffinity(int(thread.name), CORES)
        return self._known_compilers


def _name_of(thread: Path) -> str:
    try:
        return (thread / "comm").read_text()
    except OSError:
        return ""  # it has exited


def together(workers: Sequence[Worker], operation: str, size: int = 0, count: int = 1) -> int:
    """Run an operation in all workers concurrently, and return the longest time in nanoseconds."""
    for worker in workers:
        worker.begin(operation, size, count)
    return max(elapsed for (elapsed,) in collect(workers, "done", seconds=_TIMEOUT_S).values())


def client_of(language: str, variables: Variables | None = None, name: str = "a") -> Worker:
    """Start a worker that has clients of Redis and PostgreSQL for this language."""
    return Worker("clients" if language in ("c", "cpp", "rust") else language, variables, name)


def start_etcd_clients(count: int) -> list[Worker]:
    """Start clients of the running etcd servers, once those have a leader."""
    raft_leader()
    urls = " ".join(f"http://127.0.0.1:{ETCD_PORT + index}" for index in range(3))
    clients = [Worker("go", {"WIDE_ETCD": urls}) for _ in range(count)]
    together(clients, "etcd.connect")
    return clients


class Cluster:
    """Members with an address each, so that the rules between hosts apply."""

    def __init__(self, voters: Iterable[str] = (), **settings: object) -> None:
        """Choose the settings. The voters, or else the seed, must be the first members to start."""
        self._port, self._hosts = next(_ports), itertools.count(1)
        self._settings = {"cluster_name": f"c{self._port}", "listen_port": self._port} | settings
        self._settings["initial_hosts"] = f"{NETWORK}.1:{self._port}"
        self._settings["insecure"] = "false" if "keys_file" in settings else "true"
        self._voters = list(voters)
        if self._voters:
            addresses = (f"{it}={NETWORK}.{n}:{self._port}" for n, it in enumerate(self._voters, 1))
            self._settings["lighthouses"] = ",".join(addresses)
        else:
            self._settings.setdefault("arbiter", "none")

    def add(self, language: str, name: str, **more: object) -> Worker:
        """Start a worker with the settings of a member."""
        settings = self._settings | {"listen_ip": f"{NETWORK}.{next(self._hosts)}"} | more
        if name in self._voters:
            settings["state_dir"] = WORK / f"voter-{self._port}-{name}"
        variables = {f"SEAFOAM_{key.upper()}": str(value) for key, value in settings.items()}
        return Worker(language, variables, name)

    def start(self, language: str, names: Sequence[str]) -> list[Worker]:
        """Start members, and wait until they have found each other."""
        members = [self.add(language, name) for name in names]
        together(members, "ready", len(members))
        return members

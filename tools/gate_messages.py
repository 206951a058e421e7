"""The part of gate.py that counts all threads of a process while it sends or receives messages."""

import select
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path

TREE = Path(__file__).resolve().parents[1]
PROGRAMS = TREE / "testing" / "bench" / "delivery"
# The number of messages that are sent together, and of repetitions.
PATTERNS = {"single": (1, 60), "burst": (1000, 4)}
# Number of counts of each pattern. The lowest is used, because timers and collections only add.
SAMPLES = 4
# The compilers of V8 and its collections in idle time would run at times that vary.
NODE_OPTIONS = ("--no-opt", "--no-sparkplug", "--no-memory-reducer", "--single-threaded-gc")
# Lets the counted process fall asleep, so that each message has to wake it.
PAUSE_SECONDS = 0.01
PATIENCE_SECONDS = 300
SETTINGS = {
    "PYTHONHASHSEED": "0",
    "SEAFOAM_ARBITER": "none",
    "SEAFOAM_CLUSTER_NAME": "gate",
    "SEAFOAM_HEARTBEAT_MILLIS": "10000",  # the counts must not depend on the duration
    "SEAFOAM_LISTEN_IP": "127.0.0.1",
    "SEAFOAM_LISTEN_PORT": "0",
    "SEAFOAM_LOG_LEVEL": "error",
    "SEAFOAM_MULTICAST_ENABLED": "false",
}

Command = list[str | Path]
Process = subprocess.Popen[bytes]


def _install(libraries: Path, work: Path) -> dict[str, Command]:
    """Put the bindings and these libraries into `work`. Return the command of each receiver."""
    built = shutil.ignore_patterns("node_modules", "*.node", "*.so")
    shutil.copytree(TREE / "py" / "python" / "seafoam", work / "seafoam", ignore=built)
    shutil.copytree(TREE / "node", work / "node", ignore=built)
    ask = ["node", "--print", "require('./node/lib/platform.js').platform()"]
    platform = subprocess.check_output(ask, cwd=TREE, text=True).strip()
    shutil.copy(libraries / "lib_native.so", work / "seafoam" / "_native.abi3.so")
    shutil.copy(libraries / "libseafoam_node.so", work / "node" / f"seafoam.{platform}.node")
    library = shutil.copy(libraries / "libseafoam.so", work)
    subprocess.run(["/sbin/ldconfig", "-n", work], check=True)  # links the library's soname
    sources: Command = [f"-I{TREE / 'include'}", PROGRAMS / "member.c", library]
    subprocess.run(["cc", "-O2", *sources, f"-Wl,-rpath,{work}", "-o", work / "member"], check=True)
    return {
        "c": [work / "member", "receive"],
        "python": [sys.executable, PROGRAMS / "receiver.py"],
        "node": ["node", *NODE_OPTIONS, PROGRAMS / "receiver.mjs", work / "node"],
    }


@contextmanager
def _running(command: Command, variables: Mapping[str, str]) -> Iterator[Process]:
    pipe = subprocess.PIPE
    with subprocess.Popen(command, env=variables, stdin=pipe, stdout=pipe, bufsize=0) as process:
        try:
            yield process
        finally:
            process.kill()


def _read_line(process: Process) -> str:
    assert process.stdout is not None
    is_ready = select.select([process.stdout], [], [], PATIENCE_SECONDS)[0]
    line: bytes = process.stdout.readline() if is_ready else b""
    if not line:
        raise SystemExit(f"gate: the receiver has exited or is silent: {process.args!r}")
    return line.decode().strip()


def _exchange(sender: Process, receiver: Process, together: int, times: int) -> None:
    assert sender.stdin is not None
    for _ in range(times):
        sender.stdin.write(b"%d\n" % together)
        _read_line(receiver)
        time.sleep(PAUSE_SECONDS)


def _control(process: Process, work: Path, order: str) -> None:
    """Send a monitor command to callgrind."""
    command = ["vgdb", f"--vgdb-prefix={work}/vgdb", f"--pid={process.pid}", *order.split()]
    subprocess.run(command, check=True, capture_output=True, timeout=PATIENCE_SECONDS)


def profiles(
    libraries: Path, work: Path, environment: Mapping[str, str]
) -> Iterator[tuple[str, Path, int]]:
    """Yield the name of each sample, callgrind's file, and the number of messages."""
    receivers = _install(libraries, work)
    variables = {**environment, **SETTINGS, "PYTHONPATH": str(work)}
    for language, role in [("c", "send"), *((language, "receive") for language in receivers)]:
        name = f"{language}-{role}"
        commands: dict[str, Command] = {
            "send": [work / "member", "send"],
            "receive": receivers[language],
        }
        commands[role] = [
            *("valgrind", "--tool=callgrind", "--quiet", "--instr-atstart=no"),
            *(f"--vgdb-prefix={work}/vgdb", f"--callgrind-out-file={work / name}", *commands[role]),
        ]
        with _running(commands["receive"], variables) as receiver:
            seed = {"SEAFOAM_INITIAL_HOSTS": _read_line(receiver)}
            with _running(commands["send"], variables | seed) as sender:
                counted = sender if role == "send" else receiver
                _exchange(sender, receiver, 1, 1)
                _control(counted, work, "instrumentation on")
                samples = [pattern for pattern in PATTERNS for _ in range(SAMPLES)]
                for part, pattern in enumerate(samples, 1):
                    together, times = PATTERNS[pattern]
                    _control(counted, work, "zero")
                    _exchange(sender, receiver, together, times)
                    _control(counted, work, "dump")
                    yield f"{name}-{pattern}", work / f"{name}.{part}", together * times

"""Tries the command `seafoam`: `unshare --net python3 agents.py PROGRAM...`.

Two agents find each other. The events of `one` show a broadcast of `two`, and that it was killed.
"""

import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager

from pair import turn_loopback_on

# Emulated programs are slow, and more so on a busy machine.
_PATIENCE_S = 300.0
_NOT_FOUND = 127
_PORTS = {"one": 9101, "two": 9102}


def _admin(name: str) -> str:
    return f"127.0.0.1:{_PORTS[name] + 100}"


@contextmanager
def _running(program: list[str], *words: str) -> Iterator[subprocess.Popen[str]]:
    """Run the program during a block."""
    process = subprocess.Popen(
        [*program, *words], stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, text=True
    )
    try:
        yield process
    finally:
        process.kill()
        process.wait()


def _agent(name: str) -> list[str]:
    words = [
        "agent",
        f"--name={name}",
        f"--listen-port={_PORTS[name]}",
        "--multicast-enabled=false",
    ]
    return [*words, f"--admin-address={_admin(name)}", f"--initial-hosts=127.0.0.1:{_PORTS['one']}"]


def _answer(program: list[str], *words: str) -> str:
    """Run a command to its end, and return what it prints.

    It prints into a file: programs that wine starts in the background keep a pipe open.
    """
    with tempfile.TemporaryFile("w+") as output:
        command = [*program, *words]
        subprocess.run(command, stdin=subprocess.DEVNULL, stdout=output, check=False)
        output.seek(0)
        return output.read()


def _await_members(program: list[str]) -> None:
    """Wait until the first agent sees both."""
    words = ["members", f"--admin={_admin('one')}", "--status=alive", "--only=name"]
    deadline = time.monotonic() + _PATIENCE_S
    while _answer(program, *words).split() != ["one", "two"]:
        if time.monotonic() > deadline:
            sys.exit("the agents do not meet")
        time.sleep(0.1)


def _check_missing_command(program: list[str]) -> None:
    """A command that cannot start must not use up its name. Each system has its own check."""
    with tempfile.TemporaryDirectory() as state:
        once = [*program, "once", f"--state-dir={state}", "name", "--", "no-such-program"]
        for attempt in ("first", "second"):
            code = subprocess.run(once, stdin=subprocess.DEVNULL, check=False).returncode
            if code != _NOT_FOUND:
                sys.exit(f"the {attempt} `once` of a missing program exits with {code}")


def main(program: list[str]) -> None:
    """Run the trial."""
    turn_loopback_on()
    _check_missing_command(program)
    with _running(program, *_agent("one")), _running(program, *_agent("two")) as two:
        _await_members(program)
        # The first line is about a present member, so the following events are not missed.
        follow = ["events", f"--admin={_admin('one')}", "--initial", "--kinds=status,broadcast"]
        with _running(program, *follow) as events:
            lines = iter(events.stdout or ())
            next(lines)
            send = [*program, "broadcast", f"--admin={_admin('two')}", "hello"]
            subprocess.run(send, stdin=subprocess.DEVNULL, check=True)
            next(line for line in lines if "two: hello" in line)
            print("one heard hello from two", flush=True)
            two.kill()
            killed = time.monotonic()
            next(line for line in lines if "two is dead" in line)
            print(f"noticed the kill after {time.monotonic() - killed:.1f} s", flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])

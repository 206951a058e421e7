"""The command `seafoam`: scripts for the last release, and endpoints of the other version."""

import json
import re
import subprocess
from collections.abc import Iterator
from itertools import product
from pathlib import Path

import pytest

from members import KEYS, Fleet
from releases import CURRENT_COMMAND, LAST

# What a shell script may run, and the exit code. OWN and NEW stand for ids of keys, and `-` reads a
# new key.
COMMANDS = {
    "leader --is-me": 0,
    "leader": 0,
    "leader --json": 0,
    "members": 0,
    "members --status alive,dead --datacenter 255 --tag role=api --group compat": 0,
    "members --only ip": 0,
    "members --json": 0,
    "members --status dead": 1,
    "events --initial --kinds status --count 1": 0,
    "events --initial --kinds status --count 1 --json": 0,
    "why a": 0,
    "why a --json": 0,
    "why nobody": 1,
    "ping OTHER --count 1": 0,
    "ping OTHER --json": 0,
    "broadcast hello --receipt 5": 0,
    "broadcast hello --json": 0,
    "send OTHER hello": 0,
    "groups": 0,
    "groups --json": 0,
    "publish compat hello": 0,
    "publish compat hello --json": 0,
    "ask compat hello": 0,
    "ask compat hello --json": 0,
    "tags": 0,
    "tags zone=a --json": 0,
    "tags --remove zone": 0,
    "tags role=api --replace": 0,
    "keys": 0,
    "keys --json": 0,
    "keys report": 0,
    "keys report --timeout 5 --json": 0,
    "keys rotate OWN": 0,
    "keys install -": 0,
    "keys retire NEW": 0,
    "status": 0,
    "status --json": 0,
    "doctor": 0,
    "work": 1,
    "work --json": 1,
    "voters": 0,
    "voters --json": 0,
    "locks --json": 0,
    "tasks --json": 1,
    "maps --json": 1,
    "claims nothing": 1,
    "keys token": 0,
    "resign": 0,
    "members --unknown": 2,
}


@pytest.fixture(scope="module")
def commands() -> tuple[Path, Path]:
    """Return the released and the current program."""
    return LAST.command(), CURRENT_COMMAND


def run(program: Path, *words: str) -> tuple[int, str]:
    """Run a command, and return its exit code and output."""
    done = subprocess.run(
        [program, *words], input=KEYS[1], capture_output=True, text=True, check=False, timeout=60
    )
    return done.returncode, done.stdout


def fields(output: str) -> set[str]:
    """Return the columns of a table, whose names are in capitals, or the fields of JSON."""
    if output.startswith(("{", "[")):
        return set(paths(json.loads(output)))
    return set(re.findall(r"\b[A-Z]+\b", output.partition("\n")[0]))


def paths(value: object, path: str = "") -> Iterator[str]:
    """Yield all fields in a JSON value with their types."""
    yield f"{path}: {type(value).__name__.replace('int', 'float')}"
    if isinstance(value, dict):
        for key, inner in value.items():
            yield from paths(inner, f"{path}/{key}")
    elif isinstance(value, list):
        for inner in value:
            yield from paths(inner, f"{path}/*")


@pytest.mark.parametrize("asked", ["a", "b"], ids=["released", "current"])
def test_commands_ask_endpoints_of_both_versions(
    commands: tuple[Path, Path],
    program: Path,
    released: Path,
    current: Path,
    tmp_path: Path,
    asked: str,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setenv("SEAFOAM_KEYS", KEYS[0])
    with Fleet(program, tmp_path, lighthouses=asked, keys=KEYS[0], tags="role=api") as fleet:
        for name, library in {"a": released, "b": current}.items():
            own = {"admin_address": "127.0.0.1:0", "leader_eligible": str(name == asked).lower()}
            fleet.start(name, library, **own).ask("join")
        for member in fleet.members.values():
            member.ask("ready", "2")
        (other,) = fleet.members.keys() - {asked}
        node = ["--admin", fleet.members[asked].ask("get", "admin_address")]
        (key,) = json.loads(run(commands[0], "keys", "--json", *node)[1])
        names = {
            "OTHER": other,
            "OWN": key["id"],
            "NEW": fleet.members[other].ask("install", KEYS[1]),
        }
        old, new = (script(fleet, command, node, names) for command in commands)
        assert fields(old["members"]) >= {"NAME", "STATUS", "ADDRESS"}
        assert fields(old["members --json"]) >= {"/members/*/name: str"}
        lost = {line: fields(old[line]) - fields(new[line]) for line in COMMANDS}
        assert {line: names for line, names in lost.items() if names} == {}


def test_commands_without_settings_use_the_key_file_of_the_node(
    commands: tuple[Path, Path], program: Path, released: Path, current: Path, tmp_path: Path
) -> None:
    file = tmp_path / "keys"
    file.touch(0o600)
    file.write_text(KEYS[0])
    with Fleet(program, tmp_path, lighthouses="a", keys_file=str(file)) as fleet:
        addresses = [
            fleet.start(name, library, admin_address="127.0.0.1:0").ask("get", "admin_address")
            for name, library in {"a": released, "b": current}.items()
        ]
        for command, address in product(commands, addresses):
            assert run(command, "tags", "role=api", "--admin", address)[0] == 0


def script(fleet: Fleet, command: Path, node: list[str], names: dict[str, str]) -> dict[str, str]:
    """Run all commands, and return what each prints."""
    fleet.wait("the node leads", lambda: run(command, "leader", "--is-me", *node)[0] == 0)
    printed = {}
    for line, code in COMMANDS.items():
        words = [names.get(word, word) for word in line.split()]
        done, printed[line] = run(command, *words, *node)
        assert done == code, (command, line, printed[line])
    return printed

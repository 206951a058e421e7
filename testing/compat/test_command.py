"""The command `seafoam`: the shell scripts of a release, and endpoints of another version."""

from __future__ import annotations

import json
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from members import KEYS, Fleet
from releases import Release, current_command

pytestmark = [pytest.mark.whole, pytest.mark.with_groups]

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
    "resign": 0,
    "members --unknown": 2,
}


@pytest.fixture(scope="module")
def commands(release: Release) -> tuple[Path, Path]:
    """Return the released and the current program."""
    return release.command(), current_command()


def run(program: Path, *words: str) -> tuple[int, str]:
    """Run a command, and return its exit code and output."""
    done = subprocess.run(
        [program, *words], input=KEYS[1], capture_output=True, text=True, check=False, timeout=60
    )
    return done.returncode, done.stdout


def accepted(program: Path, *command: str) -> Iterator[str]:
    """Yield all commands, each with its options and the words that these take."""
    code, text = run(program, "help", *command)
    assert code == 0, command
    name = " ".join(["seafoam", *command])
    for option, value in re.findall(r"^ +(?:-\w, )?(--[\w-]+)( <)?", text, re.MULTILINE):
        yield f"{name} {option}{' VALUE' if value else ''}"
    for words in re.findall(r"\[possible values: ([^]]*)\]", text):
        yield from (f"{name}: {word}" for word in words.split(", "))
    listed = re.findall(r"^(?:C|\w+ c)ommands:\n((?:  .*\n)+)", text, re.MULTILINE)
    for inner in re.findall(r"^  (\w+)", "".join(listed), re.MULTILINE):
        if inner != "help":  # this function calls it
            yield f"{name} {inner}"
            yield from accepted(program, *command, inner)


def test_all_commands_and_options_are_accepted(commands: tuple[Path, Path]) -> None:
    released, current = (set(accepted(program)) for program in commands)
    assert released - current == set()
    assert released > {
        "seafoam members --only VALUE",
        "seafoam members: ip",
        "seafoam agent --name VALUE",
    }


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
) -> None:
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


@pytest.mark.before_arbiter  # later commands prove that they have the key
def test_a_released_command_uses_a_restricted_endpoint_with_a_token(
    commands: tuple[Path, Path],
    program: Path,
    current: Path,
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    old, new = commands
    with Fleet(program, tmp_path, keys=KEYS[0]) as fleet:
        member = fleet.start("a", current, admin_address="127.0.0.1:0", admin_requires_key="true")
        node = ["--admin", member.ask("get", "admin_address")]
        monkeypatch.setenv("SEAFOAM_KEYS", KEYS[0])
        assert run(old, "members", *node)[0] == 0
        assert run(old, "broadcast", "hello", *node)[0] != 0
        token = tmp_path / "token"
        token.touch(0o600)
        token.write_text(run(new, "keys", "token", *node)[1])
        assert run(old, "broadcast", "hello", *node, "--token-file", str(token))[0] == 0


def script(fleet: Fleet, command: Path, node: list[str], names: dict[str, str]) -> dict[str, str]:
    """Run all commands, and return what each prints."""
    fleet.wait("the node leads", lambda: run(command, "leader", "--is-me", *node)[0] == 0)
    printed = {}
    for line, code in COMMANDS.items():
        words = [names.get(word, word) for word in line.split()]
        done, printed[line] = run(command, *words, *node)
        assert done == code, (command, line, printed[line])
    return printed

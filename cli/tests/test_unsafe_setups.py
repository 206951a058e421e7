"""The setting `defaults`, and the warnings of fallbacks to a weaker guarantee."""

from __future__ import annotations

import json
import re
import socket
import uuid
from pathlib import Path

import pytest
from endpoint import get
from fleet import Agents
from program import PROGRAM, environment, errors_of, run, running

from harness import until

KEY = "ab" * 32
NEW = "--defaults=0.3"


@pytest.mark.parametrize("place", ["variable", "option", "file"])
def test_an_empty_arbiter_warns_or_is_rejected(made: Agents, tmp_path: Path, place: str) -> None:
    file = tmp_path / "seafoam.toml"
    file.write_text('arbiter = " "')
    options = {"option": ["--arbiter="], "file": [f"--config={file}"]}.get(place, [])
    variables = {} if options else {"SEAFOAM_ARBITER": ""}
    assert "is set but empty" in errors_of(
        run("agent", NEW, *options, env=environment(**variables)), code=2
    )
    made.start("north", *options, **variables)
    made.await_log("north", "is set but empty")
    for command in ("status", "doctor"):
        code, out, _ = made.ask(command)
        assert (code, "The setting arbiter is empty" in out) == (1, True), out


IN_CONTAINER = "arbiter is set inside a container"


@pytest.mark.parametrize(("options", "is_reported"), [([], True), ([NEW, "--arbiter=none"], False)])
def test_the_kernel_lock_in_a_container_is_reported(
    made: Agents, options: list[str], *, is_reported: bool
) -> None:
    words = ("lead", f"--cluster-name={uuid.uuid4().hex}", "--listen-port=0", *options)
    env = made.environment("north", container="podman")
    with running(*words, "--", "sleep", "600", log=made.folder / "north", env=env):
        made.await_log("north", "starts sleep")
        assert made.log("north").count(IN_CONTAINER) == is_reported
        for command in ("status", "doctor"):
            code, out, _ = made.ask(command)
            assert (code, IN_CONTAINER in out) == (0, is_reported), out


def test_nodes_switch_one_by_one_and_the_doctor_lists_the_rest(made: Agents) -> None:
    made.start("north", NEW, SEAFOAM_KEYS=KEY)
    made.start("south", "--wait-for-name=false", SEAFOAM_KEYS=KEY)
    made.await_output("All 2", "status")

    def pending(node: str, *options: str) -> list[str]:
        return re.findall(
            r'with defaults = "0.3", (\w+) =', made.ask("doctor", *options, node=node)[1]
        )

    assert pending("north") == []
    assert pending("south") == ["admin_requires_key", "forget_dead_after_seconds"]
    assert pending("none", "--name=west") == ["wait_for_name"]


@pytest.mark.parametrize(
    ("arbiter", "mode", "is_exposed"),
    [
        ("postgres://shop:sesame@{}/shop", 0o644, True),
        ("jdbc:postgresql://{}/shop?user=shop&password=sesame", 0o644, True),
        ("postgres://shop:sesame@{}/shop", 0o600, False),
        ("postgres://shop@{}/shop", 0o644, False),
    ],
)
def test_a_public_file_with_a_password_warns_or_is_rejected(
    made: Agents, arbiter: str, mode: int, *, is_exposed: bool
) -> None:
    file = made.folder / "seafoam.toml"
    file.write_text(
        f'arbiter = "{arbiter.format(closed_port(made))}"\nlisten_ip = "127.0.0.1"\ndefaults = 0.3'
    )
    file.chmod(mode)
    made.start("north", f"--config={file}", *(["--defaults=0.2"] if is_exposed else []))
    made.await_log("north", "listens on")
    assert ("chmod 600" in made.log("north")) == is_exposed
    if is_exposed:
        code, _, errors = run("agent", f"--config={file}")
        assert (code, "chmod 600" in errors, "sesame" in errors) == (2, True, False)


def closed_port(made: Agents) -> str:
    """Return an address that refuses connections during the test."""
    reserved = made.stack.enter_context(socket.socket())
    reserved.bind(("127.0.0.1", 0))
    return f"127.0.0.1:{reserved.getsockname()[1]}"


def test_the_doctor_names_the_protection_that_a_url_loses(made: Agents) -> None:
    url = f"postgres://shop:sesame@{closed_port(made)}/shop?gssencmode=require"
    made.start("north", "--listen-ip=127.0.0.1", f"--arbiter={url}")
    out = made.ask("doctor", "--json")[1]
    assert ("gssencmode" in out, "sesame" in out) == (True, False), out


def test_trouble_with_the_arbiter_fails_the_status_but_no_probe(made: Agents) -> None:
    words = (
        "agent",
        NEW,
        "--listen-ip=127.0.0.1",
        "--listen-port=0",
        "--admin-address=127.0.0.1:0",
    )
    arbiter = f"--arbiter=postgres://shop@{closed_port(made)}/shop"
    with running(*words, arbiter, log=made.folder / "north"):
        [address] = until(
            "the endpoint", lambda: re.findall(r"answers on (\S+);", made.log("north"))
        )

        until(
            "the failure",
            lambda: json.loads(get(address, "/status")[1])["headlines"][0]["check"] == "arbiter",
        )
        assert run("--admin", address, "status")[1].startswith("problem: ")
        assert get(address, "/healthz") == (200, "ok\n")
        assert get(address, "/readyz?voting=true") == (200, "ready\n")


@pytest.mark.parametrize("command", [["lead"], ["once", "name"]])
def test_commands_inherit_no_secrets(command: list[str]) -> None:
    env = environment(SEAFOAM_KEYS=KEY, SEAFOAM_ARBITER="in-process")
    words = (*command, "--defaults=0.3", "--listen-port=0")
    code, out, errors = run(*words, "--", "sh", "-c", 'env; exec "$0" agent', str(PROGRAM), env=env)
    assert (code, KEY in out, "is set but empty" in errors) == (2, False, True), errors
    assert KEY in run(*words, "--pass-keys", "--", "env", env=env)[1]


def test_once_shows_the_warnings_about_its_configuration(tmp_path: Path) -> None:
    words = ("once", "name", "--timeout=0.1", f"--state-dir={tmp_path}", "--listen-ip=127.0.0.1")
    url = f"postgres://shop@/shop?host={tmp_path}&require_auth=scram-sha-256"
    for arbiter, warning in (("", "is set but empty"), (url, "ignores require_auth")):
        assert warning in run(*words, "--", "true", env=environment(SEAFOAM_ARBITER=arbiter))[2]

"""Setups that would weaken a guarantee or expose a secret."""

import json
import re
import socket
import uuid
from pathlib import Path

import pytest
from endpoint import get
from fleet import Agents
from program import PROGRAM, environment, errors_of, run, running, without_arbiter

from harness import until

KEY = "ab" * 32
NAMED = "--cluster-name=shop"


@pytest.mark.parametrize("command", [["agent"], ["once", "name"]])
@pytest.mark.parametrize("place", ["variable", "option", "file"])
def test_an_empty_arbiter_is_rejected(tmp_path: Path, place: str, command: list[str]) -> None:
    file = tmp_path / "seafoam.toml"
    file.write_text('arbiter = " "')
    options = {"option": ["--arbiter="], "file": [f"--config={file}"]}.get(place, [])
    env = without_arbiter(environment()) if options else environment(SEAFOAM_ARBITER="")
    child = ["--", "true"] if "once" in command else []
    assert "is set but empty" in errors_of(run(*command, *options, *child, env=env), code=2)


IN_CONTAINER = "arbiter is set inside a container"


@pytest.mark.parametrize(("command", "failure"), [(["lead"], 2), (["once", "name"], 124)])
def test_a_command_in_a_container_runs_only_if_arbiter_is_set(
    tmp_path: Path, command: list[str], failure: int
) -> None:
    own = (f"--cluster-name={uuid.uuid4().hex}", "--listen-port=0", f"--state-dir={tmp_path}")
    env = without_arbiter(environment(container="podman"))
    code, out, errors = run(*command, *own, "--", "echo", "ran", env=env)
    assert (code, out, IN_CONTAINER in errors) == (failure, "", True), errors
    assert run(*command, *own, "--arbiter=none", "--", "echo", "ran", env=env)[:2] == (0, "ran\n")


def test_status_and_doctor_report_a_claim_that_a_container_has_prevented(made: Agents) -> None:
    env = without_arbiter(made.environment("north", container="podman"))
    with running("agent", "--listen-port=0", NAMED, log=made.folder / "north", env=env):
        until("the endpoint", lambda: run("status", env=env)[0] == 0)
        assert IN_CONTAINER in errors_of(run("once", "name", "--", "true", env=env), code=124)
        for command in ("status", "doctor"):
            code, out, _ = run(command, env=env)
            assert (code, IN_CONTAINER in out) == (1, True), out


@pytest.mark.parametrize(
    ("arbiter", "mode", "is_exposed"),
    [
        ("postgres://shop:sesame@{}/shop", 0o644, True),
        ("jdbc:postgresql://{}/shop?user=shop&password=sesame", 0o644, True),
        ("postgres://shop:sesame@{}/shop", 0o600, False),
        ("postgres://shop@{}/shop", 0o644, False),
    ],
)
def test_a_public_file_with_a_password_is_rejected(
    made: Agents, arbiter: str, mode: int, *, is_exposed: bool
) -> None:
    file = made.folder / "seafoam.toml"
    file.write_text(f'arbiter = "{arbiter.format(closed_port(made))}"\nlisten_ip = "127.0.0.1"')
    file.chmod(mode)
    words, env = ("agent", f"--config={file}", "--listen-port=0", NAMED), made.environment("north")
    if is_exposed:
        code, _, errors = run(*words, env=without_arbiter(env))
        assert (code, "chmod 600" in errors, "sesame" in errors) == (2, True, False)
    else:
        with running(*words, log=made.folder / "north", env=without_arbiter(env)):
            made.await_log("north", "listens on")


def closed_port(made: Agents) -> str:
    """Return an address that refuses connections during the test."""
    reserved = made.stack.enter_context(socket.socket())
    reserved.bind(("127.0.0.1", 0))
    return f"127.0.0.1:{reserved.getsockname()[1]}"


def test_the_doctor_names_the_protection_that_a_url_cannot_get(made: Agents) -> None:
    url = f"postgres://shop:sesame@{closed_port(made)}/shop?gssencmode=require"
    options = ("--json", "--listen-ip=127.0.0.1", "--listen-port=0", f"--arbiter={url}")
    code, out, _ = made.ask("doctor", NAMED, *options)
    assert (code, "gssencmode" in out, "sesame" in out) == (1, True, False), out


def test_trouble_with_the_arbiter_fails_the_status_but_no_probe(made: Agents) -> None:
    words = ("agent", "--listen-ip=127.0.0.1", "--listen-port=0", "--admin-address=127.0.0.1:0")
    arbiter = f"--arbiter=postgres://shop@{closed_port(made)}/shop"
    with running(*words, arbiter, NAMED, log=made.folder / "north"):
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


@pytest.mark.parametrize("arbiter", ["in-process", "none"])
@pytest.mark.parametrize("command", [["lead"], ["once", "name"]])
def test_commands_inherit_no_secrets(tmp_path: Path, command: list[str], arbiter: str) -> None:
    env = environment(SEAFOAM_KEYS=KEY, SEAFOAM_ARBITER=arbiter)
    words = (*command, "--listen-port=0", f"--cluster-name={uuid.uuid4()}")
    child = ("sh", "-c", 'env; exec "$0" agent', str(PROGRAM))
    code, out, errors = run(*words, f"--store-dir={tmp_path / 'first'}", "--", *child, env=env)
    assert (code, KEY in out, "--pass-keys" in errors) == (2, False, True), errors
    options = (f"--store-dir={tmp_path / 'second'}", "--pass-keys")
    assert KEY in run(*words, *options, "--", "env", env=env)[1]

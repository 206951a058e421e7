"""`admin_requires_key` and `--pass-keys`: what a process without the key can do."""

from __future__ import annotations

import contextlib
import http.client
import json
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from endpoint import in_background
from program import PROGRAM, environment, errors_of, new_key, run, running

from harness import LONG_S, until

OPEN = ("/healthz", "/readyz", "/metrics", "/members", "/leader", "/", "/events?kinds=status,node")
WITH_PAYLOADS = (
    "/events",
    "/events?kinds=",
    "/events?kinds=status&kinds=BROADCAST",
    "/groups/x/presence",
)


def key_file(path: Path, key: str) -> Path:
    path.touch(0o600)
    path.write_text(key)
    return path


@dataclass
class Agent:
    address: str

    def ask(self, *words: str, stdin: str = "", **variables: str) -> tuple[int, str, str]:
        env = environment(SEAFOAM_ADMIN_ADDRESS=self.address, **variables)
        return run(*words, stdin=stdin, env=env)

    def request(self, method: str, path: str, token: str = "") -> http.client.HTTPResponse:
        connection = http.client.HTTPConnection(self.address, timeout=LONG_S)
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        connection.request(method, path, headers={**headers, "Connection": "close"})
        return connection.getresponse()

    def status(self, method: str, path: str, token: str = "") -> int:
        with self.request(method, path, token) as response:
            return response.status

    def token(self, **variables: str) -> str:
        code, token, errors = self.ask("keys", "token", **variables)
        assert code == 0, errors
        return token.strip()


@contextlib.contextmanager
def agent(log: Path, *options: str, port: int = 0, **variables: str) -> Iterator[Agent]:
    words = ("agent", "--listen-port=0", f"--admin-address=127.0.0.1:{port}", *options)
    with running(*words, log=log, env=environment(**variables)):
        found = until("an endpoint", lambda: re.findall(r"answers on ([\d.:]+)", log.read_text()))
        yield Agent(found[0])


@pytest.fixture
def guarded(tmp_path: Path) -> Iterator[Agent]:
    keys = f"--keys-file={key_file(tmp_path / 'keys', new_key())}"
    with agent(tmp_path / "log", keys) as started:
        yield started


def test_without_a_token_only_reading_without_payloads_is_allowed(guarded: Agent) -> None:
    assert {path: guarded.status("GET", path) for path in OPEN} == dict.fromkeys(OPEN, 200)
    paths = json.load(guarded.request("GET", "/openapi.json"))["paths"]
    changes = [
        (method.upper(), re.sub(r"{\w+}", "x", path))
        for path, methods in paths.items()
        for method in methods
        if method != "get"
    ]
    assert len(changes) > 15
    reads = [(method, path) for method in ("GET", "HEAD") for path in WITH_PAYLOADS]
    for method, path in changes + reads:
        statuses = [guarded.status(method, path, token) for token in ("", "wrong")]
        assert statuses == [401, 401], (method, path)
    assert guarded.status("GET", "/events", guarded.token()) == 200


def test_the_command_finds_the_key_without_an_option(guarded: Agent) -> None:
    assert guarded.ask("tags", "role=api")[0] == 0
    assert guarded.ask("events", "--initial", "--count=1")[0] == 0
    assert "not in the group" in guarded.ask("presence", "chat")[2]
    assert guarded.ask("once", "tonight", "--", "echo", "ran")[:2] == (0, "ran\n")
    assert "has none of the node's keys" in errors_of(
        guarded.ask("tags", "role=other", SEAFOAM_KEYS=new_key()), code=4
    )
    assert json.load(guarded.request("GET", "/tags")) == {"role": "api"}


def test_a_key_from_the_environment_must_be_given_to_the_command(tmp_path: Path) -> None:
    key = new_key()
    with agent(tmp_path / "log", SEAFOAM_KEYS=key) as node:
        assert "neither SEAFOAM_KEYS nor SEAFOAM_KEYS_FILE" in node.ask("tags", "a=b")[2]
        code, _, errors = node.ask("tags", "a=b", SEAFOAM_KEYS=f"{new_key()},{key}")
        assert code == 0, errors
        keys = f"--keys-file={key_file(tmp_path / 'keys', key)}"
        assert node.ask("once", "tonight", keys, "--", "echo", "ran")[:2] == (0, "ran\n")


# Safety test: never retried.
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can run processes as another user")
def test_a_user_who_cannot_read_the_key_sees_members_but_changes_nothing(guarded: Agent) -> None:
    with tempfile.TemporaryDirectory() as directory:
        Path(directory).chmod(0o755)
        program = shutil.copy(PROGRAM, directory)

        def as_other(*words: str) -> subprocess.CompletedProcess[str]:
            return subprocess.run(
                [program, *words],
                input=new_key(),
                env=environment(SEAFOAM_ADMIN_ADDRESS=guarded.address),
                user=65534,
                group=65534,
                extra_groups=[],
                cwd="/",
                capture_output=True,
                text=True,
                check=False,
                timeout=LONG_S,
            )

        assert as_other("members").returncode == 0
        for words in (("events",), ("keys", "install", "-"), ("keys", "token"), ("leave",)):
            done = as_other(*words)
            assert (done.returncode, "Permission denied" in done.stderr) == (4, True), done
    assert len(json.load(guarded.request("GET", "/keys"))) == 1


def test_a_token_ends_with_its_key_and_with_its_process(tmp_path: Path) -> None:
    old, new = new_key(), new_key()
    variables = {"SEAFOAM_KEYS": f"{new},{old}"}
    with agent(tmp_path / "first", port=0, **variables) as node:
        tokens = [node.token(SEAFOAM_KEYS=key) for key in (old, new)]
        assert [node.status("GET", "/events", token) for token in tokens] == [200, 200]
        retired = json.load(node.request("GET", "/keys"))[1]["id"]
        assert node.ask("keys", "retire", retired, "--force", SEAFOAM_KEYS=new)[0] == 0
        assert [node.status("GET", "/events", token) for token in tokens] == [401, 200]
    with agent(tmp_path / "second", port=int(node.address.split(":")[1]), **variables) as node:
        assert node.status("GET", "/events", tokens[1]) == 401


def test_a_process_on_another_port_gets_no_token_by_repeating_the_challenge(
    guarded: Agent, tmp_path: Path
) -> None:
    challenge = guarded.request("POST", "/leave").headers["WWW-Authenticate"]
    received = []

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            received.append(self.headers["Authorization"])
            self.send_response(401)
            self.send_header("WWW-Authenticate", challenge)
            self.end_headers()

        def log_message(self, *_: object) -> None:
            pass

    with in_background(ThreadingHTTPServer(("127.0.0.1", 0), Handler)) as address:
        code, _, errors = Agent(address).ask("events", SEAFOAM_KEYS_FILE=str(tmp_path / "keys"))
    assert (code, f"the node listens on {guarded.address}" in errors) == (4, True), errors
    assert received == [None]


def test_the_endpoint_can_be_opened(tmp_path: Path) -> None:
    with agent(tmp_path / "log", "--admin-requires-key=false", SEAFOAM_KEYS=new_key()) as node:
        assert node.status("GET", "/events") == 200
        assert node.ask("keys", "token")[0] == 1
        assert "every user of the node's machine" in " ".join(node.ask("doctor")[1].split())


def test_the_setting_needs_a_key() -> None:
    words = ("agent", "--listen-port=0", "--admin-address=127.0.0.1:0", "--admin-requires-key=true")
    assert "keys_file" in errors_of(run(*words), code=2)


@pytest.mark.parametrize("words", [("lead",), ("once", "tonight")], ids=lambda words: words[0])
@pytest.mark.parametrize("option", [[], ["--hide-keys"], ["--pass-keys"]], ids="".join)
def test_the_command_gets_the_key_only_on_request(
    tmp_path: Path, words: tuple[str, ...], option: list[str]
) -> None:
    key = new_key()
    env = environment(SEAFOAM_KEYS=key, SEAFOAM_CLUSTER_NAME=f"hidden-{os.getpid()}", OTHER="kept")
    options = ("--listen-port=0", f"--state-dir={tmp_path / 'state'}", *option)
    code, shown, errors = run(*words, *options, "--", "env", env=env)
    assert (code, "OTHER=kept" in shown, key in shown) == (0, True, "--pass-keys" in option), errors

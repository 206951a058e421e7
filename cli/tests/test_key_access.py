"""The endpoint of a node with a key, and `--pass-keys`: what a process without the key can do."""

import json
import os
import re
import shutil
import subprocess
import tempfile
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest
from endpoint import in_background
from lone_agent import Agent, agent, key_file
from program import PROGRAM, environment, errors_of, new_key, run

from harness import LONG_S, free_port

NAMED = f"--cluster-name=keys-{os.getpid()}"
OPEN = ("/", "/healthz", "/keys", "/metrics", "/openapi.json", "/page/app.js", "/readyz")


@pytest.fixture
def guarded(tmp_path: Path) -> Iterator[Agent]:
    keys = f"--keys-file={key_file(tmp_path / 'keys', new_key())}"
    with agent(tmp_path / "log", keys, NAMED) as started:
        yield started


def test_without_a_token_only_probes_metrics_and_static_files_are_served(guarded: Agent) -> None:
    assert {path: guarded.status("GET", path) for path in OPEN} == dict.fromkeys(OPEN, 200)
    paths = json.load(guarded.request("GET", "/openapi.json"))["paths"]
    requests = [
        (method.upper(), re.sub(r"{\w+}", "app.js", path))
        for path, methods in paths.items()
        for method in methods
    ]
    requests += [("HEAD", path) for method, path in requests if method == "GET"]
    closed = [it for it in requests if it[0] not in ("GET", "HEAD") or it[1] not in OPEN]
    assert len(closed) > 50
    for method, path in [*closed, ("GET", "/events?kinds=status,node")]:
        statuses = [guarded.status(method, path, token) for token in ("", "wrong")]
        assert statuses == [401, 401], (method, path)
    assert guarded.status("GET", "/events", guarded.token()) == 200


def test_a_probe_names_no_voter_to_strangers(tmp_path: Path) -> None:
    key, port = new_key(), free_port()
    voters = f"--lighthouses=north=127.0.0.1:{port},south=127.0.0.1:{free_port()}"
    token_file = key_file(tmp_path / "token", key)
    for more in ((), (f"--admin-token-file={token_file}",)):
        options = ("--name=north", voters, f"--cluster-name=probe-{os.getpid()}-{len(more)}", *more)
        variables = {"SEAFOAM_KEYS": key, "SEAFOAM_LISTEN_IP": "127.0.0.1"}
        with agent(tmp_path / f"log-{len(more)}", *options, **variables) as node:
            token = key if more else node.token(SEAFOAM_KEYS=key)
            answers = [node.request("GET", "/readyz?quorum=true", it) for it in ("", token)]
            hidden, shown = (json.load(answer)["error"]["message"] for answer in answers)
            assert hidden == "this node is not ready" != shown


def test_the_command_finds_the_key_without_an_option(guarded: Agent) -> None:
    assert guarded.ask("tags", "role=api")[0] == 0
    assert guarded.ask("events", "--initial", "--count=1")[0] == 0
    assert "not in the group" in guarded.ask("presence", "chat")[2]
    assert guarded.ask("once", "tonight", "--", "echo", "ran")[:2] == (0, "ran\n")
    assert "has none of the node's keys" in errors_of(
        guarded.ask("tags", "role=other", SEAFOAM_KEYS=new_key()), code=4
    )
    assert json.load(guarded.request("GET", "/tags", guarded.token())) == {"role": "api"}


def test_a_key_from_the_environment_must_be_given_to_the_command(tmp_path: Path) -> None:
    key = new_key()
    with agent(tmp_path / "log", NAMED, SEAFOAM_KEYS=key) as node:
        for command in ("members", "status", "locks", "page"):
            code, out, errors = node.ask(command)
            assert code != 0
            assert "Set SEAFOAM_KEYS or SEAFOAM_KEYS_FILE as for the node" in out + errors
        code, _, errors = node.ask("tags", "a=b", SEAFOAM_KEYS=f"{new_key()},{key}")
        assert code == 0, errors
        keys = f"--keys-file={key_file(tmp_path / 'keys', key)}"
        assert node.ask("once", "tonight", keys, "--", "echo", "ran")[:2] == (0, "ran\n")
        shown = json.load(node.request("GET", "/config", node.token(SEAFOAM_KEYS=key)))["keys"]
        assert json.load(node.request("GET", "/keys"))[0]["id"] in shown
        assert key not in shown
        assert "testing the running node" in node.ask("doctor", keys)[1]


def test_a_node_is_not_bypassed_for_lack_of_its_key(tmp_path: Path) -> None:
    name, key = f"shop-{os.getpid()}", new_key()
    with agent(tmp_path / "log", SEAFOAM_KEYS=key, SEAFOAM_CLUSTER_NAME=name) as node:
        assert "SEAFOAM_KEYS" in errors_of(node.ask("locks", SEAFOAM_CLUSTER_NAME=name), code=4)
        # The node of another cluster is no reason to fail.
        assert node.ask("locks", "--json", SEAFOAM_CLUSTER_NAME=f"{name}-2")[:2] == (0, "[]\n")
        assert "requires a key" not in node.ask("doctor", "--cluster-name=other", "--json")[1]
        assert "requires a key" in node.ask("doctor", "--json")[1]
        config = tmp_path / "app.toml"
        config.write_text(f'cluster_name = "{name}"\nadmin_address = "{node.address}"\n')
        words = ("once", "tonight", f"--config={config}", "--", "echo", "ran")
        assert "SEAFOAM_KEYS" in errors_of(run(*words), code=125)


def test_the_token_of_an_agent_goes_only_to_its_endpoint(tmp_path: Path) -> None:
    key = new_key()
    with agent(tmp_path / "log", SEAFOAM_KEYS=key) as node:
        token = node.token(SEAFOAM_KEYS=key)
        for address, code in ((node.address, 0), ("none", 3)):
            env = environment(SEAFOAM_AGENT_ADDRESS=address, SEAFOAM_AGENT_TOKEN=token)
            assert run("members", env=env)[0] == code
        other = {"SEAFOAM_AGENT_ADDRESS": f"127.0.0.1:{free_port()}", "SEAFOAM_AGENT_TOKEN": token}
        assert node.ask("members", **other)[0] == 4


# Safety test: never retried.
@pytest.mark.skipif(os.geteuid() != 0, reason="only root can run processes as another user")
def test_a_user_who_cannot_read_the_key_sees_and_changes_nothing(guarded: Agent) -> None:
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

        for line in ("members", "locks", "page", "events", "keys install -", "keys token", "leave"):
            done = as_other(*line.split())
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


def test_a_secret_in_the_wrong_place_is_not_quoted() -> None:
    key, url = "q3Zx8Lk1Vb7Nw2Rt5Yh9Jm4Pc6Fd0Gs8Ua1Ke3Ho7Xi=", "postgres://shop:s3cret@db/shop"
    endpoint = ("--listen-port=0", "--admin-address=127.0.0.1:0")
    for result in (
        run("members", key),
        run("members", "--admin", url),
        run("members", "--token-file", key),
        run("members", env=environment(SEAFOAM_ADMIN_ADDRESS=url)),
        run("agent", *endpoint, "--admin-token-file", key),
    ):
        errors = errors_of(result, code=2)
        assert ("(hidden)" in errors, key in errors, "s3cret" in errors) == (True, False, False), (
            errors
        )


@pytest.mark.parametrize("words", [("lead",), ("once", "tonight")], ids=lambda words: words[0])
@pytest.mark.parametrize("option", [[], ["--pass-keys"]], ids="".join)
def test_the_command_gets_the_key_only_on_request(
    tmp_path: Path, words: tuple[str, ...], option: list[str]
) -> None:
    key = new_key()
    env = environment(SEAFOAM_KEYS=key, SEAFOAM_CLUSTER_NAME=f"hidden-{os.getpid()}", OTHER="kept")
    options = ("--listen-port=0", f"--state-dir={tmp_path / 'state'}", *option)
    code, shown, errors = run(*words, *options, "--", "env", env=env)
    assert (code, "OTHER=kept" in shown, key in shown) == (0, True, "--pass-keys" in option), errors

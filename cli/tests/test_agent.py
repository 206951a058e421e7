"""`seafoam agent`, and the commands that ask it, as a shell script uses them."""

import json
import os
import pty
import signal
import socket
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest
from endpoint import get
from program import PROGRAM, environment, errors_of, run, running

from harness import LONG_S, Process, free_port, until

# Below the range for outgoing connections.
PORT = free_port()
ADMIN = f"unix:/tmp/seafoam-cli-{os.getpid()}"
CONFIG = f"""
listen_port = {PORT}
lighthouses = ["a=127.0.0.1:{PORT}"]
leader_lease_millis = 6000
leader_priority = 1
max_broadcast_bytes = 300
name = "other"
tags = {{ role = "api", zone = "north" }}
"""


def ask(*words: str, node: str = "a", stdin: str = "") -> tuple[int, str, str]:
    """Run a command against one of the agents."""
    return run(*words, stdin=stdin, env=environment(SEAFOAM_ADMIN_ADDRESS=f"{ADMIN}-{node}"))


def answer(*words: str, node: str = "a") -> str:
    """Return the output of a command that must succeed."""
    code, out, errors = ask(*words, node=node)
    assert (code, errors) == (0, ""), errors
    return out


@pytest.fixture(scope="module")
def folder(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("agents")


@pytest.fixture(scope="module")
def agents(folder: Path) -> Iterator[dict[str, Process]]:
    """Run two agents: the only voter, configured by a file of Windows, and another member."""
    file = folder / "a.toml"
    file.write_bytes(b"\xef\xbb\xbf" + CONFIG.replace("\n", "\r\n").encode())
    notify = folder / "notify"
    hook = f"sh -c 'cat > {folder}/$SEAFOAM_NODE-$SEAFOAM_EVENT'"
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(str(notify))
        systemd.settimeout(LONG_S)
        first = running(
            *("agent", "--config", str(file), "--name=a", "--on", "dead,broadcast", hook),
            log=folder / "a.log",
            env=environment(SEAFOAM_ADMIN_ADDRESS=f"{ADMIN}-a", NOTIFY_SOCKET=str(notify)),
        )
        second = running(
            *("agent", "--name=b", "--listen-port=0", f"--lighthouses=a=127.0.0.1:{PORT}"),
            *(f"--admin-address={ADMIN}-b", "--leader-lease-millis=6000"),
            log=folder / "b.log",
        )
        with first as a, second as b:
            assert systemd.recv(1000).startswith(b"READY=1")
            until("two members", lambda: ask("members", "--only=name")[1] == "a\nb\n")
            until("a leader", lambda: ask("leader")[1] == "a\n")
            yield {"a": a, "b": b}
            a.terminate()
            until("its farewell", lambda: b"STOPPING=1" in systemd.recv(1000))
            assert a.wait(LONG_S) == 0


@pytest.mark.usefixtures("agents")
class TestQueries:
    def test_members(self) -> None:
        table = answer("members").splitlines()
        assert table[0].split() == ["NAME", "STATUS", "ROLE", "ADDRESS", "PING", "HEARD", "TAGS"]
        assert table[1].split()[:4] == ["a", "alive", "leader", f"127.0.0.1:{PORT}"]
        assert {line.index("alive") for line in table[1:]} == {table[0].index("STATUS")}
        assert answer("members", "--tag=role=api", "--only=address") == f"127.0.0.1:{PORT}\n"
        assert ask("members", "--status=dead", "--only=ip") == (1, "", "")
        whole = json.loads(answer("members", "--json"))
        assert [member["name"] for member in whole["members"]] == ["a", "b"]
        assert "deaf" in errors_of(ask("members", "--status=deaf"), code=2)

    def test_a_terminal_of_80_columns(self) -> None:
        main, terminal = pty.openpty()
        long = "v" * 200
        answer("tags", f"long={long}", node="b")
        until("the tag", lambda: long in answer("members"))
        env = environment(COLUMNS="80", SEAFOAM_ADMIN_ADDRESS=f"{ADMIN}-a", TERM="xterm")
        subprocess.run([PROGRAM, "members"], stdout=terminal, env=env, check=True)
        text = os.read(main, 100_000).decode()
        assert "\x1b[32malive\x1b[0m" in text
        os.close(terminal)
        os.close(main)
        plain = subprocess.run([PROGRAM, "members"], capture_output=True, env=env, check=True)
        assert max(len(line) for line in plain.stdout.decode().splitlines()) == 80
        answer("tags", "--remove=long", node="b")

    def test_leader(self) -> None:
        assert answer("leader") == "a\n"
        assert ask("leader", "--is-me") == (0, "", "")
        assert ask("leader", "--is-me", node="b") == (1, "", "")
        assert ask("resign", node="b")[0] == 1
        assert ask("resign", "--to=nobody")[0] == 1
        answer("resign", "--to=b")
        assert answer("leader", node="b") == "b\n"
        answer("resign", "--to=a", node="b")

    def test_tags(self) -> None:
        assert answer("tags") == "role=api\nzone=north\n"
        assert answer("tags", "weight=3", "--remove=zone") == "role=api\nweight=3\n"
        assert answer("tags", "--replace", "role=api", "zone=north") == "role=api\nzone=north\n"
        assert ask("tags", "weight")[0] == 2

    def test_events(self, folder: Path) -> None:
        before = self.subscriptions()
        with running(
            *("events", "--json", "--kinds=broadcast,message", "--count=2"),
            log=folder / "events",
            env=environment(SEAFOAM_ADMIN_ADDRESS=f"{ADMIN}-b"),
        ) as reader:
            until("a stream", lambda: self.subscriptions() > before)
            receipt = answer("broadcast", "high tide", "--receipt=10")
            assert receipt == "1 of 1 members have confirmed it\n"
            assert ask("send", "b", "-", stdin="for b")[0] == 0
            assert reader.wait(LONG_S) == 0
        events = [json.loads(line) for line in (folder / "events").read_text().splitlines()]
        assert [(event["kind"], event["text"]) for event in events] == [
            ("broadcast", "high tide"),
            ("message", "for b"),
        ]
        assert "max_broadcast_bytes" in errors_of(ask("broadcast", "x" * 301), code=2)

    def subscriptions(self) -> int:
        """Return how many readers of events the second node has."""
        count: int = json.loads(get(f"{ADMIN}-b", "/stats")[1])["subscriptions"]
        return count

    def test_ping_and_why(self) -> None:
        assert answer("ping", "b").startswith("b answered in ")
        assert answer("why", "b").startswith("b is alive; last heard ")
        for command in ("ping", "why"):
            assert "nobody" in errors_of(ask(command, "nobody"), code=1)

    def test_keys(self) -> None:
        code, out, errors = ask("keys")
        assert (code, out, errors.startswith("this node has no key")) == (1, "", True)
        assert len(answer("keys", "generate")) == 45

    def test_doctor(self) -> None:
        options = ("--listen-port=0", "--time=0.5", "--json")

        def examine(*words: str) -> dict[str, str]:
            found = [json.loads(line) for line in run("doctor", *options, *words)[1].splitlines()]
            return {each["check"]: each["result"] + " " + each["text"] for each in found}

        healthy = examine(f"127.0.0.1:{PORT}", f"--admin={ADMIN}-a")
        assert [text for text in healthy.values() if text.startswith("problem")] == []
        assert healthy["udp"].startswith(f"ok 127.0.0.1:{PORT} answers on UDP")
        foreign = examine(f"127.0.0.1:{PORT}", "--cluster-name=other")
        assert "accepts connections, but not this node" in foreign["membership"]
        assert "refuses TCP connections" in examine("127.0.0.1:1")["tcp"]
        assert "does not resolve" in examine("no.such.host.invalid")["dns"]

    def test_no_node(self) -> None:
        assert "no node answers at unix:" in errors_of(ask("members", node="nobody"), code=3)

    def test_a_reader_that_ends(self) -> None:
        env = environment(SEAFOAM_ADMIN_ADDRESS=f"{ADMIN}-a")
        line = f"set -o pipefail; {PROGRAM} events --initial | head -1"
        done = subprocess.run(["bash", "-c", line], capture_output=True, env=env, timeout=LONG_S)
        assert (done.returncode, done.stderr) == (0, b"")


def written(path: Path) -> dict[str, object]:
    """Wait until a program on an event has written its input."""
    text = until(f"{path}", lambda: path.read_text() if path.exists() else "")
    event: dict[str, object] = json.loads(text)
    return event


def test_reload_and_programs_on_events(agents: dict[str, Process], folder: Path) -> None:
    answer("broadcast", "to a", node="b")
    assert written(folder / "b-broadcast")["text"] == "to a"

    log = folder / "a.log"
    file = folder / "a.toml"
    answer("tags", "drain=true")
    file.write_text(CONFIG.replace("north", "south").replace("millis = 6000", "millis = 7000"))
    agents["a"].send_signal(signal.SIGHUP)
    until(
        "a reload",
        lambda: "leader_lease_millis has changed, but needs a restart" in log.read_text(),
    )
    until("the tags", lambda: answer("tags") == "drain=true\nrole=api\nzone=south\n")
    file.write_text("\nlisten_port = none")
    agents["a"].send_signal(signal.SIGHUP)
    until("a refusal", lambda: f"not reloaded: {file}:2: " in log.read_text())

    agents["b"].kill()
    assert written(folder / "b-dead")["status"] == "dead"
    assert answer("why", "b").startswith("b is dead (for ")


def test_errors_of_the_configuration() -> None:
    assert errors_of(run("agent", "--listen-port=x"), code=2).startswith(
        'seafoam: --listen-port = "x" is refused'
    )
    assert "environment variable SEAFOAM_LISTEN_PORT" in errors_of(
        run("agent", env=environment(SEAFOAM_LISTEN_PORT="x")), code=2
    )
    assert errors_of(run("agent", "--config=/no/such/file"), code=2).startswith(
        "seafoam: cannot read /no/such/file: "
    )
    assert errors_of(run("agent", "--on", "deaf", "true"), code=2).startswith(
        'seafoam: --on deaf: "deaf" is not an event'
    )

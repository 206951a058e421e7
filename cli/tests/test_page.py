"""`seafoam page`: the address of the live page, and how its token reaches the browser."""

import http.client
import os
import pty
import sys
from pathlib import Path
from urllib.parse import parse_qs, urlsplit

import pytest
from lone_agent import agent, key_file
from program import PROGRAM, environment, errors_of, new_key, run, running

from harness import LONG_S, Process, until


def token_in(url: str) -> str:
    return parse_qs(urlsplit(url).fragment)["token"][0]


def test_the_address_has_the_token_that_the_node_needs(tmp_path: Path) -> None:
    key, token = new_key(), "with+signs/that&need=encoding#%"
    with agent(tmp_path / "plain") as node:
        assert node.ask("page")[:2] == (0, f"http://{node.address}/\n")
    with agent(tmp_path / "keyed", SEAFOAM_KEYS=key) as node:
        url = node.ask("page", SEAFOAM_KEYS=key)[1].strip()
        assert url.startswith(f"http://{node.address}/#token=")
        assert node.status("GET", "/members", token_in(url)) == 200
        assert token_in(url) not in (tmp_path / "keyed").read_text()
    file = key_file(tmp_path / "token", token)
    with agent(tmp_path / "guarded", f"--admin-token-file={file}") as node:
        assert token_in(node.ask("page", f"--token-file={file}")[1].strip()) == token
        assert "--token-file" in errors_of(node.ask("page"), code=4)


def test_a_browser_cannot_use_a_unix_socket(tmp_path: Path) -> None:
    address = f"unix:{tmp_path / 'socket'}"
    with running("agent", "--listen-port=0", f"--admin-address={address}", log=tmp_path / "log"):
        until("the endpoint", lambda: run("members", "--admin", address)[0] == 0)
        assert "with a port" in errors_of(run("page", "--admin", address), code=2)


@pytest.mark.skipif(sys.platform != "linux", reason="replaces xdg-open")
def test_only_the_own_browser_gets_the_token(tmp_path: Path) -> None:
    key, opener, argument = new_key(), tmp_path / "xdg-open", tmp_path / "argument"
    opener.write_text(f'#!/bin/sh\necho "$1" > {argument}\n')
    opener.chmod(0o755)
    desktop = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "DISPLAY": ":0"}
    terminal, output = pty.openpty()
    with (
        agent(tmp_path / "log", SEAFOAM_KEYS=key) as node,
        Process(
            [PROGRAM, "page", "--admin", node.address],
            env=environment(SEAFOAM_KEYS=key, **desktop),
            stdout=output,
        ) as command,
    ):
        url = os.read(terminal, 1000).decode().strip()
        visible = until("the browser", lambda: argument.exists() and argument.read_text().strip())
        assert token_in(url) not in visible
        relay = urlsplit(visible)

        def get(path: str) -> http.client.HTTPResponse:
            connection = http.client.HTTPConnection(relay.netloc, timeout=LONG_S)
            connection.request("GET", path)
            return connection.getresponse()

        with pytest.raises(ConnectionError):
            get("/")
        if os.geteuid() == 0:
            os.seteuid(65534)  # the new socket belongs to this user
            try:
                with pytest.raises(ConnectionError):
                    get(relay.path)
            finally:
                os.seteuid(0)
        response = get(relay.path)
        assert (response.status, response.headers["Location"]) == (303, url)
        assert command.wait(LONG_S) == 0
    os.close(terminal)
    os.close(output)

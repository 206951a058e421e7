"""One agent, and requests to its endpoint with and without a token."""

import contextlib
import http.client
import re
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

from program import environment, run, running

from harness import LONG_S, until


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

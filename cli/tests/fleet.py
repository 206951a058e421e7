"""Agents of one test, each with a Unix socket as its endpoint."""

import contextlib
import os
from dataclasses import dataclass, field
from pathlib import Path

from program import environment, run, running

from harness import Process, until


@dataclass
class Agents:
    """The first agent is the seed of the later ones."""

    folder: Path
    stack: contextlib.ExitStack
    addresses: dict[str, str] = field(default_factory=dict)

    def environment(self, name: str, **more: str) -> dict[str, str]:
        """Return the environment in which the command asks an agent."""
        endpoint = f"unix:/tmp/seafoam-agents-{os.getpid()}-{name}"
        return environment(**{"SEAFOAM_ADMIN_ADDRESS": endpoint, **more})

    def ask(self, *words: str, node: str = "north") -> tuple[int, str, str]:
        """Run a command against an agent."""
        return run(*words, env=self.environment(node))

    def log(self, name: str) -> str:
        """Return what an agent and its programs have written."""
        return (self.folder / name).read_text()

    def await_log(self, name: str, text: str) -> None:
        """Wait until the log of an agent contains a text."""
        until(text, lambda: text in self.log(name))

    def await_output(self, text: str, *words: str, node: str = "north") -> None:
        """Repeat a command until its output contains a text."""
        until(text, lambda: text in self.ask(*words, node=node)[1])

    def start(self, name: str, *options: str, **variables: str) -> Process:
        """Start an agent, and wait until its endpoint answers."""
        seeds = [f"--initial-hosts={address}" for address in self.addresses.values()][:1]
        words = ("agent", f"--name={name}", "--listen-port=0", *seeds, *options)
        env = self.environment(name, **variables)
        process = self.stack.enter_context(running(*words, log=self.folder / name, env=env))
        settings = ("members", "--only=address", f"--tag=name={name}")
        until(f"{name} answers", lambda: self.ask("tags", f"name={name}", node=name)[0] == 0)
        self.addresses[name] = self.ask(*settings, node=name)[1].strip()
        return process

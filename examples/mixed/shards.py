#!/usr/bin/env python3
"""Run the sharded cache in five languages as one cluster, while members are restarted and killed.

The checks read only what the applications print. This file does not import seafoam, so it also
runs programs that were built elsewhere: pass `NAME=COMMAND` for each.
"""

import argparse
import itertools
import os
import shlex
import signal
import sys
import tempfile
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "testing" / "lab"))

from harness import LONG_S, Process, free_port, until  # the path above makes it importable
from languages import EXAMPLES, TREE, Language, environment

# Enough keys for each of five shards to own some.
KEYS = [f"key-{number}" for number in range(60)]
FRESH_KEYS = (f"fresh-{number}" for number in itertools.count())


def built_here() -> list[Language]:
    """Return the programs that `make sharded_cache` builds."""
    target = TREE / os.environ.get("CARGO_TARGET_DIR", "target")
    return [
        Language("python", (sys.executable, str(EXAMPLES / "python" / "sharded_cache.py"))),
        Language("typescript", ("node", str(TREE / "build" / "examples" / "sharded_cache.mjs"))),
        *(
            Language(name, (str(target / f"examples-{name}" / "sharded_cache"),))
            for name in ("c", "cpp", "go")
        ),
    ]


class Shard:
    """One process of the example, and what it has printed."""

    def __init__(self, stack: ExitStack, language: Language, variables: dict[str, str]) -> None:
        """Start the process, which `stack` stops."""
        self.name = language.name
        self.lines: list[str] = []
        self._errors = Path(stack.enter_context(tempfile.TemporaryDirectory()), "errors")
        with self._errors.open("w") as errors:
            process = Process(language.command, env=variables, stderr=errors)
        self.process = stack.enter_context(process)
        self.process.follow(self.lines.append)
        stack.push(lambda failure, *_: print(self.errors() if failure else "", end=""))

    def errors(self) -> str:
        """Return the standard error of the process."""
        return self._errors.read_text()

    def statuses(self) -> dict[str, str]:
        """Return the last status that the process has printed for each member."""
        rows = (line.split() for line in self.lines)
        return {row[0]: row[2] for row in rows if row[1:2] == ["is"]}

    def get(self, keys: Sequence[str]) -> list[str]:
        """Request keys, and return the lines that follow, up to the last response."""
        begin = len(self.lines)
        for key in keys:
            self.process.write_line(f"get {key}")
        until(
            f"{self.name} responds",
            lambda: any(line.startswith(f"{keys[-1]} ") for line in self.lines[begin:]),
        )
        return self.lines[begin:]

    def ring(self) -> dict[str, str]:
        """Return the owner of each key, as this process reports it."""
        rows = (line.split() for line in self.get(KEYS))
        return {row[0]: self.name if row[1] == "=" else row[-1] for row in rows if row[0] in KEYS}

    def has_cached(self, key: str) -> bool:
        """Request a key, and return whether the response came from the cache."""
        lines = self.get([key])
        return f"loading {key}" not in lines and any(it.startswith(f"{key} =") for it in lines)

    def cache_a_key(self) -> str:
        """Cache a key that this process owns and that no earlier broadcast has named."""
        key = ""

        def caches_next_key() -> bool:
            nonlocal key
            key = next(FRESH_KEYS)
            return f"loading {key}" in self.get([key]) and self.has_cached(key)

        until(f"{self.name} caches a key", caches_next_key)
        return key

    def expect_load(self, key: str) -> None:
        """Check that the next value of a key is loaded again."""

        def loads() -> bool:
            lines = self.get([key])
            is_owner = any(line.startswith(f"{key} =") for line in lines)
            assert not is_owner or f"loading {key}" in lines, f"{self.name} serves a stale {key}"
            return is_owner

        until(f"{self.name} owns {key}", loads)


class Cache:
    """The running shards. Each keeps its name and its port through restarts."""

    def __init__(self, stack: ExitStack, languages: list[Language]) -> None:
        """Start one shard for each language."""
        self._stack = stack
        self._ports = {language.name: free_port() for language in languages}
        self._variables = environment(f"shards-{os.getpid()}")
        seeds = (f"127.0.0.1:{port}" for port in self._ports.values())
        self._variables["SEAFOAM_INITIAL_HOSTS"] = ",".join(seeds)
        self.shards = {language.name: self.start(language) for language in languages}

    def start(self, language: Language, **settings: str) -> Shard:
        """Start a process."""
        own = {
            "SEAFOAM_NAME": language.name,
            "SEAFOAM_LISTEN_PORT": str(self._ports[language.name]),
        }
        return Shard(self._stack, language, self._variables | own | settings)

    def expect_agreement(self) -> None:
        """Wait until the statuses and the ring of each shard have exactly the running ones."""

        def agree() -> bool:
            for shard in self.shards.values():
                assert shard.process.poll() is None, f"{shard.name} has exited"
                statuses = shard.statuses().items()
                if {name for name, it in statuses if it in ("alive", "suspected")} != {
                    *self.shards
                }:
                    return False
            first, *others = (shard.ring() for shard in self.shards.values())
            return {*first.values()} == {*self.shards} and all(ring == first for ring in others)

        until(f"the rings have exactly {', '.join(self.shards)}", agree)

    def expect_status(self, name: str, status: str) -> None:
        """Wait until each shard has printed this status of a member."""
        until(
            f"all report that {name} is {status}",
            lambda: all(it.statuses().get(name) == status for it in self.shards.values()),
        )

    def expect_invalidations(self) -> None:
        """Let each shard invalidate an entry of each shard, including itself."""
        for sender, owner in itertools.product(self.shards.values(), repeat=2):
            invalidate(sender, owner)


def invalidate(sender: Shard, owner: Shard) -> None:
    """Check that an invalidation removes the entry, or that the owner reports the loss."""
    key = owner.cache_a_key()
    begin = len(owner.lines)
    sender.process.write_line(f"invalidate {key}")
    if sender is not owner:
        until(
            f"{owner.name} gets {key} from {sender.name}",
            lambda: {f"dropped {key}", "cleared"} & {*owner.lines[begin:]},
        )
    owner.expect_load(key)


def restart(cache: Cache, language: Language, number: signal.Signals) -> None:
    """Stop a shard by a signal, and start it again when the others have divided its keys."""
    shard = cache.shards.pop(language.name)
    logged = shard.errors()
    shard.process.send_signal(number)
    code = shard.process.wait(LONG_S)
    if number != signal.SIGKILL:
        printed = [
            it for it in shard.errors().removeprefix(logged).splitlines() if "WARN" not in it
        ]
        assert (code, printed) == (0, []), f"{shard.name} exits with {code} and prints {printed}"
    cache.expect_status(shard.name, "dead" if number == signal.SIGKILL else "left")
    cache.expect_agreement()
    cache.shards[shard.name] = cache.start(language)


def replace(cache: Cache, language: Language) -> None:
    """Kill a shard, and start it again without waiting for the others."""
    cache.shards[language.name].process.close()
    cache.shards[language.name] = cache.start(language)


def pause(cache: Cache, language: Language) -> None:
    """Invalidate an entry while its owner is paused and counts as dead."""
    shard = cache.shards.pop(language.name)
    key = shard.cache_a_key()
    begin = len(shard.lines)
    shard.process.send_signal(signal.SIGSTOP)
    cache.expect_status(shard.name, "dead")
    sender, witness, *_ = cache.shards.values()
    sender.process.write_line(f"invalidate {key}")
    until(f"{witness.name} gets {key}", lambda: f"dropped {key}" in witness.lines)
    shard.process.send_signal(signal.SIGCONT)
    until(
        f"{shard.name} learns that {key} is stale",
        lambda: {f"dropped {key}", "cleared"} & {*shard.lines[begin:]},
    )
    shard.expect_load(key)
    cache.shards[shard.name] = shard


def duplicate(cache: Cache, language: Language) -> None:
    """Start a second process with a shard's name. It must fail, and say why."""
    second = cache.start(language, SEAFOAM_LISTEN_PORT="0", SEAFOAM_LOG_LEVEL="off")
    code = second.process.wait(LONG_S)
    assert code == 1, f"the second {second.name} exits with {code}"
    (reason,) = second.errors().splitlines()
    assert language.name in reason and "name" in reason, reason  # noqa: PT018


def main() -> None:
    """Apply each fault to each language."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("programs", nargs="*", metavar="NAME=COMMAND", help="at least three")
    given = (each.partition("=") for each in parser.parse_args().programs)
    languages = [
        Language(name, tuple(shlex.split(line))) for name, _, line in given
    ] or built_here()
    with ExitStack() as stack:
        cache = Cache(stack, languages)
        cache.expect_agreement()
        for language in languages:
            for number in (signal.SIGTERM, signal.SIGINT, signal.SIGKILL):
                restart(cache, language, number)
                cache.expect_agreement()
                cache.expect_invalidations()
            for fault in (replace, pause, duplicate):
                fault(cache, language)
                cache.expect_agreement()
                cache.expect_invalidations()
            print(f"{language.name}: ok", flush=True)


if __name__ == "__main__":
    main()

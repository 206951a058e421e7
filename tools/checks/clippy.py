#!/usr/bin/env python3
"""Fails if a cargo command reports a warning. Each argument is one command.

With `bindings.LINTING`, clippy is the compiler. Cargo stores the warnings of each crate and reports
them again, so a command that has run before compiles nothing.
"""

import json
import shlex
import subprocess
import sys
from collections.abc import Sequence


def is_clean(command: str) -> bool:
    """Run a command, print its warnings, and return whether it succeeded without any."""
    words = [*shlex.split(command), "--message-format=json"]
    cargo = subprocess.run(words, stdout=subprocess.PIPE, text=True, check=False)
    messages = map(json.loads, cargo.stdout.splitlines())
    found = {it["message"]["rendered"] for it in messages if it["reason"] == "compiler-message"}
    print(*sorted(found), sep="", end="")
    return cargo.returncode == 0 and not found


def main(commands: Sequence[str]) -> int:
    """Run all commands, and count."""
    failed = sum(not is_clean(command) for command in commands)
    print(f"{len(commands) - failed} passed, {failed} failed")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

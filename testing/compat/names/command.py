"""The subcommands, options and arguments of the command `seafoam`, from its help."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Iterator
from pathlib import Path

from names.model import Fact

# An option or a positional argument. Its description is indented further.
_ENTRY = re.compile(
    r"^ {2,6}(?:(-\w)(?:, )?)?(--[\w-]+)?( ?[<\[]\S+)?(?= |$)(.*(?:\n(?: {7,}.*)?$)*)", re.MULTILINE
)


def facts(program: Path, *subcommand: str) -> set[Fact]:
    """Return the facts about a subcommand and about those that it has."""
    name = " ".join(("seafoam", *subcommand))
    # Without variables, the help shows no values of this machine.
    text = subprocess.check_output([program, "help", *subcommand], text=True, env={})
    found = {(name, "command"), *_options(name, text)}
    listed = re.findall(r"^(?:C|\w+ c)ommands:\n((?:  .*\n)+)", text, re.MULTILINE)
    for word in re.findall(r"^  ([\w-]+)", "".join(listed), re.MULTILINE):
        if word != "help":
            found |= facts(program, *subcommand, word)
    return found


def _options(command: str, text: str) -> Iterator[Fact]:
    arguments = []
    for short, long, value, description in _ENTRY.findall(text):
        if short or long:
            name = f"{command} {long or short}"
            yield name, "takes a value" if value else "flag"
            yield from [(name, short)] * bool(short and long)
        elif value:
            arguments.append(value.strip())
            name = f"{command} argument {len(arguments)}"
            yield name, "argument"
            yield from [(name, "repeats")] * value.endswith("...")
        else:
            continue
        notes = dict(
            re.findall(r"\[(possible values|env): ([^\]]*)\]", " ".join(description.split()))
        )
        words = re.findall(r"[\w-]+", notes.get("possible values", ""))
        words += re.findall(r"^ +- ([\w-]+)", description, re.MULTILINE)
        yield from ((name, f"accepts {word}") for word in words)
        yield from ((name, it) for it in re.findall(r"SEAFOAM_\w+", notes.get("env", "")))
    for count in range(sum(it[0] == "<" for it in arguments), len(arguments) + 1):
        yield command, f"accepts {count} arguments"

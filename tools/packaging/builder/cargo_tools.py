"""Installs the cargo plugins that write the bills of materials and collect the licence texts."""

import shutil
from functools import cache
from pathlib import Path

from builder import command
from builder.problem import missing
from builder.progress import task
from builder.tree import TOOLS

VERSIONS = {"cargo-about": "0.9.3", "cargo-cyclonedx": "0.5.10"}
# Without optimisation, spdx needs many minutes to identify the licence texts.
_OPTIONS = {"cargo-about": ["--features=cli", "--config=profile.dev.package.spdx.opt-level=3"]}
_ROOT = TOOLS / "cargo"


@cache
def program(name: str) -> tuple[str, ...]:
    """Return the command that runs a plugin. Compile it unless the pinned version is installed."""
    own = _ROOT / "bin" / name
    subcommand = ("cyclonedx",) if name == "cargo-cyclonedx" else ()
    for found in (shutil.which(own), shutil.which(name)):
        if found and VERSIONS[name] in command.output([found, *subcommand, "--version"]).split():
            return (str(Path(found).absolute()), *subcommand)
    if shutil.which("cargo") is None:
        raise missing("Rust", f"compiles {name}", "https://rustup.rs")
    with task(f"{name} {VERSIONS[name]}, into .tools/cargo"):
        # Optimising all of a plugin would cost more time than it saves.
        words = ["cargo", "install", "--debug", "--locked", "--force", "--root", str(_ROOT)]
        words += [*_OPTIONS.get(name, ()), f"{name}@{VERSIONS[name]}"]
        environment = {"CARGO_PROFILE_DEV_DEBUG": "false", "CARGO_INCREMENTAL": "0"}
        command.run(words, environment=environment, log=command.log_file(name))
    return (str(own), *subcommand)

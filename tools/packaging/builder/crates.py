"""The crates for Rust's registry.

They are packaged from a copy of the workspace that also has the notices, the bills of materials
and the published names. The release workflow runs `cargo publish` in that copy.
"""

import json
import re
import shutil
from collections.abc import Collection, Sequence
from pathlib import Path

from builder import command, legal, names, trial, workspace
from builder.platforms import Platform, own
from builder.problem import ImpossibleError
from builder.runner import Runner
from builder.tree import BUILT, TREE, target_folder, version

STAGE = BUILT / "crates"


def published(crate: str) -> str:
    """Return the name of one of the project's crates in the registry."""
    return names.read().crate + crate.removeprefix("seafoam")


def build(dist: Path) -> list[Path]:
    """Write the crates."""
    workspace.copy(STAGE, workspace.PUBLISHED.values())
    for crate, member in workspace.PUBLISHED.items():
        legal.of_sources(crate).write(STAGE / member)
        if published(crate) != crate:
            _rename(crate, STAGE / member)
    target = BUILT / "crates-target"
    shutil.rmtree(target, ignore_errors=True)
    words = ["cargo", "package", "--workspace", "--no-verify", "--allow-dirty"]
    command.run([*words, f"--target-dir={target}"], cwd=STAGE, log=command.log_file("crates"))
    files = [f"{published(crate)}-{version()}.crate" for crate in workspace.PUBLISHED]
    return [Path(shutil.copy(target / "package" / name, dist)) for name in files]


def _rename(crate: str, folder: Path) -> None:
    """Give a crate and its dependencies their published names, and keep the names in `use`."""
    text = (folder / "Cargo.toml").read_text(encoding="utf-8")
    text = text.replace(f'name = "{crate}"', f'name = "{published(crate)}"', 1)
    text = re.sub(
        r"(?m)^(seafoam[\w-]*) = \{", lambda it: f'{it[0]} package = "{published(it[1])}",', text
    )
    if (folder / "src" / "lib.rs").is_file():
        library = f'[lib]\nname = "{crate.replace("-", "_")}"\n'
        text = text.replace("[lib]\n", library) if "[lib]\n" in text else f"{text}\n{library}"
    (folder / "Cargo.toml").write_text(text, encoding="utf-8")


def attempt(platforms: Collection[Platform], files: Sequence[Path], folder: Path) -> str:
    """Compile the unpacked crates, and run an application that depends on the main one."""
    if own() not in platforms:
        raise ImpossibleError("Crates are tried together with the platform of this machine")
    members = []
    for file in files:
        shutil.unpack_archive(file, folder, "gztar")
        members.append(file.name.removesuffix(".crate"))
    (folder / "src").mkdir()
    shutil.copy(TREE / "examples" / "rust" / "src" / "hello.rs", folder / "src" / "main.rs")
    shutil.copy(TREE / "Cargo.lock", folder)
    (folder / "Cargo.toml").write_text(
        '[package]\nname = "hello"\nedition = "2024"\n'
        f"[workspace]\nmembers = {json.dumps(members)}\n"
        f'[dependencies]\n{published("seafoam")} = "={version()}"\n'
        'futures = { version = "0.3", default-features = false, features = ["executor"] }\n'
        "[profile.dev]\ndebug = false\nincremental = false\n"
        "[patch.crates-io]\n"
        + "".join(f'{it.removesuffix(f"-{version()}")}.path = "{it}"\n' for it in members)
    )
    log, target = command.log_file("try-crates"), target_folder().with_name("packages-crates")
    command.run(["cargo", "build", "--workspace", f"--target-dir={target}"], cwd=folder, log=log)
    command.run([str(target / "debug" / "seafoam"), "--version"], log=log)
    trial.greet(Runner((str(target / "debug" / "hello"),), "natively"), log)
    return "all crates compile; two copies of an application greet each other"

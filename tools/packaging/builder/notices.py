"""The file NOTICE of a package: the licence texts of the third-party software in its bill.

cargo-about finds and identifies the texts of the crates. deny.toml lists the accepted licences; if
a crate offers a choice, the first match in that list is used.
"""

import hashlib
import json
import re
import tempfile
import textwrap
from collections.abc import Collection, Mapping, Sequence
from functools import cache
from pathlib import Path
from typing import Any

from builder import cargo_tools, command, workspace
from builder.platforms import PLATFORMS
from builder.problem import ProblemError
from builder.progress import task
from builder.runtime import Library
from builder.tree import BUILT, TREE

# Texts that crates were published without, named after their repositories.
_SUPPLIED = TREE / "tools" / "packaging" / "licences"
_BUNDLED = "*/**/LICEN[CS]E*"
_RULE = "=" * 100
_HEAD = """\
seafoam is licensed under the Apache License 2.0, whose text is in LICENSE. It uses the third-party
software below: binary packages contain that software, and source packages download it when they are
built. The bill of materials, seafoam.cdx.json, lists versions and checksums.

Binaries also contain Rust's standard library, copyright The Rust Project Developers, under the
Apache License 2.0.
"""


def write(crates: Sequence[str], runtime: Collection[Library]) -> str:
    """Return the notices for crates, each given as `NAME VERSION`, and for runtime libraries."""
    known = _texts()
    if lacking := [crate for crate in crates if crate not in known]:
        raise ProblemError(f"cargo-about found no licence for {', '.join(lacking)}")
    pairs = [(crate, text) for crate in crates for text in known[crate]]
    pairs += [(str(each), text) for each in runtime if (text := each.text())]
    # Copies of one licence often differ only in white space.
    groups: dict[str, tuple[str, dict[str, None]]] = {}
    for user, text in pairs:
        groups.setdefault(" ".join(text.split()), (text.strip("\r\n"), {}))[1][user] = None
    parts = [_HEAD]
    for text, users in groups.values():
        title = textwrap.fill(", ".join(users), len(_RULE), break_on_hyphens=False)
        parts.append(f"{_RULE}\n{title}\n{_RULE}\n\n{text}\n")
    return "\n".join(parts).replace("\r\n", "\n")


def texts_by_crate(report: Mapping[str, Any]) -> dict[str, list[str]]:
    """Return the texts to pass on for each third-party crate in a report of cargo-about."""
    texts: dict[str, list[str]] = {}
    for licence in report["licenses"]:
        for crate in (use["crate"] for use in licence["used_by"]):
            if crate["source"] is None:
                continue
            found = texts.setdefault(f"{crate['name']} {crate['version']}", [])
            # Without a file, cargo-about uses SPDX's template, which names no copyright holder.
            is_complete = licence["source_path"] or licence["id"] == "Apache-2.0"
            found.append(licence["text"] if is_complete else _supplied(crate, licence["id"]))
            # cargo-about ignores NOTICE files, and does not look at the licences of bundled code.
            top = Path(crate["manifest_path"]).parent
            for file in filter(Path.is_file, sorted([*top.glob("NOTICE*"), *top.glob(_BUNDLED)])):
                found.append(file.read_text(encoding="utf-8", errors="replace"))
    return texts


def _supplied(crate: Mapping[str, Any], licence: str) -> str:
    repository = (crate["repository"] or crate["name"]).rstrip("/").rpartition("/")[2]
    file = _SUPPLIED / f"{repository.removesuffix('.git')}.txt"
    if not file.is_file():
        raise ProblemError(
            f"{crate['name']} {crate['version']} contains no text of its licence {licence}. "
            f"Copy the text from its repository to {file.relative_to(TREE)}."
        )
    return file.read_text(encoding="utf-8")


@cache
def _texts() -> dict[str, list[str]]:
    """Run cargo-about for all crates and platforms, unless its report is current."""
    (allowed,) = re.findall(r"(?m)^allow = (\[[^]]*\])", (TREE / "deny.toml").read_text())
    settings = f"accepted = {allowed}\ntargets = {json.dumps([it.triple for it in PLATFORMS])}\n"
    settings += "ignore-build-dependencies = true\nignore-dev-dependencies = true\n"
    # Otherwise cargo-about compares every source file with every known licence, for minutes.
    settings += "max-depth = 1\n"
    inputs = [settings, cargo_tools.VERSIONS["cargo-about"], (TREE / "Cargo.lock").read_text()]
    inputs += [(TREE / each / "Cargo.toml").read_text() for each in workspace.SHIPPED.values()]
    report = BUILT / f"licences-{hashlib.sha256(repr(inputs).encode()).hexdigest()[:16]}.json"
    if not report.is_file():
        about = cargo_tools.program("cargo-about")
        with task("licence texts"), tempfile.TemporaryDirectory(prefix="seafoam-") as folder:
            top, log = Path(folder), command.log_file("licences")
            workspace.copy(top, workspace.SHIPPED.values())
            (top / "about.toml").write_text(settings)
            command.run(["cargo", "fetch"], cwd=top, log=log)
            # Offline, the result depends only on the crates, and not on their repositories.
            words = [*about, "generate", "--workspace", "--frozen", "--fail", "--format=json"]
            new = report.with_suffix(".new")
            command.run([*words, "--all-features", f"--output-file={new}"], cwd=top, log=log)
            new.rename(report)
    return texts_by_crate(json.loads(report.read_bytes()))

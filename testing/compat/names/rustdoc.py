"""Runs rustdoc on the published crates, and returns its JSON output.

`cargo doc` cannot do this on a stable compiler without rebuilding the dependencies, because
`RUSTC_BOOTSTRAP` invalidates their build scripts.
"""

from __future__ import annotations

import json
import os
import shlex
import subprocess
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

Json = dict[str, Any]


@dataclass(frozen=True)
class Crate:
    """A library whose dependencies are compiled."""

    name: str
    root: Path
    features: tuple[str, ...] = ()
    """All features that its manifest declares."""
    arguments: tuple[str, ...] = ("--edition=2024",)
    version: str = "0.0.0"

    def document(self) -> Json:
        """Return the items of the crate, including the hidden ones."""
        with tempfile.TemporaryDirectory() as out:
            command = ["rustdoc", "--crate-type=lib", "--crate-name", self.name, str(self.root)]
            command += ["-Zunstable-options", "--output-format=json", "--document-hidden-items"]
            command += ["--cap-lints=allow", "--out-dir", out, *self.arguments]
            variables = {"RUSTC_BOOTSTRAP": "1", "CARGO_PKG_VERSION": self.version}
            subprocess.run(command, env={**os.environ, **variables}, check=True)
            document: Json = json.loads(Path(out, f"{self.name}.json").read_bytes())
        return document


def crates(tree: Path, check: str | None = None, **variables: str) -> list[Crate]:
    """Compile the dependencies of the published libraries of a workspace.

    `check` is a cargo command that compiles them with all features. By default it is `cargo check`.
    """

    def cargo(*words: str) -> str:
        return subprocess.check_output(words, cwd=tree, env={**os.environ, **variables}, text=True)

    host = cargo("rustc", "--print", "host-tuple").strip()
    options = ("--locked", "--all-features", "--format-version=1", f"--filter-platform={host}")
    metadata = json.loads(cargo("cargo", "metadata", *options))
    # The first release did not publish the simulator, but its manual told users to depend on it.
    packages = [
        (package, target)
        for package in metadata["packages"]
        for target in package["targets"]
        if package["id"] in metadata["workspace_members"] and target["kind"] == ["lib"]
        if package["publish"] != [] or package["name"] == "seafoam-sim"
        if package["name"] != "seafoam-cli"  # its library is only for the bindings
    ]
    chosen = " ".join(f"-p {package['name']}" for package, _ in packages)
    words = shlex.split(check or f"cargo check --quiet --locked --all-features {chosen}")
    messages = cargo(*words[:2], "--message-format=json-render-diagnostics", *words[2:])
    built = _libraries(messages)
    dependencies = {node["id"]: node["deps"] for node in metadata["resolve"]["nodes"]}
    found = []
    for package, target in packages:
        file, features = built[package["id"]], tuple(package["features"])
        arguments = [f"--edition={package['edition']}", f"-Ldependency={file.parent}"]
        arguments += [f'--cfg=feature="{name}"' for name in features]
        arguments += [
            f"--extern={each['name']}={built[each['pkg']]}"
            for each in dependencies[package["id"]]
            if each["pkg"] in built and any(kind["kind"] is None for kind in each["dep_kinds"])
        ]
        root = Path(target["src_path"])
        found.append(Crate(target["name"], root, features, tuple(arguments), package["version"]))
    return found


def _libraries(messages: str) -> dict[str, Path]:
    """Return the file of each library that cargo has reported."""
    artifacts = [
        message
        for message in map(json.loads, messages.splitlines())
        if message["reason"] == "compiler-artifact" and not message["profile"]["test"]
        if {"lib", "rlib", "proc-macro"} & {*message["target"]["kind"]}
    ]
    # A library that a build script uses too is also compiled fully. The checked copy must win.
    artifacts.sort(key=lambda artifact: artifact["filenames"][0].endswith(".rmeta"))
    # The first file can be a link outside of the directory with the dependencies.
    return {it["package_id"]: Path(it["filenames"][-1]) for it in artifacts}

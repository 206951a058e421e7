"""Puts the public tests and examples of a release beside today's sources, and runs them."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from harness import clean_environment
from releases import ADAPTED_IN_ALL, TREE, WITH_ROWS, Release

# Directories with tests, and the patterns of the files that are taken from the release. Everything
# else there is today's.
TESTS = {
    "cli": ("tests/**/*",),
    "core": ("tests/**/*",),
    "cpp": ("*.?pp",),
    "examples": ("**/*",),
    "ffi-c": ("tests/**/*",),
    "fuzz": ("**/*",),
    "go": ("**/*_test.go",),
    "java": ("src/test/**/*", "spring/src/test/**/*"),
    "model": ("**/*",),
    "node": ("test/**/*",),
    "proto": ("tests/**/*",),
    "py": ("tests/**/*", "frameworks/**/*"),
    "scenarios": ("*",),
    "sim": ("**/*",),
}
# Today's places of these directories. The tests of the first releases expect the old places.
MOVED = {"cpp": "ffi-c/cpp", **{name: f"testing/{name}" for name in ("fuzz", "model", "scenarios")}}
# Released tests that do not use the public API. They check tables, generated files, messages or the
# packages, which today's tests do as well.
PRIVATE = {
    "core/tests/manifest.rs": "generated files",
    "ffi-c/tests/header.rs": "generated files",
    "ffi-c/tests/parity.rs": "both directions of the manifest",
    "ffi-c/tests/streams.c": "a feature for benchmarks",
    "cpp/bench.cpp": "a feature for benchmarks",
    "cpp/streams.cpp": "a feature for benchmarks",
    "ffi-c/cpp/streams.cpp": "a feature for benchmarks",
    "go/bench_door_test.go": "a feature for benchmarks",
    "go/classic": "private names",
    "go/doc_test.go": "comments",
    "go/export_test.go": "private names, for the tests of tables",
    "go/internal/gen": "generated files",
    "go/library_test.go": "private names",
    "go/module_test.go": "the packages",
    "go/parity_test.go": "both directions of the manifest",
    "go/wait_test.go": "private names",
    "java/src/test/java/seafoam/ParityTest.java": "both directions of the manifest",
    "node/test/docs.test.mjs": "comments",
    "node/test/errors.test.mjs": "whole texts of messages",
    "node/test/loader.test.mjs": "private modules",
    "node/test/package.test.mjs": "the packages",
    "node/test/parity.test.mjs": "both directions of the manifest",
    "py/tests/test_docstrings.py": "comments",
    "py/tests/test_parity.py": "both directions of the manifest",
    "py/tests/test_wheel.py": "the packages",
}
# Files of the release that replace today's, each with the reason.
RELEASED = {"go/go.mod": "released tests and programs import the package as `seafoam`"}


def _has_old_places(release: Release) -> bool:
    return (release.tree() / "scenarios").is_dir()


def _place(release: Release, name: str) -> str:
    """Return where a release has a directory of `TESTS`."""
    return name if _has_old_places(release) else MOVED.get(name, name)


def _files(folder: Path, patterns: tuple[str, ...]) -> set[Path]:
    return {path for pattern in patterns for path in folder.glob(pattern) if path.is_file()}


def _leave_out_new_steps(release: Release, folder: Path) -> None:
    """Remove the scenarios and controls with steps that the runners of the release do not know."""
    place = Path(_place(release, "scenarios"), "scenarios.json")
    known = {
        step["do"]
        for scenario in json.loads((release.tree() / place).read_text("utf-8"))["scenarios"]
        for step in scenario["steps"]
    }
    today = json.loads((folder / place).read_text("utf-8"))
    for kind in ("scenarios", "controls"):
        today[kind] = [
            scenario
            for scenario in today[kind]
            if all(step["do"] in known for step in scenario["steps"])
        ]
    (folder / place).write_text(json.dumps(today), "utf-8")


def overlay(release: Release, folder: Path) -> Path:
    """Fill a directory with today's sources and the tests of the release, and return it.

    Today's files are links, so the tests use what is built for them.
    """
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(parents=True)
    _link_sources(folder)
    if _has_old_places(release):
        _use_old_places(folder)
    for name, patterns in TESTS.items():
        for source in _files(release.tree() / _place(release, name), patterns):
            path = source.relative_to(release.tree())
            if not _is_private(path) and str(path) not in release.left_out:
                (folder / path).parent.mkdir(parents=True, exist_ok=True)
                # With the released file time, cargo would reuse the test of another release.
                shutil.copy(source, folder / path)
                if path.name == "Cargo.toml":
                    _accept_any_version(folder / path)
    for name in RELEASED:
        (folder / name).unlink()
        shutil.copy2(release.tree() / name, folder / name)
    for name in release.replaced:
        top, _, rest = name.replace("src/swarm_groups", "src/messaging/swarm_groups").partition("/")
        shutil.copy2(TREE / MOVED.get(top, top) / rest, folder / name)
        if top == "node":  # today's test needs today's helpers, and the others those of the release
            shutil.copy2(TREE / "node/test/helpers.mjs", folder / "node/test/current_helpers.mjs")
            text = (folder / name).read_text("utf-8").replace("./helpers", "./current_helpers")
            (folder / name).write_text(text, "utf-8")
    lab = release.tree() / ("lab" if _has_old_places(release) else "testing/lab")
    if (release.tree() / "cli").is_dir():  # its tests use the rig of their own version
        for name in ("rig", "agents"):
            shutil.copytree(lab / name, folder / "cli" / "tests" / name)
        (folder / "cli" / "histories").symlink_to(TREE / "testing" / "histories")
    for name, texts in (ADAPTED_IN_ALL | release.adapted).items():
        text = (folder / name).read_text("utf-8")
        for old, new in zip(texts[::2], texts[1::2], strict=True):
            assert old in text, f"{name} of release {release.version} has no {old!r}"
            text = text.replace(old, new)
        (folder / name).write_text(text, "utf-8")
    _leave_out_new_steps(release, folder)
    return folder


def run(folder: Path, *command: str | Path, **environment: str) -> str:
    """Run a suite once, and return its output. A suite has safety tests, so it is never retried."""
    done = subprocess.run(
        command,
        cwd=folder,
        env={**clean_environment(), **environment},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
        check=False,
    )
    # The library's log would hide what failed.
    output = "\n".join(line for line in done.stdout.splitlines() if "Z seafoam " not in line)
    if done.returncode != 0:
        pytest.fail(f"{output}\n{command[0]} exited with {done.returncode}", pytrace=False)
    return output


def run_pytest(release: Release, tree: Path, *paths: str) -> str:
    """Run released tests that are written in Python. All paths are in one top-level directory."""
    left_out = release.skipped(paths[0].partition("/")[0] + "/")
    chosen = " and ".join(f"not {name}" for name in left_out) or "test"
    options = ["-q", "--tb=short", "-p", "no:cacheprovider", "-k", chosen]
    if release in WITH_ROWS and (tree / paths[0]).is_dir():  # as these releases ran them
        options += ["-n", "4", "--dist", "loadgroup" if paths[0] == "cli/tests" else "loadfile"]
    return run(tree, "pytest", *options, *paths)


def run_node(release: Release, tree: Path, *patterns: str) -> str:
    """Run the released files of tests for Node whose names match a pattern."""
    tests = tree / "node" / "test"
    for key in release.left_out:  # Node 20 cannot leave out a test by name
        file, _, name = key.partition("::")
        if file.startswith("node/") and name:
            text = (tree / file).read_text("utf-8")
            assert f"test('{name}'" in text, key
            (tree / file).write_text(text.replace(f"test('{name}'", f"test.skip('{name}'"), "utf-8")
    files = [sorted(tests.glob(f"{pattern}.test.mjs")) for pattern in patterns]
    assert all(files), f"release {release.name} lacks one of {patterns}"
    command = ["node", "--test", "--test-reporter=spec", "--test-timeout=300000"]
    return run(tree, *command, *(file for found in files for file in found))


def _link_sources(folder: Path) -> None:
    """Fill a folder with today's tree, but for the tests that a release brings."""
    for entry in (*TREE.iterdir(), *(TREE / "testing").iterdir()):
        name = entry.relative_to(TREE).as_posix()
        (folder / name).parent.mkdir(exist_ok=True)
        if entry.is_file():
            shutil.copy2(entry, folder / name)  # cargo may write its lock file
        elif name not in {*TESTS, *MOVED.values(), "testing", "build", ".git"}:
            (folder / name).symlink_to(entry)
    for name, patterns in TESTS.items():
        if name not in MOVED:
            _link(TREE / name, folder / name, patterns)
    for released in _files(folder / MOVED["cpp"], TESTS["cpp"]):
        released.unlink()
    (folder / "cpp").symlink_to(MOVED["cpp"])
    # Released tests read pages directly below docs/.
    (folder / "docs").unlink()
    shutil.copytree(TREE / "docs", folder / "docs")
    for page in (*TREE.glob("docs/reference/*.md"), TREE / "docs/guide/tutorial.md"):
        shutil.copy(page, folder / "docs")


def _use_old_places(folder: Path) -> None:
    """Lead today's makefiles and workspace to the places of the first releases."""
    (folder / MOVED["scenarios"]).symlink_to(folder / "scenarios")
    workspace = (folder / "Cargo.toml").read_text("utf-8")
    for name in ("fuzz", "model"):
        workspace = workspace.replace(f'"{MOVED[name]}"', f'"{name}"')
    (folder / "Cargo.toml").write_text(workspace, "utf-8")


def _accept_any_version(manifest: Path) -> None:
    """Let a released crate depend on today's crates, whose version is higher."""
    text = re.sub(r'(?m)^(seafoam.*version = )"[^"]*"', r'\1"*"', manifest.read_text("utf-8"))
    manifest.write_text(text, "utf-8")


def _is_private(path: Path) -> bool:
    return any(str(each) in PRIVATE for each in (path, *path.parents))


def _link(today: Path, folder: Path, patterns: tuple[str, ...]) -> None:
    """Link what is not a test, one file at a time."""
    skipped = _files(today, patterns)
    ignored = {"node_modules", "__pycache__"}
    for path, folders, files in os.walk(today):
        folders[:] = [name for name in folders if name not in ignored]
        for name in files:
            source = Path(path, name)
            if source not in skipped:
                target = folder / source.relative_to(today)
                target.parent.mkdir(parents=True, exist_ok=True)
                target.symlink_to(source)
    if (today / "node_modules").is_dir():
        (folder / "node_modules").symlink_to(today / "node_modules")

"""The builds that the tests run: today's, and those of releases, whose files come from git."""

import fcntl
import os
import shutil
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

TREE = Path(__file__).resolve().parents[2]
CURRENT_TARGET = TREE / os.environ.get("CARGO_TARGET_DIR", "target")
CURRENT_BUILD = CURRENT_TARGET / os.environ.get("PROFILE", "debug")
CURRENT_COMMAND = CURRENT_BUILD / "seafoam"


@dataclass(frozen=True)
class Packages:
    """The directories of the packages for Python and Node of one version."""

    python: Path
    node: Path


CURRENT_PACKAGES = Packages(TREE / "py" / "python", TREE / "node")


@dataclass(frozen=True)
class Release:
    """A released commit. Its files and its build are made once, and stay in `build/compat`."""

    commit: str
    crates: tuple[str, ...] = ("seafoam-ffi", "seafoam-cli", "seafoam-py", "seafoam-node")

    @property
    def directory(self) -> Path:
        """The directory of everything that is made from the commit."""
        return TREE / "build" / "compat" / self.commit[:7]

    def tree(self) -> Path:
        """Return the files of the commit. Fails in a shallow clone that lacks it."""
        with self._making("tree") as fresh:
            if fresh:
                words = ["git", "archive", self.commit]
                archive = subprocess.run(words, cwd=TREE, capture_output=True, check=False)
                assert archive.returncode == 0, f"run `git fetch --unshallow`: {archive.stderr!r}"
                subprocess.run(["tar", "-x", "-C", fresh], input=archive.stdout, check=True)
        return self.directory / "tree"

    def library(self) -> Path:
        """Return the directory of the shared library."""
        with self._making("lib") as fresh:
            if fresh:
                install_library(self._build(), fresh)
        return self.directory / "lib"

    def command(self) -> Path:
        """Return the program `seafoam`."""
        return self._build() / "seafoam"

    def packages(self) -> Packages:
        """Return the packages for Python and Node."""
        with self._making("packages") as fresh:
            if fresh:
                built = self._build()
                python = shutil.copytree(self.tree() / "py" / "python", fresh / "python")
                shutil.copy2(built / "lib_native.so", python / "seafoam" / "_native.abi3.so")
                node = shutil.copytree(self.tree() / "node", fresh / "node")
                ask = ["node", "--print", "require('./lib/platform.js').platform()"]
                platform = subprocess.check_output(ask, cwd=node, text=True).strip()
                shutil.copy2(built / "libseafoam_node.so", node / f"seafoam.{platform}.node")
                (node / "node_modules").symlink_to(CURRENT_PACKAGES.node / "node_modules")
        packages = self.directory / "packages"
        return Packages(packages / "python", packages / "node")

    def _build(self) -> Path:
        """Compile all crates in one call, and return the directory of the results."""
        with self._making("built") as fresh:
            if fresh:
                target = self.directory / "target"
                words = ["cargo", "build", "--quiet", "--locked", f"--target-dir={target}"]
                words += [f"--package={name}" for name in self.crates]
                # The module for Python uses the stable ABI, and must not link an interpreter.
                env = {**os.environ, "PYO3_NO_PYTHON": "1", "PYO3_BUILD_EXTENSION_MODULE": "1"}
                subprocess.run(words, cwd=self.tree(), env=env, check=True)
                for result in filter(Path.is_file, (target / "debug").iterdir()):
                    if os.access(result, os.X_OK):
                        result.rename(fresh / result.name)
                shutil.rmtree(target)
        return self.directory / "built"

    @contextmanager
    def _making(self, name: str) -> Iterator[Path | None]:
        """Yield an empty directory to fill, or `None` if the directory `name` exists.

        It gets its name only when it is complete. Concurrent tests wait for each other.
        """
        self.directory.mkdir(parents=True, exist_ok=True)
        with (self.directory / f"{name}.lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if (self.directory / name).is_dir():
                yield None
                return
            fresh = self.directory / f"{name}.new"
            shutil.rmtree(fresh, ignore_errors=True)
            fresh.mkdir()
            yield fresh
            fresh.rename(self.directory / name)


LAST = Release("770431ef187ef14aaaa6a4579853b5f013352b1c")
"""Version 0.7.0, which forms one cluster with today's build."""
UNSUPPORTED = Release("6e755dbb460befd9bdb5691f740e7bf0d471f945", crates=("seafoam-ffi",))
"""Version 0.6.0. It looks like 0.7.0 on the wire, so only what it leaves in a store reveals it."""
REJECTED = Release("4aa7a83ed7580fadd90d370d4a661354fbc23e0c", crates=("seafoam-ffi",))
"""Version 0.5.0, the latest one that today's build rejects."""


def build_current() -> None:
    """Bring today's build up to date, unless BUILT=1 says that the test runner has done so."""
    subprocess.run([sys.executable, TREE / "tools" / "bindings.py"], check=True)


def install_library(built: Path, directory: Path) -> Path:
    """Copy the shared library into a directory, under the names that linker and loader need."""
    shutil.copy2(built / "libseafoam.so", directory / "libseafoam.so.0")
    (directory / "libseafoam.so").symlink_to("libseafoam.so.0")
    return directory

"""A program that runs a trial, and what registries have for it."""

import shutil
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path

from builder import command, tools
from builder.progress import task
from builder.tree import TOOLS


@dataclass(frozen=True)
class Runner:
    """A program that runs the trial of one package."""

    command: tuple[str, ...]
    how: str
    """What it is, for the report."""
    environment: dict[str, str] = field(default_factory=dict)
    into_file: bool = False
    """Whether it needs a file as its standard output. Others need a pipe."""


def npm_package(name: str) -> Path:
    """Return the folder of an unpacked npm package."""
    folder = TOOLS / "npm" / name.replace("@", "-")
    if not folder.is_dir():
        with task(f"{name}, from the npm registry"):
            downloads = TOOLS / "npm" / "downloads"
            shutil.rmtree(downloads, ignore_errors=True)
            downloads.mkdir(parents=True)
            log = command.log_file("npm-packages")
            command.run(["npm", "pack", "--ignore-scripts", name], cwd=downloads, log=log)
            (archive,) = downloads.glob("*.tgz")
            shutil.unpack_archive(archive, downloads)
            (downloads / "package").rename(folder)
            shutil.rmtree(downloads)
    return folder


def install_wheels(words: list[str], folder: Path, log: Path) -> None:
    """Install wheels into a folder, also those of another platform."""
    shutil.rmtree(folder, ignore_errors=True)
    pip = [tools.python(), "-m", "pip", "install", "--quiet", "--disable-pip-version-check"]
    command.run([*pip, "--no-compile", "--target", str(folder), *words], log=log)


def install_npm(packages: Iterable[Path], folder: Path, log: Path, *, foreign: bool) -> None:
    """Install npm packages into an empty project, also those of a foreign platform."""
    (folder / "package.json").write_text('{"private": true}\n')
    # With an empty cache and no network, npm has nothing but these files.
    install = ["npm", "install", "--offline", "--cache", str(folder / "cache"), "--no-audit"]
    if foreign:
        install.append("--force")  # npm refuses a package for another platform
    command.run([*install, "--no-fund", *map(str, packages)], cwd=folder, log=log)

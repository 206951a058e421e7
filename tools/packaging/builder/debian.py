"""Programs and libraries of Debian, unpacked into a folder instead of installed.

This needs no root, and works for another processor and for another release than the system's.
Trials take from it what runs under an emulator: a C library, and the emulator itself.
"""

import os
import re
import shutil
from pathlib import Path

from builder import command
from builder.problem import MissingError, missing
from builder.progress import task
from builder.tree import TOOLS

# The first release whose musl can load libraries with compact relocations, which Node has.
RELEASE = "trixie"
_KEYS = "/usr/share/keyrings/debian-archive-keyring.gpg"


def unpacked(processor: str, *packages: str, only: str = "") -> Path:
    """Return a folder with the files of some packages and of all that they need.

    With `only`, the folder keeps this one file.
    """
    folder = TOOLS / "debian" / f"{processor}-{'-'.join(packages)}"
    if folder.is_dir():
        return folder
    if shutil.which("apt-get") is None or shutil.which("dpkg-deb") is None:
        raise missing("apt-get", "fetches what runs under an emulator", "use Debian or Ubuntu")
    with task(f"{', '.join(packages)} for {processor}, from Debian"):
        new = folder.with_name(f"{folder.name}.new")
        _unpack(_downloaded(processor, packages), new)
        if only:
            content, mode = (new / only).read_bytes(), (new / only).stat().st_mode
            shutil.rmtree(new)
            (new / only).parent.mkdir(parents=True)
            (new / only).write_bytes(content)
            (new / only).chmod(mode)
        new.rename(folder)
    return folder


def _downloaded(processor: str, packages: tuple[str, ...]) -> list[Path]:
    """Download packages with their dependencies."""
    log = command.log_file(f"debian-{processor}")
    apt = _apt(processor)
    command.run([*apt, "update"], log=log)
    downloads = TOOLS / "apt" / processor / "cache" / "archives"
    for old in downloads.glob("*.deb"):
        old.unlink()
    install = [*apt, "install", "--yes", "--download-only", "--no-install-recommends"]
    command.run([*install, *packages], log=log)
    return sorted(downloads.glob("*.deb"))


def _unpack(packages: list[Path], folder: Path) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    # In a system, these are links into usr, and packages contain either path.
    for name in ("bin", "lib"):
        (folder / "usr" / name).mkdir(parents=True)
        (folder / name).symlink_to(f"usr/{name}")
    for package in packages:
        extract = ["dpkg-deb", "--extract", str(package), str(folder)]
        command.run(extract, log=command.log_file("debian-unpack"))
        package.unlink()


def _apt(processor: str) -> list[str]:
    """Return apt-get with a state of its own, so that the system's packages do not count."""
    root = TOOLS / "apt" / processor
    for name in ("state/lists/partial", "cache/archives/partial", "etc"):
        (root / name).mkdir(parents=True, exist_ok=True)
    source = f"deb [arch={processor} signed-by={_KEYS}] {_mirror()} {RELEASE} main\n"
    (root / "etc" / "sources.list").write_text(source)
    settings = {
        "Dir::State": root / "state",
        "Dir::State::status": "/dev/null",
        "Dir::Cache": root / "cache",
        "Dir::Etc::sourcelist": root / "etc" / "sources.list",
        "Dir::Etc::sourceparts": "-",
        "APT::Architecture": processor,
        "APT::Architectures": processor,
        # The user _apt cannot write into the folder.
        "APT::Sandbox::User": "root",
    }
    return ["apt-get", *(f"--option={name}={value}" for name, value in settings.items())]


def _mirror() -> str:
    """Return the mirror of Debian: DEBIAN_MIRROR, or the one that this system uses."""
    if not Path(_KEYS).is_file():
        purpose = "has the keys that Debian signs its packages with"
        raise missing("debian-archive-keyring", purpose, "apt install debian-archive-keyring")
    if given := os.environ.get("DEBIAN_MIRROR"):
        return given
    targets = ["apt-get", "indextargets", "--format", "$(ORIGIN) $(CODENAME) $(REPO_URI)"]
    if found := re.search(r"^Debian [a-z]+ (\S+?)/?$", command.output(targets), re.MULTILINE):
        return found[1]
    raise MissingError("apt knows no mirror of Debian; run `apt-get update`, or set DEBIAN_MIRROR")

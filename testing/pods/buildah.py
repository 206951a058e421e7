"""Builds Dockerfiles with buildah, without a registry.

The base image is a substitute: Python from conda-forge, on this machine's C library.
"""

import re
import shutil
import subprocess
import sys
import sysconfig
import zipfile
from dataclasses import dataclass
from pathlib import Path

import seafoam
from program import PROGRAM

from stores import call

PYTHON = "3.15"
PACKAGES = ("fastapi", "uvicorn", "psycopg[binary]")
# Python and its extensions load these parts of glibc, in addition to those that the programs need.
GLIBC = (
    "libm.so.6",
    "libdl.so.2",
    "libpthread.so.0",
    "librt.so.1",
    "libutil.so.1",
    "libresolv.so.2",
)
BASE = """FROM scratch
COPY . /
ENV PATH=/usr/local/bin:/bin PIP_NO_INDEX=1 PIP_FIND_LINKS=/packages PIP_NO_COMPILE=0
"""


def run(*words: str | Path) -> None:
    """Run a step that can take minutes, with the user's settings for package mirrors."""
    subprocess.run(words, check=True)


def conda(prefix: Path, *words: str) -> None:
    """Install packages of conda-forge."""
    channel = ("--override-channels", "--channel=conda-forge")
    run(
        "micromamba",
        "create",
        "--yes",
        "--quiet",
        "--no-pyc",
        f"--prefix={prefix}",
        *channel,
        *words,
    )


def installed(name: str) -> str:
    """Return the path of a program that must be installed."""
    if path := shutil.which(name):
        return path
    raise FileNotFoundError(f"{name} is not installed")


@dataclass
class Builder:
    """Keeps all images in one directory."""

    directory: Path

    def _buildah(self) -> list[str | Path]:
        # It has no network, and its cache in /var/lib and its mounts vanish with it.
        sandbox = ["bwrap", "--dev-bind", "/", "/", "--tmpfs", "/var/lib", "--unshare-net"]
        storage = [f"--root={self.directory}/layers", f"--runroot={self.directory}/state"]
        return [*sandbox, "buildah", *storage, "--storage-driver=overlay"]

    def _build(self, tag: str, *arguments: str | Path) -> None:
        run(*self._buildah(), "build", "--isolation=chroot", "--pull-never", "-t", tag, *arguments)

    def build_base(self) -> None:
        """Build the image that the Dockerfiles name, with the packages that they install."""
        root = self.directory / "base"
        for name in ("bin", "dev", "etc", "proc", "tmp", "usr"):
            (root / name).mkdir(parents=True)
        conda(root / "usr/local", "--relocate-prefix=/usr/local", f"python={PYTHON}", "pip")
        wheels = (f"--python-version={PYTHON}", "--only-binary=:all:", f"--dest={root}/packages")
        run(sys.executable, "-m", "pip", "download", "--quiet", *wheels, *PACKAGES)
        programs = [
            shutil.copy(installed(name), root / "bin")
            for name in ("sh", "echo", "install", "sleep")
        ]
        libraries = {
            Path(path) for path in re.findall(r"(/\S+) \(0x", call("ldd", PROGRAM, *programs))
        }
        libc = next(path for path in libraries if path.name == "libc.so.6")
        for library in libraries | {libc.with_name(name) for name in GLIBC}:
            target = root / library.relative_to("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, target)
        (root / "etc/host.conf").write_text("multi on\n")
        (root / "Dockerfile").write_text(BASE)
        self._build(f"python:{PYTHON}-slim", root)
        shutil.rmtree(root)

    def save(self, tag: str, archive: Path, *arguments: str | Path) -> None:
        """Build an image, and write it as `docker save` does."""
        self._build(tag, "--quiet", *arguments)
        run(*self._buildah(), "push", "--quiet", tag, f"docker-archive:{archive}:{tag}")
        archive.chmod(0o644)
        call(*self._buildah(), "rmi", "--prune")


def pack_wheel(directory: Path) -> None:
    """Pack the existing module and command. `make packages` tries the real wheels."""
    package, name = Path(seafoam.__file__).parent, f"seafoam-{seafoam.__version__}"
    tag = f"cp315-abi3-{sysconfig.get_platform().replace('-', '_')}"
    metadata = {
        "METADATA": f"Metadata-Version: 2.1\nName: seafoam\nVersion: {seafoam.__version__}\n",
        "WHEEL": f"Wheel-Version: 1.0\nRoot-Is-Purelib: false\nTag: {tag}\n",
        "RECORD": "",
    }
    directory.mkdir()
    with zipfile.ZipFile(directory / f"{name}-{tag}.whl", "w") as wheel:
        for file in (*package.glob("*.py"), *package.glob("*.so")):
            wheel.write(file, file.relative_to(package.parent))
        wheel.write(PROGRAM, f"{name}.data/scripts/seafoam")
        for file_name, text in metadata.items():
            wheel.writestr(f"{name}.dist-info/{file_name}", text)

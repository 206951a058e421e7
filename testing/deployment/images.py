"""Builds Dockerfiles with buildah and runs their images with bubblewrap, without a registry.

The base image is a substitute: Python from conda-forge, on this machine's C library.
"""

import json
import re
import shutil
import subprocess
import sys
import sysconfig
import zipfile
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import seafoam
from program import PROGRAM

from stores import call

PYTHON = "3.12"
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


@dataclass
class Image:
    """An unpacked image."""

    root: Path
    env: dict[str, str]
    user: str
    directory: str
    default_command: list[str]

    def command(self, words: Sequence[str], mounts: Mapping[str, Path]) -> list[str | Path]:
        """Return how to run it as process 1, with a read-only root and without capabilities."""
        options: list[str | Path] = ["--ro-bind", self.root, "/", "--chdir", self.directory]
        options += ["--unshare-pid", "--as-pid-1", "--proc", "/proc", "--dev", "/dev"]
        for target, source in mounts.items():
            options += ["--bind", source, target]
        user = [f"--reuid={self.user}", f"--regid={self.user}", "--clear-groups"]
        limits = ["--inh-caps=-all", "--bounding-set=-all", "--pdeathsig=KILL"]
        return [
            installed("bwrap"),
            *options,
            "setpriv",
            *user,
            *limits,
            *(words or self.default_command),
        ]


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
        local = root / "usr/local"
        for name in ("bin", "dev", "etc", "proc", "tmp", "usr"):
            (root / name).mkdir(parents=True)
        channel = ("--override-channels", "--channel=conda-forge")
        place = (f"--prefix={local}", "--relocate-prefix=/usr/local", "--no-pyc")
        run("micromamba", "create", "--yes", "--quiet", *place, *channel, f"python={PYTHON}", "pip")
        wheels = (f"--python-version={PYTHON}", "--only-binary=:all:", f"--dest={root}/packages")
        run(sys.executable, "-m", "pip", "download", "--quiet", *wheels, *PACKAGES)
        programs = [
            shutil.copy(installed(name), root / "bin") for name in ("sh", "install", "setpriv")
        ]
        libraries = {
            Path(path) for path in re.findall(r"(/\S+) \(0x", call("ldd", PROGRAM, *programs))
        }
        libc = next(path for path in libraries if path.name == "libc.so.6")
        for library in libraries | {libc.with_name(name) for name in GLIBC}:
            target = root / library.relative_to("/")
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(library, target)
        (root / "etc/hosts").touch()
        (root / "etc/host.conf").write_text("multi on\n")
        (root / "Dockerfile").write_text(BASE)
        self._build(f"python:{PYTHON}-slim", root)

    def build(self, tag: str, *arguments: str | Path) -> Image:
        """Build and unpack an image. The arguments are those of `docker build`."""
        root = self.directory / tag
        self._build(tag, f"--output={root}", *arguments)
        root.chmod(0o755)
        description = json.loads(call(*self._buildah(), "inspect", "--type=image", tag))
        config = description["OCIv1"]["config"]
        env = dict(entry.split("=", 1) for entry in config["Env"])
        return Image(root, env, config["User"], config.get("WorkingDir", "/"), config["Cmd"])


def pack_wheel(directory: Path) -> None:
    """Pack the existing module and command. `make packages` tries the real wheels."""
    package, name = Path(seafoam.__file__).parent, f"seafoam-{seafoam.__version__}"
    tag = f"cp310-abi3-{sysconfig.get_platform().replace('-', '_')}"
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

"""The platforms that packages are built for. Adding one means adding a row to `PLATFORMS`."""

import difflib
import platform as host
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Literal

from builder.problem import ProblemError

System = Literal["linux", "macos", "windows"]

# The oldest C library that packages for Linux with glibc run on: that of manylinux2014.
GLIBC = "2.17"
MACOS = "11.0"


@dataclass(frozen=True)
class Platform:
    """One kind of machine, and how each tool calls it."""

    name: str
    system: System
    triple: str
    """Rust's name."""
    npm: str
    """Node's name, as in `node/lib/platform.js`."""
    wheel: tuple[str, ...]
    """The tags of the wheel."""

    @property
    def musl(self) -> bool:
        """Whether the C library is musl."""
        return self.triple.endswith("-musl")

    @property
    def glibc(self) -> bool:
        """Whether the C library is glibc."""
        return self.system == "linux" and not self.musl

    @property
    def arm64(self) -> bool:
        """Whether the processor is an ARM."""
        return self.triple.startswith("aarch64")

    @property
    def has_launcher(self) -> bool:
        """Whether the module and the addon contain the command: see launcher.py."""
        return self.system != "windows"

    @property
    def libraries(self) -> dict[str, str]:
        """Names of the files that cargo makes, by purpose."""
        if self.system == "windows":
            return {
                "shared": "seafoam.dll",
                "import": "libseafoam.dll.a",
                "static": "libseafoam.a",
                "python": "_native.dll",
                "node": "seafoam_node.dll",
                "program": "seafoam.exe",
            }
        ending = "dylib" if self.system == "macos" else "so"
        return {
            "shared": f"libseafoam.{ending}",
            "static": "libseafoam.a",
            "python": f"lib_native.{ending}",
            "node": f"libseafoam_node.{ending}",
            "program": "seafoam",
        }


def _manylinux(processor: str) -> tuple[str, ...]:
    """Return both names of the same policy: older versions of pip know only the first."""
    return f"manylinux2014_{processor}", f"manylinux_2_17_{processor}"


PLATFORMS = (
    Platform(
        "linux-x64",
        "linux",
        "x86_64-unknown-linux-gnu",
        "linux-x64-gnu",
        _manylinux("x86_64"),
    ),
    Platform(
        "linux-arm64",
        "linux",
        "aarch64-unknown-linux-gnu",
        "linux-arm64-gnu",
        _manylinux("aarch64"),
    ),
    Platform(
        "linux-x64-musl",
        "linux",
        "x86_64-unknown-linux-musl",
        "linux-x64-musl",
        ("musllinux_1_2_x86_64",),
    ),
    Platform(
        "linux-arm64-musl",
        "linux",
        "aarch64-unknown-linux-musl",
        "linux-arm64-musl",
        ("musllinux_1_2_aarch64",),
    ),
    Platform(
        "macos-arm64",
        "macos",
        "aarch64-apple-darwin",
        "darwin-arm64",
        ("macosx_11_0_arm64",),
    ),
    Platform(
        "macos-x64",
        "macos",
        "x86_64-apple-darwin",
        "darwin-x64",
        ("macosx_11_0_x86_64",),
    ),
    Platform(
        "windows-x64",
        "windows",
        "x86_64-pc-windows-gnu",
        "win32-x64",
        ("win_amd64",),
    ),
)
_BY_NAME = {platform.name: platform for platform in PLATFORMS}


def choose(names: Iterable[str]) -> tuple[Platform, ...]:
    """Return the named platforms in the order of the table, or all if no name is given."""
    wanted = [name for text in names for name in text.replace(",", " ").split()]
    for name in wanted:
        if name not in _BY_NAME and name != "host":
            close = difflib.get_close_matches(name, _BY_NAME, n=1)
            hint = f" Did you mean {close[0]}?" if close else ""
            accepted = ", ".join([*_BY_NAME, "host"])
            raise ProblemError(f"There is no platform {name}.{hint} Accepted are: {accepted}.")
    chosen = {own().name if name == "host" else name for name in wanted}
    return tuple(platform for platform in PLATFORMS if not wanted or platform.name in chosen)


def own() -> Platform:
    """Return the platform of this machine."""
    processor = {"x86_64": "x64", "aarch64": "arm64"}.get(host.machine())
    if host.system() != "Linux" or processor is None:
        machine = f"{host.system()} on {host.machine()}"
        raise ProblemError(f"Packages are built on Linux, on x86-64 or arm64. This is {machine}.")
    # An empty name means that Python was not linked with glibc.
    ending = "" if host.libc_ver()[0] == "glibc" else "-musl"
    return _BY_NAME[f"linux-{processor}{ending}"]

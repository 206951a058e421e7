"""The Rust toolchain with the standard library of a platform."""

import os
import re
import shutil
from dataclasses import dataclass, field
from pathlib import Path

from builder import command, standard_library
from builder.platforms import Platform
from builder.problem import ProblemError, missing
from builder.progress import task


@dataclass(frozen=True)
class Toolchain:
    """How to call cargo for one platform."""

    cargo: str
    rustc: str
    version: str
    """What the compiler says of itself. Another compiler means another build."""
    flags: tuple[str, ...] = ()
    """Options of the compiler for the platform."""
    path: tuple[str, ...] = field(default=())
    """Folders with programs that the compiler calls."""

    @property
    def commit(self) -> str:
        """The commit that the compiler was built from."""
        found = re.search(r"^commit-hash: (\S+)$", self.version, re.MULTILINE)
        return found[1] if found else "unknown"


def has_library(rustc: str, triple: str) -> bool:
    """Return whether a compiler can build programs for a platform."""
    root = Path(command.output([rustc, "--print", "sysroot"]).strip())
    return any((root / "lib" / "rustlib" / triple / "lib").glob("libstd-*.rlib"))


def _found(cargo: str, rustc: str) -> Toolchain:
    return Toolchain(cargo, rustc, command.output([rustc, "-vV"]))


def prepare(platform: Platform) -> Toolchain:
    """Return a toolchain for the platform. Install or build its standard library if necessary."""
    cargo, rustc = shutil.which("cargo"), shutil.which("rustc")
    if cargo is None or rustc is None:
        cure = "https://rustup.rs, or `apt install cargo` if that is as new as Cargo.toml demands"
        raise missing("Rust", "compiles the engine", cure)
    if has_library(rustc, platform.triple):
        return _found(cargo, rustc)

    refusal = "rustup is not installed"
    if rustup := shutil.which("rustup"):
        log = command.log_file(f"{platform.name}-rustup")
        try:
            with task(f"{platform.name}: standard library, by rustup"):
                command.run([rustup, "target", "add", platform.triple], log=log)
            if has_library(rustc, platform.triple):
                return _found(cargo, rustc)
            refusal = f"rustup installed it for another compiler than {rustc}"
        except ProblemError as error:
            refusal = str(error)

    system = _of_the_system()
    if system is None:
        raise ProblemError(
            f"Rust has no standard library for {platform.triple}.\n"
            f"- With rustup: `rustup target add {platform.triple}` ({refusal}).\n"
            "- With Debian's compiler it is built from its sources: `apt install cargo rust-src`, "
            "or `cargo-web rust-web-src` where these are newer."
        )
    return standard_library.add(system, platform)


def _of_the_system() -> Toolchain | None:
    """Return the distribution's compiler if it has the sources of the standard library."""
    path = os.confstr("CS_PATH")
    cargo, rustc = shutil.which("cargo", path=path), shutil.which("rustc", path=path)
    if cargo is None or rustc is None:
        return None
    toolchain = _found(cargo, rustc)
    return toolchain if standard_library.sources(toolchain.rustc).is_dir() else None

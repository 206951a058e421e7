"""Rust's standard library, built from the sources that distributions package.

Debian's compiler can produce code for every platform, but comes with the standard library of the
host alone. Cargo's `-Zbuild-std` would build it again in every build, so it is built once, as a
dependency of an empty crate, and kept in a sysroot of its own.
"""

import re
import shutil
from dataclasses import replace
from pathlib import Path

from builder import command
from builder.platforms import Platform
from builder.problem import missing
from builder.progress import task
from builder.tree import TOOLS
lazy from builder.toolchain import Toolchain

_CRATE = '[package]\nname = "empty"\nedition = "2024"\n\n[workspace]\n'
# Programs for MinGW are linked with these objects, which `-Zbuild-std` leaves out.
_STARTUP = ("rsbegin", "rsend")


def sources(rustc: str) -> Path:
    """Return the folder where a compiler looks for the sources of its standard library."""
    root = Path(command.output([rustc, "--print", "sysroot"]).strip())
    return root / "lib" / "rustlib" / "src" / "rust" / "library"


def add(toolchain: Toolchain, platform: Platform) -> Toolchain:
    """Return the toolchain with the standard library of a platform, which is built at first use."""
    found = re.search(r"^release: (\S+)$", toolchain.version, re.MULTILINE)
    root = TOOLS / "rust" / (found[1] if found else "unknown")
    rustlib = root / "lib" / "rustlib"
    libraries = rustlib / platform.triple / "lib"
    if not libraries.is_dir():
        rustlib.mkdir(parents=True, exist_ok=True)
        _link_host(toolchain, rustlib)
        with task(f"{platform.name}: standard library, from its sources"):
            _build(toolchain, platform, root / "build" / platform.triple, libraries)
    path = (_objcopy(root / "bin"),) if platform.system == "macos" else ()
    flags = [f"--sysroot={root}"]
    if platform.musl:
        # The sysroot has no startup objects for musl; those of zig are linked.
        flags.append("-Clink-self-contained=no")
    return replace(toolchain, flags=tuple(flags), path=path)


def _link_host(toolchain: Toolchain, rustlib: Path) -> None:
    """Add the host's standard library, which macros of the compiler are linked with."""
    found = re.search(r"^host: (\S+)$", toolchain.version, re.MULTILINE)
    if found and not (rustlib / found[1]).exists():
        (rustlib / found[1]).symlink_to(sources(toolchain.rustc).parents[2] / found[1])


def _build(toolchain: Toolchain, platform: Platform, crate: Path, libraries: Path) -> None:
    log = command.log_file(f"{platform.name}-std")
    shutil.rmtree(crate, ignore_errors=True)
    (crate / "src").mkdir(parents=True)
    (crate / "Cargo.toml").write_text(_CRATE)
    (crate / "src" / "lib.rs").touch()
    # Cargo accepts its unstable option from a stable compiler only with this variable.
    environment = {
        "RUSTC_BOOTSTRAP": "1",
        "RUSTC": toolchain.rustc,
        "CARGO_TARGET_DIR": str(crate / "target"),
        # The link-time optimisation of the packages needs the bitcode, which cargo would omit.
        "CARGO_ENCODED_RUSTFLAGS": "-Cembed-bitcode=yes",
    }
    build = [toolchain.cargo, "build", "--release", "--target", platform.triple]
    command.run(
        [*build, "-Zbuild-std=std,panic_unwind,panic_abort"],
        cwd=crate,
        environment=environment,
        log=log,
    )
    new = libraries.with_name("lib.new")
    shutil.rmtree(new, ignore_errors=True)
    new.mkdir(parents=True)
    for library in (crate / "target" / platform.triple / "release" / "build").rglob("*.rlib"):
        if not library.name.startswith("libempty"):
            shutil.copy(library, new)
    if platform.system == "windows":
        for name in _STARTUP:
            source = sources(toolchain.rustc) / "rtstartup" / f"{name}.rs"
            compile_it = [toolchain.rustc, "--target", platform.triple, "--crate-type=lib", "-O"]
            compile_it += ["--emit=obj", "-Cpanic=abort", "-o", str(new / f"{name}.o"), str(source)]
            command.run(compile_it, environment=environment, log=log)
    command.replace_folder(new, libraries)
    shutil.rmtree(crate)


def _objcopy(folder: Path) -> str:
    """Return a folder with `rust-objcopy`, which the compiler strips libraries for macOS with."""
    for name in ("llvm-objcopy", *(f"llvm-objcopy-{version}" for version in range(30, 14, -1))):
        if found := shutil.which(name):
            folder.mkdir(parents=True, exist_ok=True)
            link = folder / "rust-objcopy"
            link.unlink(missing_ok=True)
            link.symlink_to(found)
            return str(folder)
    raise missing("llvm-objcopy", "removes symbols from libraries for macOS", "apt install llvm")

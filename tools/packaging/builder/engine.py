"""Compiles the libraries of one platform: C, Python and Node in one call of cargo.

In one call, cargo finds one set of features for all three, so the engine is compiled once. The
result is kept outside of cargo's folder with a note of what it was made from. While that stays the
same, nothing is built again.
"""

import hashlib
import json
import os
import re
import shutil
import subprocess
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from builder import binaries, command, free_threaded, launcher, toolchain, unwinder, windows
from builder.platforms import GLIBC, MACOS, Platform
from builder.problem import ProblemError
from builder.progress import Task, task
from builder.toolchain import Toolchain
from builder.tools import BIN, REQUIREMENTS
from builder.tree import BUILT, TREE, target_folder

CRATES = ("seafoam-ffi", "seafoam-py", "seafoam-node", "seafoam-cli")
_NOTE = "made-from.json"


@dataclass(frozen=True)
class Recipe:
    """One call of cargo."""

    title: str
    folder: Path
    """Where the finished files go."""
    wanted: Mapping[str, str]
    """Their names, by purpose."""
    crates: Sequence[str] = CRATES
    environment: Mapping[str, str] = field(default_factory=dict)
    target: Path = field(default_factory=target_folder)
    """Cargo's folder."""
    shares_unwinder: bool = True
    """Whether libraries for glibc use libgcc_s: see unwinder.py."""


def libraries(platform: Platform) -> Path:
    """Return the folder with the finished libraries of a platform."""
    return BUILT / platform.name / "lib"


def require(platform: Platform) -> None:
    """Raise ProblemError if a program is missing that only this platform needs."""
    if platform.system == "windows":
        windows.mingw("gcc")
        windows.mingw("dlltool")


def build(platform: Platform) -> Path:
    """Compile the libraries of a platform, unless they are current. Return their folder."""
    return follow(platform, Recipe("libraries", libraries(platform), platform.libraries))


def build_free_threaded(platform: Platform) -> Path:
    """Compile what the wheel for free-threaded Python contains. Return its folder.

    After `build`, cargo compiles only what depends on PyO3.
    """
    folder = libraries(platform).with_name("free-threaded")
    wanted = {purpose: platform.libraries[purpose] for purpose in ("python", "program")}
    environment = {"PYO3_CONFIG_FILE": str(free_threaded.config())}
    return follow(platform, Recipe("free-threaded Python", folder, wanted, environment=environment))


def follow(platform: Platform, recipe: Recipe) -> Path:
    """Compile the files of a recipe, unless they are current. Return their folder."""
    title, folder, wanted = recipe.title, recipe.folder, recipe.wanted
    rust = toolchain.prepare(platform)
    flags = [*rust.flags, *_reproducible(platform, rust)]
    more = dict(recipe.environment)
    if platform.musl:
        # Python and Node load shared libraries, which Rust does not make for musl by default.
        flags.append("-Ctarget-feature=-crt-static")
    elif platform.system == "macos":
        # The linker strips, because Rust before 1.98 can misalign the file (rust-lang/rust#157750).
        flags += ["-Cstrip=none", "-Clink-arg=-Wl,-S,-x"]
    elif platform.glibc and recipe.shares_unwinder:
        more["RUSTC_WORKSPACE_WRAPPER"] = str(unwinder.wrapper(platform))
    options = ["--profile", "dist", "--locked", "--target", _target(platform)]
    options += [word for crate in recipe.crates for word in ("--package", crate)]
    if recipe.crates == CRATES and platform.has_launcher:
        options += ["--features", "seafoam-py/command,seafoam-node/command"]
    options += ["--config", f"build.rustflags={json.dumps(flags)}"]
    made_from = {"compiler": rust.version, "options": " ".join(options)}
    made_from["linker"] = REQUIREMENTS.read_text()
    made_from |= {name: value for name, value in os.environ.items() if "CARGO_PROFILE" in name}
    made_from |= more
    if _current(folder, made_from):
        print(f"{platform.name}: {title}: current", flush=True)
        return folder

    verb = "build" if platform.system == "windows" else "zigbuild"
    with task(f"{platform.name}: {title}") as progress:
        words = [rust.cargo, verb, *options, "--target-dir", str(recipe.target)]
        files = _cargo(words, {**_environment(platform, rust), **more}, progress)
        new = folder.with_name(f"{folder.name}.new")
        shutil.rmtree(new, ignore_errors=True)
        new.mkdir(parents=True)
        for name in wanted.values():
            found = next((file for file in files if file.name == name), None)
            if found is None:
                raise ProblemError(f"cargo made no {name} for {platform.name}")
            shutil.copy(found, new)
        if "import" in wanted:
            windows.import_library(new)
        binaries.check(platform, new, wanted, recipe.shares_unwinder)
        launcher.build(platform, new, wanted)
        note = {"made_from": made_from, "sources": _hashes(_sources(files))}
        (new / _NOTE).write_text(json.dumps(note, indent=1))
        command.replace_folder(new, folder)
    return folder


def compiler_of(folder: Path) -> str:
    """Return the version of the compiler that built the files in a folder.

    Tests package libraries from cargo's own folder, which the default compiler has built.
    """
    if (folder / _NOTE).is_file():
        compiler = json.loads((folder / _NOTE).read_text())["made_from"]["compiler"]
    else:
        compiler = command.output(["rustc", "-vV"])
    found = re.search(r"^release: (\S+)$", compiler, re.MULTILINE)
    return found[1] if found else "unknown"


def registries() -> Path:
    """Return where cargo keeps the sources of dependencies. Panic messages would contain it."""
    return Path(os.environ.get("CARGO_HOME", Path.home() / ".cargo")) / "registry" / "src"


def _reproducible(platform: Platform, rust: Toolchain) -> list[str]:
    """Return the options that keep the paths and the time of this machine out of the files."""
    # The folder of a registry is named after its host, which differs behind a mirror.
    words = [rust.cargo, "metadata", "--locked", "--format-version=1"]
    about = json.loads(command.output([*words, f"--filter-platform={platform.triple}"], cwd=TREE))
    folders = {Path(it["manifest_path"]).parents[1] for it in about["packages"] if it["source"]}
    # If several prefixes match a path, the compiler applies the last.
    flags = [f"--remap-path-prefix={folder}=/cargo" for folder in (registries(), *sorted(folders))]
    # If the sources of the standard library are installed, the compiler names those.
    sysroot = command.output([rust.rustc, "--print", "sysroot"]).strip()
    flags.append(f"--remap-path-prefix={sysroot}/lib/rustlib/src/rust=/rustc/{rust.commit}")
    if platform.system == "windows":
        flags.append("-Clink-arg=-Wl,--no-insert-timestamp")
    return flags


def _target(platform: Platform) -> str:
    """Return the target, for cargo-zigbuild with the oldest version of glibc."""
    return f"{platform.triple}.{GLIBC}" if platform.glibc else platform.triple


def _environment(platform: Platform, rust: Toolchain) -> dict[str, str]:
    """Return the variables for cargo."""
    # Flags in the environment would replace those of the project.
    environment = {k: v for k, v in os.environ.items() if not k.endswith("RUSTFLAGS")}
    path = [*rust.path, str(BIN), str(Path(rust.cargo).parent), os.environ.get("PATH", "")]
    environment |= {
        "PATH": os.pathsep.join(path),
        "RUSTC": rust.rustc,
        # With the stable ABI, PyO3 needs no Python of the platform.
        "PYO3_NO_PYTHON": "1",
        "PYO3_BUILD_EXTENSION_MODULE": "1",
        "MACOSX_DEPLOYMENT_TARGET": MACOS,
    }
    if platform.system == "windows":
        environment["CARGO_TARGET_X86_64_PC_WINDOWS_GNU_LINKER"] = windows.mingw("gcc")
        environment["LIBNODE_PATH"] = str(windows.node_import_library())
    return environment


def _cargo(words: list[str], environment: dict[str, str], progress: Task) -> list[Path]:
    """Run cargo, show how far it is, and return the files that it made."""
    log = command.log_file(progress.title.replace(": ", "-"))
    files: list[Path] = []
    compiled = 0
    with (
        log.open("w") as errors,
        subprocess.Popen(
            [*words, "--message-format=json-render-diagnostics"],
            cwd=TREE,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=errors,
            text=True,
        ) as cargo,
    ):
        try:
            for line in cargo.stdout or ():
                message = json.loads(line) if line.startswith("{") else {}
                if message.get("reason") == "compiler-artifact":
                    files += map(Path, message["filenames"])
                    compiled += 1
                    progress.update(f"{compiled} crates compiled")
        except BaseException:
            cargo.terminate()
            raise
    if cargo.returncode != 0:
        raise command.failure(words, log)
    return files


def _sources(files: list[Path]) -> list[Path]:
    """Return every file of the project that the libraries were made from.

    Cargo lists what the compiler read in a file beside each library. It leaves out the manifests.
    """
    read: set[Path] = set(TREE.glob("*/Cargo.toml"))
    read |= {TREE / "Cargo.toml", TREE / "Cargo.lock", launcher.SOURCE, Path(launcher.__file__)}
    for listing in {file.with_suffix(".d") for file in files}:
        if listing.is_file():
            for line in listing.read_text().splitlines():
                names = re.split(r"(?<!\\) ", line.partition(": ")[2])
                read |= {Path(name.replace("\\ ", " ")) for name in names if name}
    return sorted(path for path in read if path.is_relative_to(TREE))


def _hashes(paths: Iterable[Path]) -> dict[str, str]:
    """Return the hash of each file, by its name in the project."""
    return {
        str(path.relative_to(TREE)): hashlib.sha256(path.read_bytes()).hexdigest()
        for path in paths
        if path.is_file()
    }


def _current(folder: Path, made_from: dict[str, str]) -> bool:
    """Return whether the libraries in a folder are what cargo would make."""
    try:
        note = json.loads((folder / _NOTE).read_text())
    except FileNotFoundError:
        return False
    sources: dict[str, str] = note["sources"]
    return bool(
        note["made_from"] == made_from and _hashes(TREE / name for name in sources) == sources
    )

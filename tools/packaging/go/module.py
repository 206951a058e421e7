#!/usr/bin/env python3
"""Write the Go module that users install: the package with the engine's library for each platform.

    module.py --libs DIR --out DIR [--path MODULE_PATH] [--version vX.Y.Z]

DIR/TRIPLE/ contains the shared library for the Rust target TRIPLE, under the name that cargo gives
it: libseafoam.so, libseafoam.dylib or seafoam.dll. For static programs with glibc, it also contains
seafoam.o. A release commits the result to a repository and tags it vX.Y.Z, so that `go get` finds
it. If MODULE_PATH is the address of that repository, users need no `replace` line.
"""

import argparse
import hashlib
import re
import shutil
import sys
from dataclasses import dataclass
from pathlib import Path

TREE = Path(__file__).resolve().parents[3]
SOURCE = TREE / "go"
PATH = "seafoam.internal/seafoam"
# What needs the rest of the repository, and the files that those for the platforms replace.
LEFT_OUT = {"flood.go", "embedded.go", "scratch_none.go"}
# Usual .gitignore files list *.so, *.dll, *.dylib and *.o, which a vendored copy would then lack.
LIBRARY = "engine.bin"
OBJECT = "seafoam.o"


@dataclass(frozen=True)
class Target:
    """A platform of Go, and the library for it."""

    triple: str
    system: str
    processor: str
    library: str
    is_musl: bool = False

    @property
    def name(self) -> str:
        """Name of the folder and the file for this platform."""
        return f"{self.system}_{self.processor}" + "_musl" * self.is_musl

    @property
    def title(self) -> str:
        """Name for users."""
        return f"{self.system}/{self.processor}" + " (musl)" * self.is_musl

    def condition(self, targets: list[Target]) -> str:
        """Return the build constraint. Go does not know the C library, so a tag chooses musl."""
        has_musl = any(each.is_musl and each.processor == self.processor for each in targets)
        libc = ""
        if has_musl and self.system == "linux":
            libc = " && musl" if self.is_musl else " && !musl"
        return f"{self.system} && {self.processor}{libc}"


TARGETS = (
    Target("x86_64-unknown-linux-gnu", "linux", "amd64", "libseafoam.so"),
    Target("aarch64-unknown-linux-gnu", "linux", "arm64", "libseafoam.so"),
    Target("x86_64-unknown-linux-musl", "linux", "amd64", "libseafoam.so", is_musl=True),
    Target("aarch64-unknown-linux-musl", "linux", "arm64", "libseafoam.so", is_musl=True),
    Target("x86_64-apple-darwin", "darwin", "amd64", "libseafoam.dylib"),
    Target("aarch64-apple-darwin", "darwin", "arm64", "libseafoam.dylib"),
    Target("x86_64-pc-windows-gnu", "windows", "amd64", "seafoam.dll"),
    Target("x86_64-pc-windows-msvc", "windows", "amd64", "seafoam.dll"),
)

EMBEDDED = """\
//go:build {condition}

package seafoam

import _ "embed"

// embedded is the shared library for the platform of the program.
//
//go:embed lib/{name}/{file}
var embedded string

// embeddedSum is the SHA-256 of the library, in hexadecimal digits.
const embeddedSum = "{digest}"
"""

NOT_EMBEDDED = """\
//go:build {condition}

package seafoam

// The module contains no library for this platform.
const embedded, embeddedSum = "", ""
"""

# A text is no number, so the compiler stops and prints it.
REFUSAL = """\
//go:build {condition}

package seafoam

const _ int = "{text}"
"""

# With cgo, the program can work with an installed library, so the build goes on.
WARNING = """\
//go:build {condition}

package seafoam

// #warning "{text}"
import "C"
"""

SCRATCH = """\
//go:build {condition}

package seafoam

import _ "{path}/internal/scratch" // the engine, for the linker
"""

README = """\
# seafoam

Cluster membership for Go: failure detection, messages and leader election. This module contains the
engine as a shared library for {platforms}.

```sh
{install}
```

```go
import "{path}"
```

`go doc -all` documents every name. A script of the project writes these files, so changes belong
into the repository of the project. Its docs/reference/go.md explains static programs, libraries
that depend on this module, and how to build the engine again and compare it.
"""

# `go get` would ask the module proxy for a name that no proxy knows.
REPLACED = """\
go mod edit -require {path}@{version} -replace {path}=FOLDER_OF_THIS_FILE
go mod tidy"""


class ProblemError(Exception):
    """The module cannot be written; the text says why and what to do."""


def main() -> None:
    """Read the arguments and write the module."""
    description, _, epilog = (__doc__ or "").partition("\n\n")
    parser = argparse.ArgumentParser(
        description=description, epilog=epilog, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("--libs", type=Path, required=True, help="folder with a folder per target")
    parser.add_argument("--out", type=Path, required=True, help="folder of the module, replaced")
    parser.add_argument("--path", default=PATH, help="module path (default: %(default)s)")
    parser.add_argument("--version", default="", help="version of the release, as in v1.2.3")
    arguments = parser.parse_args()
    try:
        check_version(arguments.path, arguments.version)
        write(arguments.libs, arguments.out, arguments.path, arguments.version)
    except ProblemError as problem:
        sys.exit(f"module.py: {problem}")


def check_version(path: str, version: str) -> None:
    """Refuse a version that the go command would not accept for this path."""
    if not re.fullmatch(r"[\w.~-]+\.[\w.~-]+(/[\w.~-]+)*", path):
        raise ProblemError(f"{path} is no module path: its first part needs a dot, like a host")
    found = re.fullmatch(r"v(\d+)\.\d+\.\d+(-[\w.-]+)?", version)
    if version and not found:
        raise ProblemError(f"{version} is no version of a Go module, such as v1.2.3")
    if found and int(found[1]) > 1 and not path.endswith(f"/v{found[1]}"):
        raise ProblemError(f"the path of a module with version {version} ends with /v{found[1]}")


def write(libraries: Path, out: Path, path: str, version: str) -> None:
    """Write the module to a folder, which is replaced."""
    found = {target: libraries / target.triple / target.library for target in TARGETS}
    targets = [target for target, library in found.items() if library.is_file()]
    if not targets:
        accepted = ", ".join(f"{target.triple}/{target.library}" for target in TARGETS)
        raise ProblemError(f"{libraries} contains no library; accepted are {accepted}")
    if len({target.name for target in targets}) < len(targets):
        raise ProblemError(f"{libraries} contains two libraries for Windows; remove one of them")
    if out.exists() and any(out.iterdir()) and not (out / "go.mod").is_file():
        raise ProblemError(f"{out} is not empty and contains no Go module; choose another folder")
    remove(out)
    copy_sources(out, path)
    shutil.copy2(TREE / "LICENSE", out)
    sums = [embed(target, found[target], out, targets) for target in targets]
    sums += link(libraries, out, path, targets)
    (out / "SHA256SUMS").write_text("".join(sums))
    platforms = ", ".join(each.title for each in targets)
    refuse_other_platforms(out, targets, platforms)
    install = f"go get {path}" + f"@{version}" * bool(version)
    if path == PATH and ".internal/" in path:
        install = REPLACED.format(path=path, version=version or "v0.0.0")
    (out / "README.md").write_text(README.format(path=path, platforms=platforms, install=install))


def refuse_other_platforms(out: Path, targets: list[Target], platforms: str) -> None:
    """Write the files that tell at build time that the module has no library for a platform."""
    rest = " && ".join(sorted(f"!({each.condition(targets)})" for each in targets))
    (out / "embedded_none.go").write_text(NOT_EMBEDDED.format(condition=rest))
    rest += " && !seafoam_own_library && !seafoam_static && !seafoam_pkgconfig && !seafoam_scratch"
    text = (
        f"seafoam: this module has the engine only for {platforms}. To use a library that you have "
        "built, add -tags seafoam_own_library and set SEAFOAM_LIBRARY when the program runs."
    )
    (out / "refused.go").write_text(REFUSAL.format(condition=f"!cgo && {rest}", text=text))
    (out / "refused_cgo.go").write_text(WARNING.format(condition=rest, text=text))


def link(libraries: Path, out: Path, path: str, targets: list[Target]) -> list[str]:
    """Add the objects for the tag seafoam_scratch, and return their lines for SHA256SUMS."""
    found = [each for each in targets if (libraries / each.triple / OBJECT).is_file()]
    sums = []
    for target in found:
        # The go command links such a file if its name fits the platform.
        place = Path("internal", "scratch", f"engine_{target.name}.syso")
        sums.append(f"{add(libraries / target.triple / OBJECT, out / place)}  {place}\n")
    condition = "seafoam_scratch"
    text = "seafoam: this module has no engine for the tag seafoam_scratch. Build without the tag."
    if found:
        processors = " || ".join(each.processor for each in found)
        works = "cgo && linux && !musl && " + (f"({processors})" if found[1:] else processors)
        scratch = SCRATCH.format(condition=f"{condition} && {works}", path=path)
        (out / "scratch.go").write_text(scratch)
        condition += f" && !({works})"
        text = (
            "seafoam: the tag seafoam_scratch needs CGO_ENABLED=1 and a C compiler with glibc, as "
            f"in the image golang, for {' or '.join(each.title for each in found)}."
        )
    (out / "scratch_none.go").write_text(REFUSAL.format(condition=condition, text=text))
    return sums


def remove(out: Path) -> None:
    """Remove an earlier module, but not the repository around it."""
    out.mkdir(parents=True, exist_ok=True)
    for entry in out.iterdir():
        if entry.name == ".git":
            continue
        if entry.is_dir() and not entry.is_symlink():
            shutil.rmtree(entry)
        else:
            entry.unlink()


def copy_sources(out: Path, path: str) -> None:
    """Copy what users need of the package, with the new module path."""
    for source in sorted([*SOURCE.rglob("*.go"), SOURCE / "go.mod", SOURCE / "go.sum"]):
        place = source.relative_to(SOURCE)
        parts = {place.as_posix(), *(folder.as_posix() for folder in place.parents)}
        if parts & LEFT_OUT or source.name.endswith("_test.go"):
            continue
        text = source.read_text(encoding="utf-8").replace(PATH, path)
        text = re.sub(r"\n\n//go:generate .*", "", text)
        if source.name == "go.mod":
            text = re.sub(r"^//.*\n", "", text)  # about the path
        (out / place).parent.mkdir(parents=True, exist_ok=True)
        (out / place).write_text(text, encoding="utf-8")


def embed(target: Target, library: Path, out: Path, targets: list[Target]) -> str:
    """Add a library to the module, and return its line for SHA256SUMS."""
    place = Path("lib", target.name, LIBRARY)
    digest = add(library, out / place)
    words = {"name": target.name, "file": LIBRARY, "digest": digest}
    text = EMBEDDED.format(condition=target.condition(targets), **words)
    (out / f"embedded_{target.name}.go").write_text(text)
    return f"{digest}  {place}\n"


def add(source: Path, place: Path) -> str:
    """Copy a file, and return its SHA-256."""
    place.parent.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(source, place)
    return hashlib.sha256(place.read_bytes()).hexdigest()


if __name__ == "__main__":
    main()

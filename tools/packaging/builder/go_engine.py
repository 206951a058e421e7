"""The engine as the Go module contains it, with the same bytes in every build of a commit.

It is the C library. For glibc, that is compiled again with its own unwinder: Go never ends a thread
by `pthread_exit`, and images such as `distroless/base` have no libgcc_s.
"""

import re
from pathlib import Path

from builder import command, engine, tools
from builder.platforms import Platform
from builder.tree import BUILT, TREE, target_folder

CRATES = ("seafoam-ffi",)
OBJECT = "seafoam.o"
_SCRIPT = TREE / "tools" / "packaging" / "go" / "object.ld"


def build(platform: Platform) -> Path:
    """Compile the files of a platform, unless they are current. Return their folder."""
    if not platform.glibc:
        return engine.build(platform)
    recipe = engine.Recipe(
        title="library for Go",
        folder=BUILT / platform.name / "go",
        wanted={purpose: platform.libraries[purpose] for purpose in ("shared", "static")},
        crates=CRATES,
        # The libraries of both builds have the same names in cargo's folder.
        target=target_folder().with_name("packages-go"),
        shares_unwinder=False,
    )
    folder = engine.follow(platform, recipe)
    _link_object(platform, folder)
    return folder


def _link_object(platform: Platform, folder: Path) -> None:
    """Reduce the static library to one object with the code that the Go package uses."""
    words = [tools.python(), "-m", "ziglang", "ld.lld", "--relocatable", "--gc-sections"]
    words += ["--force-group-allocation", "--discard-locals", "--script", str(_SCRIPT)]
    used = re.findall(r'declare\("(\w+)"\)', (TREE / "go" / "functions_gen.go").read_text())
    words += [f"--undefined={name}" for name in used]
    words += [platform.libraries["static"], "-o", OBJECT]
    command.run(words, cwd=folder, log=command.log_file(f"{platform.name}-go-object"))

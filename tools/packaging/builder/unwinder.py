"""A stand-in for libgcc_s, which libraries for glibc are linked with.

zig links an unwinder of its own into each library. When a thread ends by `pthread_exit`, as Python
ends its threads at exit, glibc unwinds the stack with libgcc_s, which calls the library for each of
the library's frames. With two unwinders, that crashes, so all libraries use that of the system.
The command keeps that of zig, so that it starts on systems without libgcc_s.
"""

import shlex
from pathlib import Path

from builder import command, tools
from builder.platforms import GLIBC, Platform
from builder.tree import TOOLS

LIBRARY = "libgcc_s.so.1"
# All that Rust's standard library calls. For one that is missing, zig would add its own unwinder.
_FUNCTIONS = (
    "Backtrace",
    "DeleteException",
    "FindEnclosingFunction",
    "GetCFA",
    "GetDataRelBase",
    "GetGR",
    "GetIP",
    "GetIPInfo",
    "GetLanguageSpecificData",
    "GetRegionStart",
    "GetTextRelBase",
    "RaiseException",
    "Resume",
    "SetGR",
    "SetIP",
)


_WRAPPER = """\
#!/bin/sh
case " $* " in *" --crate-type cdylib "*) exec "$@" {option} ;; esac
exec "$@"
"""


def wrapper(platform: Platform) -> Path:
    """Return a wrapper of rustc that links libraries with the stand-in, but not programs.

    Cargo has no setting for the options of one kind of target.
    """
    library = stand_in(platform)
    script = library.with_name("rustc-wrapper")
    script.write_text(_WRAPPER.format(option=shlex.quote(f"-Clink-arg={library}")))
    script.chmod(0o755)
    return script


def stand_in(platform: Platform) -> Path:
    """Return a library with the name and the functions of libgcc_s, for the linker alone."""
    library = TOOLS / "libgcc_s" / platform.name / LIBRARY
    if library.is_file():
        return library
    library.parent.mkdir(parents=True, exist_ok=True)
    source = library.with_name("functions.c")
    source.write_text("".join(f"void _Unwind_{name}(void) {{}}\n" for name in _FUNCTIONS))
    processor = "aarch64" if platform.arm64 else "x86_64"
    words = [tools.python(), "-m", "ziglang", "cc", "-target", f"{processor}-linux-gnu.{GLIBC}"]
    words += ["-shared", "-nostdlib", f"-Wl,-soname,{LIBRARY}", str(source), "-o", str(library)]
    command.run(words, log=command.log_file("libgcc_s"))
    return library

"""Builds and launches the agents of testing/agents.

A language is the name of a directory there. Python's has the suffix `-asyncio` or `-threads` if a
test covers both forms.
"""

import functools
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

TOP = Path(__file__).resolve().parents[3]
SOURCES = TOP / "testing" / "agents"
TARGET = TOP / os.environ.get("CARGO_TARGET_DIR", "target")
PROFILE = os.environ.get("PROFILE", "debug")
BUILT = TARGET / "agents" / PROFILE
LIBRARY = BUILT / ("libseafoam.dylib" if sys.platform == "darwin" else "libseafoam.so")
OLDEST_GO = 27
# The soak test judges a member's memory. V8's compilers and its young generation add up to 10 MiB
# over time without any leak, which would hide one.
NODE_WITH_STEADY_MEMORY = ["--jitless", "--max-semi-space-size=1"]


def _output_of(*words: str | Path) -> str:
    return subprocess.run(words, capture_output=True, text=True, check=False).stdout


@functools.cache
def missing_tool(language: str) -> str | None:
    """Return why this machine cannot build an agent, or None. The engine needs the other tools."""
    if language == "cpp" and not shutil.which("c++"):
        return "c++ is not installed"
    if language == "go":
        found = shutil.which("go") and re.match(r"go1\.(\d+)", _output_of("go", "env", "GOVERSION"))
        if not found or int(found[1]) < OLDEST_GO:
            return f"Go 1.{OLDEST_GO} or later is not installed"
    if language == "java" and not _output_of(sys.executable, TOP / "tools" / "jdk.py"):
        return "no recent JDK is installed"
    return None


def build(*languages: str) -> bool:
    """Build the engine and these agents. If that fails, make has printed why."""
    make = ["make", "--silent", "--jobs=2", f"--directory={SOURCES}", f"PROFILE={PROFILE}"]
    targets = [language.partition("-")[0] for language in languages]
    env = os.environ | {"CARGO_TARGET_DIR": str(TARGET)}
    return subprocess.run([*make, *targets], env=env, check=False).returncode == 0


def command(language: str, role: str) -> list[str]:
    """Return the command that starts a built agent. The arguments of the role follow it."""
    match language:
        case "python" | "python-threads":
            return [sys.executable, str(SOURCES / "python" / "agent.py"), role]
        case "python-asyncio":
            return command("python", f"{role}_asyncio")
        case "node":
            options = NODE_WITH_STEADY_MEMORY if role == "member" else []
            return ["node", "--expose-gc", *options, str(SOURCES / "node" / "agent.mjs"), role]
        case "go":
            return ["env", f"SEAFOAM_LIBRARY={LIBRARY}", str(BUILT / "agent-go"), role]
        case "rust":
            return [str(TARGET / PROFILE / "agent-rust"), role]
        case _:
            return [str(BUILT / f"agent-{language}"), role]

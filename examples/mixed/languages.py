"""How the example programs of each language are started."""

import os
import sys
from dataclasses import dataclass
from pathlib import Path

from harness import clean_environment

TREE = Path(__file__).resolve().parents[2]
EXAMPLES = TREE / "examples"


@dataclass(frozen=True)
class Language:
    """A language, and the command that starts one of its programs."""

    name: str
    command: tuple[str, ...]


def languages(program: str) -> tuple[Language, ...]:
    """Return the program of this name in each language."""
    target = TREE / os.environ.get("CARGO_TARGET_DIR", "target")
    python = EXAMPLES / "python" / f"{program}.py"
    node = EXAMPLES / "node" / f"{program}.mjs"
    every = (
        Language("rust", (str(target / os.environ.get("PROFILE", "release") / program),)),
        Language("c", (str(target / "examples-c" / program),)),
        Language("python", (sys.executable, str(python))),
        Language("node", ("node", str(node))),
    )
    # Setup does not require these languages, so they take part only if they were built.
    go = Language("go", (str(target / "examples-go" / program),))
    java = Language("java", (str(target / "examples-java" / program),))
    return (*every, *(each for each in (go, java) if Path(each.command[0]).is_file()))


def environment(cluster_name: str) -> dict[str, str]:
    """Return variables for a node on loopback, without the caller's own settings."""
    return clean_environment() | {
        "SEAFOAM_CLUSTER_NAME": cluster_name,
        "SEAFOAM_LISTEN_IP": "127.0.0.1",
        "SEAFOAM_LISTEN_PORT": "0",
        "SEAFOAM_MULTICAST_ENABLED": "false",
        "SEAFOAM_LOG_LEVEL": "warn",
    }

"""Names a Rust toolchain that is too old. Cargo itself would complain about words in Cargo.toml.

pip and npm have checks of their own, in py/tools/build_backend.py and tools/prepare_npm.mjs.
"""

import re
import subprocess
import sys
from pathlib import Path

TREE = Path(__file__).resolve().parents[1]


def _numbers(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"\d+", text)[:2]]


def main() -> None:
    """Exit with an error unless cargo runs, in a version that Cargo.toml accepts."""
    manifest = (TREE / "Cargo.toml").read_text(encoding="utf-8")
    (oldest,) = re.findall(r'^rust-version = "(.+)"', manifest, re.MULTILINE)
    cargo = subprocess.run(
        "cargo --version", shell=True, cwd=TREE, capture_output=True, text=True, check=False
    )
    if cargo.returncode != 0:
        problem = f"cargo does not run: {cargo.stderr.strip()}"
    elif _numbers(cargo.stdout) < _numbers(oldest):
        problem = f"this is {cargo.stdout.strip()}"
    else:
        return
    sys.exit(
        f"seafoam: {problem}. Compiling seafoam needs Rust {oldest} or later.\n"
        "Get Rust from your system or from https://rustup.rs, then try again."
    )


if __name__ == "__main__":
    main()

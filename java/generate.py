#!/usr/bin/env python3
"""Write src/generated from the manifest and the C header. With --check, only compare."""

from __future__ import annotations

import json
import re
import sys
from pathlib import Path

from javagen import functions, settings, source, values

HERE = Path(__file__).resolve().parent
INCLUDE = HERE.parent / "include"
GENERATED = HERE / "src" / "generated" / "java" / "seafoam"


def classes() -> dict[str, str]:
    """Return the text of each file by its name."""
    api = json.loads((INCLUDE / "seafoam-api.json").read_text(encoding="utf-8"))
    header = (INCLUDE / "seafoam.h").read_text(encoding="utf-8")
    written = [path.read_text(encoding="utf-8") for path in (HERE / "src" / "main").rglob("*.java")]
    used = set(re.findall(r"\bC(?:\.|::)([a-z]\w*)", "".join(written)))
    bodies = [*values.write(api), *settings.write(api), ("C", functions.write(header, used))]
    return {f"{name}.java": source.file(body) for name, body in bodies}


def main(*, check: bool) -> int:
    """Write or compare the files, and return the exit status."""
    wanted = classes()
    found = {path.name: path.read_text(encoding="utf-8") for path in GENERATED.glob("*.java")}
    stale = sorted(name for name in {*wanted, *found} if wanted.get(name) != found.get(name))
    if check and stale:
        print(f"{', '.join(stale)} in java/src/generated: out of date; run `make bless`")
        return 1
    GENERATED.mkdir(parents=True, exist_ok=True)
    for name in stale:
        if name in wanted:
            (GENERATED / name).write_text(wanted[name], encoding="utf-8")
        else:
            (GENERATED / name).unlink()
    return 0


if __name__ == "__main__":
    sys.exit(main(check=sys.argv[1:] == ["--check"]))

#!/usr/bin/env python3
"""Sign the repository for Maven with GnuPG, and write the bundle that Maven Central accepts."""

import argparse
import sys
import tempfile
import zipfile
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from builder import archive, command  # the path above makes them importable
from builder.archive import Entry
from builder.problem import ProblemError


def bundle(repository: Path, key: str | None) -> dict[str, Entry]:
    """Return the files in the directory of the jar, with a signature for each artifact."""
    with zipfile.ZipFile(repository) as packed:
        files = {name.partition("/")[2]: packed.read(name) for name in packed.namelist()}
    folders = {name.rpartition("/")[0] for name in files if name.endswith("-javadoc.jar")}
    if len(folders) != 1:
        raise ProblemError(f"{repository} is not a seafoam-maven-VERSION.zip of `make packages`")
    # This leaves out the relocation, whose group is not the publisher's.
    files = {name: it for name, it in files.items() if name.rpartition("/")[0] in folders}
    if folders.pop().count("/") < 3:
        raise ProblemError(f"{repository} has a placeholder as its group. See distribution.ini.")
    sign = ["gpg", "--armor", "--detach-sign", "--output=-", *([f"--local-user={key}"] * bool(key))]
    with tempfile.TemporaryDirectory() as folder:
        for name in [name for name in files if name.endswith((".jar", ".pom"))]:
            Path(folder, "artifact").write_bytes(files[name])
            files[f"{name}.asc"] = command.output([*sign, f"{folder}/artifact"]).encode()
    return {name: Entry(content) for name, content in files.items()}


def main(arguments: Sequence[str]) -> int:
    """Write the bundle, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("repository", type=Path, help="seafoam-maven-VERSION.zip")
    parser.add_argument("bundle", type=Path, help="the .zip file to write")
    parser.add_argument("--key", help="the signing key; default: GnuPG's default key")
    chosen = parser.parse_args(arguments)
    if chosen.bundle.suffix != ".zip":
        parser.error(f"{chosen.bundle} does not end with .zip")
    try:
        archive.write(chosen.bundle, bundle(chosen.repository, chosen.key))
    except (ProblemError, OSError, zipfile.BadZipFile) as error:
        print(f"sign: {error}", file=sys.stderr)
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

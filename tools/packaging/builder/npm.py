"""The packages for Node: one for each platform, and the one that chooses among them."""

import shutil
import tempfile
from collections.abc import Mapping
from pathlib import Path

from builder import command, launcher, legal, names
from builder.platforms import Platform
from builder.problem import missing
from builder.tree import TREE, version

_CRATES = ("seafoam-node", "seafoam-cli")


def build(libraries: Mapping[Platform, Path], dist: Path) -> tuple[Path, dict[Platform, Path]]:
    """Write all packages. Return the main one, and those of the platforms."""
    for tool in ("node", "npm"):
        if shutil.which(tool) is None:
            raise missing(tool, "packs for Node", "apt install nodejs npm, or from nodejs.org")
    words = ["node", "scripts/pack.mjs", "--out", str(dist)]
    for platform, folder in libraries.items():
        words += ["--addon", f"{platform.npm}={folder / platform.libraries['node']}"]
        words += ["--program", f"{platform.npm}={launcher.program(platform, folder, 'node')}"]
    if renamed(dist):
        words += ["--rename", names.read().npm]
    with tempfile.TemporaryDirectory(prefix="seafoam-") as notices:
        # The main package has no third-party code. Its files describe the addons that it installs.
        legal.of_binaries(libraries, *_CRATES).write(Path(notices, "main"))
        for platform, folder in libraries.items():
            legal.of_binaries({platform: folder}, *_CRATES).write(Path(notices, platform.npm))
        command.run([*words, "--notices", notices], cwd=TREE / "node", log=command.log_file("npm"))
    made = {each: dist / f"seafoam-{each.npm}-{version()}.tgz" for each in libraries}
    return dist / f"seafoam-{version()}.tgz", made


def renamed(dist: Path) -> Path | None:
    """Return the main package under its name in the registry, or None if that name is `seafoam`.

    npm takes the import name from the package, so the file for local installation keeps `seafoam`.
    """
    is_same = names.read().npm == names.PLACEHOLDERS.npm
    return None if is_same else dist / f"seafoam-renamed-{version()}.tgz"

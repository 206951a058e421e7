"""The archive of a platform: libraries and headers for C and C++, and the command `seafoam`."""

from pathlib import Path

from builder import archive, legal
from builder.archive import Entry
from builder.c_library import Places, entries
from builder.platforms import Platform
from builder.tree import TREE, version

README = TREE / "tools" / "packaging" / "c" / "README.md"
_CRATES = ("seafoam-ffi", "seafoam-cli")


def build(platform: Platform, libraries: Path, dist: Path) -> Path:
    """Write the archive of a platform."""
    name = f"seafoam-c-{version()}-{platform.name}"
    places = Places.under(f"/{name}", movable=True)
    files = entries(platform.system, platform.musl, libraries, places)
    program = platform.libraries["program"]
    files[f"/{name}/bin/{program}"] = Entry((libraries / program).read_bytes(), executable=True)
    title = f"# seafoam {version()} for {platform.name}\n"
    readme = title + README.read_text(encoding="utf-8").partition("\n")[2]
    files[f"/{name}/README.md"] = Entry(readme.encode())
    for file, content in legal.of_binaries({platform: libraries}, *_CRATES).files.items():
        files[f"/{name}/{file}"] = Entry(content)
    ending = "zip" if platform.system == "windows" else "tar.gz"
    made = dist / f"{name}.{ending}"
    archive.write(made, {path[1:]: entry for path, entry in files.items()})
    return made

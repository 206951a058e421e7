"""What describes the folder of finished packages: checksums, and a page with every package."""

import hashlib
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from builder import names
from builder.platforms import Platform
from builder.tree import version
from builder.trial import Result

CHECKSUMS = "SHA256SUMS"
PAGE = "README.md"

_HEAD = """\
# Packages of seafoam {version}
{warning}
| for | install |
| --- | --- |
"""
_INSTALL = {
    "python": "| Python | `pip install` and the path of the platform's `.whl`. "
    "The name `seafoam` on PyPI belongs to an unrelated project. |",
    "free-threaded-python": "| free-threaded Python | the same, with `cp315t` in its name |",
    "node": "| Node | `npm install seafoam-{version}.tgz` and the `.tgz` of the platform, "
    "in one command |",
    "c": "| C, C++ | unpack the archive; its `README.md` continues |",
    "go": "| Go | unpack the archive, and name its folder in a `replace` line of `go.mod` |",
    "java": "| Java | put `seafoam-{version}.jar` on the class path |",
    "maven": "| Maven, Gradle | unpack the archive, name its folder as a repository, and depend on "
    "`{group}:seafoam:{version}` |",
    "rust": "| Rust | the `.crate` files are for the registry; without it, use a git dependency |",
}
_TABLE = """
`sha256sum --check SHA256SUMS` compares all files with their checksums. `seafoam-{version}.cdx.json`
is the bill of materials (CycloneDX): what the libraries contain, with versions and licences. Each
package has its own, with `LICENSE` and the third-party notices in `NOTICE`.

| package | platform | MiB | tried |
| --- | --- | --- | --- |
"""


@dataclass(frozen=True)
class Package:
    """One finished file, for the report."""

    path: Path
    language: str
    platform: Platform | None = None
    """None for a package that all platforms share."""
    trial: Result | None = None


def write(dist: Path, packages: Sequence[Package]) -> None:
    """Write both files."""
    languages = {package.language for package in packages}
    install = "\n".join(text for language, text in _INSTALL.items() if language in languages)
    lines = []
    for package in packages:
        size = f"{package.path.stat().st_size / (1 << 20):.1f}"
        platform = package.platform.name if package.platform else "all"
        tried = _tried(package.trial)
        lines.append(f"| `{package.path.name}` | {platform} | {size} | {tried} |")
    warning = names.warning()
    head = (_HEAD + install + "\n" + _TABLE).format(
        version=version(), group=names.read().maven_group, warning=warning and f"\n{warning}\n"
    )
    (dist / PAGE).write_text(head + "\n".join(lines) + "\n")
    files = sorted(path for path in dist.rglob("*") if path.is_file() and path.name != CHECKSUMS)
    (dist / CHECKSUMS).write_text("".join(f"{_hash(p)}  {p.relative_to(dist)}\n" for p in files))


def _hash(path: Path) -> str:
    return hashlib.sha256(path.read_bytes()).hexdigest()


def _tried(result: Result | None) -> str:
    if result is None:
        return ""
    # Only the first line of an error fits into a table.
    text = result.text.splitlines()[0].replace("|", "\\|")
    return text if result.status == "passed" else f"**{result.status}**: {text}"

"""The bill of materials of a package, in the CycloneDX format.

cargo-cyclonedx describes one crate at a time, and includes macros and optional dependencies that no
build uses. This module merges its documents and keeps the crates that `cargo tree` reports as
linked. It adds the runtime libraries, which cargo does not know, and removes local paths.
"""

import json
import re
import tempfile
from collections.abc import Collection
from functools import cache
from pathlib import Path
from typing import Any

from builder import cargo_tools, command, names, workspace
from builder.platforms import Platform
from builder.problem import ProblemError
from builder.runtime import Library
from builder.tree import TREE, version

Document = dict[str, Any]
_SPECIFICATION = "1.5"


def write(
    roots: Collection[str],
    platforms: Collection[Platform],
    runtime: Collection[Library],
    built_with: Collection[str] = (),
) -> Document:
    """Return the bill for the crates `roots`, their dependencies, and some runtime libraries.

    Crates that were built in the same call of cargo can enable more features of the dependencies.
    """
    together = frozenset([*roots, *built_with])
    wanted = {it for each in platforms for root in roots for it in _linked(together, each)[root]}
    documents = [_generated()[root] for root in roots]
    components: dict[str, Document] = {}
    edges: dict[str, set[str]] = {}
    for document in documents:
        listed = [document["metadata"]["component"], *document["components"]]
        listed = [each for each in listed if _title(each) in wanted]
        urls = {each["bom-ref"]: _url(each) for each in listed}
        for each in listed:
            kept = {key: value for key, value in each.items() if key != "components"}
            components[_url(each)] = {**kept, "bom-ref": _url(each), "purl": _url(each)}
        for edge in (each for each in document["dependencies"] if each["ref"] in urls):
            needed = {urls[each] for each in edge.get("dependsOn", ()) if each in urls}
            edges.setdefault(urls[edge["ref"]], set()).update(needed)
    if lacking := wanted - set(map(_title, components.values())):
        raise ProblemError(f"cargo-cyclonedx did not list {', '.join(sorted(lacking))}")
    own = _generic("seafoam", version(), "Apache-2.0")
    own["externalReferences"] = [{"type": "vcs", "url": names.read().repository}]
    linked = [_generic(each.name, each.version, each.licence) for each in runtime]
    components |= {each["bom-ref"]: each for each in linked}
    direct = [*linked, *(document["metadata"]["component"] for document in documents)]
    edges[own["bom-ref"]] = set(map(_url, direct))
    return {
        "$schema": f"http://cyclonedx.org/schema/bom-{_SPECIFICATION}.schema.json",
        "bomFormat": "CycloneDX",
        "specVersion": _SPECIFICATION,
        "version": 1,
        "metadata": {"tools": documents[0]["metadata"]["tools"], "component": own},
        "components": [components[url] for url in sorted(components)],
        "dependencies": [{"ref": url, "dependsOn": sorted(edges[url])} for url in sorted(edges)],
    }


def third_party_crates(document: Document) -> list[str]:
    """Return `NAME VERSION` of each crate in a bill that is not part of this project."""
    return [
        _title(each)
        for each in document["components"]
        if each["purl"].startswith("pkg:cargo/") and each["name"] not in workspace.SHIPPED
    ]


@cache
def _linked(crates: frozenset[str], platform: Platform) -> dict[str, set[str]]:
    """Return `NAME VERSION` of all that each crate links, when one call of cargo builds them."""
    words = ["cargo", "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none"]
    words += ["--no-dedupe", f"--target={platform.triple}"]
    printed = command.output([*words, *(f"--package={crate}" for crate in crates)], cwd=TREE)
    trees = [re.findall(r"(?m)^(\S+) v(\S+)", tree) for tree in printed.split("\n\n")]
    return {tree[0][0]: set(map(" ".join, tree)) for tree in trees}


@cache
def _generated() -> dict[str, Document]:
    """Return what cargo-cyclonedx writes for each crate of the project."""
    words = [*cargo_tools.program("cargo-cyclonedx"), "--format=json", "--no-build-deps"]
    words += [f"--spec-version={_SPECIFICATION}", "--target=all", "--override-filename=bill"]
    with tempfile.TemporaryDirectory(prefix="seafoam-") as folder:
        top = Path(folder)
        workspace.copy(top, workspace.SHIPPED.values())
        command.run(words, cwd=top, log=command.log_file("bill"))
        return {
            crate: json.loads((top / member / "bill.json").read_bytes())
            for crate, member in workspace.SHIPPED.items()
        }


def _title(component: Document) -> str:
    return f"{component['name']} {component['version']}"


def _url(component: Document) -> str:
    """Return the package URL without qualifiers, which hold the paths of the project's crates."""
    return str(component["purl"]).partition("?")[0]


def _generic(name: str, number: str | None, licence: str) -> Document:
    url = f"pkg:generic/{name}" + (f"@{number}" if number else "")
    return {
        "type": "library",
        "bom-ref": url,
        "name": name,
        **({"version": number} if number else {}),
        "licenses": [{"expression": licence}],
        "purl": url,
    }

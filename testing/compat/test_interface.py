"""Names, numbers and the binary interface of a release."""

from __future__ import annotations

import ctypes
import json
import re
import subprocess
from pathlib import Path

import pytest

from manifest import differences
from releases import TREE, Release, UnavailableError

MANIFEST = Path("include", "seafoam-api.json")


def test_every_name_and_number_of_the_manifest_is_there(release: Release) -> None:
    released, current = (
        json.loads((tree / MANIFEST).read_text()) for tree in (release.tree(), TREE)
    )
    found = dict(differences(released, current))
    unknown = release.changed.keys() - found.keys()
    assert not unknown, "these entries do not differ any more; remove them from `changed`"
    assert {path: what for path, what in found.items() if path not in release.changed} == {}


@pytest.mark.parametrize(
    ("current", "found"),
    [
        ({"kinds": [{"name": "b", "number": 2}, {"name": "a", "number": 1}]}, []),
        ({"kinds": [{"name": "a", "number": 1}]}, ["/kinds/b"]),
        ({"kinds": [{"name": "a", "number": 1}, {"name": "b", "number": 3}]}, ["/kinds/b/number"]),
        ({}, ["/kinds"]),
    ],
)
def test_what_is_missing_is_found(current: object, found: list[str]) -> None:
    released = {
        "version": "1",
        "kinds": [{"name": "a", "number": 1, "doc": "The first."}, {"name": "b", "number": 2}],
    }
    assert [path for path, _ in differences(released, current)] == found


def test_arguments_keep_their_places() -> None:
    one, two, new = ({"name": name, "shape": "text"} for name in ("one", "two", "new"))
    released = {"arguments": [one, two]}
    assert [*differences(released, {"arguments": [one, two, new]})] == []
    assert len([*differences(released, {"arguments": [one, new, two]})]) == 1


def test_a_clone_without_the_release_says_what_to_do() -> None:
    with pytest.raises(UnavailableError, match="git fetch --unshallow"):
        Release("0.0.0", "0" * 40).tree()


def test_every_function_of_the_header_is_exported(release: Release, current: Path) -> None:
    header = (release.tree() / "include" / "seafoam.h").read_text()
    names = set(re.findall(r"\b(seafoam_[a-z_]+)\(", header))
    library = ctypes.CDLL(str(current / "libseafoam.so.0"))
    assert {name for name in names if not hasattr(library, name)} == set()
    assert len(names) > 100
    assert not hasattr(library, "seafoam_no_such_function")


def test_programs_of_the_release_fit_the_header(release: Release) -> None:
    # The script has a control: abidiff must notice an inserted field.
    command = [
        str(TREE / "ffi-c" / "abi" / "check.sh"),
        str(release.folder / "abi"),
        release.commit,
    ]
    compared = subprocess.run(command, capture_output=True, text=True, check=False)
    assert compared.returncode == 0, compared.stdout + compared.stderr

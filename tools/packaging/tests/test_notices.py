"""The notices and the bills of materials cover everything that is linked."""

import re
from pathlib import Path
from typing import Any

import pytest
from builder import bill, command, engine, legal, notices
from builder.platforms import PLATFORMS, Platform
from builder.problem import ProblemError
from builder.tree import TREE


@pytest.mark.parametrize("platform", PLATFORMS, ids=lambda each: each.name)
def test_the_bill_has_the_crates_that_cargo_links(platform: Platform) -> None:
    for root in engine.CRATES:
        words = ["cargo", "tree", "--locked", "--edges=normal,no-proc-macro", "--prefix=none"]
        tree = command.output([*words, f"--target={platform.triple}", "-p", root], cwd=TREE)
        linked = {" ".join(it) for it in re.findall(r"^(\S+) v(\S+)$", tree, re.MULTILINE)}
        assert linked
        assert linked == set(bill.third_party_crates(bill.write([root], [platform], ())))


def test_the_notices_name_the_copyright_holders(tmp_path: Path) -> None:
    built = dict.fromkeys(PLATFORMS, tmp_path)
    text = legal.of_binaries(built, *engine.CRATES).licences["NOTICE"].decode()
    # Of tokio, ring, napi (whose crate has no licence file), musl and MinGW.
    for holder in (
        "Tokio Contributors",
        "Brian Smith",
        "LongYinan",
        "Rich Felker",
        "mingw-w64 pro",
    ):
        assert holder in text
    assert "<copyright holders>" not in text


def report(folder: Path, licence: str, file: str | None) -> dict[str, Any]:
    crate = {"name": "leaf", "version": "1.0.0", "source": "registry", "repository": None}
    crate["manifest_path"] = str(folder / "Cargo.toml")
    used = {"id": licence, "text": "terms", "source_path": file, "used_by": [{"crate": crate}]}
    return {"licenses": [used]}


def test_a_template_does_not_replace_a_copyright_notice(tmp_path: Path) -> None:
    assert notices.texts_by_crate(report(tmp_path, "MIT", "LICENSE")) == {"leaf 1.0.0": ["terms"]}
    with pytest.raises(ProblemError, match=r"leaf 1\.0\.0 contains no text of its licence MIT"):
        notices.texts_by_crate(report(tmp_path, "MIT", None))


def test_notice_files_and_licences_of_bundled_code_are_passed_on(tmp_path: Path) -> None:
    (tmp_path / "NOTICE.txt").write_text("credits")
    (tmp_path / "bundled").mkdir()
    (tmp_path / "bundled" / "LICENSE").write_text("other terms")
    found = notices.texts_by_crate(report(tmp_path, "Apache-2.0", None))
    assert found == {"leaf 1.0.0": ["terms", "credits", "other terms"]}


def test_a_crate_without_a_known_licence_stops_the_build() -> None:
    with pytest.raises(ProblemError, match=r"no licence for leaf 1\.0\.0"):
        notices.write(["leaf 1.0.0"], ())

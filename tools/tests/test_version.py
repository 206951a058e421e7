import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
import version

TREE = Path(__file__).resolve().parents[2]
DAY = "2026-12-22T07:33:12Z"


def test_all_files_of_the_project_have_one_version() -> None:
    assert len({each for name in version.PLACES for each in version.found(TREE, name)}) == 1


@pytest.mark.parametrize("new", ["0.2.0", "10.0.1-dev.20261222073312"])
def test_a_new_version_is_in_all_files_and_nothing_else_changes(tmp_path: Path, new: str) -> None:
    for name in version.PLACES:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(TREE / name, tmp_path / name)
    version.write(tmp_path, new)
    assert {each for name in version.PLACES for each in version.found(tmp_path, name)} == {new}
    version.write(tmp_path, *version.found(TREE, "Cargo.toml"))
    assert all(
        (tmp_path / name).read_text() == (TREE / name).read_text() for name in version.PLACES
    )


def test_a_version_that_packages_cannot_have_is_refused(tmp_path: Path) -> None:
    with pytest.raises(ValueError, match=r"0\.2 is not a version"):
        version.write(tmp_path, "0.2")


def test_a_release_has_its_own_version_and_later_builds_higher_ones(
    repository: Callable[[dict[str, str]], Path],
) -> None:
    tree = repository({"Cargo.toml": 'version = "0.1.0"\n'})

    def git(*words: str) -> None:
        who = ("-c", "user.name=A", "-c", "user.email=a@example.org")
        subprocess.run(["git", *who, *words], cwd=tree, check=True, env={"GIT_COMMITTER_DATE": DAY})

    git("add", "--all")
    git("commit", "--quiet", "--message", "Release")
    assert version.current(tree) == "0.1.1-dev.20261222073312"
    git("tag", "v0.1.0")
    assert version.current(tree) == "0.1.0"

    git("commit", "--quiet", "--allow-empty", "--message", "More")
    committed = version.current(tree)
    assert version.for_python(committed) == "0.1.1.dev20261222073312"
    (tree / "new").touch()
    changed = version.current(tree)
    assert changed != committed
    assert len(changed) == len(committed)

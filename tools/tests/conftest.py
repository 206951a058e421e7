"""What several test files use."""

import subprocess
from collections.abc import Callable
from pathlib import Path

import pytest
from testrun import passes


@pytest.fixture(autouse=True)
def _own_passes(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Keep the runner from the user's passes and toolchains, and let it behave as outside of CI."""
    monkeypatch.setenv("PASSES_DIR", str(tmp_path_factory.mktemp("passes")))
    monkeypatch.delenv("CI", raising=False)
    monkeypatch.setattr(passes, "_TOOLCHAINS", ("printenv COMPILER",))


@pytest.fixture
def repository(tmp_path: Path) -> Callable[[dict[str, str]], Path]:
    """Return a maker of work trees with the given files."""

    def make(files: dict[str, str]) -> Path:
        subprocess.run(["git", "init", "-q"], cwd=tmp_path, check=True)
        for name, text in files.items():
            path = tmp_path / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.write_text(text)
        return tmp_path

    return make

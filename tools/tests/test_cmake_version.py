"""Which requests of `find_package` the version file of the C library accepts."""

import shutil
import subprocess
from pathlib import Path

import pytest

TEMPLATE = Path(__file__).parents[1] / "packaging" / "c" / "seafoamConfigVersion.cmake.in"
ACCEPTED = ["0.5", "0.6.2 EXACT", "0.5...0.7", "0.5...0.6.2", "0.6.2...<0.7", "0.5...<2"]
REJECTED = ["0.7", "1", "0.6 EXACT", "0.1...0.5", "0.5...<0.6.2", "0.7...0.9"]


@pytest.mark.skipif(shutil.which("cmake") is None, reason="cmake is not installed")
@pytest.mark.parametrize("wanted", ACCEPTED + REJECTED)
def test_cmake_finds_only_a_version_that_was_asked_for(tmp_path: Path, wanted: str) -> None:
    text = TEMPLATE.read_text().replace("@VERSION@", "0.6.2").replace("@MAJOR@", "0")
    (tmp_path / "seafoamConfigVersion.cmake").write_text(text)
    (tmp_path / "seafoamConfig.cmake").touch()
    (tmp_path / "find.cmake").write_text(
        f"find_package(seafoam {wanted} QUIET NO_DEFAULT_PATH PATHS {tmp_path.as_posix()})\n"
        'message(STATUS "${seafoam_FOUND}")\n'
    )
    output = subprocess.check_output(["cmake", "-P", "find.cmake"], cwd=tmp_path, text=True)
    assert output.split() == ["--", "1" if wanted in ACCEPTED else "0"]

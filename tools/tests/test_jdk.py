from pathlib import Path

import jdk
import pytest


@pytest.fixture(autouse=True)
def machine(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(jdk, "_USUAL", (f"{tmp_path}/jvm/*",))
    monkeypatch.setattr(jdk, "OWN", tmp_path / "tools/jdk/lib/jvm")


def install(home: Path, version: str, program: str = "javac") -> Path:
    (home / "bin").mkdir(parents=True)
    (home / "bin" / program).touch(0o755)
    (home / "release").write_text(f'IMPLEMENTOR="x"\nJAVA_VERSION="{version}"\n')
    return home


def test_a_new_jdk_is_found_beside_an_old_default(tmp_path: Path) -> None:
    old = install(tmp_path / "jvm" / "a", "17.0.15")
    install(tmp_path / "jvm" / "b", "25", program="java")  # cannot compile
    new = install(tmp_path / "jvm" / "c", "25.0.2")
    assert jdk.find({"JAVA_HOME": str(old), "PATH": str(old / "bin")}) == new


def test_java_home_comes_first(tmp_path: Path) -> None:
    install(tmp_path / "jvm" / "a", "25")
    chosen = install(tmp_path / "chosen", "26")
    assert jdk.find({"JAVA_HOME": str(chosen), "PATH": ""}) == chosen


def test_the_complaint_names_what_was_found(tmp_path: Path) -> None:
    install(tmp_path / "jvm" / "a", "1.8.0_472")
    install(tmp_path / "jvm" / "b", "21.0.1")
    assert jdk.find({"PATH": ""}) is None
    assert "JDK 25 or later, and this machine has only JDK 8, 21" in jdk.complaint({"PATH": ""})


def test_the_jdk_that_setup_installed_is_found(tmp_path: Path) -> None:
    own = install(tmp_path / "tools/jdk/lib/jvm", "25.0.1")
    assert jdk.find({"PATH": ""}) == own

"""The control of the step `clippy`."""

from pathlib import Path

import pytest
from checks import clippy
from testrun.steps import STEPS


@pytest.mark.parametrize(("body", "is_clean"), [("1", True), ("return 1;", False)])
def test_a_lint_is_found_also_if_nothing_is_compiled(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, body: str, *, is_clean: bool
) -> None:
    (step,) = (step for step in STEPS if step.name == "clippy")
    for name, value in {**step.env, "CARGO_TARGET_DIR": "target"}.items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(tmp_path)
    Path("Cargo.toml").write_text('package = { name = "a", edition = "2024" }\nlib.path = "a.rs"')
    Path("a.rs").write_text(f"pub fn one() -> u8 {{ {body} }}")
    assert [clippy.is_clean("cargo build") for _ in range(2)] == [is_clean] * 2

"""The marker that replaces the secrets of a command, and errors that quote no secret."""

import uuid
from pathlib import Path

import pytest
from program import PROGRAM, environment, run

KEY = "ab" * 32


@pytest.mark.parametrize(
    "secret", [{"SEAFOAM_KEYS": KEY}, {"SEAFOAM_ARBITER": "in-process"}], ids="".join
)
def test_a_node_needs_the_withheld_secret_even_below_a_second_command(
    tmp_path: Path, secret: dict[str, str]
) -> None:
    env = environment(SEAFOAM_CLUSTER_NAME=str(uuid.uuid4()), SEAFOAM_LISTEN_PORT="0", **secret)
    [(name, value)] = secret.items()
    option = f"--{name.removeprefix('SEAFOAM_').lower()}={value}"
    outer = ("once", "outer", f"--store-dir={tmp_path}", "--")
    inner = (str(PROGRAM), "once", "inner", f"--store-dir={tmp_path}", option, "--")
    child = ("sh", "-c", 'echo started; exec "$0" agent', str(PROGRAM))
    code, out, errors = run(*outer, *inner, *child, env=env)
    assert (code, out, "--pass-keys" in errors) == (2, "started\n", True), errors


def test_a_file_does_not_excuse_a_misspelled_variable(tmp_path: Path) -> None:
    file = tmp_path / "seafoam.toml"
    file.write_text('cluster_name = "development"')
    code, _, errors = run("agent", f"--config={file}", env=environment(SEAFOAM_CLUSTER_NAM="shop"))
    assert (code, "Write SEAFOAM_CLUSTER_NAME" in errors) == (2, True), errors


@pytest.mark.parametrize(
    "line",
    [
        "insecure = {}",
        "name = {}",
        "{} = 1.5",
        "keys_file = '{}'",
        "[tags]\na = '{},'",
        "[on]\n{} = 'x'",
    ],
)
def test_an_error_in_a_file_quotes_no_key(tmp_path: Path, line: str) -> None:
    file = tmp_path / "seafoam.toml"
    file.write_text(line.format(KEY))
    code, _, errors = run("agent", f"--config={file}", env=environment())
    assert (code, KEY[:16] in errors) == (2, False), errors

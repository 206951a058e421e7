"""`make key` prints what `keys` takes, also where openssl is absent."""

import base64
import os
import subprocess
from pathlib import Path

import pytest

TREE = Path(__file__).resolve().parents[2]


@pytest.mark.parametrize("is_there", [True, False])
def test_a_key_is_32_bytes_in_base64(tmp_path: Path, is_there: bool) -> None:
    if not is_there:
        openssl = tmp_path / "openssl"
        openssl.write_text("#!/bin/sh\nexit 127\n")
        openssl.chmod(0o755)
    keys = {_key({**os.environ, "PATH": f"{tmp_path}:{os.environ['PATH']}"}) for _ in range(2)}
    assert [len(base64.b64decode(key, validate=True)) for key in keys] == [32, 32]


def _key(environment: dict[str, str]) -> str:
    make = ["make", "--silent", "--no-print-directory", "-C", str(TREE), "key"]
    done = subprocess.run(make, env=environment, capture_output=True, text=True, check=True)
    return done.stdout.removesuffix("\n")

import functools

import pytest
from sequence import command_for, play

from harness.slow import pytest_collection_modifyitems, pytest_configure  # noqa: F401 - hooks
from stores import POSTGRES, Postgres, servers


@pytest.fixture(scope="session")
def command(tmp_path_factory):
    directory = tmp_path_factory.mktemp("programs")
    return functools.cache(lambda form, sanitize: command_for(form, directory, sanitize=sanitize))


@pytest.fixture
def judged(command, tmp_path):
    """Return a function that plays a sequence, and returns its judge."""

    def run(sequence, *, sanitize=False):
        log = tmp_path / "output.log"
        print(f"{sequence}\nThe output is in {log}")
        return play(sequence, command(sequence.form, sanitize), log)

    return run


@pytest.fixture(scope="session")
def database_url():
    if POSTGRES is None:
        pytest.skip("PostgreSQL is not installed")
    with servers() as started:
        yield Postgres(started).create().url()

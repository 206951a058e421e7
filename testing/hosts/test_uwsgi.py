"""The default options of uWSGI."""

import contextlib
import urllib.request

import pytest
from runtimes import PROGRAMS, uwsgi

from harness import free_port, until


def get(port, path):
    with contextlib.suppress(OSError):
        return urllib.request.urlopen(f"http://127.0.0.1:{port}/{path}", timeout=10).read().decode()


@pytest.mark.parametrize(
    ("options", "has_no_hooks"),
    [
        ("--master", True),
        ("", True),
        ("--master --set=own-hook=1", True),
        ("--master --set=py-call-uwsgi-fork-hooks=false", True),
        ("--master --lazy-apps", False),
        ("--master --py-call-uwsgi-fork-hooks", False),
    ],
)
def test_each_worker_gets_the_invalidations(stage, options, has_no_hooks):
    port, price = free_port(), stage.directory / "price"
    price.write_text("10")
    words = ["--wsgi-file", PROGRAMS / "shop.py", "--workers=2"]
    server = stage.start(uwsgi(*words, *options.split(), port=port))
    served = {}

    def both_serve(expected):
        served.update([response.split()] if (response := get(port, "price")) else [])
        return list(served.values()) == [expected] * 2

    until("the old price", lambda: both_serve("10"))
    price.write_text("12")
    assert get(port, "invalidate")
    until("the new price", lambda: both_serve("12"))
    assert ("threads before the fork: 1\n" in server.output()) == has_no_hooks
    assert ("own hook" in server.output()) == ("own-hook" in options)


def test_a_second_interpreter_that_would_miss_the_fork_names_the_option(stage):
    first = stage.directory / "first.py"
    first.write_text("application = print")
    mounts = [f"--mount=/first={first}", f"--mount=/shop={PROGRAMS / 'shop.py'}"]
    server = stage.start(uwsgi(*mounts, "--master"))
    until("the error", lambda: "add --single-interpreter" in server.output())

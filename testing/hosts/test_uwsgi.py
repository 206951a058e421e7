"""The default options of uWSGI."""

import contextlib
import urllib.request

import pytest
from runtimes import PROGRAMS, uwsgi

from harness import free_port, until


def get(port, path):
    with contextlib.suppress(OSError):
        return urllib.request.urlopen(f"http://127.0.0.1:{port}/{path}", timeout=10).read().decode()


@pytest.mark.parametrize("is_debian", [False, True], ids=["pypi", "debian"])
@pytest.mark.parametrize(
    ("options", "warns"),
    [
        ("--master", True),
        ("", True),
        ("--master --set=own-hook=1", True),
        ("--master --lazy-apps", False),
        ("--master --py-call-uwsgi-fork-hooks", False),
    ],
)
def test_each_worker_gets_the_invalidations(stage, is_debian, options, warns):
    port, price = free_port(), stage.directory / "price"
    price.write_text("10")
    words = ["--wsgi-file", PROGRAMS / "shop.py", "--workers=2", "--enable-threads"]
    server = stage.start(uwsgi(*words, *options.split(), port=port, is_debian=is_debian))
    served = {}

    def both_serve(expected):
        served.update([response.split()] if (response := get(port, "price")) else [])
        return list(served.values()) == [expected] * 2

    until("the old price", lambda: both_serve("10"))
    price.write_text("12")
    assert get(port, "invalidate")
    until("the new price", lambda: both_serve("12"))
    assert ("add --lazy-apps" in server.output()) == warns
    assert ("own hook" in server.output()) == ("own-hook" in options)
    assert "--enable-threads" not in server.output()


def test_without_threads_the_start_names_the_option(stage):
    words = ["--wsgi-file", PROGRAMS / "shop.py", "--master", "--lazy-apps"]
    server = stage.start(uwsgi(*words, is_debian=True))
    stage.line(server, "WSGI app 0")
    if "threads support is disabled" not in server.output():
        pytest.skip("this version of uWSGI always runs threads")
    assert "add --enable-threads" in server.output()

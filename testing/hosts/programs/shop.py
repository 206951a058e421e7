"""A WSGI application that caches the file `price`, and responds with it and its process id."""

import functools
import os
import sys
import threading
from collections.abc import Callable
from pathlib import Path
from typing import Any

import seafoam.caches


@functools.cache
def load(_version: int) -> str:
    """Return the price."""
    return Path("price").read_text()


prices = seafoam.caches.Invalidator("prices", clear=load.cache_clear)
uwsgi: Any = sys.modules["uwsgi"]
if "own-hook" in uwsgi.opt:  # an import of `uwsgidecorators` also sets the hook
    uwsgi.post_fork_hook = lambda: print("own hook", flush=True)
if uwsgi.worker_id() == 0:
    print("threads before the fork:", threading.active_count(), flush=True)


def application(environ: dict[str, str], respond: Callable[..., object]) -> list[bytes]:
    """Handle a request."""
    if environ["PATH_INFO"] == "/invalidate":
        prices.invalidate_all()
    respond("200 OK", [])
    return [f"{os.getpid()} {load(prices.version)}".encode()]

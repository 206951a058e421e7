"""A WSGI application that caches the file `price`, and responds with it and its process id."""

import functools
import os
from collections.abc import Callable
from pathlib import Path

import seafoam.caches


@functools.cache
def load(_version: int) -> str:
    """Return the price."""
    return Path("price").read_text()


prices = seafoam.caches.Invalidator("prices", clear=load.cache_clear)


def application(environ: dict[str, str], respond: Callable[..., object]) -> list[bytes]:
    """Handle a request."""
    if environ["PATH_INFO"] == "/invalidate":
        prices.invalidate_all()
    respond("200 OK", [])
    return [f"{os.getpid()} {load(prices.version)}".encode()]

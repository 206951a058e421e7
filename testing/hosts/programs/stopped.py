"""A WSGI application with each kind of idle thread. A request stays inside calls of seafoam."""

import os
import time
from collections.abc import Callable

import seafoam.caches

cache = seafoam.caches.Invalidator("prices", clear=lambda: None)
callback = seafoam.shared().on_broadcast(lambda *_: None)
prices = seafoam.shared().map("prices")
prices.ready()


def application(environ: dict[str, str], respond: Callable[..., object]) -> list[bytes]:
    """Respond with the process id, or work for longer than a stop may take."""
    if environ["PATH_INFO"] == "/busy":
        os.write(1, b"busy\n")
        end = time.monotonic() + 60
        while time.monotonic() < end:
            prices.set("tea", b"3")
            prices.get("tea")
    respond("200 OK", [])
    return [str(os.getpid()).encode()]

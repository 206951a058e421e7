"""Keeps the exceptions and enumerations if the package is imported a second time.

coverage.py and `mock.patch.dict(sys.modules)` remove modules, but the native library stays loaded
and keeps using the first classes. The other modules are loaded anew, because the `asyncio` and
`logging` that they refer to may have been replaced too.
"""

import sys
from importlib import import_module

from seafoam import _native

_KEPT = ("_word", "_words", "_errors")


def keep_first_modules() -> None:
    """Put the modules of the first import in place. Call it before any of them is imported."""
    # A native class is the same object in every import, unlike the native module.
    kept = getattr(_native.ConfigKey, "_first_modules", {})
    for name in _KEPT:
        path = f"seafoam.{name}"
        sys.modules[path] = kept[name] = kept.get(name) or import_module(path)
        setattr(sys.modules["seafoam"], name, kept[name])
    _native.ConfigKey._first_modules = kept  # type: ignore[attr-defined]

"""Python's free-threaded builds, which run without the global interpreter lock.

They cannot load the stable ABI `abi3`, so they need a wheel of their own. The newer stable ABI that
they can load (`abi3t`, PEP 803) is not built yet.
"""

import shutil
from pathlib import Path

from builder import conda
from builder.tree import BUILT

TAG = "cp315-cp315t"

_CONFIG = f"""\
implementation=CPython
version={conda.PYTHON}
shared=true
build_flags=Py_GIL_DISABLED
"""


def config() -> Path:
    """Return a file that tells PyO3 which Python to compile for."""
    BUILT.mkdir(parents=True, exist_ok=True)
    path = BUILT / f"python{conda.PYTHON}t.txt"
    # PyO3 is compiled again for a newer file.
    if not path.is_file() or path.read_text() != _CONFIG:
        path.write_text(_CONFIG)
    return path


def interpreter() -> str:
    """Return a free-threaded Python for this machine, from conda-forge if none is installed."""
    name = f"python{conda.PYTHON}t"
    return shutil.which(name) or str(
        conda.python("python-freethreading", "python-freethreading") / "bin" / name
    )

"""A directory for what the nodes of a test store, so that nothing reaches the user's home."""

import atexit
import os
import shutil
import tempfile
from functools import cache


@cache
def store_directory() -> str:
    """Return a `store_dir` that is removed when this process exits.

    All its tests share the directory, so each of them needs its own `cluster_name`.
    """
    directory, owner = tempfile.mkdtemp(prefix="seafoam-store-"), os.getpid()

    def remove() -> None:
        if os.getpid() == owner:  # a forked child inherits this function
            shutil.rmtree(directory, ignore_errors=True)

    atexit.register(remove)
    return directory

#!/usr/bin/env python3
"""Run the checks of the project: without options, the whole of `make test`.

Standard library only, because it runs before `make setup` has made an environment:
setting up is its first step.
"""

import signal
import sys
from pathlib import Path

# Before the import below, which fails with the Python 3.9 of macOS. Without `tuple`, mypy would
# evaluate the condition for the oldest Python of the package.
if tuple(sys.version_info) < (3, 11):
    sys.exit(f"test: found Python {sys.version.split()[0]}, but 3.11 or later is needed")

sys.path.insert(0, str(Path(__file__).resolve().parent))

from testrun.cli import main  # the path above makes it importable

if __name__ == "__main__":
    # Each step has its own session, so only the runner can stop it.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("test: interrupted")

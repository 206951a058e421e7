#!/usr/bin/env python3
"""Run the checks of the project: without options, the whole of `make test`.

Standard library only, because it runs before `make setup` has made an environment:
setting up is its first step.
"""

import signal
import sys
from pathlib import Path

# Before the import below, which fails with an older Python. Without `tuple`, linters would treat
# the message as unreachable.
if tuple(sys.version_info) < (3, 15):
    sys.exit(f"test: found Python {sys.version.split()[0]}, but 3.15 or later is needed")

sys.path.insert(0, str(Path(__file__).resolve().parent))

from testrun.cli import main  # the path above makes it importable

if __name__ == "__main__":
    # Each step has its own session, so only the runner can stop it.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    try:
        sys.exit(main())
    except KeyboardInterrupt:
        sys.exit("test: interrupted")

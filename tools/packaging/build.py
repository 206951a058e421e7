#!/usr/bin/env python3
"""Builds everything that users install, for all platforms: see tools/packaging/README.md."""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent))

from builder.cli import main

if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

#!/usr/bin/env python3
"""Write the names of distribution.ini into the sources: `make names`."""

import argparse
import sys
from collections.abc import Sequence
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent))

from builder import names, renaming
from builder.problem import ProblemError
from builder.tree import TREE


def main(arguments: Sequence[str]) -> int:
    """Apply or check the names, and return the exit status."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument(
        "--check-release",
        action="store_true",
        help="change nothing; fail unless every name is chosen and applied",
    )
    is_check = parser.parse_args(arguments).check_release
    try:
        if is_check:
            renaming.require_applied()
        else:
            changed = renaming.apply()
            print(*(path.relative_to(TREE) for path in changed), sep="\n", end="\n" * bool(changed))
            print(f"names: files changed: {len(changed)}")
        lacking = names.placeholders()
    except ProblemError as error:
        print(f"names: {error}", file=sys.stderr)
        return 1
    if lacking:
        print(f"names: not chosen yet in {names.FILE}: {', '.join(lacking)}", file=sys.stderr)
    return 1 if lacking and is_check else 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))

"""Runs the command with other folders, so that a test can interrupt it: FOLDER ARGUMENT..."""

import signal
import sys
from pathlib import Path
from unittest.mock import patch

sys.path.insert(0, str(Path(__file__).resolve().parents[1]))

from builder import tree


def main(folder: Path, arguments: list[str]) -> int:
    """Run the command without the steps that need real libraries and real tools."""
    # Other modules read these when they are imported.
    tree.BUILT, tree.TOOLS = folder / "built", folder / "tools"
    from builder import cli

    with (
        patch("builder.tools.install"),
        patch("builder.binaries.check"),
        patch("builder.launcher.build"),
        patch("builder.unwinder.wrapper", return_value=folder / "rustc-wrapper"),
        patch("builder.go_engine.build", return_value=folder),
        patch("builder.cli.assemble", return_value=[]),
    ):
        return cli.main(arguments)


if __name__ == "__main__":
    # A shell that runs the tests in the background lets its programs ignore this signal.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    sys.exit(main(Path(sys.argv[1]), sys.argv[2:]))

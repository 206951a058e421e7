"""The lines that an agent prints."""

import json
import sys


def say(line: str) -> None:
    """Print one line, without mixing it with those of other threads."""
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def report(event: str, **fields: object) -> None:
    """Print an event as JSON."""
    say(json.dumps({"event": event, **fields}))

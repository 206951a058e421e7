#!/usr/bin/env python3
"""Runs random sequences of careless calls, and exits with 1 if one of them finds a fault."""

import argparse
import sys
from dataclasses import replace
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "lab"))

from sequence import ENDINGS, FORMS, TOP, Sequence, command_for, play

OVERRIDES = ("decider", "ending", "steps", "cycles", "skip")


def parse_arguments() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("form", choices=FORMS)
    parser.add_argument("seeds", help="one seed, or a range without its end, such as 0..36")
    parser.add_argument("--decider", help="machine, voter, in-process or the URL of a database")
    parser.add_argument("--ending", choices=sorted(set(ENDINGS)))
    parser.add_argument("--steps", type=int, help="number of calls of each caller")
    parser.add_argument("--cycles", type=int, help="number of nodes to start, use and close first")
    parser.add_argument("--skip", help="calls to leave out, such as job,serve")
    parser.add_argument("--sanitize", action="store_true", help="compile C with sanitizers")
    return parser.parse_args()


def main() -> int:
    """Print the result of each seed, and the longest time for each bound."""
    options = parse_arguments()
    overrides = {name: value for name in OVERRIDES if (value := vars(options)[name]) is not None}
    first, _, end = options.seeds.partition("..")
    directory = TOP / "build/calls"
    directory.mkdir(parents=True, exist_ok=True)
    command = command_for(options.form, directory, sanitize=options.sanitize)
    slowest_s: dict[str, float] = {}
    has_failed = False
    for seed in range(int(first), int(end) if end else int(first) + 1):
        sequence = replace(Sequence.of_seed(options.form, seed), **overrides)
        log = directory / f"{options.form}-{seed}.log"
        judge = play(sequence, command, log)
        settings = f"{sequence.decider.partition(':')[0]}, {sequence.ending}"
        print(f"seed {seed} ({settings}): {judge.outcomes.total()} calls", flush=True)
        if judge.violations:
            has_failed = True
            print(*(f"  {text}" for text in judge.violations), f"  see {log}", sep="\n", flush=True)
        for bound, took_s in judge.slowest_s.items():
            slowest_s[bound] = max(slowest_s.get(bound, 0.0), took_s)
    for bound, took_s in sorted(slowest_s.items()):
        print(f"slowest {bound}: {took_s:.2f} s")
    return int(has_failed)


if __name__ == "__main__":
    sys.exit(main())

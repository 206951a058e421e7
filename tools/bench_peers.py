#!/usr/bin/env python3
"""Run seafoam and its peers in alternation, and write docs/internals/benchmarks.md.

usage: bench_peers.py [--peers NAMES] [--nodes SIZES] [--runs N] [--quick] [--minutes M]
                      [--add | --renew]

Builds the runners and runs one job at a time, each library once before any has its next turn. The
results go to build/peers/results.json, from which the tables and charts are made. With --report
nothing runs. With --minutes no job begins that would not end in time.
"""

import argparse
import json
import os
import platform
import resource
import sys
import time
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

from benchpeers import hosts, jobs, report, room
from benchpeers.peers import AGENTS, BY_NAME, USUAL, build, build_command

# Estimated duration of each kind of job, until one has been measured.
GUESS_S = {"main": 60, "rest": 40, "silent": 30, "harsh": 25} | dict.fromkeys(hosts.KINDS, 90)
NEED_ROOT = ("silent", *hosts.KINDS)


# Larger clusters take minutes.
USUAL_SIZE = 100


def parse() -> argparse.Namespace:
    """Read the command line."""
    parser = argparse.ArgumentParser(description="Measure seafoam beside its peers.")
    parser.add_argument("--peers", default=",".join(USUAL), help="or `all`: " + ",".join(BY_NAME))
    parser.add_argument("--nodes", default="10,100,300", help="sizes of the clusters")
    parser.add_argument("--harsh", default="100", help="sizes that also run under faults")
    parser.add_argument("--kinds", default=",".join(GUESS_S), help="default: %(default)s")
    parser.add_argument("--runs", type=int, default=5)
    parser.add_argument("--few", type=int, help="runs of what takes long; --runs unless given")
    parser.add_argument("--rest", type=float, default=30, help="seconds of each rest")
    parser.add_argument("--quick", action="store_true", help="one run, rests of 10 s")
    parser.add_argument("--minutes", type=float, help="begin nothing that would not end by then")
    parser.add_argument("--add", action="store_true", help="keep the runs of before")
    parser.add_argument(
        "--renew", action="store_true", help="keep them, but for those of what is measured now"
    )
    parser.add_argument("--report", action="store_true", help="only write tables and charts again")
    parser.add_argument("--dry", action="store_true", help="print results, write nothing")
    chosen = parser.parse_args()
    chosen.peers = list(BY_NAME) if chosen.peers == "all" else chosen.peers.split(",")
    unknown = [name for name in chosen.peers if name not in BY_NAME]
    if unknown:
        parser.error(f"no peer {unknown[0]!r}: choose from {', '.join(BY_NAME)}")
    chosen.nodes = [int(size) for size in chosen.nodes.split(",") if size]
    chosen.harsh = [int(size) for size in chosen.harsh.split(",") if size]
    if chosen.quick:
        chosen.runs, chosen.rest = 1, 10.0
    return chosen


def plan(chosen: argparse.Namespace) -> list[jobs.Job]:
    """Return all jobs in order: by round, then by size and kind, then by library."""
    peers = build(chosen.peers)
    wanted = chosen.kinds.split(",")
    kinds = [(kind, size) for size in chosen.nodes for kind in ("main", "rest")]
    kinds += [(kind, size) for size in chosen.harsh for kind in ("harsh", *NEED_ROOT)]
    if BY_NAME["seafoam"] in peers and set(wanted) & set(hosts.KINDS):
        build_command()
    few = chosen.runs if chosen.few is None else chosen.few
    return [
        jobs.Job(peer, size, kind, chosen.rest)
        for turn in range(chosen.runs)
        for kind, size in kinds
        if kind in wanted and (turn < few or (kind in {"main", "rest"} and size <= USUAL_SIZE))
        for peer in peers
        if size <= peer.most and (peer.name in AGENTS or kind not in hosts.KINDS)
    ]


def guess(job: jobs.Job, done: list[dict[str, Any]]) -> float:
    """Estimate the duration of a job from the last similar one."""
    like = [
        run["took_s"]
        for run in done
        if (run["peer"], run["nodes"], run["kind"]) == (job.peer.name, job.nodes, job.kind)
    ]
    rests = 3 if job.kind == "harsh" else job.kind in {"main", "rest"}
    return float(like[-1]) if like else GUESS_S[job.kind] + rests * job.rest


def measure(chosen: argparse.Namespace) -> Iterator[dict[str, Any]]:
    """Run the jobs, and print and yield each result."""
    why_not = room.missing()
    if why_not:
        print(f"SKIP losses, counts of packets, {', '.join(NEED_ROOT)}: {why_not}", flush=True)
    _, most = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
    all_jobs = [job for job in plan(chosen) if job.kind not in NEED_ROOT or not why_not]
    began = time.monotonic()
    done: list[dict[str, Any]] = []
    for number, job in enumerate(all_jobs, 1):
        spent = time.monotonic() - began
        if chosen.minutes and spent + guess(job, done) > chosen.minutes * 60:
            continue
        label = f"{spent:5.0f} s  {number}/{len(all_jobs)}"
        print(f"{label}  {job.kind:6} {job.nodes:4}  {job.peer.name:14}", end=" ", flush=True)
        found = jobs.run(job, own=not why_not)
        done.append(found)
        shown = {
            name: value for name, value in found.items() if name not in {"peer", "nodes", "kind"}
        }
        print(
            " ".join(f"{name}={report.short(value)}" for name, value in shown.items()), flush=True
        )
        yield found


def without(runs: list[dict[str, Any]], found: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the runs except those of the same library, size and kind."""
    same = ("peer", "nodes", "kind")
    return [run for run in runs if any(run[name] != found[name] for name in same)]


def main() -> int:
    """Measure, and write the reports."""
    chosen = parse()
    kept: dict[str, Any] = {"runs": []}
    if (chosen.add or chosen.renew or chosen.report) and report.DATA.exists():
        kept = json.loads(report.DATA.read_text())
    elif chosen.report:
        raise SystemExit(f"bench-peers: --report needs the results of a run in {report.DATA}")
    if not chosen.report:
        kept["measured"] = datetime.now(UTC).strftime("%Y-%m-%d")
        kept["machine"] = f"{os.cpu_count()} cores, {platform.system()} {platform.machine()}"
        renewed: list[dict[str, Any]] = []
        for found in measure(chosen):
            if chosen.renew and len(without(renewed, found)) == len(renewed):
                kept["runs"] = without(kept["runs"], found)
            renewed.append(found)
            kept["runs"].append(found)
            # Written after each job, so that an interrupted run keeps its results.
            if not chosen.dry:
                report.DATA.write_text(json.dumps(kept, indent=1) + "\n")
    if chosen.dry:
        return 0
    report.write(kept)
    return 0


if __name__ == "__main__":
    sys.exit(main())

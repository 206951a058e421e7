"""Runs the job, task or lock that WORK names, until it is interrupted or `finish` exists."""

import os
import time
from pathlib import Path

import seafoam

cluster = seafoam.shared()
cluster.ready(2)


def work(_: object = None) -> None:
    """Work, and then take some time to clean up."""
    try:
        print("working:", cluster.local_node().name)
        while not Path("finish").exists():
            time.sleep(0.02)
    finally:
        time.sleep(0.3)
        print("cleaned up")


if os.environ["WORK"] == "job":
    cluster.run_as_leader(work, job="work")
elif os.environ["WORK"] == "task":
    cluster.run_task("work", time.time(), work)
else:
    with cluster.lock("work"):
        work()
time.sleep(600)

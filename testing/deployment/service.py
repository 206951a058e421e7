"""A replica for test_networks.py. For each line `NUMBER CALL ARGUMENT`, it prints the result."""

import contextlib
import logging
import sys
import threading
from collections.abc import Callable
from functools import partial

from seafoam import SeafoamError
from seafoam.blocking import Cluster, Tenure

TIMEOUT_S = 30


def serve(cluster: Cluster, holds: contextlib.ExitStack) -> None:
    """Run the calls of the input."""
    jobs: dict[str, Tenure] = {}

    def take_job(name: str) -> bool:
        jobs[name] = holds.enter_context(cluster.leadership(job=name))
        return True

    def answer_requests(name: str) -> bool:
        respond = partial(cluster.group(name).serve, request=lambda _sender, _bytes: b"pong")
        threading.Thread(target=respond, daemon=True).start()
        return True

    def request(name: str) -> bool:
        group = cluster.group(name)
        group.ready(2, timeout=TIMEOUT_S)
        other = next(node for node in group.members() if node.name != cluster.local_node().name)
        return all(group.request(other.name, b"ping") == b"pong" for _ in range(20))

    calls: dict[str, Callable[[str], object]] = {
        "job": take_job,
        "has-job": lambda name: jobs[name].held(),
        "lock": lambda name: bool(holds.enter_context(cluster.try_lock(name, timeout=TIMEOUT_S))),
        "claim": lambda name: cluster.claim(name, remember=86_400, timeout=TIMEOUT_S),
        "task": lambda time: cluster.run_task("report", float(time), lambda _: None, grace=300),
        "count": lambda _: len(cluster.healthy_nodes()),
        "serve": answer_requests,
        "request": request,
    }
    for line in sys.stdin:
        number, call, argument = line.split()
        try:
            result = calls[call](argument)
        except SeafoamError as error:
            result = error
        print(f"result {number}: {result}", flush=True)


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    with Cluster() as node, contextlib.ExitStack() as stack:
        serve(node, stack)

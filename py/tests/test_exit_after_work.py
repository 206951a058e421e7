"""A process that has stayed for a blocking function records its end before it exits."""

import json
import signal
import subprocess
import sys

import pytest
from support import SECONDS, VOTER, needs_unix, own

from harness import Process

VOTER_PROGRAM = """
import json, sys, seafoam
with seafoam.blocking.Cluster(name="n0", **json.loads(sys.argv[1])) as cluster:
    print(cluster.local_node().address, flush=True)
    input()
    print(*[task.last_run.outcome for task in cluster.tasks()], flush=True)
"""

WORKER_PROGRAM = """
import asyncio, json, sys, time, seafoam

async def main():
    began = asyncio.Event()

    async def work(run):
        began.set()
        await run.to_thread(input)

    config = json.loads(sys.argv[1]) | {"initial_hosts": sys.argv[2], "work_timeout_millis": 10_000}
    async with seafoam.Cluster(**config) as cluster:
        await cluster.ready(2)
        task = asyncio.create_task(cluster.run_task("report", time.time(), work))
        await began.wait()
    print("left", flush=True)
    task.cancel()

asyncio.run(main())
print("exits", flush=True)
"""


@needs_unix
@pytest.mark.slow
def test_the_exit_waits_for_a_slow_voter_to_record_the_run():
    config = json.dumps(own(**VOTER))
    with Process([sys.executable, "-c", VOTER_PROGRAM, config], stdin=subprocess.PIPE) as voter:
        command = [sys.executable, "-c", WORKER_PROGRAM, config, voter.read_line()]
        with Process(command, stdin=subprocess.PIPE) as worker:
            assert worker.read_line() == "left"
            voter.send_signal(signal.SIGSTOP)
            try:
                print(file=worker.stdin, flush=True)
                assert worker.read_line() == "exits"
                with pytest.raises(subprocess.TimeoutExpired):
                    worker.wait(2)
            finally:
                voter.send_signal(signal.SIGCONT)
            assert worker.wait(SECONDS) == 0
        print(file=voter.stdin, flush=True)
        assert voter.read_line() == "done"

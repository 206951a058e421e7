#!/usr/bin/env python3
"""APScheduler in each process, and each run in only one of them. Start it several times.

All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import os
import time

import seafoam.apscheduler
from apscheduler.schedulers.blocking import BlockingScheduler

# snippet
executor = seafoam.apscheduler.ThreadPoolExecutor(lease=5)
scheduler = BlockingScheduler(executors={"default": executor})
# end


def report() -> None:
    """Do what must happen only once each second."""
    print(f"process {os.getpid()} sends report {int(time.time())}", flush=True)


scheduler.add_job(report, "cron", second="*")

if __name__ == "__main__":
    try:
        scheduler.start()
    except KeyboardInterrupt:
        scheduler.shutdown()

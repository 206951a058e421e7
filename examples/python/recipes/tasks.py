"""Celery beat on each host, and only one of them sends each task: `celery -A tasks beat`.

Set CELERY_BROKER_URL to your broker. The hosts need no shared schedule file.
All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import time
from typing import Any

import seafoam
from celery import Celery
from celery.beat import Scheduler
from celery.schedules import schedule

WRONG_SETTINGS = (seafoam.ErrorCode.INVALID_CONFIG, seafoam.ErrorCode.NOT_VALID)
"""The errors that no later attempt would overcome."""


class OnceScheduler(Scheduler):  # type: ignore[misc]
    """Sends each occurrence from one process of the cluster."""

    def apply_entry(self, entry: Any, producer: object = None) -> None:  # noqa: ANN401 - untyped
        """Send a task that is due, unless another process does."""
        due = time.time() + entry.schedule.remaining_estimate(entry.last_run_at).total_seconds()
        if isinstance(entry.schedule, schedule):  # each process counts intervals from its start
            scheduled = due - due % entry.schedule.seconds
        else:
            scheduled = round(due / 60) * 60

        def send(_: object) -> None:
            self.apply_async(entry, producer=producer, advance=False)
            self.logger.info("Sent %s for %d", entry.name, scheduled)

        try:
            cluster = seafoam.shared()
            cluster.run_task(entry.name, scheduled, send, grace=due - scheduled + 60)
        except Exception as error:  # it would end beat
            if isinstance(error, seafoam.SeafoamError) and error.code in WRONG_SETTINGS:
                raise
            self.logger.exception("Could not send %s", entry.name)


app = Celery("tasks")
app.conf.beat_scheduler = "tasks:OnceScheduler"
app.conf.beat_schedule = {"report": {"task": "tasks.report", "schedule": 1.0}}


def report() -> None:
    """Do what must happen once each second."""


app.task(report)

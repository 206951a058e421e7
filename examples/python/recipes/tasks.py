"""Celery beat on each host, and only one of them runs.

    seafoam lead --job beat -- celery -A tasks beat

The program needs no change for that. Set CELERY_BROKER_URL to your broker.
"""

from celery import Celery

app = Celery("tasks")
app.conf.beat_schedule = {"report": {"task": "tasks.report", "schedule": 1.0}}


def report() -> None:
    """Do what must happen once each second."""


app.task(report)

"""The passages that the guides show. Arguments stand for the functions of an application."""

from collections.abc import Awaitable, Callable
from datetime import datetime

import seafoam

FencedWork = Callable[[int], Awaitable[None]]


async def greet(cluster: seafoam.Cluster) -> None:
    """Exchange messages in a group."""
    # snippet group
    async with cluster.group("greeters") as group:
        await group.ready()
        group.post("hello")
        await group.serve(message=lambda sender, data: print(sender.name, data.decode()))
    # end


async def chat(group: seafoam.Group) -> None:
    """Exchange messages by subject."""
    # snippet subject
    await group.subscribe("room.*")
    group.post("hello", subject="room.lobby")
    await group.serve(subject_message=lambda _sender, subject, data: print(subject, data.decode()))
    # end


async def share(group: seafoam.Group) -> None:
    """Divide keys among the members."""
    # snippet share
    group.share(["news", "sports", "weather"])
    await group.serve(work=lambda added, removed: print("stop", removed, "start", added))
    # end


async def lead(cluster: seafoam.Cluster, send_mails: FencedWork) -> None:
    """Lead a job."""
    # snippet job
    async with cluster.leadership(job="mailer") as tenure:
        await send_mails(tenure.term)  # cancelled when the lead is lost
    # end


async def claim(cluster: seafoam.Cluster, send_invoices: Callable[[], Awaitable[None]]) -> None:
    """Do something once."""
    # snippet claim
    if await cluster.claim("send invoices 2026-12", remember="forever"):
        await send_invoices()
    # end


async def report(
    cluster: seafoam.Cluster,
    scheduled: datetime,
    send_report: Callable[[seafoam.Run], Awaitable[None]],
) -> None:
    """Run a scheduled task."""
    # snippet task
    await cluster.run_task("report", scheduled, send_report, retries=2)
    # end


async def upgrade(cluster: seafoam.Cluster, migrate: Callable[[int], None]) -> None:
    """Work under a lock."""
    # snippet lock
    async with cluster.lock("migrate", lease=90) as lock:
        await lock.to_thread(migrate, lock.token)
    # end

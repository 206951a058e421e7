"""Prints the result of one call of each feature. The member `observer` responds."""

import asyncio

import anyio
import seafoam.caches


async def messaging(cluster: seafoam.Cluster) -> None:
    """Use broadcasts and a group."""
    messages = asyncio.Queue[bytes]()
    cluster.on_broadcast(lambda _, data: messages.put_nowait(data))
    cluster.broadcast("ping")
    print("callback:", (await messages.get()).decode())
    prices = cluster.group("prices")
    async with anyio.create_task_group() as tasks:
        tasks.start_soon(lambda: prices.serve(request=lambda *_: "own"))
        await prices.ready(2)
        print("request:", (await prices.request("observer", "tea")).decode())
        print("ask:", *[answer.bytes.decode() async for answer in prices.ask("tea")])
        print("subject:", (await prices.request_subject("tea", "")).decode())
        print("serve:", (await prices.request(cluster.local_node(), "tea")).decode())
        await prices.announce("online", "ann")
        print("presence:", *(entry.key for entry in await prices.presence("online")))
        tasks.cancel_scope.cancel()


async def coordination(cluster: seafoam.Cluster) -> None:
    """Use a map, and each kind of work that runs once."""
    counts = cluster.map("counts")
    await counts.ready()
    print("map:", (await counts.add("visits")).value)
    with anyio.CancelScope() as scope:
        async for event in counts.watch():
            if event.entry:
                print("watch:", event.entry.key)
                scope.cancel()
    print(
        "claim:",
        *["won" if await cluster.claim("order", remember=86_400) else "lost" for _ in range(2)],
    )
    async with cluster.lock("migrate") as lock:
        print("lock:", lock.held() and "held")
    has_run = anyio.Event()

    async def report(run: seafoam.Run) -> None:
        print("task:", run.attempt)

    async def mail(run: seafoam.Run) -> None:
        print("job:", run.held() and "held")
        has_run.set()

    await cluster.run_task("report", None, report)
    async with cluster.run_as_leader(mail, job="mail"):
        await has_run.wait()
    async with cluster.leadership(job="cleanup") as tenure:
        print("leadership:", tenure.held() and "held")


async def main() -> None:
    """Use all features."""
    async with seafoam.Cluster() as cluster:
        await cluster.ready(2)
        await messaging(cluster)
        await coordination(cluster)
        print("keyring:", len((await cluster.keyring().report())[0].keys))
    cache = seafoam.caches.Invalidator("cache", evict=lambda key: print("cache:", key), clear=list)
    cache.invalidate("tea")


asyncio.run(main())

"""The worker for Python with asyncio. Each method is an operation."""

import asyncio
import os
import time

import seafoam
lazy import nats
lazy import psycopg
lazy from nats.aio.msg import Msg
lazy from redis.asyncio import Redis

from lines import commands
from protocol import BURST, KEYS, WAIT_S, State


async def _work(_: object) -> None:
    pass


class _Worker(State):
    async def ready(self, _: int) -> None:
        self.cluster = seafoam.shared().asyncio
        await self.cluster.ready(self.size, timeout=WAIT_S)

    async def group_join(self, _: int) -> None:
        self.group = self.cluster.group("wide")
        self.server = asyncio.create_task(
            self.group.serve(message=self.count, request=self.respond)
        )
        await self.group.ready(self.size, timeout=WAIT_S)

    async def request(self, _: int) -> None:
        assert await self.group.request("b", self.payload, WAIT_S) == self.payload

    async def post(self, _: int) -> None:
        for _ in range(BURST):
            self.group.post(self.payload)
        self.sent += BURST
        while int(await self.group.request("b", b"", WAIT_S)) != self.sent:
            pass

    async def map_open(self, _: int) -> None:
        self.map = self.cluster.map("wide")
        await self.map.ready()

    async def map_set(self, number: int) -> None:
        await self.map.set(KEYS[number & 15], self.payload)

    async def map_get(self, number: int) -> None:
        assert (entry := await self.map.get(KEYS[number & 15]))
        assert entry.value == self.payload

    async def lock(self, number: int) -> None:
        async with self.cluster.lock(f"{KEYS[0]}-{number}"):
            pass

    async def claim(self, number: int) -> None:
        assert await self.cluster.claim(f"{KEYS[0]}-{number}", remember=3600)

    async def task(self, number: int) -> None:
        # Within the millisecond, so that rounding cannot repeat an occurrence.
        assert await self.cluster.run_task(KEYS[0], (number + 0.25) / 1000, _work)

    async def nats_connect(self, _: int) -> None:
        async def handle(message: Msg) -> None:
            if message.reply:
                await self.nats.publish(message.reply, self.respond(None, message.data))
            else:
                self.received += 1

        self.nats = await nats.connect(os.environ["WIDE_NATS"])
        await self.nats.subscribe(os.environ["SEAFOAM_NAME"], cb=handle)
        await self.nats.flush()

    async def nats_request(self, _: int) -> None:
        assert (await self.nats.request("b", self.payload, WAIT_S)).data == self.payload

    async def nats_post(self, _: int) -> None:
        for _ in range(BURST):
            await self.nats.publish("b", self.payload)
        self.sent += BURST
        while int((await self.nats.request("b", b"", WAIT_S)).data) != self.sent:
            pass

    async def redis_connect(self, _: int) -> None:
        self.redis = Redis(host="127.0.0.1", port=self.size, single_connection_client=True)

    async def redis_set(self, number: int) -> None:
        await self.redis.set(KEYS[number & 15], self.payload)

    async def redis_wait(self, number: int) -> None:
        pipeline = self.redis.pipeline(transaction=False)
        pipeline.set(KEYS[number & 15], self.payload)
        pipeline.wait(2, 0)
        assert await pipeline.execute() == [True, 2]

    async def redis_get(self, number: int) -> None:
        assert await self.redis.get(KEYS[number & 15]) == self.payload

    async def sql_prepare(self, _: int) -> None:
        self.cursor = psycopg.AsyncRawCursor(await psycopg.AsyncConnection.connect(autocommit=True))
        self.script = self.statements()

    async def sql(self, number: int) -> None:
        for statement in self.script:
            await self.cursor.execute(statement, [f"{KEYS[0]}-{number}"], prepare=True)
            assert await self.cursor.fetchone()


async def _main() -> None:
    worker = _Worker()
    async for line in await commands():
        method, numbers = worker.parse(line.decode())
        step, start = getattr(worker, method), time.perf_counter_ns()
        for number in numbers:
            await step(number)
        print("done", time.perf_counter_ns() - start, flush=True)


if __name__ == "__main__":
    asyncio.run(_main())

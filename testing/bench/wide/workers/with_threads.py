"""The worker for blocking Python. Each method is an operation."""

import sys
import threading
import time

import seafoam
lazy import psycopg
lazy import redis
lazy import seafoam.django as adapter
lazy from django.conf import settings
lazy from django.core.cache import caches

from protocol import BURST, KEYS, WAIT_S, State

TEXT = "x" * 100


class _Worker(State):
    def ready(self, _: int) -> None:
        self.cluster = seafoam.shared()
        self.cluster.ready(self.size, timeout=WAIT_S)

    def members(self, number: int) -> None:
        nodes = self.cluster.healthy_nodes()
        assert len(nodes) == self.size
        assert nodes[number & 1].name

    def node(self, _: int) -> None:
        assert (node := self.cluster.node("b"))
        assert node.name

    def leader(self, _: int) -> None:
        assert (node := self.cluster.leader())
        assert node.name

    def owner(self, number: int) -> None:
        assert (node := self.cluster.owner(KEYS[number & 1023]))
        assert node.name

    def group_join(self, _: int) -> None:
        self.group = self.cluster.group("wide")
        handlers = {"message": self.count, "request": self.respond}
        threading.Thread(target=self.group.serve, kwargs=handlers, daemon=True).start()
        self.group.ready(self.size, timeout=WAIT_S)

    def request(self, _: int) -> None:
        assert self.group.request("b", self.payload, WAIT_S) == self.payload

    def post(self, _: int) -> None:
        for _ in range(BURST):
            self.group.post(self.payload)
        self.sent += BURST
        while int(self.group.request("b", b"", WAIT_S)) != self.sent:
            pass

    def map_open(self, _: int) -> None:
        self.map = self.cluster.map("wide")
        self.map.ready()

    def map_set(self, number: int) -> None:
        self.map.set(KEYS[number & 15], self.payload)

    def map_get(self, number: int) -> None:
        assert (entry := self.map.get(KEYS[number & 15]))
        assert entry.value == self.payload

    def lock(self, number: int) -> None:
        with self.cluster.lock(f"{KEYS[0]}-{number}"):
            pass

    def claim(self, number: int) -> None:
        assert self.cluster.claim(f"{KEYS[0]}-{number}", remember=3600)

    def task(self, number: int) -> None:
        # Within the millisecond, so that rounding cannot repeat an occurrence.
        assert self.cluster.run_task(KEYS[0], (number + 0.25) / 1000, lambda _: None)

    def cache_open(self, _: int) -> None:
        settings.configure(
            SECRET_KEY="wide", CACHES={"default": {"BACKEND": "seafoam.django.Cache"}}
        )
        self.cache = caches["default"]
        adapter.ready()

    def cache_connect(self, _: int) -> None:
        backend, url = (
            "django.core.cache.backends.redis.RedisCache",
            f"redis://127.0.0.1:{self.size}",
        )
        settings.configure(CACHES={"default": {"BACKEND": backend, "LOCATION": url}})
        self.cache = caches["default"]

    def cache_fill(self, _: int) -> None:
        self.cached = dict.fromkeys(KEYS[: self.size], TEXT)
        self.cache.set_many(self.cached)

    def cache_get_many(self, _: int) -> None:
        assert self.cache.get_many(self.cached) == self.cached

    def redis_connect(self, _: int) -> None:
        self.redis = redis.Redis("127.0.0.1", self.size, single_connection_client=True)

    def redis_set(self, number: int) -> None:
        self.redis.set(KEYS[number & 15], self.payload)

    def redis_wait(self, number: int) -> None:
        pipeline = self.redis.pipeline(transaction=False)
        pipeline.set(KEYS[number & 15], self.payload)
        pipeline.wait(2, 0)
        assert pipeline.execute() == [True, 2]

    def redis_get(self, number: int) -> None:
        assert self.redis.get(KEYS[number & 15]) == self.payload

    def sql_prepare(self, _: int) -> None:
        self.cursor = psycopg.RawCursor(psycopg.connect(autocommit=True))
        self.script = self.statements()

    def sql(self, number: int) -> None:
        for statement in self.script:
            assert self.cursor.execute(statement, [f"{KEYS[0]}-{number}"], prepare=True).fetchone()


def _main() -> None:
    worker = _Worker()
    for line in sys.stdin:
        method, numbers = worker.parse(line)
        step, start = getattr(worker, method), time.perf_counter_ns()
        for number in numbers:
            step(number)
        print("done", time.perf_counter_ns() - start, flush=True)


if __name__ == "__main__":
    _main()

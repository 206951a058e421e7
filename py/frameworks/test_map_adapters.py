"""Django's cache and the storages of `limits`, beyond the tests of those projects."""

import asyncio
import pickle
import warnings
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

import pytest
from django.core.cache.backends.base import BaseCache
from django.utils.crypto import salted_hmac
from limits import RateLimitItemPerYear, aio, strategies
from limits.errors import StorageError
from limits.storage import storage_from_string
from seafoam import blocking
from seafoam.django import Cache
from seafoam.limits import AsyncStorage, Storage
from support import SECONDS, fails, output_of, python

pytestmark = pytest.mark.usefixtures("seed")


@pytest.fixture(autouse=True)
def settings(monkeypatch: pytest.MonkeyPatch) -> SimpleNamespace:
    secrets = SimpleNamespace(SECRET_KEY="first", SECRET_KEY_FALLBACKS=[])
    monkeypatch.setattr("seafoam.django.settings", secrets)
    return secrets


@pytest.fixture
def cache() -> Iterator[Cache]:
    backend = Cache("", {"OPTIONS": {"timeout": SECONDS}})
    yield backend
    backend.clear()


# Safety test: never retried.
def test_only_a_value_that_is_signed_for_its_key_is_unpickled(
    cache: Cache, seed: blocking.Cluster, settings: SimpleNamespace
) -> None:
    raw = seed.map("django", evict=True, timeout=SECONDS)
    cache.set("a", ["signed"])
    signed = raw.get(":1:a")
    assert signed is not None
    released = salted_hmac(
        "seafoam.django", b"4::1:a" + signed.value[33:], "first", algorithm="sha256"
    )
    assert signed.value[:33] == b"p" + released.digest()
    unsigned = pickle.dumps("unsigned")
    for value in (signed.value, unsigned, signed.value[:33] + unsigned, b""):
        raw.set(":1:b", value)
        assert cache.get_many(["a", "b"]) == {"a": ["signed"]}
    assert (cache.get_or_set("b", "new"), cache.get("b")) == ("new", "new")
    settings.SECRET_KEY = "second"
    assert cache.get("a") is None
    settings.SECRET_KEY_FALLBACKS = ["first"]
    assert cache.get("a") == ["signed"]


@pytest.mark.filterwarnings("ignore:Cache key")
def test_the_cache_takes_any_key_integer_and_timeout(cache: Cache) -> None:
    values = {"x" * 2000: True, "x" * 2001: 2**63, "\ud800": -(2**63), "\0": None}
    cache.set_many(values, timeout=1e12)
    assert (cache.touch("\0", None), cache.touch("missing")) == (True, False)
    assert repr(cache.get_many(values)) == repr(values)
    cache.set(["user", 5], 1)
    assert cache.get(["user", 5]) == 1
    cache.clear()
    assert cache.get_many(values) == {}


@pytest.mark.parametrize(("max_bytes", "size"), [(2**26, 2**20), (2**16, 2**16)])
async def test_an_oversized_value_removes_the_old_one(max_bytes: int, size: int) -> None:
    cache = Cache(f"of-{max_bytes}", {"OPTIONS": {"max_bytes": max_bytes, "timeout": SECONDS}})
    await cache.aset_many(dict.fromkeys("abcde", "old"))
    others = dict.fromkeys(map(str, range(100)), "new")
    with fails(match=r"payload_too_large.*no value now"):
        cache.set("a", bytes(size))
    with fails(match="payload_too_large"):
        cache.set_many({"b": bytes(size), **others, "c": bytes(size)})
    with fails(match="payload_too_large"):
        cache.add("d", bytes(2**20))
    await cache.adelete_many("e")
    assert await cache.aget_many([*"abcde", *others]) == {"d": "old", **others}


async def test_calls_for_many_keys_use_the_methods_of_a_subclass(cache: Cache) -> None:
    class Negating(Cache):
        def set(
            self,
            key: object,
            value: object,
            timeout: float | None = None,
            version: int | None = None,
        ) -> None:
            assert isinstance(value, int)
            super().set(key, -value, timeout, version)

        def get(self, key: object, default: object = None, version: int | None = None) -> object:
            return -super().get(key, default, version)

        def set_many(self, *arguments: Any, **options: Any) -> list[Any]:  # noqa: ANN401
            return super().set_many(*arguments, **options)

        def delete_many(self, keys: object, version: int | None = None) -> None:
            raise AssertionError(keys)

    negating = Negating("", {"OPTIONS": {"timeout": SECONDS}})
    negating.set("a", 1, 0)
    negating.set_many({"a": 1})
    await negating.aset_many({"b": 2})
    assert cache.get_many("ab") == {"a": -1, "b": -2}
    # Django 5 calls `get` for each key, and later versions call `get_many`.
    assert await negating.aget_many("ab") == await BaseCache.aget_many(negating, "ab")


def test_calls_for_many_keys_accept_keys_that_a_map_rejects(cache: Cache) -> None:
    values = {key: [number] for number, key in enumerate(["a", "x" * 2000, "\ud800", "\0"])}
    with warnings.catch_warnings(action="ignore"):  # Django warns of keys that Memcached rejects
        cache.set_many(values)
        assert cache.get_many([*values, "missing"]) == values
        cache.delete_many(list(values)[1:])
        assert cache.get_many(values) == {"a": [0]}


def test_oversized_pages_are_served_and_logged_once() -> None:
    done = python("""
        import django, django.conf
        django.conf.settings.configure(
            SECRET_KEY="a", ALLOWED_HOSTS=["*"],
            CACHES={"default": {"BACKEND": "seafoam.django.Cache", "LOCATION": "pages"}},
        )
        from django import http, template, test
        from django.core.cache import cache
        from django.views.decorators.cache import cache_page
        text = "x" * 2_000_000
        view = cache_page(60)(lambda request: http.HttpResponse(text))
        engine = template.Engine(builtins=["django.templatetags.cache"])
        fragment = engine.from_string("{% cache 60 a %}{{ text }}{% endcache %}")
        print(len(view(test.RequestFactory().get("/")).content))
        print(len(fragment.render(template.Context({"text": text}))))
        print(len(cache.get_or_set("a", lambda: text)))
    """)
    assert done.stdout.split() == ["2000000"] * 3, done.stderr
    assert done.stderr.count("oversized") == 1


def test_a_full_cache_keeps_what_is_read() -> None:
    cache = Cache("small", {"OPTIONS": {"max_bytes": 2**16, "timeout": SECONDS}})
    cache.set_many({"read": 1, "unread": 2})
    for number in range(200):
        cache.set(number, bytes(1000))
        assert cache.get("read") == 1
    assert cache.get("unread") is None


async def test_concurrent_increments_all_count_and_keep_the_expiry(
    cache: Cache, seed: blocking.Cluster
) -> None:
    cache.set("count", 0, timeout=None)
    sums = await asyncio.gather(*(cache.aincr("count") for _ in range(10)))
    assert sorted(sums) == list(range(1, 11))
    entry = seed.map("django", evict=True, timeout=SECONDS).get(":1:count")
    assert entry is not None
    assert (entry.value, entry.ttl) == (b"10", None)


# Safety test: never retried.
@pytest.mark.parametrize("strategy", strategies.STRATEGIES)
async def test_threads_and_tasks_share_one_limit(strategy: str) -> None:
    limit, client = RateLimitItemPerYear(10), "x" * 2000
    storage = Storage(timeout=SECONDS)
    for_threads = strategies.STRATEGIES[strategy](storage)
    kinds: dict[str, Any] = aio.strategies.STRATEGIES
    for_tasks = kinds[strategy](storage_from_string("async+seafoam://"))
    storage.ready()
    hits = [asyncio.to_thread(for_threads.hit, limit, client) for _ in range(8)]
    hits += [for_tasks.hit(limit, client) for _ in range(8)]
    assert sum(await asyncio.gather(*hits)) == 10
    await for_tasks.clear(limit, client)
    assert for_threads.get_window_stats(limit, client).remaining == 10


async def test_each_call_raises_while_the_map_is_unavailable(seed: blocking.Cluster) -> None:
    # No member keeps a copy of this map.
    cache = Cache("nowhere", {"OPTIONS": {"copy": False, "evict": False, "timeout": 0.01}})
    storage = AsyncStorage("async+seafoam://nowhere", True, copy=False, timeout=0.01)
    for call in ("get", "set", "add", "touch", "incr", "delete", "get_many", "delete_many"):
        with fails():
            getattr(cache, call)("a", 1)
    with pytest.raises(StorageError):
        await storage.incr("a", 1)
    assert not await storage.check()
    with pytest.raises(TimeoutError):
        await storage.ready(0)
    await storage.load()


def test_django_starts_without_its_map_but_not_with_a_wrong_option() -> None:
    done = python("""
        import django.conf, django.test, seafoam.django
        django.conf.settings.configure()
        for options in ({"copy": False}, {"lease": 0}):
            cache = {"BACKEND": "seafoam.django.Cache", "LOCATION": "absent", "OPTIONS": options}
            with django.test.override_settings(CACHES={"default": cache}):
                try:
                    print(seafoam.django.load())
                except seafoam.SeafoamError as error:
                    print(error.code)
    """)
    assert done.stdout.split() == ["None", "invalid_config"], done.stderr
    assert "the application starts, although" in done.stderr


def test_a_forked_child_uses_the_storage_of_its_parent() -> None:
    output = output_of("""
        import os, seafoam.limits
        storage = seafoam.limits.Storage("seafoam://forked", timeout=20)
        storage.incr("a", 3600)
        if os.fork():
            os.wait()
        print(storage.incr("a", 3600))
    """)
    assert output.split() == ["2", "3"]


def test_a_child_of_celery_leaves_before_it_exits() -> None:
    output = output_of("""
        import celery.signals, seafoam
        cluster = seafoam.shared()
        celery.signals.worker_process_shutdown.send(sender=None, pid=1, exitcode=0)
        print(cluster.is_closed())
    """)
    assert output.split() == ["True"]

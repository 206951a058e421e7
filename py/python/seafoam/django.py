"""A cache backend for Django on a shared map.

CACHES = {"default": {"BACKEND": "seafoam.django.Cache", "OPTIONS": {"cluster_name": "shop"}}}
"""

import asyncio
import hmac
import pickle
import re
from collections.abc import Awaitable, Callable, Iterable, Mapping
from functools import lru_cache
from typing import Any

from asgiref.sync import sync_to_async
from django.conf import settings
from django.core.cache import caches
from django.core.cache.backends.base import DEFAULT_TIMEOUT, BaseCache
from django.utils.crypto import salted_hmac

from seafoam._duration import Duration
from seafoam._errors import SeafoamError
from seafoam._lifespan import run_lifespan
from seafoam._map_link import MapLink, fitted_key, fitted_keys, fitted_ttl, run_blocking
from seafoam._native import MapEntry
from seafoam._words import ErrorCode

__all__ = ["Cache", "load", "ready", "with_lifespan"]

type _Application = Callable[[Any, Any, Any], Awaitable[None]]

# A value is a counter, or this format byte, a signature and a pickle.
_SIGNED = b"p"
_HEADER_BYTES = 33
_SALT = "seafoam.django"
_PICKLE_PROTOCOL = 5  # fixed, because replicas can have different versions of Python
_COUNTER = re.compile(rb"-?[0-9]{1,19}")
_MISSING = object()
# Django itself writes the keys with these prefixes, so the application cannot catch an error.
_DJANGOS_KEYS = ("views.decorators.cache.", "template.cache.", "django.contrib.sessions.cached_db")

# Django creates a backend for each thread, and for each request under ASGI.
_links: dict[tuple[str, str], MapLink] = {}


class Cache(BaseCache):  # type: ignore[misc]  # Django has no types
    """A cache that all processes share. Each call raises SeafoamError if the map is unavailable.

    `LOCATION` is the name of the map, by default "django". `OPTIONS` has the options of
    `Cluster.map`, with `evict=True` by default, and the configuration keys of `seafoam.shared`.

    Pickles are signed with `SECRET_KEY`. One without a valid signature is a miss.
    """

    def __init__(self, location: str, params: Mapping[str, Any]) -> None:
        """Check the configuration keys. The node starts at the first call."""
        super().__init__(params)
        if not isinstance(location, str) or "://" in location:  # type: ignore[redundant-expr]
            raise ValueError("LOCATION is rejected: it takes the name of a map, not a server")
        name = location or "django"
        options = {"evict": True, **params.get("OPTIONS", {})}
        identity = (name, repr(options))
        if identity not in _links:
            _links[identity] = MapLink(name, options)
        self._link = _links[identity]

    def get(self, key: object, default: object = None, version: int | None = None) -> Any:  # noqa: ANN401
        """Return the value, or the default."""
        value = self._value_of(self._link.open().get(self._key(key, version)))
        return default if value is _MISSING else value

    def get_many(self, keys: Iterable[object], version: int | None = None) -> dict[Any, Any]:
        """Return the values that exist, by key."""
        keys = list(keys)
        stored, signers = self._keys(keys, version), _signers()
        values = run_blocking(self._link.get_all(stored))
        return {
            key: value
            for key, stored_key, encoded in zip(keys, stored, values, strict=True)
            if encoded is not None
            and (value := self._decode(signers, stored_key, encoded)) is not _MISSING
        }

    def set(
        self,
        key: object,
        value: object,
        timeout: float | None = DEFAULT_TIMEOUT,
        version: int | None = None,
    ) -> None:
        """Store a value. Raises `payload_too_large` above 1 MiB, and removes the old value.

        For Django's own caches of pages, fragments and sessions, that error is only logged.
        """
        try:
            self._store([(key, value)], timeout, version)
        except SeafoamError as error:
            if not str(key).startswith(_DJANGOS_KEYS):
                raise
            self._raise_unless_oversized(error)

    def set_many(
        self,
        data: Mapping[Any, object],
        timeout: float | None = DEFAULT_TIMEOUT,
        version: int | None = None,
    ) -> list[Any]:
        """Store several values. An oversized one raises as in `set`, but the others are stored."""
        if self._overrides("set"):
            return list(super().set_many(data, timeout, version))
        self._store(data.items(), timeout, version)
        return []

    def add(
        self,
        key: object,
        value: object,
        timeout: float | None = DEFAULT_TIMEOUT,
        version: int | None = None,
    ) -> bool:
        """Store a value unless the key exists. Only one of concurrent callers gets True."""
        stored, ttl = self._key(key, version), self._ttl(timeout)
        if ttl == 0:
            return self._link.open().get(stored) is None
        return (
            self._link.open().set(stored, _encode(stored, value), ttl=ttl, if_version=0) is not None
        )

    def get_or_set(
        self,
        key: object,
        default: object,
        timeout: float | None = DEFAULT_TIMEOUT,
        version: int | None = None,
    ) -> Any:  # noqa: ANN401
        """Return the value, or store the default. It also replaces a value that is not signed.

        A default above 1 MiB is returned without being stored.
        """
        entry = self._link.open().get(self._key(key, version))
        if (value := self._value_of(entry)) is not _MISSING:
            return value
        if entry is not None:
            self._link.open().delete(entry.key, if_version=entry.version)
        value = default() if callable(default) else default
        try:
            self.add(key, value, timeout, version)
        except SeafoamError as error:
            self._raise_unless_oversized(error)
        return self.get(key, value, version)  # a concurrent caller may have been first

    async def aget_or_set(
        self,
        key: object,
        default: object,
        timeout: float | None = DEFAULT_TIMEOUT,
        version: int | None = None,
    ) -> Any:  # noqa: ANN401
        """Call `get_or_set`. The method of the base class keeps a value that is not signed."""
        return await sync_to_async(self.get_or_set)(key, default, timeout, version)

    def touch(
        self, key: object, timeout: float | None = DEFAULT_TIMEOUT, version: int | None = None
    ) -> bool:
        """Replace the expiry, and return whether the key exists."""
        stored, ttl = self._key(key, version), self._ttl(timeout)
        if ttl == 0:
            return self._link.open().delete(stored) is not None
        return self._link.open().touch(stored, ttl) is not None

    def incr(self, key: object, delta: int = 1, version: int | None = None) -> int:
        """Add to an integer atomically. Raises ValueError if the key does not exist."""
        entry = self._link.open().get(self._key(key, version))
        if entry is None:
            raise ValueError(f"Key {key!r} not found")
        if not _COUNTER.fullmatch(entry.value):
            raise TypeError(f"the value of {key!r} is not a 64-bit integer")
        # If the counter expires between the two calls, its successor must expire too.
        return self._link.open().add(entry.key, delta, ttl=entry.ttl).value

    async def aincr(self, key: object, delta: int = 1, version: int | None = None) -> int:
        """Call `incr`. The method of the base class is not atomic."""
        return await sync_to_async(self.incr)(key, delta, version)

    def delete(self, key: object, version: int | None = None) -> bool:
        """Remove a value. Only one of concurrent callers gets True."""
        return self._link.open().delete(self._key(key, version)) is not None

    def delete_many(self, keys: Iterable[object], version: int | None = None) -> None:
        """Remove several values."""
        run_blocking(self._link.delete_all(self._keys(keys, version)))

    def clear(self) -> None:
        """Remove all entries of the map, including those with another `KEY_PREFIX`."""
        run_blocking(self._link.clear())

    async def aget_many(self, keys: Iterable[object], version: int | None = None) -> dict[Any, Any]:
        """Call `get_many`. The base class makes a round trip for each key."""
        if self._overrides("get", "aget", "get_many"):
            return dict(await super().aget_many(keys, version))
        return await sync_to_async(Cache.get_many)(self, keys, version)

    async def aset_many(
        self,
        data: Mapping[Any, object],
        timeout: float | None = DEFAULT_TIMEOUT,
        version: int | None = None,
    ) -> list[Any]:
        """Call `set_many`."""
        if self._overrides("set", "aset", "set_many"):
            return list(await super().aset_many(data, timeout, version))
        return await sync_to_async(Cache.set_many)(self, data, timeout, version)

    async def adelete_many(self, keys: Iterable[object], version: int | None = None) -> None:
        """Call `delete_many`."""
        if self._overrides("delete", "adelete", "delete_many"):
            await super().adelete_many(keys, version)
        else:
            await sync_to_async(Cache.delete_many)(self, keys, version)

    def _overrides(self, *names: str) -> bool:
        """Return whether a subclass replaces one of these calls, which Django may then use."""
        return any(getattr(type(self), name) is not getattr(Cache, name) for name in names)

    def _store(
        self, items: Iterable[tuple[object, object]], timeout: float | None, version: int | None
    ) -> None:
        if (ttl := self._ttl(timeout)) == 0:
            Cache.delete_many(self, [key for key, _ in items], version)
            return
        values = {}
        for key, value in items:
            stored = self._key(key, version)
            values[stored] = _encode(stored, value)
        run_blocking(self._link.set_all(values, ttl))

    def _raise_unless_oversized(self, error: SeafoamError) -> None:
        if error.code is not ErrorCode.PAYLOAD_TOO_LARGE:
            raise error
        self._link.warn_once("does not cache oversized values: %s", error.message)

    def _key(self, key: object, version: int | None) -> str:
        return fitted_key(self.make_and_validate_key(key, version))

    def _keys(self, keys: Iterable[object], version: int | None) -> list[str]:
        return fitted_keys([self.make_and_validate_key(key, version) for key in keys])

    def _ttl(self, timeout: float | None) -> float | None:
        """Return seconds, None for no expiry, or 0 for a value that has expired already."""
        seconds = self.default_timeout if timeout is DEFAULT_TIMEOUT else timeout
        if seconds is None:
            return None
        return fitted_ttl(float(seconds)) if float(seconds) > 0 else 0

    def _value_of(self, entry: MapEntry | None) -> object:
        """Return an entry's value, or `_MISSING` if there is none or its signature is invalid."""
        return _MISSING if entry is None else self._decode(_signers(), entry.key, entry.value)

    def _decode(self, signers: list[hmac.HMAC], key: str, value: bytes) -> object:
        """Return the stored object, or `_MISSING` if its signature is invalid."""
        if _COUNTER.fullmatch(value):
            return int(value)
        header, pickled = value[:_HEADER_BYTES], value[_HEADER_BYTES:]
        # Any member can write to the map, and unpickling runs code.
        for signer in signers:
            if hmac.compare_digest(header, _header(key, pickled, signer)):
                return pickle.loads(pickled)
        self._link.warn_once(
            "has a value that is not signed with SECRET_KEY or SECRET_KEY_FALLBACKS. "
            "Such values are cache misses"
        )
        return _MISSING


def _encode(key: str, value: object) -> bytes:
    """Encode an integer as a counter, which `incr` can change, and all else as a signed pickle."""
    if type(value) is int and -(2**63) <= value < 2**63:
        return b"%d" % value
    pickled = pickle.dumps(value, _PICKLE_PROTOCOL)
    return _header(key, pickled, _signer(settings.SECRET_KEY)) + pickled


def _header(key: str, pickled: bytes, signer: hmac.HMAC) -> bytes:
    """Sign the key too, so that a value is not valid under another one."""
    signature = signer.copy()
    signature.update(f"{len(key)}:{key}".encode())
    signature.update(pickled)
    return _SIGNED + signature.digest()


def _signers() -> list[hmac.HMAC]:
    return [*map(_signer, (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS))]


@lru_cache(maxsize=16)
def _signer(secret: str | bytes) -> hmac.HMAC:
    signer: hmac.HMAC = salted_hmac(_SALT, b"", secret, algorithm="sha256")
    return signer


def _open_links() -> list[MapLink]:
    links = [cache._link for cache in caches.all() if isinstance(cache, Cache)]
    for link in links:
        link.open()
    return links


def load() -> None:
    """Load a copy of each cache with this backend. Call it in `wsgi.py`.

    Otherwise a process loads a cache at its first use, and a deployment without traffic loses it.
    If a map is unavailable, the call logs a warning and returns after about 2 s.

    Raises the errors of `seafoam.shared` and `Cluster.map`.
    """
    for link in _open_links():
        run_blocking(link.load())


def ready(timeout: Duration | None = 30.0) -> None:
    """Wait until this process has a copy of each cache with this backend, for a readiness probe.

    Raises the errors of `seafoam.shared`, `Cluster.map` and `Map.ready`.
    """
    for link in _open_links():
        link.open().ready(timeout)


def with_lifespan(application: _Application) -> _Application:
    """Wrap an ASGI application, so that it loads the caches at startup, and leaves at shutdown.

    Unlike `load`, it waits for an unavailable map while another replica may have it, for up to
    30 s. It then logs a warning, and the application starts.
    """

    def start() -> None:
        for link in _open_links():
            run_blocking(link.load(awaits_replicas=True))

    async def wrapped(
        scope: Mapping[str, Any],
        receive: Callable[[], Awaitable[object]],
        send: Callable[[dict[str, Any]], Awaitable[None]],
    ) -> None:
        if scope["type"] == "lifespan":
            await run_lifespan(lambda: asyncio.to_thread(start), receive, send)
        else:
            await application(scope, receive, send)

    return wrapped

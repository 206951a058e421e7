"""The calls of Django's cache for many keys share their packets."""

import os
import socket
import struct
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from types import SimpleNamespace

import pytest
from seafoam.django import Cache
from support import SECONDS, needs_proc

# The offset of `tcpi_data_segs_out` in Linux's `struct tcp_info`.
DATA_SEGMENTS_SENT = 156
# Heartbeats add packets to some attempts.
ATTEMPTS = 10


def sent_segments() -> int:
    """Return the TCP segments with data that the sockets of this process have sent."""
    total = 0
    for descriptor in Path("/proc/self/fd").iterdir():
        with suppress(OSError):  # closed meanwhile, or not TCP
            if str(descriptor.readlink()).startswith("socket:"):
                with socket.socket(fileno=os.dup(int(descriptor.name))) as duplicate:
                    info = duplicate.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 256)
                total += struct.unpack_from("I", info, DATA_SEGMENTS_SENT)[0]
    return total


def packets(call: Callable[[], object]) -> float:
    """Return the median of the packets that both nodes send during a call."""
    counts = []
    for _ in range(ATTEMPTS):
        before = sent_segments()
        call()
        counts.append(sent_segments() - before)
    return sorted(counts)[ATTEMPTS // 2]


@needs_proc
def test_a_hundred_keys_need_two_round_trips(seed, monkeypatch: pytest.MonkeyPatch) -> None:
    secrets = SimpleNamespace(SECRET_KEY="first", SECRET_KEY_FALLBACKS=[])
    monkeypatch.setattr("seafoam.django.settings", secrets)
    # The seed is the primary and has no backup, so a round trip has two packets.
    seed.map("packets", evict=True, timeout=SECONDS).ready(SECONDS)
    cache = Cache("packets", {"OPTIONS": {"timeout": SECONDS, "copy": False}})
    values = {f"key{number}": number for number in range(100)}
    cache.set_many(values)
    assert cache.get_many(values) == values
    calls = (cache.set_many, cache.get_many, cache.delete_many)
    counts = [packets(lambda call=call: call(values)) for call in calls]
    # The rest is for acknowledgements of the connection.
    assert all(4 <= count <= 8 for count in counts), counts


@needs_proc
def test_a_process_with_a_copy_reads_250_keys_in_one_round_trip(
    seed, monkeypatch: pytest.MonkeyPatch
) -> None:
    secrets = SimpleNamespace(SECRET_KEY="first", SECRET_KEY_FALLBACKS=[])
    monkeypatch.setattr("seafoam.django.settings", secrets)
    seed.map("copied", evict=True, timeout=SECONDS).ready(SECONDS)
    cache = Cache("copied", {"OPTIONS": {"timeout": SECONDS}})
    values = {f"key{number}": number for number in range(250)}
    cache.set_many(values)
    assert cache.get_many(values) == values
    # Four slices would take four times the packets of one key.
    assert packets(lambda: cache.get_many(values)) <= 2 * packets(lambda: cache.get("key0"))

"""Event loops that cannot watch descriptors, such as asyncio's default loop on Windows."""

from __future__ import annotations

import sys
from collections.abc import Iterator

import pytest
import support
import test_asyncio
import test_callbacks
import test_cancellation
import test_loops
from test_loops import PlainLoop

pytestmark = pytest.mark.skipif(
    sys.version_info < (3, 11), reason="asyncio.Runner came with Python 3.11"
)


test_a_broadcast_event = test_asyncio.test_a_broadcast_event_has_the_returned_label
test_batches = test_asyncio.test_batches
test_aclose_ends_a_reader_that_waits = test_asyncio.test_aclose_ends_a_reader_that_waits
test_many_pings_at_once = test_asyncio.test_many_pings_at_once
test_callbacks_on_the_thread_of_the_loop = (
    test_callbacks.test_asyncio_calls_on_the_thread_of_the_loop
)
test_no_event_is_lost = test_cancellation.test_no_event_is_lost_by_cancelling_a_reader
test_a_cancelled_wait_is_released = test_cancellation.test_a_cancelled_wait_is_released
test_a_loop_in_each_thread = test_loops.test_a_loop_in_each_thread


@pytest.fixture(autouse=True)
def plain_loops(monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    made = []

    def new_loop() -> PlainLoop:
        made.append(True)
        return PlainLoop()

    monkeypatch.setattr(support, "new_loop", new_loop)
    yield
    assert made, "the test ran with another loop"

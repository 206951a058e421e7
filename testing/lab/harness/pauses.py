"""Stops and continues processes, as overloaded hosts do. It does not work on Windows."""

import random
import signal
import threading
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager


@contextmanager
def pausing(
    signallers: Sequence[Callable[[int], None]],
    run_s: tuple[float, float] = (4, 12),
    pause_s: tuple[float, float] = (0.5, 2),
) -> Iterator[None]:
    """Let each process run and pause in turn, for times within these bounds.

    The times depend only on its position, so that compared systems get the same pauses.
    """
    ended = threading.Event()

    def disturb(position: int) -> None:
        times, send = random.Random(position), signallers[position]
        while not ended.wait(times.uniform(*run_s)):
            end = time.monotonic() + times.uniform(*pause_s)
            send(signal.SIGSTOP)  # this can wait until the process has stopped
            ended.wait(end - time.monotonic())
            send(signal.SIGCONT)

    with ThreadPoolExecutor(len(signallers)) as pool:
        results = pool.map(disturb, range(len(signallers)))
        try:
            yield
        finally:
            ended.set()
        list(results)

"""Chooses random calls, cancels some of them, and reports how each ends."""

import asyncio
import traceback
from collections.abc import Callable
from dataclasses import dataclass
from random import Random

import seafoam
import world
from report import Stopwatch, emit, violation
from style import IS_ASYNCIO, sleep, spawn

# A call at this depth makes no further calls.
MAX_DEPTH = 2
# Messages of the documented exceptions that are no `SeafoamError`.
MISUSES = ("another task waits", "not reentrant", "entered already", "but not by seafoam")


class CarelessError(Exception):
    """The failure of a handler, a block or a job."""


@dataclass
class Context:
    node: world.Node
    random: Random
    depth: int = 0

    @property
    def cluster(self):
        return self.node.cluster

    def chance(self, probability):
        return self.random.random() < probability

    def pick(self, *choices):
        return self.random.choice(choices)

    def timeout(self):
        return self.pick(0, 0.01, 0.2, 0.5)

    def fork(self, depth, node=None):
        """Return a context whose choices do not shift the later ones of this context."""
        return Context(node or self.node, Random(self.random.random()), depth)


@dataclass
class Call:
    function: Callable
    weight: float
    nests: bool
    lasts: bool
    bound: str | None

    @property
    def name(self):
        return self.function.__name__


CALLS = {}
# Calls that last, by their task, for `cancel_a_wait`.
cancellable = {}


def call(weight, *, nests=True, lasts=False, bound="cancellation"):
    """Register a call.

    With `nests`, handlers and blocks make it too. With `lasts`, it runs in the background, and may
    wait until its cluster closes. `bound` limits its cancellation; with `None` it gets none.
    """

    def register(function):
        chosen_weight = 0 if function.__name__ in world.SKIPPED else weight
        CALLS[function.__name__] = Call(function, chosen_weight, nests and not lasts, lasts, bound)
        return function

    return register


async def attempt(function, context, *, lasts=False):
    name, number, outcome = function.__name__, world.unique(""), "cancelled"
    emit("WAIT" if lasts else "CALL", number, name)
    try:
        await function(context)
        outcome = "ok"
    except seafoam.SeafoamError as error:
        outcome = str(error.code)
    except CarelessError:
        outcome = "failed"
    except Exception as error:  # noqa: BLE001 - reported
        outcome = type(error).__name__
        if not any(text in str(error) for text in MISUSES):
            violation("undocumented exception", f"{name}: {error!r}\n{traceback.format_exc()}")
    finally:
        emit("END", number, name, outcome)


async def random_call(context):
    allowed = [each for each in CALLS.values() if context.depth == 0 or each.nests]
    (chosen,) = context.random.choices(allowed, [each.weight for each in allowed])
    if world.is_ending:
        return
    if chosen.lasts:
        task = spawn(attempt(chosen.function, context.fork(1), lasts=True))
        world.waits.append(task)
        if IS_ASYNCIO and chosen.bound:
            cancellable[task] = chosen
    elif IS_ASYNCIO and chosen.bound and context.depth == 0 and context.chance(0.2):
        # Nested calls would add their own time to the cancellation.
        task = spawn(attempt(chosen.function, context.fork(MAX_DEPTH)))
        await sleep(context.pick(0, 0.001, 0.005, 0.03, 0.2) * context.random.random())
        await cancel(task, chosen.bound, chosen.name, context)
    else:
        await attempt(chosen.function, context.fork(context.depth))


async def cancel(task, bound, name, context):
    """Cancel a task, sometimes again during its cleanup, and time its end."""
    is_repeated, gap_s = context.chance(0.3), context.random.random() * 0.003
    stopwatch = Stopwatch()
    if task.cancel():
        if is_repeated:
            await sleep(gap_s)
            task.cancel()
        await asyncio.wait([task])
        stopwatch.report(bound, name)


@call(1.5 if IS_ASYNCIO else 0, nests=False, bound=None)
async def cancel_a_wait(context):
    if waiting := [task for task in cancellable if not task.done()]:
        task = context.pick(*waiting)
        chosen = cancellable.pop(task)
        await cancel(task, chosen.bound, chosen.name, context)


async def careless(context):
    """Do what a handler, a block or a job may do: wait, make any call, or fail."""
    if context.chance(0.4):
        await sleep(context.random.random() * 0.05)
    if context.depth < MAX_DEPTH and context.chance(0.25):
        await random_call(context.fork(context.depth + 1))
    if context.chance(0.15):
        raise CarelessError

"""The phases of a soak test, in random order. Each ends with a healthy cluster."""

import asyncio
import random
from collections.abc import Awaitable, Callable
from dataclasses import dataclass

from rig.fleet import AgentError
from rig.history import SECOND, now
from rig.soak.cluster import SoakCluster, Tally
from rig.soak.judge import NOT_IN_CALM
from rig.soak.record import Calm
from rig.stage import fresh_key

CALM_S = 25.0
QUIET_S = 3.0
HORIZON_S = 11  # each member offers a broadcast for 10 s after it has received it
REPAIR_S = 14.0
CYCLES = 500
LEFT_S = 10.0
# Counters of calm phases that are reported but not checked.
TOLD = (
    "dropped_replayed",
    "dropped_unknown_session",
    "events_lost",
    "stalls",
    "broadcasts_repaired",
    "suspicions_raised",
)
GONE_S = 30.0
Play = Callable[[SoakCluster, random.Random], Awaitable[None]]


@dataclass(frozen=True)
class Phase:
    """One phase. In a calm one, no node may be reported as DEAD."""

    name: str
    calm: bool
    play: Play


async def calm(cluster: SoakCluster, chance: random.Random) -> None:
    """Only the usual load runs, and everything must arrive."""
    cluster.works = False
    await cluster.drained()
    names = cluster.running()
    before = await counts_at_rest(cluster, names)
    cluster.works = True
    await asyncio.sleep(CALM_S)
    cluster.works = False
    await cluster.drained()
    end = now() + int(REPAIR_S * SECOND)
    while True:
        await asyncio.sleep(QUIET_S)
        after = await _ask_counts(cluster, names)
        number = 1 + sum(each.what == "calm" for each in cluster.record.spans[:-1])
        found = [_delivered(number, name, before, after) for name in names]
        if now() > end or all(it.heard == it.heard_wanted for it in found):
            break
    cluster.record.calms += found
    cluster.works = True


async def counts_at_rest(cluster: SoakCluster, names: list[str]) -> dict[str, dict[str, int]]:
    """Return the counters when no earlier broadcast or message can still arrive."""
    heard: list[int] = []
    for _ in range(5 * HORIZON_S):
        counts = await _ask_counts(cluster, names)
        heard.append(sum(each["heard"] for each in counts.values()))
        if heard.count(heard[-1]) > HORIZON_S:
            return counts
        await asyncio.sleep(1)
    raise AgentError("broadcasts keep arriving, although no node sends any")


async def _ask_counts(cluster: SoakCluster, names: list[str]) -> dict[str, dict[str, int]]:
    await cluster.ask(names, "state")  # each agent collects its garbage before it responds
    cluster.sample(is_collected=True)
    return {name: _counts(cluster.tallies[name]) for name in names}


def _counts(tally: Tally) -> dict[str, int]:
    if tally.state is None:
        raise AgentError("no state was told")
    own = {"acknowledged": tally.sent, "failed": tally.failed, "unconfirmed": tally.unconfirmed}
    return {**tally.state, **own}


def _delivered(
    number: int, name: str, before: dict[str, dict[str, int]], after: dict[str, dict[str, int]]
) -> Calm:
    def rose(node: str, counter: str) -> int:
        return after[node][counter] - before[node][counter]

    wanted = sum(rose(other, "broadcasts_sent") for other in after if other != name)
    seen = (*NOT_IN_CALM, *TOLD)
    counters = {counter: rose(name, counter) for counter in seen}
    acknowledged = rose(name, "acknowledged")
    return Calm(
        number, name, rose(name, "heard"), wanted, rose(name, "got"), acknowledged, counters
    )


async def loss(cluster: SoakCluster, chance: random.Random) -> None:
    """A share of all packets is lost."""
    percent = chance.randint(5, 20)
    cluster.act("loss", f"{percent} % of all packets are lost")
    cluster.network.lose(percent)
    await asyncio.sleep(chance.uniform(20, 30))
    await _heal(cluster, "loss")


async def cut(cluster: SoakCluster, chance: random.Random) -> None:
    """A few nodes are cut off, with at most one voter."""
    house = chance.choice(cluster.houses)
    few = chance.sample(cluster.plain, chance.randint(2, len(cluster.plain) // 2))
    few = [*few, house] if chance.random() < 0.5 else few
    cluster.act("cut", f"cut: {' '.join(few)} | all others")
    cluster.network.split(few, cluster.others(*few))
    await asyncio.sleep(chance.uniform(6, 20))
    await _heal(cluster, "cut")


async def _heal(cluster: SoakCluster, what: str) -> None:
    mark = cluster.act("heal", "heal")
    cluster.network.heal()
    await cluster.whole(what, mark)


def mortal(cluster: SoakCluster) -> list[str]:
    """Return nodes that need not live for the whole run, with at most one voter."""
    return [each for each in cluster.names if each not in cluster.record.steady]


def _victims(cluster: SoakCluster, chance: random.Random, most: int) -> list[str]:
    chosen = chance.sample(mortal(cluster), chance.randint(1, most))
    houses = [each for each in chosen if each in cluster.houses]
    return [each for each in chosen if each not in houses[1:]]


async def crash(cluster: SoakCluster, chance: random.Random) -> None:
    """Some nodes are killed, sometimes the leader too, and restart after some seconds."""
    victims = _victims(cluster, chance, 3)
    leading = cluster.history.leading()
    if leading is not None and leading.node in mortal(cluster) and chance.random() < 0.5:
        victims = [*victims[:-1], leading.node] if leading.node not in victims else victims
    cluster.kill(*victims)
    for name in victims:
        await asyncio.sleep(chance.uniform(0, 5))
        await cluster.restart(name)
        cluster.record.count("kill -9")
    await cluster.whole("kill -9 and restart", cluster.history.marks[-1])


async def pause(cluster: SoakCluster, chance: random.Random) -> None:
    """One node is stopped for some seconds."""
    name = chance.choice(_victims(cluster, chance, 3))
    cluster.freeze(name)
    await asyncio.sleep(chance.uniform(1, 15))
    await cluster.whole("SIGSTOP", cluster.thaw(name))
    cluster.record.count("SIGSTOP")


async def leave(cluster: SoakCluster, chance: random.Random) -> None:
    """Some nodes leave, are reported as LEFT, and start again."""
    victims = _victims(cluster, chance, 2)
    cluster.act("leave", f"{' '.join(victims)} leave")
    runs = {name: cluster.tallies[name].generation for name in victims}
    for name in victims:
        cluster.fleet.agents[name].tell("quit")
    await cluster.fleet.ended(*victims)
    for name in victims:
        code = cluster.fleet.agents[name].process.returncode
        if code != 0:
            cluster.fail(f"{name} did not end cleanly: {code}")

    def seen() -> bool:
        return all(
            cluster.tallies[other].view.get(name, (0, ""))[1] == "left"
            for other in cluster.running()
            for name in runs
        )

    try:
        await cluster.until("all see LEFT", seen, LEFT_S)
    except AgentError:
        for other in cluster.running():
            for name in runs:
                status = cluster.tallies[other].view.get(name, (0, "nothing"))[1]
                if status != "left":
                    cluster.fail(f"{name} left, {other} sees it as {status} after {LEFT_S:.0f} s")
    await asyncio.sleep(chance.uniform(0, 4))
    await cluster.restart(*victims)
    cluster.record.count("leave", len(victims))
    await cluster.whole("leave and rejoin", cluster.history.marks[-1])


async def rotate(cluster: SoakCluster, chance: random.Random) -> None:
    """All nodes install a new key, use it, and retire the old one."""
    key, names = fresh_key(), cluster.running()
    old = cluster.keys[0]
    ids = await cluster.ask(names, "install", old)  # installing an existing key returns its id
    fresh = await cluster.ask(names, "install", key)
    cluster.act("rotate", f"rotate: key {fresh[0]} in place of {ids[0]}")
    cluster.keys = [key, old]
    await cluster.ask([chance.choice(names)], "rotate", fresh[0])
    await cluster.ask(names, "retire", ids[0])
    cluster.keys = [key]
    cluster.record.count("rotations of the key")
    await cluster.whole("rotation of the key", cluster.history.marks[-1])


async def missed(cluster: SoakCluster, chance: random.Random) -> None:
    """A node is cut off and misses a new key. It returns when it is given the key."""
    name = chance.choice([each for each in mortal(cluster) if each not in cluster.houses])
    others = cluster.others(name)
    cluster.act("cut", f"cut: {name} | all others, which take a new key")
    cluster.network.split([name], others)
    await cluster.until(
        f"all see {name} as dead",
        lambda: all(cluster.tallies[it].view[name][1] == "dead" for it in others),
        GONE_S,
    )
    key, old = fresh_key(), cluster.keys[0]
    ids = await cluster.ask(others, "install", old)
    fresh = await cluster.ask(others, "install", key)
    await cluster.ask([chance.choice(others)], "rotate", fresh[0])
    await cluster.ask(others, "retire", ids[0])
    cluster.keys = [key]
    cluster.network.heal()
    await asyncio.sleep(chance.uniform(1, 5))
    cluster.record.count("rotations of the key")
    mark = cluster.act("key", f"{name} is given the key that it missed")
    for what, text in (("install", key), ("use", fresh[0]), ("retire", ids[0])):
        await cluster.ask([name], what, text)
    await cluster.whole("a missed key", mark)


async def cycle(cluster: SoakCluster, chance: random.Random) -> None:
    """The long-lived processes start and close other clusters."""
    cluster.act(
        "cycle", f"{CYCLES} other clusters come and go in each of {len(cluster.record.steady)}"
    )
    await cluster.ask(cluster.record.steady, "cycle", str(CYCLES), seconds=120.0)
    cluster.record.count("clusters that came and went", CYCLES * len(cluster.record.steady))


async def hand_over(cluster: SoakCluster, chance: random.Random) -> None:
    """The leader resigns, or hands over."""
    leading = cluster.leading()
    heir = chance.choice([each for each in cluster.running() if each != leading.node])
    word = chance.choice(["resign", f"transfer {heir}"])
    mark = cluster.act(word, f"{leading.node}: {word}")
    cluster.fleet.agents[leading.node].tell(word)
    await cluster.successor(mark)
    cluster.record.count("resignations and transfers")
    await cluster.whole("resign or transfer", mark)


TROUBLE = [
    Phase("loss", False, loss),
    Phase("cut", False, cut),
    Phase("kill -9", False, crash),
    Phase("SIGSTOP", False, pause),
    Phase("leave", False, leave),
    Phase("key rotation", True, rotate),
    Phase("missed key", False, missed),
    Phase("other clusters", True, cycle),
    Phase("hand over", True, hand_over),
]
CALM = Phase("calm", True, calm)


async def play(cluster: SoakCluster, phase: Phase, chance: random.Random) -> None:
    """Run one phase, and record its time."""
    with cluster.span(phase.name, phase.calm):
        await phase.play(cluster, chance)

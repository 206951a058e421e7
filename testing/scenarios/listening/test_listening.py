"""The contract of listeners, in each language and for each way of listening.

A listener prints what it gets, and this file builds the application's view from these lines. That
view must equal `healthy_nodes()`, and it must have each broadcast or a report of the loss.
README.md of the parent directory describes the ways and the lines.
"""

import asyncio
import contextlib
import subprocess
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor, wait

import pytest
import seafoam.blocking

from harness import LONG_S, Process, clean_environment, until
from rig import agents
from rig.relay import Relay

WAYS = ("stream", "filtered", "single", "callbacks", "early", "unheard")
LANGUAGES = ("python-asyncio", "python-threads", "node", "c", "cpp", "go", "java", "rust")
CAPACITY = 8
# Members keep a broadcast for 10 s, in which they can repair its loss.
CUT_S = 12
# Until its `exec`, a child has a copy of each socket of this process. If the other story starts a
# child while the shard closes, the shard's port would still be in use at its restart.
SPAWNING = threading.Lock()


def command_of(language):
    """Build the agent, and return its command. Skips the test if a compiler is missing."""
    if reason := agents.missing_tool(language):
        pytest.skip(reason)
    assert agents.build(language)
    return agents.command(language, "listener")


class View:
    """What an application has built from its events."""

    def __init__(self, way):
        self.way = way
        self.ring = {}
        self.broadcasts = []
        self.departures = []
        self.losses = 0
        self.blocks = 0
        self.healthy = None

    def read(self, line):
        match line.split():
            case ["in", name, state]:
                self.ring[name] = state
            case ["out", name, state]:
                self.ring.pop(name, None)
                self.departures.append((name, state))
            case ["changed", name, state]:
                self.ring[name] = state
            case ["broadcast", text]:
                self.broadcasts.append(text)
            case ["blocked"]:
                self.blocks += 1
            case ["healthy", *members]:
                self.healthy = dict(member.split("=") for member in members)
            case ["lagged"] if self.way != "unheard":
                self.losses += 1
            case _ if self.way == "unheard" and "a callback may have missed" in line:
                self.losses += 1


class Story:
    """One listener of each way, a member that broadcasts, and one that changes and restarts."""

    def __init__(self, command, relay, stack):
        self.relay, self.cluster_name = relay, uuid.uuid4().hex
        self.state = "first"
        self.writer = stack.enter_context(self.member("writer", "none"))
        self.shard = self.member("shard", self.state)
        stack.callback(lambda: self.shard.close())
        self.views = [View(way) for way in WAYS]
        self.processes = []
        for view in self.views:
            settings = self.settings(view.way, "none") | {"event_capacity": str(CAPACITY)}
            env = {f"SEAFOAM_{key.upper()}": value for key, value in settings.items()}
            env |= clean_environment()
            with SPAWNING:
                process = Process([*command, view.way], env=env, stderr=subprocess.STDOUT)
            self.processes.append(stack.enter_context(process))
            process.follow(view.read)

    def settings(self, name, state):
        return {
            "cluster_name": self.cluster_name,
            "name": name,
            "tags": f"state={state}",
            "multicast_enabled": "false",
            "listen_port": str(self.relay.listening[name][1]),
            "advertise_address": "{}:{}".format(*self.relay.advertised[name]),
            "initial_hosts": "{}:{}".format(*self.relay.advertised["writer"]),
        }

    def member(self, name, state):
        with SPAWNING:
            return seafoam.blocking.Cluster.start(**self.settings(name, state))

    def until_all(self, what, holds):
        deadline = time.monotonic() + LONG_S
        for view in self.views:
            left_s = deadline - time.monotonic()
            until(f"{view.way}: {what}", lambda view=view: holds(view), left_s)

    def spread(self, sender):
        """Wait until the engines of all listeners have what a member has done, and a broadcast."""
        sender.ready(len(WAYS) + 2, timeout=LONG_S)
        assert not sender.broadcast("mark", receipt=True, timeout=LONG_S).missing

    def change(self, state):
        self.state = state
        self.shard.set_tag("state", state)
        self.spread(self.shard)

    def leave(self, last_state=None):
        if last_state is not None:
            self.shard.set_tag("state", last_state)
        self.shard.leave(timeout=LONG_S)
        self.shard.close()
        self.state = None

    def restart(self, state):
        if self.state is not None:
            self.leave()
        self.state, self.shard = state, self.member("shard", state)
        self.spread(self.shard)

    @contextlib.contextmanager
    def blocked(self, block):
        """Block the handler of one event in each listener."""
        count = self.views[0].blocks
        block()
        self.until_all("a blocked handler", lambda view: view.blocks > count)
        yield
        for process in self.processes:
            process.write_line("")

    @contextlib.contextmanager
    def broadcasts(self, prefix):
        """Give a function that overflows a queue, and check each broadcast afterwards."""
        texts = [f"{prefix}{number}" for number in range(4 * CAPACITY)]
        before = {view.way: view.losses for view in self.views}
        yield lambda: [self.writer.broadcast(text) for text in texts]
        self.until_all(
            f"each broadcast {prefix}, or a report",
            lambda view: set(texts) <= set(view.broadcasts) or view.losses > before[view.way],
        )
        for view in self.views:
            assert all(view.broadcasts.count(text) <= 1 for text in texts), view.way

    def check_rings(self, when):
        expected = dict.fromkeys((*WAYS, "writer"), "none")
        expected |= {} if self.state is None else {"shard": self.state}

        def is_right(view):
            # Earlier requests would only add to the load that delays a busy machine.
            if view.healthy != expected and view.ring == expected:
                self.writer.broadcast("report")
                time.sleep(0.3)
            return view.ring == view.healthy == expected

        for view in self.views:
            view.healthy = None
        self.until_all(f"{when}, the ring equals healthy_nodes()", is_right)

    def check_departure(self, last_state):
        """Check that the shard's departure was reported once, with its last tags."""
        self.check_rings(f"after the departure in the state {last_state}")
        for view in self.views:
            assert view.departures.count(("shard", last_state)) == 1, (view.way, view.departures)

    def play(self):
        def block_broadcasts():
            self.writer.broadcast("block")

        self.check_rings("at the start")

        with self.broadcasts("busy") as flood, self.blocked(block_broadcasts):
            flood()
            self.spread(self.writer)
        self.check_rings("after an overflow")

        # Each of these two goes wrong if one of the callbacks gets all of its events first.
        with self.blocked(block_broadcasts):
            self.change("draining")
            self.restart("second")
        self.check_rings("after a change and a restart")
        with self.blocked(block_broadcasts):
            self.change("draining")
            self.restart("starting")
            self.change("third")
        self.check_rings("after a restart and a change")

        with self.blocked(lambda: self.change("block")):
            self.restart("fourth")
            time.sleep(0.5)  # another callback overtakes the blocked one
        self.check_rings("after a restart beside a blocked callback")

        # The last tag and the departure travel in one record.
        self.leave("leaving")
        self.check_departure("leaving")
        self.restart("again")
        with self.blocked(lambda: self.change("block")):
            self.leave("drained")
            time.sleep(0.5)
        self.check_departure("drained")
        self.restart("back")
        self.check_rings("after a return")

        with self.broadcasts("cut") as flood:
            self.relay.cut(("writer", "shard"), *((way,) for way in WAYS))
            flood()
            self.state = "fifth"
            self.shard.set_tag("state", self.state)
            time.sleep(CUT_S)
            self.relay.heal()
        self.check_rings("after a cut")


def play(build):
    command, relay, loop = build.result(), Relay(), asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    with contextlib.ExitStack() as stack:
        stack.callback(loop.call_soon_threadsafe, loop.stop)
        asyncio.run_coroutine_threadsafe(relay.open((*WAYS, "writer", "shard")), loop).result()
        stack.callback(lambda: asyncio.run_coroutine_threadsafe(relay.close(), loop).result())
        Story(command, relay, stack).play()


@pytest.fixture(scope="module")
def verdicts(request):
    """Play two languages at once. They mostly wait, but more nodes starve on a busy machine."""
    selected = [item.callspec.params["language"] for item in request.session.items]
    with ThreadPoolExecutor(2) as pool:
        builds = {language: pool.submit(command_of, language) for language in selected}
        wait(builds.values())  # they start children without `SPAWNING`
        yield {language: pool.submit(play, build) for language, build in builds.items()}


@pytest.mark.parametrize("language", LANGUAGES)
def test_each_way_of_listening_keeps_the_contract(verdicts, language):
    verdicts[language].result()

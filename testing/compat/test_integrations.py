"""The framework integrations of the last release and of today exchange their messages."""

import sys
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import permutations
from pathlib import Path

import pytest

from members import Fleet, Line, Member
from releases import CURRENT_PACKAGES, Packages

HERE = Path(__file__).resolve().parent
CACHES = [f"some_cache_{number}" for number in range(2)]


@dataclass
class Site:
    """Starts processes in one cluster. Their names are like `old-python`."""

    fleet: Fleet
    released: Packages
    seed: str = ""
    program: str = "peer.py"
    keys: str = ""
    route_by_room: bool = False
    """Whether the current version uses this option, or its default settings."""

    def launch(self, name: str, *arguments: str) -> Member:
        """Start a process."""
        packages = self.released if name.startswith("old") else CURRENT_PACKAGES
        is_python = "python" in name
        command = (
            [sys.executable, HERE / self.program] if is_python else ["node", HERE / "peer.mjs"]
        )
        variables = {
            "PYTHONPATH": str(packages.python),
            "PACKAGE": str(packages.node),
            "CACHES": " ".join(CACHES),
            "ROUTE_BY_ROOM": "1" if self.route_by_room and packages is CURRENT_PACKAGES else "",
        }
        port = "0" if self.seed else str(self.fleet.ports["a"])
        settings = {"listen_port": port, "initial_hosts": self.seed, "log_level": "error"}
        settings |= {"keys": self.keys} if self.keys else {}
        self.seed = self.seed or f"127.0.0.1:{port}"
        return self.fleet.spawn(name, [*command, *arguments], variables, settings)

    def start(self, name: str) -> Member:
        """Start a server, and check that it has loaded the intended version."""
        member = self.fleet.members[name] = self.launch(name)
        line = self.fleet.wait(f"{name} starts", lambda: self.fleet.last(name, ("started",)))
        is_released = (
            Path(line.words[0]).resolve().is_relative_to(self.released.node.parent.resolve())
        )
        assert is_released == name.startswith("old"), line
        return member

    def expect(self, receiver: str, kind: str, *words: str) -> None:
        """Wait for an event."""
        line = Line(receiver, kind, words)
        self.fleet.wait(f"{line} arrives", lambda: line in self.fleet.history)

    def count(self, receiver: str, kind: str, *words: str) -> int:
        """Return how often an event has occurred."""
        return self.fleet.history.count(Line(receiver, kind, words))


@pytest.fixture
def site(released_packages: Packages, tmp_path: Path) -> Iterator[Site]:
    with Fleet(Path(), tmp_path) as fleet:
        yield Site(fleet, released_packages)


@pytest.fixture(params=[False, True], ids=["default", "route_by_room"])
def each_routing(site: Site, request: pytest.FixtureRequest) -> None:
    """Run a test with the default settings, and with routing by room."""
    site.route_by_room = request.param


def test_invalidations_reach_all_versions_and_languages(site: Site) -> None:
    names = ["new-python", "new-node", "old-python", "old-node"]
    members = {name: site.start(name) for name in names}
    # A process that is found late gets a replay, so only the second round arrives exactly once.
    for turn in ("first", "second"):
        for cache in CACHES:
            for name, member in members.items():
                member.ask("invalidate", f"{cache} {turn}-{name}")
            for sender, receiver in permutations(names, 2):
                site.expect(receiver, "evicted", cache, f"{turn}-{sender}")
    site.fleet.watch(seconds=0.5)
    pairs = [(cache, *pair) for cache in CACHES for pair in permutations(names, 2)]
    assert {site.count(to, "evicted", cache, f"second-{by}") for cache, by, to in pairs} == {1}


@pytest.mark.parametrize("killed", ["old-python", "new-node"])
def test_the_death_of_a_writer_clears_the_caches_of_both_versions(site: Site, killed: str) -> None:
    others = [
        name for name in ("new-python", "new-node", "old-python", "old-node") if name != killed
    ]
    for name in others:
        site.start(name)
    site.start(killed).ask("invalidate", f"{CACHES[0]} key")
    for name in others:
        site.expect(name, "evicted", CACHES[0], "key")
    begin = len(site.fleet.history)
    site.fleet.members[killed].kill()
    wanted = {Line(name, "cleared", (CACHES[0],)) for name in others}
    site.fleet.wait("all clear the cache", lambda: wanted <= set(site.fleet.history[begin:]))


@pytest.mark.parametrize(
    ("servers", "scripts", "cache"), [("new", "old", CACHES[0]), ("old", "new", CACHES[-1])]
)
@pytest.mark.usefixtures("each_routing")
def test_a_script_reaches_servers_of_the_other_version(
    site: Site, servers: str, scripts: str, cache: str
) -> None:
    python, node = (site.start(f"{servers}-{language}").name for language in ("python", "node"))
    for number, (language, command, receivers, event) in enumerate(
        [
            ("python", ("invalidate", cache), (python, node), ("evicted", cache)),
            ("node", ("invalidate", cache), (python, node), ("evicted", cache)),
            ("python", ("group",), (python,), ("received",)),
            ("python", ("emit",), (python,), ("heard",)),
            ("node", ("emit",), (node,), ("heard",)),
        ]
    ):
        script = site.launch(f"{scripts}-{language}-{number}", *command, str(number))
        site.expect(script.name, "ended", "0")
        for receiver in receivers:
            site.expect(receiver, *event, str(number))


@pytest.mark.usefixtures("each_routing")
def test_channels_and_python_socketio_exchange_messages(site: Site) -> None:
    members = [site.start(name) for name in ("old-python", "new-python")]
    for sender, receiver in permutations(members):
        sender.ask("send", f"{receiver.ask('channel')} direct")
        sender.ask("group", f"group-{sender.name}")
        sender.ask("emit", sender.name)
        site.expect(receiver.name, "received", "direct")
        site.expect(receiver.name, "received", f"group-{sender.name}")
        site.expect(receiver.name, "heard", sender.name)


@pytest.mark.usefixtures("each_routing")
def test_socketio_servers_in_node_exchange_events_and_acknowledgements(site: Site) -> None:
    members = [site.start(name) for name in ("old-node", "new-node")]
    for sender, receiver in permutations(members):
        sender.until("count", "", "1")
        sender.ask("emit", sender.name)
        site.expect(receiver.name, "heard", sender.name)


@pytest.mark.parametrize(
    ("language", "command", "event"),
    [("python", "group", "received"), ("python", "emit", "heard"), ("node", "emit", "heard")],
)
@pytest.mark.usefixtures("each_routing")
def test_rooms_lose_nothing_during_a_rolling_upgrade(
    site: Site, language: str, command: str, event: str
) -> None:
    site.program = "subjects.py"  # a seed that stays, and has no rooms
    site.start("old-python-seed")
    site.program = "peer.py"
    servers = [site.start(f"old-{language}-{number}") for number in range(2)]
    address, join = ("channel", "add") if command == "group" else ("client", "enter")
    expected = []
    for turn in range(2):
        servers.append(site.start(f"new-{language}-{turn}"))
        for sender in servers if language == "node" else ():
            sender.until("count", "", "2")
        for version in ("old", "new"):
            name = f"{version}-{language}-script-{turn}"
            site.expect(site.launch(name, command, name, "room").name, "ended", "0")
            expected += [(each.name, name) for each in servers]
        for sender, receiver in permutations(servers, 2):
            room = f"{turn}-{sender.name}-{receiver.name}"
            sender.ask(join, f"{receiver.ask(address)} {room}")
            sender.ask(command, f"{room} {room}")
            sender.ask(command, f"all-{room} room")
            expected += [(receiver.name, room), *((each.name, f"all-{room}") for each in servers)]
        for name, text in expected:
            site.expect(name, event, text)
        servers.pop(0).kill()
    arrived = [line for line in site.fleet.history if line.kind == event]
    assert len(arrived) == len(expected)


def test_subjects_and_presence_work_between_the_versions(site: Site, keys: str) -> None:
    site.program, site.keys = "subjects.py", keys
    members = [site.start(name) for name in ("old-python", "new-python")]
    for member in members:
        member.until("members", "", "2")
    for sender, receiver in permutations(members):
        room = receiver.name
        receiver.ask("subscribe", f"{room}.*")
        receiver.ask("announce", f"{room}.1 ada away")
        sender.until("presence", f"{room}.>", "ada")
        assert sender.ask("request_subject", f"{room}.1 who") == receiver.name
        assert sender.ask("publish", "hall unwanted") == "True"
        assert sender.ask("publish", f"{room}.1 wanted") == "True"
        site.expect(receiver.name, "subject_message", "wanted")
        assert site.count(receiver.name, "subject_message", "unwanted") == 0

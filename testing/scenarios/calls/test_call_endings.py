"""Each call that waits for a response ends once, and alike in each language.

README.md of the parent directory describes the table.
"""

import asyncio
import contextlib
import signal
import subprocess
import sys
import threading
import time
import uuid
from pathlib import Path

import pytest

from harness import Process, clean_environment, until
from rig import agents
from rig.relay import Relay

# Two languages share a callee. The faults mostly take time, and more nodes overload the relay.
PAIRS = (("python-asyncio", "c"), ("python-threads", "cpp"), ("node", "rust"), ("go", "java"))
# With `drip`, the fault follows the first part.
CALLS = (("request", "hold"), ("ask", "hold"), ("stream", "hold"), ("stream", "drip"))
OK, GONE = "end ok", "end timeout 1"
ENDS = {
    "none": {OK},
    "short_pause": {OK},
    "long_pause": {GONE},
    "short_cut": {OK, GONE},
    "long_cut": {GONE},
    "kill": {GONE},
    "leave_group": {OK},
    "leave": {OK},
    "close": {GONE},
}


@contextlib.contextmanager
def relay_for(names):
    relay, loop = Relay(), asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    asyncio.run_coroutine_threadsafe(relay.open(names), loop).result()
    try:
        yield relay
    finally:
        asyncio.run_coroutine_threadsafe(relay.close(), loop).result()
        loop.call_soon_threadsafe(loop.stop)


class Table:
    """One callee, and a caller for each language and call. Each pair has a group of its own."""

    def __init__(self, stack, languages):
        self.stack, self.cluster_name = stack, uuid.uuid4().hex
        self.cells = {
            f"{it}-{call}-{text}": (it, call, text) for it in languages for call, text in CALLS
        }
        self.relay = stack.enter_context(relay_for(["callee", *self.cells]))
        self.lines = {}
        self.callee = self.start(
            "callee", [sys.executable, Path(__file__).with_name("callee.py"), *self.cells]
        )
        until("the callee", lambda: "started" in self.lines["callee"])
        for name, (language, *call) in self.cells.items():
            self.start(name, [*agents.command(language, "caller"), name, *call])

    def start(self, name, command):
        settings = {
            "cluster_name": self.cluster_name,
            "name": name,
            "arbiter": "none",
            "multicast_enabled": "false",
            "listen_port": str(self.relay.listening[name][1]),
            "advertise_address": "{}:{}".format(*self.relay.advertised[name]),
            "initial_hosts": "{}:{}".format(*self.relay.advertised["callee"]),
        }
        env = {f"SEAFOAM_{key.upper()}": value for key, value in settings.items()}
        process = Process(command, env=clean_environment() | env, stderr=subprocess.STDOUT)
        lines = self.lines[name] = []
        self.stack.enter_context(process).follow(lambda line: lines.append(line.strip()))
        return process

    def ends(self, name):
        return [line for line in self.lines[name] if line.startswith("end ")]

    def await_requests(self):
        until("all requests", lambda: self.lines["callee"].count("begun") == len(self.cells))
        dripping = [name for name in self.cells if name.endswith("drip")]
        until("the first parts", lambda: all("part" in self.lines[name] for name in dripping))

    def suffer(self, fault):
        if fault.endswith("pause"):
            self.callee.send_signal(signal.SIGSTOP)
        elif fault.endswith("cut"):
            self.relay.cut(["callee"], self.cells)
        elif fault == "kill":
            self.callee.kill()
        elif fault != "none":
            self.callee.write_line(fault)
        if fault.startswith("long") or fault in ("kill", "close"):
            return
        time.sleep(2 if fault == "short_cut" else 0.5)
        self.relay.heal()
        self.callee.send_signal(signal.SIGCONT)
        self.callee.write_line("release")


@pytest.mark.parametrize("fault", ENDS)
@pytest.mark.parametrize("pair", PAIRS, ids="+".join)
def test_each_call_ends_once(pair, fault):
    languages = [it for it in pair if not agents.missing_tool(it)]
    assert agents.build(*languages)
    with contextlib.ExitStack() as stack:
        table = Table(stack, languages)
        table.await_requests()
        assert not any(map(table.ends, table.cells))
        table.suffer(fault)
        until("the end of each call", lambda: all(map(table.ends, table.cells)))
        for name, (_, call, payload) in table.cells.items():
            lines = table.lines[name]
            [end] = table.ends(name)
            assert end in ENDS[fault], (name, lines)
            parts = (payload == "drip") + (call == "stream" and end == OK)
            assert lines.count("part") == parts, (name, lines)

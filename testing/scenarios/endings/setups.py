"""What decides who holds the work, and the successor, which runs in the driver's process."""

import asyncio
import contextlib
import threading
import uuid
from urllib.parse import urlsplit

import plain
import seafoam.blocking
from table import LONG_LEASE_S

from harness import LONG_S, store_directory
from rig.relay import Relay


def open_relay(stack, names):
    relay, loop = Relay(), asyncio.new_event_loop()
    thread = threading.Thread(target=loop.run_forever, daemon=True)
    thread.start()
    stack.callback(loop.close)
    stack.callback(thread.join)
    stack.callback(loop.call_soon_threadsafe, loop.stop)
    asyncio.run_coroutine_threadsafe(relay.open(names), loop).result()
    stack.callback(lambda: asyncio.run_coroutine_threadsafe(relay.close(), loop).result())
    return relay


class Machine:
    """Two nodes on one machine, without an arbiter or voters."""

    def __init__(self, cell, stack, _url):
        self.cell, self.stack = cell, stack
        self.common = {
            "cluster_name": uuid.uuid4().hex,
            "multicast_enabled": "false",
            "listen_ip": "127.0.0.1",
            "listen_port": "0",
            "arbiter": "none",
            "store_dir": store_directory(),
            "leader_lease_millis": str(cell.leader_lease_s * 1000),
        }

    def settings(self, name):
        return self.common | {"name": name}

    def start_node(self, name):
        node = seafoam.blocking.Cluster.start(**self.settings(name))
        self.stack.callback(node.close)
        return node

    def start(self):
        """Start all nodes but the holder, and return the environment of that."""
        self.successor = self.start_node("successor")
        settings = {"initial_hosts": self.successor.local_node().address} | self.settings("holder")
        if not self.cell.has_default_times:
            settings["work_timeout_millis"] = "1000" if self.cell.exceeds_work_timeout else "600000"
        return {f"SEAFOAM_{key.upper()}": str(value) for key, value in settings.items()}

    def await_grants(self):
        """Wait until the cluster grants work without the delays of its start."""
        with self.successor.leadership(job="other"), self.successor.lock("other", timeout=LONG_S):
            pass

    def succeed(self, scheduled_millis, work):
        self.ask("job" if self.cell.is_job else self.cell.kind, "work", scheduled_millis, work)

    def ask(self, kind, name, scheduled_millis, work):
        """Ask for the holder's work. For a job, return only when the node closes."""
        with contextlib.suppress(seafoam.SeafoamError):  # the story notices that no work was done
            if kind == "job":
                self.successor.run_as_leader(work, job=name).wait()
            elif kind == "task":
                scheduled = scheduled_millis / 1000
                self.successor.run_task(name, scheduled, work, retries=2, lease=LONG_LEASE_S)
            else:
                with self.successor.lock(name) as lock:
                    work(lock)

    def record(self):
        """Return the outcome and the attempt of the task's last run."""
        runs = [task.last_run for task in self.successor.tasks()]
        return next(((run.outcome, run.attempt) for run in runs if run), None)


class Voter(Machine):
    """A third node is the only voter. All links pass a relay."""

    def __init__(self, cell, stack, url):
        super().__init__(cell, stack, url)
        self.relay = open_relay(stack, ("voter", "holder", "successor"))
        del self.common["arbiter"]
        self.common["lighthouses"] = f"voter={self.address('voter')}"

    def address(self, name):
        return "{}:{}".format(*self.relay.advertised[name])

    def settings(self, name):
        port = str(self.relay.listening[name][1])
        own = {"listen_port": port, "advertise_address": self.address(name)}
        return super().settings(name) | own

    def start(self):
        self.start_node("voter")
        return super().start()

    def cut_holder(self):
        self.relay.cut(("voter", "successor"))

    def begin_outage(self):
        self.relay.cut()

    def end_outage(self):
        self.relay.heal()


class Database(Machine):
    """PostgreSQL is the arbiter. For a lost lease, each node reaches it through its own relay."""

    def __init__(self, cell, stack, url):
        super().__init__(cell, stack, url)
        self.direct_url, self.relays = url, {}
        server = urlsplit(url)
        self.server = (server.hostname, server.port)
        for name in ("holder", "successor") if cell.situation == "lost" else ():
            self.relays[name] = open_relay(stack, ["store"])
            self.relays[name].listening["store"] = self.server

    def url(self, name):
        address = self.relays[name].advertised["store"] if self.relays else self.server
        return self.direct_url.replace("{}:{}".format(*self.server), "{}:{}".format(*address))

    def settings(self, name):
        return super().settings(name) | {"arbiter": self.url(name)}

    def cut_holder(self):
        self.relays["holder"].cut()

    def begin_outage(self):
        for relay in self.relays.values():
            relay.cut()

    def end_outage(self):
        for relay in self.relays.values():
            relay.heal()


class Plain(Database):
    """An advisory lock and a row, without seafoam."""

    def start(self):
        plain.connect(self.direct_url).close()  # the import must not count as a slow handover
        self.name = self.common["cluster_name"]
        self.successor = plain.Advisory(self.url("successor"), self.name)
        self.stack.callback(self.successor.stopping.set)
        url = f"{self.url('holder')}&application_name={self.name}"
        return {"PLAIN_URL": url, "PLAIN_NAME": self.name}

    def succeed(self, _scheduled_millis, work):
        self.successor.run(self.cell.kind, lambda is_held: work(is_held) or True)

    def record(self):
        return None

    def begin_outage(self):
        """An advisory lock has no lease, and is lost with its session."""
        super().begin_outage()
        plain.end_sessions(self.direct_url, self.name)


SETUPS = {"machine": Machine, "voter": Voter, "postgres": Database, "advisory": Plain}

"""The options of the sequence, and its nodes. `sequence.py` sets the environment variables."""

import itertools
import os

from style import Cluster

SEED = int(os.environ["CALLS_SEED"])
STEPS = int(os.environ["CALLS_STEPS"])
CYCLES = int(os.environ["CALLS_CYCLES"])
SKIPPED = os.environ["CALLS_SKIP"].split(",")
ENDING = os.environ["CALLS_ENDING"]
EXIT_AFTER_S = int(os.environ["CALLS_EXIT_AFTER_MILLIS"]) / 1000
IS_CONTROL = os.environ["CALLS_CONTROL"] == "1"
PATIENCE_S = int(os.environ["CALLS_PATIENCE_MILLIS"]) / 1000
OBSERVER_PORT = int(os.environ["CALLS_OBSERVER_PORT"])

# Longer than any sequence, so that only a release frees a lock or a task.
LONG_LEASE_S = 300

_numbers = itertools.count()


def unique(prefix):
    return f"{prefix}{next(_numbers)}"


class Node:
    """A cluster that has not started yet, and the handles that the callers keep."""

    def __init__(self, **settings):
        self.name = unique("n")
        self.cluster = Cluster(name=self.name, listen_port=0, **settings)
        self.has_started = False
        self.is_ending = False
        self.has_callbacks = False
        self.groups = {}
        self.removers = []
        self.workers = []
        all_nodes.append(self)

    def group(self, name):
        group = self.groups.get(name)
        if group is None:
            group = self.groups[name] = self.cluster.group(name, shares_state=name == "state")
        return group


# A node that stays open, and checks that the others release what they have abandoned.
observer = None
# The three nodes that the callers use at present.
nodes = []
all_nodes = []
# Tasks or threads that end by themselves, and those that can last until their cluster closes.
checks = []
waits = []
# No further random call starts.
is_ending = False

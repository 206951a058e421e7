"""The agent in Python. ../README.md describes its roles, each of which runs when it is imported."""

import importlib
import sys

# The listener's forms for asyncio and for threads share a file.
importlib.import_module("listener" if sys.argv[1] == "listener_asyncio" else sys.argv[1])

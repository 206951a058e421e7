"""The agent in Python. ../README.md describes its roles, each of which runs when it is imported."""

import importlib
import sys

# Some roles have their forms for asyncio and for threads in one file.
SHARED = {"listener_asyncio": "listener", "caller_asyncio": "caller"}
importlib.import_module(SHARED.get(sys.argv[1], sys.argv[1]))

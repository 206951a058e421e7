"""A pytest plugin that makes the tests of python-socketio use seafoam's client managers."""

from seafoam.socketio import AsyncManager, Manager
from socketio import async_pubsub_manager, pubsub_manager

async_pubsub_manager.AsyncPubSubManager = AsyncManager
pubsub_manager.PubSubManager = Manager

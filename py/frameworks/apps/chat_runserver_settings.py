"""Settings that make `runserver` serve websockets."""

from chat_settings import *  # noqa: F403

INSTALLED_APPS = ["daphne", "channels"]

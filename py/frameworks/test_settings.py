"""Each integration reports settings under which it would meet strangers or miss its replicas."""

import os

import pytest
from support import python

DJANGO = """
from django.conf import settings
settings.configure(SECRET_KEY="secret", CACHES={"default": {"BACKEND": "seafoam.django.Cache"}})
import seafoam.django
seafoam.django.load()
"""
SCHEDULER = """
from apscheduler.schedulers.background import BackgroundScheduler
from seafoam.apscheduler import ThreadPoolExecutor
BackgroundScheduler(executors={"default": ThreadPoolExecutor()}).start()
"""
PROGRAMS = {
    "caches": "import seafoam.caches; seafoam.caches.Invalidator('prices', clear=list)",
    "channels": "import asyncio, seafoam.channels as it; asyncio.run(it.ChannelLayer().start())",
    "django": DJANGO,
    "limits": "import limits, seafoam.limits; limits.storage.storage_from_string('seafoam://')",
    "scheduler": SCHEDULER,
    "socketio": "import seafoam.socketio; seafoam.socketio.Manager(write_only=True).emit('a', 1)",
}


@pytest.mark.parametrize("program", PROGRAMS)
@pytest.mark.parametrize(
    ("missing", "error"),
    [
        ("SEAFOAM_CLUSTER_NAME", "invalid_config: cluster_name (SEAFOAM_CLUSTER_NAME) is not set"),
        ("SEAFOAM_ARBITER", "not_valid: no arbiter is set inside a container"),
    ],
    ids=["name", "arbiter"],
)
def test_a_missing_setting_ends_the_program(
    program: str, missing: str, error: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name in [name for name in os.environ if name.startswith("SEAFOAM_")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("container", "podman")
    done = python(f"import os; del os.environ[{missing!r}]\n{PROGRAMS[program]}")
    assert done.returncode == 1, done.stderr
    assert error in done.stderr.splitlines()[-1]

"""A pytest plugin that runs Django's tests for all cache backends with seafoam's."""

import sys
from importlib import import_module
from pathlib import Path

import django
from django.conf import settings
from django.db import connection
from django.test import TestCase, override_settings

sys.path.insert(0, str(Path("tests").resolve()))
settings.configure(
    SECRET_KEY="only for tests",
    ALLOWED_HOSTS=["testserver"],
    INSTALLED_APPS=["cache"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": ":memory:"}},
    USE_TZ=False,
)
django.setup()
connection.creation.create_test_db(verbosity=0)

tests = import_module("cache.tests")
# As for Redis, the tests of MAX_ENTRIES skip themselves without their caches.
caches = tests.caches_setting_for_tests(
    BACKEND="seafoam.django.Cache", exclude={"cull", "zero_cull"}
)
suite = type("SeafoamCacheTests", (tests.BaseCacheTests, TestCase), {})
setattr(tests, suite.__name__, override_settings(CACHES=caches)(suite))

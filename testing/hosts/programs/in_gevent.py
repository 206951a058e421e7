"""Runs a program under gevent, in a process that has many open descriptors."""

from gevent import monkey

monkey.patch_all()

import os  # noqa: E402
import resource  # noqa: E402
import runpy  # noqa: E402
import signal  # noqa: E402
import sys  # noqa: E402

program, count = sys.argv[1], int(sys.argv[2])
resource.setrlimit(resource.RLIMIT_NOFILE, (2 * count, 2 * count))
descriptors = [os.open(os.devnull, os.O_RDONLY) for _ in range(count)]
signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
runpy.run_path(program, run_name="__main__")

#!/usr/bin/env python3
"""A cached function in each process. Start it twice, and type `get` or `change` in each.

All processes need the name of their cluster: `export SEAFOAM_CLUSTER_NAME=shop`.
"""

import functools
import sys
import time

import seafoam.caches


# snippet
@functools.cache
def load(article: str, _version: int) -> str:
    """Read a price from the database."""
    return f"{article} as of {time.time()}"


prices = seafoam.caches.Invalidator("prices", clear=load.cache_clear)


def price(article: str) -> str:
    """Return a price. A load that overlaps an invalidation is stored under an outdated key."""
    return load(article, prices.version)


# end

if __name__ == "__main__":
    for line in sys.stdin:
        if line.strip() == "change":
            prices.invalidate_all()
        print(price("tea"), flush=True)

#!/usr/bin/env python3
"""One process works, and another takes over when it ends. Start it in several terminals."""

import asyncio
import sys

import seafoam


async def work(name: str, term: int) -> None:
    """Do what only one process at a time may do."""
    print(f"{name} leads, term {term}", flush=True)
    await asyncio.sleep(3600)


async def main() -> None:
    """Work whenever this process leads."""
    async with seafoam.Cluster() as cluster:  # configured by SEAFOAM_...
        name = cluster.local_node().name
        while True:
            try:
                async with cluster.leadership() as tenure:  # waits until this process leads
                    await work(name, tenure.term)
            except seafoam.LeadershipLost:
                print(f"{name} leads no more", flush=True)


if __name__ == "__main__":
    try:
        asyncio.run(main())
    except KeyboardInterrupt:
        pass
    except seafoam.SeafoamError as error:
        sys.exit(str(error))

"""A routing table of the members whose tag `state` is `serving`."""

import asyncio
import contextlib

import seafoam


async def main() -> None:
    """Print the table after each event about a member."""
    routes: dict[str, str] = {}
    async with seafoam.Cluster() as cluster:
        cluster.set_tag("state", "serving")
        async for event in cluster.events(["status", "node"], initial=True):
            if isinstance(event, seafoam.StatusEvent | seafoam.NodeEvent):
                node = event.node
                if node.is_healthy and node.tags.get("state") == "serving":
                    routes[node.name] = node.address
                else:
                    routes.pop(node.name, None)
                print("routes:", *sorted(routes))


with contextlib.suppress(KeyboardInterrupt):
    asyncio.run(main())

"""Two clusters in one process, each with a logger of its own."""

import logging
import sys

from seafoam import blocking

logging.basicConfig(
    stream=sys.stdout, level=logging.INFO, format="%(name)s %(cluster)s/%(node)s: %(message)s"
)


def cluster(name: str, logger: str) -> blocking.Cluster:
    """Return a cluster that meets no other one."""
    return blocking.Cluster(
        cluster_name=name, listen_port=0, multicast_enabled=False, logger=logging.getLogger(logger)
    )


with cluster("shop", "web"), cluster("stock", "jobs"):
    pass  # "web shop/127.0.0.1:40123: ... listens on ...", and so on

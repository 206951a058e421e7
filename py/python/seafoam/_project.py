"""Detects unrelated projects that share a cluster because neither has set `cluster_name`.

Under the default name, each process with an integration joins a group that is named after its
project and carries no messages. `node/lib/project.js` computes the same name.
"""

from __future__ import annotations

import hashlib
import os
from typing import TYPE_CHECKING

from seafoam._errors import SeafoamError
from seafoam._log import records

if TYPE_CHECKING:
    from seafoam.blocking import Cluster, Group

_DEFAULT_NAME = "seafoam"
_PREFIX = "project:"

_marker: tuple[Cluster, Group | None] | None = None
"""The cluster that this process has marked, and the group that does so."""
_has_warned = False


def mark(cluster: Cluster) -> None:
    """Show the project of this process to the other members, if the cluster has no own name."""
    global _marker, _has_warned
    if _marker is not None and _marker[0] is cluster:
        return
    _marker, _has_warned = (cluster, None), False
    try:
        if cluster.get("cluster_name") == _DEFAULT_NAME and cluster.get("peers_enabled") == "true":
            project = f"{os.getcwd()}\n{os.environ.get('DJANGO_SETTINGS_MODULE', '')}"  # noqa: PTH109
            name = _PREFIX + hashlib.sha256(os.fsencode(project)).hexdigest()[:6]
            _marker = (cluster, cluster.group(name, reads=False))
    except (SeafoamError, OSError) as error:
        records.warning("set cluster_name: other projects cannot be detected (%s)", error)


def check() -> None:
    """Log a warning, once, if a member belongs to another project."""
    global _has_warned
    cluster, group = _marker or (None, None)
    if cluster is None or group is None or _has_warned:
        return
    for name, members in cluster._groups().items():
        if name.startswith(_PREFIX) and name != group.name:
            _has_warned = True
            records.warning(
                "member %s seems to belong to another project: it has another working directory "
                'or DJANGO_SETTINGS_MODULE. Both use the default cluster_name "%s", so they share '
                "messages, caches and scheduled jobs. Give each project its own cluster_name, for "
                "example with SEAFOAM_CLUSTER_NAME",
                members[0],
                _DEFAULT_NAME,
            )
            return

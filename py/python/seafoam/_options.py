"""The configuration as keyword arguments and setters.

Made by py/tools/generate.py from the tables of the engine: do not edit.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from enum import IntEnum
from ipaddress import IPv4Address, IPv6Address
from os import PathLike
from typing import TYPE_CHECKING, TypedDict

if TYPE_CHECKING:
    from seafoam._log import ClusterLogger


class Options(TypedDict, total=False):
    """Keyword arguments of a cluster. None stands for not given.

    What is not given comes from the key's environment variable, then from its default.
    """

    cluster_name: str | None
    """Name of the cluster, part of every packet. A node ignores packets of other clusters.

    Environment: SEAFOAM_CLUSTER_NAME. Default: seafoam.
    """
    listen_ip: IPv4Address | IPv6Address | str | None
    """IPv4 or IPv6 address to listen on. An address beyond loopback requires a key or `insecure`.

    Environment: SEAFOAM_LISTEN_IP. Default: 127.0.0.1.
    """
    listen_port: int | str | None
    """UDP and TCP port to listen on. A range such as `9999-10030` means its first free port, and 0
    any free port. On loopback, the default is that range.

    Environment: SEAFOAM_LISTEN_PORT. Default: 9999.
    """
    advertise_address: str | None
    """The `host:port` that other members use to reach this node. Without a port, the port that the
    node listens on. Default: the listen address.

    Environment: SEAFOAM_ADVERTISE_ADDRESS.
    """
    name: str | None
    """Name of this node, unique in the cluster. Default: the advertised address.

    Environment: SEAFOAM_NAME.
    """
    heartbeat_millis: int | str | None
    """Probe interval of the failure detector, in milliseconds.

    Environment: SEAFOAM_HEARTBEAT_MILLIS. Default: 500.
    """
    initial_hosts: Collection[str] | str | None
    """Members to join by: addresses, DNS names, `srv:NAME` for the SRV records of a name, or
    `file:PATH` for a file with one address a line. Names and files are read again at each
    attempt.

    Environment: SEAFOAM_INITIAL_HOSTS.
    """
    max_broadcast_bytes: int | str | None
    """Longest broadcast payload that this node sends, in bytes. With keys and the default
    `max_datagram_bytes`, at most 972.

    Environment: SEAFOAM_MAX_BROADCAST_BYTES. Default: 256.
    """
    max_datagram_bytes: int | str | None
    """Largest UDP payload that this node sends, in bytes.

    Environment: SEAFOAM_MAX_DATAGRAM_BYTES. Default: 1200.
    """
    multicast_enabled: bool | str | None
    """Announce this node by multicast at start, and listen for announcements of others.

    Environment: SEAFOAM_MULTICAST_ENABLED. Default: true.
    """
    multicast_announce_interval_seconds: int | str | None
    """Interval between multicast announcements, in seconds. 0 announces this node at start, and
    again only while it knows no other member.

    Environment: SEAFOAM_MULTICAST_ANNOUNCE_INTERVAL. Default: 0.
    """
    multicast_address: IPv4Address | IPv6Address | str | None
    """Multicast group. Default: 224.0.0.0 or ff02::1, by the family of `listen_ip`. Announcements
    do not leave the subnet, whatever the group.

    Environment: SEAFOAM_MULTICAST_ADDRESS.
    """
    multicast_port: int | str | None
    """UDP port of multicast announcements.

    Environment: SEAFOAM_MULTICAST_PORT. Default: 9998.
    """
    ping_history_frontload_millis: int | str | None
    """Round-trip time that is assumed before there are measurements, in milliseconds. 0 restores
    the default.

    Environment: SEAFOAM_PING_HISTORY_FRONTLOAD. Default: 200.
    """
    min_ping_time_millis: int | str | None
    """Lower bound of the timeout of a ping, in milliseconds.

    Environment: SEAFOAM_MIN_PING_TIME. Default: 150.
    """
    datacenter: int | str | None
    """Datacenter of this node. 255 means none.

    Environment: SEAFOAM_DATACENTER. Default: 255.
    """
    is_lighthouse: bool | str | None
    """Whether this node is a lighthouse, that is a voter. Must agree with `lighthouses` if that is
    set.

    Environment: SEAFOAM_IS_LIGHTHOUSE. Default: false.
    """
    lighthouses: Collection[str] | str | None
    """The lighthouses (voters) of the cluster: the same list on every node, in any order, each as
    `ip:port` or `name=host:port`. Nodes also join by them. The leader can add or remove one
    while the cluster runs.

    Environment: SEAFOAM_LIGHTHOUSES.
    """
    validity_rule: int | str | None
    """Number of lighthouses that a side of a partition must reach to be valid, that is to have a
    quorum.

    Environment: SEAFOAM_VALIDITY_RULE. Default: majority.
    """
    fallback: bool | str | None
    """Membership only: no quorum and no leader.

    Environment: SEAFOAM_FALLBACK. Default: false.
    """
    leader_eligible: bool | str | None
    """Whether this node may become the leader.

    Environment: SEAFOAM_LEADER_ELIGIBLE. Default: true.
    """
    leader_scope: IntEnum | str | None
    """Elect one leader for the whole cluster, or one for each datacenter.

    Environment: SEAFOAM_LEADER_SCOPE. Default: global.
    """
    leader_priority: int | str | None
    """Candidates with a higher priority campaign first.

    Environment: SEAFOAM_LEADER_PRIORITY. Default: 0.
    """
    prefer_datacenters: Collection[int] | str | None
    """Datacenters in which the leader should run, in order of preference. Does not affect safety.

    Environment: SEAFOAM_PREFER_DATACENTERS.
    """
    leader_lease_millis: int | str | None
    """Duration of a leader's lease without renewal, in milliseconds.

    Environment: SEAFOAM_LEADER_LEASE_MILLIS. Default: 3000.
    """
    last_will: bool | str | None
    """Let another member on this host report the end of this process, so that its leadership and
    exclusive work move at once, and do the same for others. Linux only.

    Environment: SEAFOAM_LAST_WILL. Default: true.
    """
    last_will_awaits_children: bool | str | None
    """Report the end of this process only when its child processes have ended too. They inherit a
    file descriptor for this.

    Environment: SEAFOAM_LAST_WILL_AWAITS_CHILDREN. Default: false.
    """
    state_dir: PathLike[str] | str | None
    """Directory for what must survive a restart: addresses of members, learned lighthouses, and the
    highest term of a lighthouse. Not shared with another node.

    Environment: SEAFOAM_STATE_DIR.
    """
    keys: Collection[str] | str | None
    """Keys that encrypt the traffic, 32 bytes each in base64 or hexadecimal. The node encrypts with
    the first one and decrypts with all. Never shown.

    Environment: SEAFOAM_KEYS.
    """
    keys_file: PathLike[str] | str | None
    """File with one key a line, instead of `keys`. Only its owner may be able to read it (mode
    0600).

    Environment: SEAFOAM_KEYS_FILE.
    """
    work_timeout_millis: int | str | None
    """Time after which a program that hangs loses its keys of exclusive work, in milliseconds: it
    does not look for events, or does not finish stopping its work on a key. 0 waits for ever.

    Environment: SEAFOAM_WORK_TIMEOUT_MILLIS. Default: 20000.
    """
    insecure: bool | str | None
    """Allow listening on non-loopback addresses without a key.

    Environment: SEAFOAM_INSECURE. Default: false.
    """
    tags: Mapping[str, str] | str | None
    """Key and value pairs that all members see.

    Environment: SEAFOAM_TAGS.
    """
    meta: bytes | bytearray | memoryview | str | None
    """Metadata of this node at its start, which all members see: bytes in code, text elsewhere.
    `set_meta` changes it later.

    Environment: SEAFOAM_META.
    """
    program: str | None
    """Name and version of this program, as the admin endpoint and the command show it. Default: the
    name of the executable.

    Environment: SEAFOAM_PROGRAM.
    """
    event_capacity: int | str | None
    """Number of events that wait for a slow reader, per subscription.

    Environment: SEAFOAM_EVENT_CAPACITY. Default: 1024.
    """
    suspicion_floor_millis: int | str | None
    """Shortest time between the suspicion of a member and its death, in milliseconds. Default by
    `profile`: fast 1200, patient 3000, one_second 600.

    Environment: SEAFOAM_SUSPICION_FLOOR.
    """
    hung_patience_millis: int | str | None
    """Time between suspicion and death for a process that is paused while its host still accepts
    connections, in milliseconds. Default by `profile`: fast and one_second 10000, patient 15000.

    Environment: SEAFOAM_HUNG_PATIENCE.
    """
    max_members: int | str | None
    """Maximum number of nodes in the table, including the local node.

    Environment: SEAFOAM_MAX_MEMBERS. Default: 16384.
    """
    forget_dead_after_seconds: int | str | None
    """Time after which a DEAD member is removed from the table, in seconds. 0 keeps it, so that a
    member returns after a network partition of any length.

    Environment: SEAFOAM_FORGET_DEAD_AFTER. Default: 0.
    """
    log_level: IntEnum | str | None
    """Threshold of the log. It applies to the whole process: the last cluster that sets it wins.

    Environment: SEAFOAM_LOG_LEVEL. Default: info.
    """
    profile: IntEnum | str | None
    """Set of defaults for the timing of the failure detector.

    Environment: SEAFOAM_PROFILE. Default: fast.
    """
    admin_address: str | None
    """Address of the admin endpoint: members, statistics, metrics and actions over HTTP, and a live
    page. Not set by default. Port 0 takes any free port, a range such as `127.0.0.1:7373-7390`
    its first free port; `admin_address` then returns the address in use.

    Environment: SEAFOAM_ADMIN_ADDRESS.
    """
    admin_token_file: PathLike[str] | str | None
    """File with the token that clients of the admin endpoint must send. Required beyond loopback.
    Only its owner may be able to read it (mode 0600).

    Environment: SEAFOAM_ADMIN_TOKEN_FILE.
    """
    logger: ClusterLogger | None
    """Receives the log lines of this cluster, those of the start included. By default,
    `logging.getLogger("seafoam")` does.
    """
    on_callback_error: Callable[[BaseException], object] | None
    """Called with each exception of a callback, instead of logging it. A test can pass the method
    `append` of a list, and check that the list is empty at the end.
    """


class LiveSetters:
    """Setters of the keys that can be changed while the cluster runs."""

    __slots__ = ()

    def set(self, key: str, value: object) -> None:
        """Change a configuration value by the name of its key."""
        raise NotImplementedError

    def set_heartbeat_millis(self, value: int | str) -> None:
        """Change `heartbeat_millis` while the cluster runs."""
        self.set("heartbeat_millis", value)

    def set_max_broadcast_bytes(self, value: int | str) -> None:
        """Change `max_broadcast_bytes` while the cluster runs."""
        self.set("max_broadcast_bytes", value)

    def set_multicast_announce_interval_seconds(self, value: int | str) -> None:
        """Change `multicast_announce_interval_seconds` while the cluster runs."""
        self.set("multicast_announce_interval_seconds", value)

    def set_ping_history_frontload_millis(self, value: int | str) -> None:
        """Change `ping_history_frontload_millis` while the cluster runs."""
        self.set("ping_history_frontload_millis", value)

    def set_min_ping_time_millis(self, value: int | str) -> None:
        """Change `min_ping_time_millis` while the cluster runs."""
        self.set("min_ping_time_millis", value)

    def set_lighthouses(self, value: Collection[str] | str) -> None:
        """Change `lighthouses` while the cluster runs."""
        self.set("lighthouses", value)

    def set_leader_eligible(self, value: bool | str) -> None:
        """Change `leader_eligible` while the cluster runs."""
        self.set("leader_eligible", value)

    def set_leader_priority(self, value: int | str) -> None:
        """Change `leader_priority` while the cluster runs."""
        self.set("leader_priority", value)

    def set_log_level(self, value: IntEnum | str) -> None:
        """Change `log_level` while the cluster runs."""
        self.set("log_level", value)

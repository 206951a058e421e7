/* SPDX-License-Identifier: Apache-2.0 */
/* Made by `BLESS=1 cargo test -p seafoam-ffi --test header`; not to be edited. */

#ifndef SEAFOAM_H
#define SEAFOAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/**
 * @file
 * seafoam: cluster membership, messages between members, and leader election. Link with -lseafoam.
 *
 * Usage: create a `seafoam_config`, start a node with `seafoam_cluster_start`, and wait for other
 * members with `seafoam_cluster_ready`. Read events from a subscription (`seafoam_cluster_events`),
 * or install callbacks such as `seafoam_cluster_on_status`. At the end, call
 * `seafoam_cluster_leave` and `seafoam_cluster_free`.
 *
 * Results: a function that can fail returns a `seafoam_code`, which is 0 (`SEAFOAM_OK`) on success.
 * Its last argument `error` can be NULL. Otherwise, every call sets `*error`: to NULL, or to an
 * error with a message, which the caller frees with `seafoam_error_free`. Other results are stored
 * through pointers. If the call fails, they are NULL, 0, false or -1.
 *
 * Arguments: a function returns `SEAFOAM_INVALID_CONFIG`, with a message that names the argument,
 * if a handle is NULL, if the pointer for a result is NULL and not marked as optional, if a string
 * is not UTF-8, or if a number is out of range. Functions that end in `_free` accept NULL. Do not
 * use a handle after it was freed.
 *
 * Ownership: the caller owns the handles and strings that a function stores through a pointer to a
 * non-const pointer, and must free them. Results that are `const` are borrowed and must not be
 * freed. The documentation of each function states how long they are valid.
 *
 * Threads: every function can be called from any thread and from callbacks, unless its
 * documentation states otherwise. No function unwinds the stack or aborts the process. After an
 * internal defect, a function returns `SEAFOAM_INTERNAL`. Callbacks must return normally: an
 * exception or longjmp must not leave them.
 *
 * Waiting: a function that waits for other members blocks its thread. Its form with the suffix
 * `_async` returns a `seafoam_call` instead, for event loops and for cancellation.
 *
 * Fork: in a forked child process, every function returns `SEAFOAM_FORKED` for the handles of the
 * parent. Start a new cluster there.
 */

/** Version of this header. `seafoam_version` returns the version of the library. */
#define SEAFOAM_VERSION "0.7.0"
#define SEAFOAM_VERSION_MAJOR 0
#define SEAFOAM_VERSION_MINOR 7
#define SEAFOAM_VERSION_PATCH 0
/** A number that rises with the version: major * 1000000 + minor * 1000 + patch. */
#define SEAFOAM_VERSION_NUMBER 7000

/**
 * Result of a call. Later versions may add values.
 * `seafoam_code_name` returns the name.
 */
typedef int32_t seafoam_code;
enum {
  /** The call succeeded. */
  SEAFOAM_OK = 0,
  /** A configuration key is unknown, or a value or argument is not accepted. */
  SEAFOAM_INVALID_CONFIG = 1,
  /** Another socket uses the address and port to listen on. */
  SEAFOAM_ADDRESS_IN_USE = 2,
  /** The text is not an address, or the address cannot be used here. */
  SEAFOAM_INVALID_ADDRESS = 3,
  /** A host name could not be resolved. */
  SEAFOAM_RESOLVE_FAILED = 4,
  /** No node in the table has this name or address. */
  SEAFOAM_UNKNOWN_NODE = 5,
  /** The payload exceeds the limit. Nothing was sent. */
  SEAFOAM_PAYLOAD_TOO_LARGE = 6,
  /** The call requires this node to be the leader, or a lock or run was lost. */
  SEAFOAM_NOT_LEADER = 7,
  /** The call requires a quorum, an arbiter or voters. */
  SEAFOAM_NOT_VALID = 8,
  /** A request was rejected, or there is no subscriber, map or leader for it. */
  SEAFOAM_NOT_AVAILABLE = 9,
  /** The timeout passed before the condition was met. */
  SEAFOAM_TIMEOUT = 10,
  /** A bounded queue is full. Try again later. */
  SEAFOAM_BUSY = 11,
  /** The name belongs to another node or user, or the call contradicts an earlier one. */
  SEAFOAM_CONFLICT = 12,
  /** The cluster was closed before the call. */
  SEAFOAM_CLOSED = 13,
  /** The cluster belongs to the parent process. Start a new one in the child. */
  SEAFOAM_FORKED = 14,
  /** Listening beyond loopback requires a key, or `insecure`. */
  SEAFOAM_KEY_REQUIRED = 15,
  /** A key has the wrong length or encoding, or another key has its id. */
  SEAFOAM_BAD_KEY = 16,
  /** A defect in seafoam. The cluster was closed; the application keeps running. */
  SEAFOAM_INTERNAL = 17,
};

/**
 * Status of a node, as this process sees it. Later versions may add values.
 * `seafoam_status_name` returns the name.
 */
typedef int32_t seafoam_status;
enum {
  /** Added by the application, has not responded yet. */
  SEAFOAM_STATUS_UNKNOWN = 0,
  /** Responds to probes, or other members report that it does. */
  SEAFOAM_STATUS_ALIVE = 1,
  /** Does not respond. It still counts as healthy and can refute the suspicion. */
  SEAFOAM_STATUS_SUSPECTED = 2,
  /** Did not respond or refute the suspicion in time. */
  SEAFOAM_STATUS_DEAD = 3,
  /** Announced that it leaves. */
  SEAFOAM_STATUS_LEFT = 5,
};

/**
 * Role of a node. Later versions may add values.
 * `seafoam_rank_name` returns the name.
 */
typedef int32_t seafoam_rank;
enum {
  /** A member without a special role. */
  SEAFOAM_RANK_NORMAL = 0,
  /** Holds the leader's lease. */
  SEAFOAM_RANK_LEADER = 1,
  /** A voter: counts for the quorum and votes in elections. */
  SEAFOAM_RANK_LIGHTHOUSE = 2,
};

/**
 * Kind of an event. Later versions may add values.
 * `seafoam_event_kind_name` returns the name.
 */
typedef int32_t seafoam_kind;
enum {
  /** A node's status changed. */
  SEAFOAM_EVENT_STATUS = 1,
  /** Another member sent a broadcast. */
  SEAFOAM_EVENT_BROADCAST = 2,
  /** Another member sent a message to this node. */
  SEAFOAM_EVENT_MESSAGE = 3,
  /** A leader was elected, or the leader was lost. */
  SEAFOAM_EVENT_LEADER = 4,
  /** The cluster gained or lost its quorum. */
  SEAFOAM_EVENT_VALIDITY = 5,
  /** A node's tags, metadata, address or datacenter changed. */
  SEAFOAM_EVENT_NODE = 6,
  /** Two running nodes use the same name. */
  SEAFOAM_EVENT_CONFLICT = 7,
  /** A link works in one direction only, or in both again. */
  SEAFOAM_EVENT_LINK = 8,
  /** Members that were dead have returned together: a partition healed. */
  SEAFOAM_EVENT_MERGED = 9,
  /** A whole datacenter was lost or has returned. */
  SEAFOAM_EVENT_DATACENTER = 10,
  /** Events are missing: the reader was too slow, or this node was cut off. */
  SEAFOAM_EVENT_LAGGED = 11,
  /** The cluster was closed. No event follows. */
  SEAFOAM_EVENT_CLOSED = 12,
  /** A member joined or left a group. */
  SEAFOAM_EVENT_MEMBER = 13,
  /** Another member of a group sent a request. */
  SEAFOAM_EVENT_REQUEST = 14,
  /** A member of a group responded to a request, or cannot. */
  SEAFOAM_EVENT_ANSWER = 15,
  /** A group exchanges the state of its members. */
  SEAFOAM_EVENT_STATE = 16,
  /** The work of a group was divided again. */
  SEAFOAM_EVENT_WORK = 17,
  /** Another member of a group sent a message to a subject. */
  SEAFOAM_EVENT_SUBJECT_MESSAGE = 18,
  /** Another member of a group sent a request to a subject. */
  SEAFOAM_EVENT_SUBJECT_REQUEST = 19,
  /** A watched presence entry was added, changed or removed. */
  SEAFOAM_EVENT_PRESENCE = 20,
};

/**
 * Severity of a log line, or the lowest severity to log. Later versions may add values.
 * `seafoam_log_level_name` returns the name.
 */
typedef int32_t seafoam_level;
enum {
  /** As a threshold: log everything. */
  SEAFOAM_LOG_ALL = 0,
  /** Details finer than `debug`. Not used today. */
  SEAFOAM_LOG_TRACE = 1,
  /** Members that are suspected, and rejected packets. */
  SEAFOAM_LOG_DEBUG = 2,
  /** What an operator wants to know. */
  SEAFOAM_LOG_INFO = 3,
  /** A problem that seafoam works around. */
  SEAFOAM_LOG_WARN = 4,
  /** An operation failed. */
  SEAFOAM_LOG_ERROR = 5,
  /** The cluster cannot continue. */
  SEAFOAM_LOG_FATAL = 6,
  /** As a threshold: log nothing. */
  SEAFOAM_LOG_OFF = 7,
};

/**
 * State of the quorum of the voters. Later versions may add values.
 * `seafoam_validity_state_name` returns the name.
 */
typedef int32_t seafoam_state;
enum {
  /** Membership only: no voter is configured or known, or `fallback` is set. */
  SEAFOAM_VALIDITY_FALLBACK = 0,
  /** Has not had a quorum of the voters yet. */
  SEAFOAM_VALIDITY_FORMING = 1,
  /** Has a quorum of the voters. */
  SEAFOAM_VALIDITY_VALID = 2,
  /** Has lost the quorum of the voters. */
  SEAFOAM_VALIDITY_INVALID = 3,
};

/**
 * Origin of the list of voters. Later versions may add values.
 * `seafoam_validity_basis_name` returns the name.
 */
typedef int32_t seafoam_basis;
enum {
  /** The configured list, the same on every node. */
  SEAFOAM_BASIS_LISTED = 0,
  /** Nodes that declare themselves voters. That suffices for a quorum, but not for elections. */
  SEAFOAM_BASIS_LEARNED = 1,
};

/**
 * How reliably a term is higher than all earlier ones. Later versions may add values.
 * `seafoam_term_quality_name` returns the name.
 */
typedef int32_t seafoam_quality;
enum {
  /** The highest term is stored on disk. */
  SEAFOAM_TERM_DURABLE = 0,
  /** The highest term is derived from the wall clock, which is weaker. */
  SEAFOAM_TERM_CLOCK_FLOOR = 1,
};

/**
 * Direction in which a link works, as seen from this node. Later versions may add values.
 * `seafoam_link_direction_name` returns the name.
 */
typedef int32_t seafoam_direction;
enum {
  /** This node receives the other node's packets, but not the reverse. */
  SEAFOAM_LINK_INBOUND = 1,
  /** The other node receives this node's packets, but not the reverse. */
  SEAFOAM_LINK_OUTBOUND = 2,
  /** The link works in both directions again. */
  SEAFOAM_LINK_BOTH = 3,
};

/**
 * Result of a TCP probe of an unresponsive node. Later versions may add values.
 * `seafoam_hint_name` returns the name.
 */
typedef int32_t seafoam_hint;
enum {
  /** No connection was tried, or its result is not known yet. */
  SEAFOAM_HINT_NONE = 0,
  /** No response: the host is dead, or the network is cut. */
  SEAFOAM_HINT_SILENT = 1,
  /** Accepted: the process is paused, or its datagrams are lost. */
  SEAFOAM_HINT_HUNG = 2,
  /** Connection refused: the process has exited. */
  SEAFOAM_HINT_GONE = 3,
};

/**
 * Reason why no member answered at an address. Later versions may add values.
 * `seafoam_join_reason_name` returns the name.
 */
typedef int32_t seafoam_join_reason;
enum {
  /** No node listens on that address and port. */
  SEAFOAM_JOIN_REFUSED = 1,
  /** Another service responds, or a node with another `cluster_name`, key or user. */
  SEAFOAM_JOIN_FOREIGN = 2,
  /** The host name could not be resolved. */
  SEAFOAM_JOIN_UNRESOLVED = 3,
  /** No response arrived before the timeout. */
  SEAFOAM_JOIN_SILENT = 4,
  /** A node listens there, but had no capacity for another connection before the timeout. */
  SEAFOAM_JOIN_BUSY = 5,
};

/**
 * Kind of an event of a map's watch. Later versions may add values.
 * `seafoam_map_event_kind_name` returns the name.
 */
typedef int32_t seafoam_map_event_kind;
enum {
  /** The entry exists, or was written. */
  SEAFOAM_MAP_SET = 0,
  /** The entry was deleted or evicted, or has expired. Its value is empty. */
  SEAFOAM_MAP_REMOVED = 1,
  /** All existing entries have been reported. */
  SEAFOAM_MAP_SYNCED = 2,
  /** The watch has fallen behind. Discard what it has reported: the existing entries follow. */
  SEAFOAM_MAP_RELOAD = 3,
  /** All copies were lost, and the map has started empty. The existing entries follow. */
  SEAFOAM_MAP_RESET = 4,
};

/** `seafoam_node_ping_millis` before the first ping. */
#define SEAFOAM_PING_NO_DATA (-1.0)
/** `seafoam_node_ping_millis` if the last ping timed out. */
#define SEAFOAM_PING_TIMED_OUT (-2.0)
/** `seafoam_node_datacenter` of a node without a datacenter. */
#define SEAFOAM_DATACENTER_NONE 255
/** Bit of an event kind in a set of kinds. Combine bits with `|`. */
#define SEAFOAM_EVENT_BIT(kind) (UINT32_C(1) << (kind))

/* Limits. A name without a unit, such as BYTES, is a number of items. */
#define SEAFOAM_LIMIT_BROADCAST_BYTES 1024
#define SEAFOAM_LIMIT_BROADCAST_QUEUE 1024
#define SEAFOAM_LIMIT_CALLBACK_WAIT_MILLIS 1000
#define SEAFOAM_LIMIT_CLUSTER_NAME_BYTES 255
#define SEAFOAM_LIMIT_EVENT_CAPACITY_MAXIMUM 1048576
#define SEAFOAM_LIMIT_EVENT_CAPACITY_MINIMUM 1
#define SEAFOAM_LIMIT_INITIAL_HOSTS 256
#define SEAFOAM_LIMIT_LISTEN_PORTS 64
#define SEAFOAM_LIMIT_LOG_LINES 1024
#define SEAFOAM_LIMIT_MESSAGE_BYTES 65536
#define SEAFOAM_LIMIT_META_BYTES 512
#define SEAFOAM_LIMIT_NAME_BYTES 253
#define SEAFOAM_LIMIT_SUBSCRIPTION_BYTES 4194304
#define SEAFOAM_LIMIT_SUBSCRIPTIONS 1024
#define SEAFOAM_LIMIT_TAGS_BYTES 512
#define SEAFOAM_LIMIT_WAIT_MILLIS INT64_C(1000000000000)

/**
 * Name of the cluster, part of every packet. A node ignores packets of other clusters. Leaders, jobs, tasks, locks, claims and maps require it, unless the cluster has voters. Groups require it too, unless the cluster has voters or a key.
 * Takes a text of 1 to 255 bytes; fixed at start.
 */
#define SEAFOAM_KEY_CLUSTER_NAME "cluster_name"
#define SEAFOAM_ENV_CLUSTER_NAME "SEAFOAM_CLUSTER_NAME"
#define SEAFOAM_DEFAULT_CLUSTER_NAME "seafoam"

/**
 * IPv4 or IPv6 address to listen on. An address beyond loopback requires a key, a certificate or `insecure`. Default: `127.0.0.1`; `0.0.0.0` with a store as `arbiter`, or with seeds or voters on other hosts.
 * Takes an IPv4 or IPv6 address; fixed at start.
 */
#define SEAFOAM_KEY_LISTEN_IP "listen_ip"
#define SEAFOAM_ENV_LISTEN_IP "SEAFOAM_LISTEN_IP"
#define SEAFOAM_DEFAULT_LISTEN_IP "127.0.0.1"

/**
 * UDP and TCP port to listen on. A range such as `9999-10030` means its first free port, and 0 any free port. Default: `9999-10030`, or any free port if that is full; `9999` for a voter, or with a port in `advertise_address`.
 * Takes a whole number from 0 to 65535, or a range of at most 64 ports such as 9999-10030; fixed at start.
 */
#define SEAFOAM_KEY_LISTEN_PORT "listen_port"
#define SEAFOAM_ENV_LISTEN_PORT "SEAFOAM_LISTEN_PORT"
#define SEAFOAM_DEFAULT_LISTEN_PORT "9999"

/**
 * The `host:port` that other members use to reach this node. Without a port, the port that the node listens on. Default: the listen address.
 * Takes host:port, ip:port or [ipv6]:port, or only the host; fixed at start.
 */
#define SEAFOAM_KEY_ADVERTISE_ADDRESS "advertise_address"
#define SEAFOAM_ENV_ADVERTISE_ADDRESS "SEAFOAM_ADVERTISE_ADDRESS"
#define SEAFOAM_DEFAULT_ADVERTISE_ADDRESS ""

/**
 * Name of this node, unique in the cluster. Default: the advertised address.
 * Takes 1 to 253 bytes of ASCII letters, digits and the characters ._:%[]-; fixed at start.
 */
#define SEAFOAM_KEY_NAME "name"
#define SEAFOAM_ENV_NAME "SEAFOAM_NAME"
#define SEAFOAM_DEFAULT_NAME ""

/**
 * Probe interval of the failure detector, in milliseconds.
 * Takes a whole number from 10 to 60000; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_HEARTBEAT_MILLIS "heartbeat_millis"
#define SEAFOAM_ENV_HEARTBEAT_MILLIS "SEAFOAM_HEARTBEAT_MILLIS"
#define SEAFOAM_DEFAULT_HEARTBEAT_MILLIS "500"

/**
 * Members that this node contacts to join: addresses, DNS names, `srv:NAME` for the SRV records of a name, or `file:PATH` for a file with one address per line. Names and files are read again at each attempt.
 * Takes a comma list of at most 256 entries, each host, host:port, ip:port, [ipv6]:port, srv:name or file:path; fixed at start.
 */
#define SEAFOAM_KEY_INITIAL_HOSTS "initial_hosts"
#define SEAFOAM_ENV_INITIAL_HOSTS "SEAFOAM_INITIAL_HOSTS"
#define SEAFOAM_DEFAULT_INITIAL_HOSTS ""

/**
 * Longest broadcast payload that this node sends, in bytes. With keys and the default `max_datagram_bytes`, at most 972.
 * Takes a whole number from 0 to 1024; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_MAX_BROADCAST_BYTES "max_broadcast_bytes"
#define SEAFOAM_ENV_MAX_BROADCAST_BYTES "SEAFOAM_MAX_BROADCAST_BYTES"
#define SEAFOAM_DEFAULT_MAX_BROADCAST_BYTES "256"

/**
 * Largest UDP payload that this node sends, in bytes.
 * Takes a whole number from 508 to 65000; fixed at start.
 */
#define SEAFOAM_KEY_MAX_DATAGRAM_BYTES "max_datagram_bytes"
#define SEAFOAM_ENV_MAX_DATAGRAM_BYTES "SEAFOAM_MAX_DATAGRAM_BYTES"
#define SEAFOAM_DEFAULT_MAX_DATAGRAM_BYTES "1200"

/**
 * Use UDP where it passes, and TCP elsewhere. With `false`, this node uses only TCP, with keys only TLS, and no multicast. Default: `true`, or `false` with a certificate.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_UDP "udp"
#define SEAFOAM_ENV_UDP "SEAFOAM_UDP"
#define SEAFOAM_DEFAULT_UDP "true"

/**
 * Announce this node by multicast at start, and listen for announcements of others. Default: `true`, or `false` with an `arbiter`.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_MULTICAST_ENABLED "multicast_enabled"
#define SEAFOAM_ENV_MULTICAST_ENABLED "SEAFOAM_MULTICAST_ENABLED"
#define SEAFOAM_DEFAULT_MULTICAST_ENABLED "true"

/**
 * Interval between multicast announcements, in seconds. 0 announces this node at start, and again only while it knows no other member.
 * Takes a whole number from 0 to 86400; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_MULTICAST_ANNOUNCE_INTERVAL_SECONDS "multicast_announce_interval_seconds"
#define SEAFOAM_ENV_MULTICAST_ANNOUNCE_INTERVAL_SECONDS "SEAFOAM_MULTICAST_ANNOUNCE_INTERVAL"
#define SEAFOAM_DEFAULT_MULTICAST_ANNOUNCE_INTERVAL_SECONDS "0"

/**
 * Multicast group. Announcements never leave the subnet. Default: 224.0.0.0 if `listen_ip` is IPv4, otherwise ff02::1.
 * Takes an IPv4 or IPv6 multicast address; fixed at start.
 */
#define SEAFOAM_KEY_MULTICAST_ADDRESS "multicast_address"
#define SEAFOAM_ENV_MULTICAST_ADDRESS "SEAFOAM_MULTICAST_ADDRESS"
#define SEAFOAM_DEFAULT_MULTICAST_ADDRESS ""

/**
 * UDP port of multicast announcements.
 * Takes a whole number from 1 to 65535; fixed at start.
 */
#define SEAFOAM_KEY_MULTICAST_PORT "multicast_port"
#define SEAFOAM_ENV_MULTICAST_PORT "SEAFOAM_MULTICAST_PORT"
#define SEAFOAM_DEFAULT_MULTICAST_PORT "9998"

/**
 * Round-trip time that is assumed before there are measurements, in milliseconds. 0 restores the default.
 * Takes a whole number from 0 to 60000; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_PING_HISTORY_FRONTLOAD_MILLIS "ping_history_frontload_millis"
#define SEAFOAM_ENV_PING_HISTORY_FRONTLOAD_MILLIS "SEAFOAM_PING_HISTORY_FRONTLOAD"
#define SEAFOAM_DEFAULT_PING_HISTORY_FRONTLOAD_MILLIS "200"

/**
 * Lower bound of the timeout of a ping, in milliseconds.
 * Takes a whole number from 1 to 60000; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_MIN_PING_TIME_MILLIS "min_ping_time_millis"
#define SEAFOAM_ENV_MIN_PING_TIME_MILLIS "SEAFOAM_MIN_PING_TIME"
#define SEAFOAM_DEFAULT_MIN_PING_TIME_MILLIS "150"

/**
 * Datacenter of this node. 255 means none.
 * Takes a whole number from 0 to 255; fixed at start.
 */
#define SEAFOAM_KEY_DATACENTER "datacenter"
#define SEAFOAM_ENV_DATACENTER "SEAFOAM_DATACENTER"
#define SEAFOAM_DEFAULT_DATACENTER "255"

/**
 * Whether this node is a lighthouse, that is, a voter. Must agree with `lighthouses` if that is set.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_IS_LIGHTHOUSE "is_lighthouse"
#define SEAFOAM_ENV_IS_LIGHTHOUSE "SEAFOAM_IS_LIGHTHOUSE"
#define SEAFOAM_DEFAULT_IS_LIGHTHOUSE "false"

/**
 * The lighthouses (voters) of the cluster: the same list on every node, in any order, each as `ip:port` or `name=host:port`. They also serve as seeds. The leader can add or remove one while the cluster runs.
 * Takes a comma list of at most 15 entries with different names, each ip:port, [ipv6]:port or name=host:port, optionally followed by @datacenter; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_LIGHTHOUSES "lighthouses"
#define SEAFOAM_ENV_LIGHTHOUSES "SEAFOAM_LIGHTHOUSES"
#define SEAFOAM_DEFAULT_LIGHTHOUSES ""

/**
 * The store that decides leaders, jobs and claims instead of voters: the URL of a PostgreSQL database or `kubernetes`, in which nodes also find each other, or `in-process` for tests. Only its kind is ever shown. The absolute path of a directory sets `store_dir`, and states that no other container takes part. `none` states only the latter.
 * Takes a text of 1 to 8192 bytes; fixed at start.
 */
#define SEAFOAM_KEY_ARBITER "arbiter"
#define SEAFOAM_ENV_ARBITER "SEAFOAM_ARBITER"
#define SEAFOAM_DEFAULT_ARBITER ""

/**
 * Whether this node communicates with other nodes. With `false`, it uses only its `arbiter`, opens no port and needs no key: leaders, jobs, tasks, locks and claims work, and calls that need other members fail with `not_available`.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_PEERS_ENABLED "peers_enabled"
#define SEAFOAM_ENV_PEERS_ENABLED "SEAFOAM_PEERS_ENABLED"
#define SEAFOAM_DEFAULT_PEERS_ENABLED "true"

/**
 * Number of voters that a side of a partition must reach to have a quorum.
 * Takes majority, all, any, or a number from 1 to 15; fixed at start.
 */
#define SEAFOAM_KEY_VALIDITY_RULE "validity_rule"
#define SEAFOAM_ENV_VALIDITY_RULE "SEAFOAM_VALIDITY_RULE"
#define SEAFOAM_DEFAULT_VALIDITY_RULE "majority"

/**
 * Membership only: no quorum and no leader.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_FALLBACK "fallback"
#define SEAFOAM_ENV_FALLBACK "SEAFOAM_FALLBACK"
#define SEAFOAM_DEFAULT_FALLBACK "false"

/**
 * Whether this node may become the leader.
 * Takes true or false; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_LEADER_ELIGIBLE "leader_eligible"
#define SEAFOAM_ENV_LEADER_ELIGIBLE "SEAFOAM_LEADER_ELIGIBLE"
#define SEAFOAM_DEFAULT_LEADER_ELIGIBLE "true"

/**
 * Elect one leader for the whole cluster, or one for each datacenter.
 * Takes one of global, datacenter; fixed at start.
 */
#define SEAFOAM_KEY_LEADER_SCOPE "leader_scope"
#define SEAFOAM_ENV_LEADER_SCOPE "SEAFOAM_LEADER_SCOPE"
#define SEAFOAM_DEFAULT_LEADER_SCOPE "global"

/**
 * Candidates with a higher priority campaign first.
 * Takes a whole number from 0 to 255; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_LEADER_PRIORITY "leader_priority"
#define SEAFOAM_ENV_LEADER_PRIORITY "SEAFOAM_LEADER_PRIORITY"
#define SEAFOAM_DEFAULT_LEADER_PRIORITY "0"

/**
 * Datacenters in which the leader should run, in order of preference. Does not affect safety.
 * Takes a comma list of whole numbers from 0 to 254; fixed at start.
 */
#define SEAFOAM_KEY_PREFER_DATACENTERS "prefer_datacenters"
#define SEAFOAM_ENV_PREFER_DATACENTERS "SEAFOAM_PREFER_DATACENTERS"
#define SEAFOAM_DEFAULT_PREFER_DATACENTERS ""

/**
 * Duration of a leader's lease without renewal, in milliseconds. Default: `3000`; `5000` with PostgreSQL, `10000` with Kubernetes.
 * Takes a whole number from 500 to 600000; fixed at start.
 */
#define SEAFOAM_KEY_LEADER_LEASE_MILLIS "leader_lease_millis"
#define SEAFOAM_ENV_LEADER_LEASE_MILLIS "SEAFOAM_LEADER_LEASE_MILLIS"
#define SEAFOAM_DEFAULT_LEADER_LEASE_MILLIS "3000"

/**
 * Let another member on this host report the exit of this process, so that its leadership and exclusive work move immediately. This node reports the exits of others too. Linux only. Default: `true`, or `false` with a certificate and no key.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_LAST_WILL "last_will"
#define SEAFOAM_ENV_LAST_WILL "SEAFOAM_LAST_WILL"
#define SEAFOAM_DEFAULT_LAST_WILL "true"

/**
 * Report the exit of this process only when its child processes have exited too. They inherit a file descriptor for this.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_LAST_WILL_AWAITS_CHILDREN "last_will_awaits_children"
#define SEAFOAM_ENV_LAST_WILL_AWAITS_CHILDREN "SEAFOAM_LAST_WILL_AWAITS_CHILDREN"
#define SEAFOAM_DEFAULT_LAST_WILL_AWAITS_CHILDREN "false"

/**
 * If a running member has this node's name at the start, wait until it has exited instead of closing with `conflict`. Until then, this node is not a member and does not vote, lead or decide claims.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_WAIT_FOR_NAME "wait_for_name"
#define SEAFOAM_ENV_WAIT_FOR_NAME "SEAFOAM_WAIT_FOR_NAME"
#define SEAFOAM_DEFAULT_WAIT_FOR_NAME "false"

/**
 * Directory in which a node remembers the addresses of members, and a voter also its list, terms, claims, tasks and locks. Each node needs its own. Default: none; for a voter, one in the user's directory.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_STATE_DIR "state_dir"
#define SEAFOAM_ENV_STATE_DIR "SEAFOAM_STATE_DIR"
#define SEAFOAM_DEFAULT_STATE_DIR ""

/**
 * Directory that decides leaders, jobs, tasks, locks and claims on one machine, if there are neither voters nor an `arbiter`. Default: the one that the cluster has used on this machine, or else `seafoam` in the user's directory for state, such as `~/.local/state`.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_STORE_DIR "store_dir"
#define SEAFOAM_ENV_STORE_DIR "SEAFOAM_STORE_DIR"
#define SEAFOAM_DEFAULT_STORE_DIR ""

/**
 * Keys that encrypt the traffic, 32 bytes each in base64 or hexadecimal. The node encrypts with the first one and decrypts with all. Never shown.
 * Takes comma-separated 32-byte keys in base64 or hexadecimal; fixed at start.
 */
#define SEAFOAM_KEY_KEYS "keys"
#define SEAFOAM_ENV_KEYS "SEAFOAM_KEYS"
#define SEAFOAM_DEFAULT_KEYS ""

/**
 * File with one key per line, instead of `keys`. Other users must not be able to read it (mode 0600). If root owns it, its group may.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_KEYS_FILE "keys_file"
#define SEAFOAM_ENV_KEYS_FILE "SEAFOAM_KEYS_FILE"
#define SEAFOAM_DEFAULT_KEYS_FILE ""

/**
 * Time in which the application must stop its work, in milliseconds. `leave` then continues. The lead, jobs, exclusive keys, tasks and locks stay held until their work has ended. An application that reads no events for this long loses its keys of `share` and `owner`, is told to stop its work on exclusive keys, and gets no new ones. One that does not start a job for this long loses that job. 0 means no limit.
 * Takes a whole number from 0 to 86400000; fixed at start.
 */
#define SEAFOAM_KEY_WORK_TIMEOUT_MILLIS "work_timeout_millis"
#define SEAFOAM_ENV_WORK_TIMEOUT_MILLIS "SEAFOAM_WORK_TIMEOUT_MILLIS"
#define SEAFOAM_DEFAULT_WORK_TIMEOUT_MILLIS "20000"

/**
 * Admit anybody without a key: allow listening beyond loopback, and on loopback admit the other users of the machine, also to the admin endpoint.
 * Takes true or false; fixed at start.
 */
#define SEAFOAM_KEY_INSECURE "insecure"
#define SEAFOAM_ENV_INSECURE "SEAFOAM_INSECURE"
#define SEAFOAM_DEFAULT_INSECURE "false"

/**
 * Key and value pairs that all members see.
 * Takes key=value pairs with commas between, 512 bytes at most; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_TAGS "tags"
#define SEAFOAM_ENV_TAGS "SEAFOAM_TAGS"
#define SEAFOAM_DEFAULT_TAGS ""

/**
 * Metadata of this node at its start, which all members see: bytes in code, text elsewhere. `set_meta` changes it later.
 * Takes a text of 0 to 512 bytes; fixed at start.
 */
#define SEAFOAM_KEY_META "meta"
#define SEAFOAM_ENV_META "SEAFOAM_META"
#define SEAFOAM_DEFAULT_META ""

/**
 * Name and version of this application, as the admin endpoint and the command show it. Default: the name of the executable.
 * Takes a text of 1 to 128 bytes; fixed at start.
 */
#define SEAFOAM_KEY_PROGRAM "program"
#define SEAFOAM_ENV_PROGRAM "SEAFOAM_PROGRAM"
#define SEAFOAM_DEFAULT_PROGRAM ""

/**
 * Number of events that wait for a slow reader, per subscription.
 * Takes a whole number from 1 to 1048576; fixed at start.
 */
#define SEAFOAM_KEY_EVENT_CAPACITY "event_capacity"
#define SEAFOAM_ENV_EVENT_CAPACITY "SEAFOAM_EVENT_CAPACITY"
#define SEAFOAM_DEFAULT_EVENT_CAPACITY "1024"

/**
 * Shortest time from the suspicion of a silent member to its death, in milliseconds. Default: `1200`; `3000` with the `profile` patient, `600` with one_second.
 * Takes a whole number from 50 to 600000; fixed at start.
 */
#define SEAFOAM_KEY_SUSPICION_FLOOR_MILLIS "suspicion_floor_millis"
#define SEAFOAM_ENV_SUSPICION_FLOOR_MILLIS "SEAFOAM_SUSPICION_FLOOR"
#define SEAFOAM_DEFAULT_SUSPICION_FLOOR_MILLIS ""

/**
 * Time between suspicion and death for a process that is paused while its host still accepts connections, in milliseconds. Default: `10000`; `15000` with the `profile` patient.
 * Takes a whole number from 50 to 600000; fixed at start.
 */
#define SEAFOAM_KEY_HUNG_PATIENCE_MILLIS "hung_patience_millis"
#define SEAFOAM_ENV_HUNG_PATIENCE_MILLIS "SEAFOAM_HUNG_PATIENCE"
#define SEAFOAM_DEFAULT_HUNG_PATIENCE_MILLIS ""

/**
 * Maximum number of nodes in the table, including the local node.
 * Takes a whole number from 2 to 16384; fixed at start.
 */
#define SEAFOAM_KEY_MAX_MEMBERS "max_members"
#define SEAFOAM_ENV_MAX_MEMBERS "SEAFOAM_MAX_MEMBERS"
#define SEAFOAM_DEFAULT_MAX_MEMBERS "16384"

/**
 * Time after which a dead member is removed from the table, in seconds. 0 keeps it, so that a member returns after a network partition of any length. Default: `600` with a store as `arbiter`; `86400` with seeds or voters; otherwise `0`.
 * Takes a whole number from 0 to 31536000; fixed at start.
 */
#define SEAFOAM_KEY_FORGET_DEAD_AFTER_SECONDS "forget_dead_after_seconds"
#define SEAFOAM_ENV_FORGET_DEAD_AFTER_SECONDS "SEAFOAM_FORGET_DEAD_AFTER"
#define SEAFOAM_DEFAULT_FORGET_DEAD_AFTER_SECONDS "0"

/**
 * Lowest level that is logged. It applies to the whole process: the last cluster that sets it wins.
 * Takes one of all, trace, debug, info, warn, error, fatal, off; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_LOG_LEVEL "log_level"
#define SEAFOAM_ENV_LOG_LEVEL "SEAFOAM_LOG_LEVEL"
#define SEAFOAM_DEFAULT_LOG_LEVEL "info"

/**
 * Set of defaults for the timing of the failure detector.
 * Takes one of fast, patient, one_second; fixed at start.
 */
#define SEAFOAM_KEY_PROFILE "profile"
#define SEAFOAM_ENV_PROFILE "SEAFOAM_PROFILE"
#define SEAFOAM_DEFAULT_PROFILE "fast"

/**
 * Address of the admin endpoint: members, statistics, metrics and actions over HTTP, and a live page. Not set by default. Port 0 takes any free port, a range such as `127.0.0.1:7373-7404` its first free port; `admin_address` then returns the address in use.
 * Takes ip:port, [ipv6]:port, localhost:port or unix:path; the port can be a range of at most 64 ports such as 7373-7390; fixed at start.
 */
#define SEAFOAM_KEY_ADMIN_ADDRESS "admin_address"
#define SEAFOAM_ENV_ADMIN_ADDRESS "SEAFOAM_ADMIN_ADDRESS"
#define SEAFOAM_DEFAULT_ADMIN_ADDRESS ""

/**
 * File with the token that gives full access to the admin endpoint. Beyond loopback, the endpoint requires it, `metrics_token_file` or `tls_admins`. Other users must not be able to read it (mode 0600). If root owns it, its group may.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_ADMIN_TOKEN_FILE "admin_token_file"
#define SEAFOAM_ENV_ADMIN_TOKEN_FILE "SEAFOAM_ADMIN_TOKEN_FILE"
#define SEAFOAM_DEFAULT_ADMIN_TOKEN_FILE ""

/**
 * File with the password for PostgreSQL, instead of the one in `arbiter`. It is read at each login, so the password can change without a restart.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_ARBITER_PASSWORD_FILE "arbiter_password_file"
#define SEAFOAM_ENV_ARBITER_PASSWORD_FILE "SEAFOAM_ARBITER_PASSWORD_FILE"
#define SEAFOAM_DEFAULT_ARBITER_PASSWORD_FILE ""

/**
 * File with a token that opens only `GET /metrics` of the admin endpoint, for a monitoring system. It needs the same mode as `admin_token_file`.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_METRICS_TOKEN_FILE "metrics_token_file"
#define SEAFOAM_ENV_METRICS_TOKEN_FILE "SEAFOAM_METRICS_TOKEN_FILE"
#define SEAFOAM_DEFAULT_METRICS_TOKEN_FILE ""

/**
 * File with this node's certificate, followed by its intermediate ones. All traffic then uses mutual TLS, and the node needs no key. Requires `tls_key_file`, `tls_ca_file`, `tls_members` and `cluster_name`. The files are read again every second.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_TLS_CERT_FILE "tls_cert_file"
#define SEAFOAM_ENV_TLS_CERT_FILE "SEAFOAM_TLS_CERT_FILE"
#define SEAFOAM_DEFAULT_TLS_CERT_FILE ""

/**
 * File with the private key of `tls_cert_file`. Other users must not be able to read it (mode 0600). If root owns it, its group may.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_TLS_KEY_FILE "tls_key_file"
#define SEAFOAM_ENV_TLS_KEY_FILE "SEAFOAM_TLS_KEY_FILE"
#define SEAFOAM_DEFAULT_TLS_KEY_FILE ""

/**
 * File with the certificates of the authorities that sign those of members and administrators.
 * Takes a path of up to 4096 bytes; fixed at start.
 */
#define SEAFOAM_KEY_TLS_CA_FILE "tls_ca_file"
#define SEAFOAM_ENV_TLS_CA_FILE "SEAFOAM_TLS_CA_FILE"
#define SEAFOAM_DEFAULT_TLS_CA_FILE ""

/**
 * The identities that may be members, or `file:PATH` for a file with one per line. The identity of a certificate is its first URI, or else its first DNS name. `*` matches within one segment or label.
 * Takes a comma list of at most 1024 entries, each a URI such as spiffe://example.org/shop, a DNS name or file:path; one * can stand for a part of a segment or label; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_TLS_MEMBERS "tls_members"
#define SEAFOAM_ENV_TLS_MEMBERS "SEAFOAM_TLS_MEMBERS"
#define SEAFOAM_DEFAULT_TLS_MEMBERS ""

/**
 * The identities whose certificates give full access to the admin endpoint, in the form of `tls_members`.
 * Takes a comma list of at most 1024 entries, each a URI such as spiffe://example.org/shop, a DNS name or file:path; one * can stand for a part of a segment or label; can be changed while the cluster runs.
 */
#define SEAFOAM_KEY_TLS_ADMINS "tls_admins"
#define SEAFOAM_ENV_TLS_ADMINS "SEAFOAM_TLS_ADMINS"
#define SEAFOAM_DEFAULT_TLS_ADMINS ""



/**
 * The `weight` with which a node shares keys and keeps its weight in the group.
 */
#define SEAFOAM_SAME_WEIGHT 255

/**
 * Version of the layout that `seafoam_events_next_flat` writes. New fields are added at the ends
 * of the structs without a new version, so step from record to record by `event_size` and
 * `node_size`. Any other change raises the version.
 */
#define SEAFOAM_FLAT_VERSION 1

/**
 * Size of a buffer that has room for any single event of a cluster, in bytes. An event of a group
 * can need more. A larger buffer can also receive more events per call.
 */
#define SEAFOAM_FLAT_ANY_EVENT_BYTES 131072

/**
 * Value of `node` for a flat event without a node.
 */
#define SEAFOAM_FLAT_NO_NODE 4294967295

/**
 * The `remember_millis` of a claim that never expires.
 */
#define SEAFOAM_REMEMBER_FOREVER UINT64_MAX

/**
 * A target: all other members. It takes no name.
 */
#define SEAFOAM_TO_ALL 0

/**
 * A target: the one member with this name or address.
 */
#define SEAFOAM_TO_MEMBER 1

/**
 * A target: those of the names or addresses that belong to other members of the group.
 */
#define SEAFOAM_TO_MEMBERS 2

/**
 * A target: the subscribers of the one name, which is a subject.
 */
#define SEAFOAM_TO_SUBJECT 3

/**
 * The call waits for nothing, as `seafoam_group_post` does.
 */
#define SEAFOAM_AWAIT_NOTHING 0

/**
 * The call waits for the nodes of the members to confirm the message. For `SEAFOAM_TO_MEMBER`, it
 * ends as `seafoam_group_send` does, in `seafoam_call_finish`. Otherwise it ends as
 * `seafoam_group_publish` does, in `seafoam_call_finish_receipt`.
 */
#define SEAFOAM_AWAIT_RECEIPT 1

/**
 * The call waits for the response of the member or of one subscriber, as `seafoam_group_request`
 * does. `seafoam_call_finish_event` gets it.
 */
#define SEAFOAM_AWAIT_ANSWER 2

/**
 * Each member of the target responds, as to `seafoam_group_ask`. `seafoam_call_finish_events` gets
 * the responses.
 */
#define SEAFOAM_AWAIT_ANSWERS 3

/**
 * The member responds in parts, as to `seafoam_group_stream`. `seafoam_call_finish_events` gets them.
 */
#define SEAFOAM_AWAIT_PARTS 4

/**
 * The `if_version` of a write without a condition.
 */
#define SEAFOAM_ANY_VERSION UINT64_MAX

/**
 * A call in progress, which a function with the suffix `_async` has started. It needs no thread.
 *
 * Wait for it with `seafoam_call_poll` or `seafoam_call_notify`, take its result with the function
 * `seafoam_call_finish...` that its documentation names, and free it. It stays valid after its
 * cluster or group was freed.
 */
typedef struct seafoam_call seafoam_call;

/**
 * An installed callback, or an installed pair of leadership callbacks.
 */
typedef struct seafoam_callback seafoam_callback;

/**
 * The next events of a watch, whose indexes start at 0. They never change and can be read from any
 * thread.
 */
typedef struct seafoam_changes seafoam_changes;

/**
 * A node and its membership in one cluster. A process can have any number of them. All functions
 * can be called from any thread and from callbacks.
 */
typedef struct seafoam_cluster seafoam_cluster;

/**
 * A queue of the tags of calls that have completed (see `seafoam_call_notify`). It can serve
 * several clusters, and has at most one entry for each call that was not freed.
 */
typedef struct seafoam_completions seafoam_completions;

/**
 * Configuration for starting clusters. One configuration can start any number of clusters and can
 * be used from any thread.
 */
typedef struct seafoam_config seafoam_config;

/**
 * A list of entries, whose indexes start at 0. It never changes and can be read from any thread.
 */
typedef struct seafoam_entries seafoam_entries;

/**
 * An entry of a shared map. It never changes and can be read from any thread.
 */
typedef struct seafoam_entry seafoam_entry;

/**
 * Error of a failed call. It never changes and can be read from any thread.
 */
typedef struct seafoam_error seafoam_error;

/**
 * An event of the cluster. It never changes and can be read from any thread. A function for a
 * field that this kind of event does not have returns NULL, 0, false or -1.
 */
typedef struct seafoam_event seafoam_event;

/**
 * A subscription to the events of a cluster, with its own bounded queue. Any number of threads can
 * read from it. Each event goes to one of them.
 *
 * If the readers are too slow, the queue drops the oldest broadcasts and messages, and a
 * `SEAFOAM_EVENT_LAGGED` event contains their number. Of the events about a status, the leader,
 * the validity or a datacenter, it keeps at least the newest one for each subject.
 */
typedef struct seafoam_events seafoam_events;

/**
 * This program's membership in a group, such as the processes that run the same service.
 *
 * Each member receives the messages of a sender in the order in which they were sent, and none twice. A
 * program that does not read for too long misses messages, and gets a lagged event with their number.
 */
typedef struct seafoam_group seafoam_group;

/**
 * Removes entries from the caches that have the same name in all processes, in any language.
 */
typedef struct seafoam_invalidator seafoam_invalidator;

/**
 * Result of `seafoam_cluster_join`: the members that answered, and the addresses at which none did.
 * It never changes and can be read from any thread.
 */
typedef struct seafoam_joined seafoam_joined;

/**
 * The encryption keys of all members, as each member reported them. It never changes and can be
 * read from any thread.
 */
typedef struct seafoam_key_report seafoam_key_report;

/**
 * A list of encryption keys. It contains their ids, never the keys themselves. It never changes
 * and can be read from any thread.
 */
typedef struct seafoam_keys seafoam_keys;

/**
 * A map from text to bytes in the memory of the members. The handle stays valid after its cluster
 * was freed.
 */
typedef struct seafoam_map seafoam_map;

/**
 * A list of open maps, whose indexes start at 0. After the last one, its functions return 0, false
 * or NULL. It never changes and can be read from any thread.
 */
typedef struct seafoam_maps seafoam_maps;

/**
 * Snapshot of a node in the table of members. It never changes and can be read from any thread.
 */
typedef struct seafoam_node seafoam_node;

/**
 * A list of nodes. It never changes and can be read from any thread.
 */
typedef struct seafoam_nodes seafoam_nodes;

/**
 * The result of one call of a `seafoam_handler`.
 */
typedef struct seafoam_outcome seafoam_outcome;

/**
 * A list of presence entries, whose indexes start at 0. It never changes and can be read from any
 * thread.
 */
typedef struct seafoam_presence seafoam_presence;

/**
 * Receipt of a broadcast: which members confirmed it in time, of those that were healthy when it
 * was sent. It never changes and can be read from any thread.
 */
typedef struct seafoam_receipt seafoam_receipt;

/**
 * The runs that this process gets of a task or as a leader, or a lock. Keeps the cluster open.
 *
 * Call `seafoam_run_next` until it starts no run, and after each run `seafoam_run_end`.
 */
typedef struct seafoam_run seafoam_run;

/**
 * Snapshot of all counters and gauges. It never changes and can be read from any thread.
 */
typedef struct seafoam_stats seafoam_stats;

/**
 * A list of task records, whose indexes start at 0. Times are milliseconds since the epoch. It never
 * changes and can be read from any thread.
 */
typedef struct seafoam_tasks seafoam_tasks;

/**
 * Whether this side of a partition has a quorum of the voters, and which ones are missing. It
 * never changes and can be read from any thread.
 */
typedef struct seafoam_validity seafoam_validity;

/**
 * Explains why a node is suspected or dead, from the point of view of this process. It never
 * changes and can be read from any thread.
 */
typedef struct seafoam_why seafoam_why;

/**
 * Called when the status of a node changes. `node` is borrowed and valid during the call.
 */
typedef void (*seafoam_status_function)(void *user_data,
                                        const seafoam_node *node,
                                        seafoam_status status);

/**
 * Function that frees the `user_data` of a callback. It is called when the callback will not be
 * called again.
 */
typedef void (*seafoam_drop)(void *user_data);

/**
 * Called for each broadcast from another member. `origin` and `bytes` are borrowed and valid
 * during the call.
 */
typedef void (*seafoam_broadcast_function)(void *user_data,
                                           const seafoam_node *origin,
                                           const uint8_t *bytes,
                                           size_t length);

/**
 * Called for each event of the selected kinds. `event` is borrowed and valid during the call.
 */
typedef void (*seafoam_event_function)(void *user_data, const seafoam_event *event);

/**
 * Removes a key from the cache of this process, or all entries if `key` is NULL. `key` has `length`
 * bytes of UTF-8 and a NUL after them, and is valid during the call.
 */
typedef void (*seafoam_remove_function)(void *user_data, const char *key, size_t length);

/**
 * Called when this node becomes the leader, with the term, the remaining time and the quality of
 * its lease.
 */
typedef void (*seafoam_elected_function)(void *user_data,
                                         uint64_t term,
                                         uint64_t remaining_millis,
                                         seafoam_quality quality);

/**
 * Called when the tenure with this term has ended.
 */
typedef void (*seafoam_lost_function)(void *user_data, uint64_t term);

/**
 * Called for each event of a group. `event` and `outcome` are valid during the call.
 */
typedef void (*seafoam_handler)(void *user_data,
                                const seafoam_event *event,
                                seafoam_outcome *outcome);

/**
 * What is sent in a group. Set `size`, and leave the fields that you do not need at 0:
 *
 * `seafoam_message message = {.size = sizeof message, .bytes = "hello", .length = 5};`
 */
typedef struct {
  /**
   * Size of this struct, to whose end later versions can add fields.
   */
  size_t size;
  /**
   * The payload.
   */
  const void *bytes;
  size_t length;
  /**
   * The name and then the value of each header, so twice `header_count` strings.
   */
  const char *const *headers;
  size_t header_count;
} seafoam_message;

/**
 * Function that receives log lines. It is called on a thread of the library, with one line at a
 * time. `line` is borrowed and valid during the call.
 */
typedef void (*seafoam_logger)(void *user_data, seafoam_level level, const char *line);

/**
 * Function that receives the log lines of one cluster, on a thread of the library, one line at a
 * time. `cluster` is the name of the cluster. `node` is the name of the local node, and empty until
 * the node has one. All strings are borrowed and valid during the call.
 */
typedef void (*seafoam_cluster_logger)(void *user_data,
                                       seafoam_level level,
                                       const char *cluster,
                                       const char *node,
                                       const char *line);

/**
 * A range of bytes in a flat batch: `length` bytes, `at` bytes after the start of the buffer.
 * Strings are UTF-8 without a NUL at the end.
 */
typedef struct {
  uint32_t at;
  uint32_t length;
} seafoam_flat_bytes;

/**
 * Header of a flat batch. Numbers are in the byte order of the machine. Records are aligned to 8
 * bytes if the buffer is.
 */
typedef struct {
  /**
   * Version of the layout: `SEAFOAM_FLAT_VERSION` of the library.
   */
  uint32_t version;
  /**
   * Number of events.
   */
  uint32_t events;
  /**
   * Offset of the first `seafoam_flat_event` from the start of the buffer, in bytes.
   */
  uint32_t events_at;
  /**
   * Distance between two `seafoam_flat_event` records, in bytes.
   */
  uint32_t event_size;
  /**
   * Number of nodes that the events refer to.
   */
  uint32_t nodes;
  /**
   * Offset of the first `seafoam_flat_node` from the start of the buffer, in bytes.
   */
  uint32_t nodes_at;
  /**
   * Distance between two `seafoam_flat_node` records, in bytes.
   */
  uint32_t node_size;
  /**
   * Length of the whole batch, in bytes.
   */
  uint32_t length;
  /**
   * Strings and payloads of all events, one after another. To keep them, it is enough to copy
   * this range.
   */
  seafoam_flat_bytes bytes;
  /**
   * Strings of all nodes, one after another.
   */
  seafoam_flat_bytes node_bytes;
} seafoam_flat_batch;

/**
 * An event in a flat batch. The kind determines which fields are used. Unused fields are 0, and
 * `node` is `SEAFOAM_FLAT_NO_NODE`.
 */
typedef struct {
  /**
   * Kind of the event (`SEAFOAM_EVENT_...`). Ignore kinds that you do not know.
   */
  int32_t kind;
  /**
   * Index of the node, origin, sender or leader among the nodes of the batch.
   */
  uint32_t node;
  /**
   * Broadcast: index. Leader: term. Validity: number of voters that form a quorum. Merged:
   * number of members. Datacenter: number. Lagged: number of missed events. Closed: code of the
   * error, or 0.
   */
  uint64_t number;
  /**
   * Status: new status. Leader: scope, or -1 for the whole cluster. Validity: state. Link:
   * direction. Datacenter: 1 if it was lost, 0 if it has returned. Presence: 0 if it is gone.
   * Answer and closed: `seafoam_error_is_member_gone` of the error.
   */
  int32_t status;
  /**
   * Status: previous status. Validity: basis. Answer and closed:
   * `seafoam_error_application_code` of the error.
   */
  int32_t previous;
  /**
   * Status: source. Broadcast: label. An empty label consists of `ip` and `port` of the origin
   * and the index, as in `1.2.3.4:9999:7` or `[2001:db8::1]:9999:7`. Conflict: other address.
   * Closed: message of the error. Validity: names of the included voters, separated by
   * `\n`. Message or request to a subject: subject. Presence: subject, `\n` and key.
   */
  seafoam_flat_bytes text;
  /**
   * Broadcast and message: payload. Validity: names of the missing voters, separated by
   * `\n`. Presence: value.
   */
  seafoam_flat_bytes bytes;
  /**
   * Message, request and answer in a group: each name and each value of the headers, followed by
   * NUL.
   */
  seafoam_flat_bytes headers;
} seafoam_flat_event;

/**
 * Snapshot of a node in a flat batch. Events of the batch with the same snapshot share it.
 */
typedef struct {
  uint64_t generation;
  uint64_t age_millis;
  uint64_t timestamp_millis;
  double ping_millis;
  seafoam_flat_bytes name;
  seafoam_flat_bytes address;
  seafoam_flat_bytes status_source;
  /**
   * Tags of the node. Each tag consists of the length of the name and the length of the value (4
   * bytes each, not aligned), then the name and the value.
   */
  seafoam_flat_bytes tags;
  uint32_t incarnation;
  int32_t status;
  int32_t rank;
  uint16_t port;
  uint16_t emit_counter;
  uint8_t datacenter;
  /**
   * 1 if the node is a voter, otherwise 0.
   */
  uint8_t is_lighthouse;
  /**
   * Length of the address in `ip`: 4 or 16 bytes, or 0 if the address is not known yet.
   */
  uint8_t ip_length;
  /**
   * For the packages for Go and Node. In C, `seafoam_node_tls_identity` returns the identity.
   */
  uint8_t reserved;
  /**
   * IP address of the node, in network byte order.
   */
  uint8_t ip[16];
  /**
   * For the packages for Go and Node. In C, `seafoam_node_meta` returns the metadata.
   */
  uint8_t reserved_end[4];
} seafoam_flat_node;

#ifdef __cplusplus
extern "C" {
#endif // __cplusplus

/**
 * Returns the version of the library, as `major.minor.patch`.
 *
 * Note: This is the loaded library. `SEAFOAM_VERSION` is the version of the header.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_version(void);

/**
 * Returns the version of the loaded library as a number that rises with each version, in the form
 * of `SEAFOAM_VERSION_NUMBER`.
 *
 * Threads: any.
 */
int seafoam_version_number(void);

/**
 * Sets the language that the nodes of this process report to operators, such as `"lua 5.4"`. It is
 * for bindings of other languages; the default is `"c"`. It applies to nodes that start later, and
 * is cut to 32 bytes.
 *
 * Ownership: the string is copied.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if `language` is NULL or not UTF-8.
 */
seafoam_code seafoam_set_language(const char *language, seafoam_error **error);

/**
 * Returns the wall clock in milliseconds since the epoch.
 *
 * Threads: any.
 */
uint64_t seafoam_now_millis(void);

/**
 * Gets the address of this machine.
 *
 * The result is the local address that the default route uses. If there is no default route, the
 * call prefers global addresses to private ones, private addresses to link-local ones, and IPv6 to
 * IPv4.
 *
 * The call succeeds and `*ip` is NULL if the machine has only loopback addresses.
 *
 * Ownership: free `*ip` with `seafoam_string_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_ADDRESS` if there is no default route and the system does not list its
 * addresses.
 */
seafoam_code seafoam_local_ip(char **ip, seafoam_error **error);

/**
 * Frees a string that a function of this library returned and that the caller owns. Does nothing
 * for NULL.
 *
 * Threads: any.
 */
void seafoam_string_free(char *text);

/**
 * Returns the code of an error, or `SEAFOAM_OK` for NULL.
 *
 * Threads: any.
 */
seafoam_code seafoam_error_code(const seafoam_error *error);

/**
 * Returns the message of an error: what failed, for which value, and which values are accepted.
 * Returns an empty string for NULL.
 *
 * Ownership: borrowed, valid as long as `error`.
 * Threads: any.
 */
const char *seafoam_error_message(const seafoam_error *error);

/**
 * Returns whether a `SEAFOAM_TIMEOUT` came early, because the member has died, has left, is unreachable
 * or has lost the request. It may have handled the message nevertheless. Returns false for NULL.
 *
 * Threads: any.
 */
bool seafoam_error_is_member_gone(const seafoam_error *error);

/**
 * Returns the code with which the handler of a request has rejected it (see `seafoam_outcome_reject`).
 * Returns 0 if it gave none, and for NULL.
 *
 * Threads: any.
 */
int32_t seafoam_error_application_code(const seafoam_error *error);

/**
 * Copies an error, for example one that is borrowed from an event. Returns NULL for NULL.
 *
 * Ownership: free the result with `seafoam_error_free`.
 * Threads: any.
 */
seafoam_error *seafoam_error_clone(const seafoam_error *error);

/**
 * Frees an error. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_error_free(seafoam_error *error);

/**
 * Returns the name of an error code, such as `timeout`. Returns `ok` for `SEAFOAM_OK`, and `?` for
 * an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_code_name(seafoam_code code);

/**
 * Returns the name of a node status, such as `alive`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_status_name(int status);

/**
 * Returns the name of a node rank, such as `leader`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_rank_name(int rank);

/**
 * Returns the name of an event kind, such as `broadcast`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_event_kind_name(int kind);

/**
 * Returns the name of a log level, such as `warn`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_log_level_name(int level);

/**
 * Returns the name of a validity state, such as `valid`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_validity_state_name(int state);

/**
 * Returns the name of a validity basis, such as `listed`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_validity_basis_name(int basis);

/**
 * Returns the name of a term quality, such as `durable`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_term_quality_name(int quality);

/**
 * Returns the name of a link direction, such as `inbound`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_link_direction_name(int direction);

/**
 * Returns the name of the result of a TCP probe, such as `gone`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_hint_name(int hint);

/**
 * Returns the name of the reason why no member answered at an address, such as `refused`, or `?` for
 * an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_join_reason_name(int reason);

/**
 * Returns the name of the kind of a map's event, such as `removed`, or `?` for an unknown number.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_map_event_kind_name(int kind);

/**
 * Creates a configuration in which no key is set. When a cluster starts, a key that is not set
 * gets its value from its environment variable (`SEAFOAM_ENV_...`), or else its default
 * (`SEAFOAM_DEFAULT_...`).
 *
 * Ownership: free the result with `seafoam_config_free`.
 * Threads: any.
 */
seafoam_config *seafoam_config_new(void);

/**
 * Sets a configuration key (`SEAFOAM_KEY_...`). The value is a string: a decimal number, `true` or
 * `false`, or a list separated by commas.
 *
 * Ownership: both strings are copied.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if the key does not exist or does not accept the value. The
 * message contains the key, the value and the accepted values. The configuration is unchanged.
 */
seafoam_code seafoam_config_set(seafoam_config *config,
                                const char *key,
                                const char *value,
                                seafoam_error **error);

/**
 * Sets the metadata with which a node starts, as `seafoam_cluster_set_meta` does for a running
 * node. Unlike `seafoam_config_set` with `SEAFOAM_KEY_META`, this takes any bytes.
 *
 * Ownership: the bytes are copied.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` for more than `SEAFOAM_LIMIT_META_BYTES`. The configuration is
 * unchanged.
 */
seafoam_code seafoam_config_set_meta(seafoam_config *config,
                                     const void *bytes,
                                     size_t length,
                                     seafoam_error **error);

/**
 * Makes clusters ignore the environment variables: a key that is not set gets its default.
 *
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if `config` is NULL.
 */
seafoam_code seafoam_config_ignore_environment(seafoam_config *config, seafoam_error **error);

/**
 * Frees a configuration. Does nothing for NULL. Clusters that were started with it keep running.
 *
 * Threads: any.
 */
void seafoam_config_free(seafoam_config *config);

/**
 * Starts a node, which listens immediately and joins the cluster in the background.
 *
 * It is not an error if a seed (an address in `initial_hosts`) is unreachable: the node keeps
 * trying to reach it. Use `seafoam_cluster_ready` to wait for other members.
 *
 * Note: `config` can be NULL. All values then come from the environment or are defaults.
 *
 * Ownership: free `*cluster` with `seafoam_cluster_free`. The caller keeps `config`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG`, `SEAFOAM_KEY_REQUIRED`, `SEAFOAM_ADDRESS_IN_USE`,
 * `SEAFOAM_INVALID_ADDRESS`; `SEAFOAM_RESOLVE_FAILED` if `advertise_address` cannot be resolved.
 * On failure, nothing is left running.
 */
seafoam_code seafoam_cluster_start(const seafoam_config *config,
                                   seafoam_cluster **cluster,
                                   seafoam_error **error);

/**
 * Creates a cluster without starting it. Subscriptions (`seafoam_cluster_events`) and callbacks
 * (such as `seafoam_cluster_on_event`) that are installed before `seafoam_cluster_start_prepared`
 * receive every event, from the first packet on. Other functions return `SEAFOAM_CLOSED` until the
 * cluster is started.
 *
 * `config` can be NULL, as in `seafoam_cluster_start`.
 *
 * Ownership: free `*cluster` with `seafoam_cluster_free`, even if it is never started. The caller
 * keeps `config`.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if `cluster` is NULL.
 */
seafoam_code seafoam_cluster_prepare(const seafoam_config *config,
                                     seafoam_cluster **cluster,
                                     seafoam_error **error);

/**
 * Starts a cluster that `seafoam_cluster_prepare` created. If this fails, it can be called again:
 * subscriptions and callbacks stay installed.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_start`; `SEAFOAM_BUSY` if the cluster is starting or running
 * already; `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_start_prepared(const seafoam_cluster *cluster, seafoam_error **error);

/**
 * Waits until the cluster has `min_members` healthy members, including this node.
 *
 * With `valid`, the call also waits until this node has a quorum (see `seafoam_cluster_is_valid`).
 * With a number below 2, it waits until this node has found the other members, or knows that there
 * are none.
 *
 * Before it returns, the call waits up to 1 s for the other members to learn of this node. After
 * it has returned, this node receives every broadcast, or a `SEAFOAM_EVENT_LAGGED` event reports
 * that some are missing. After `seafoam_cluster_leave`, the call fails with `SEAFOAM_CLOSED`.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 *
 * Errors: `SEAFOAM_TIMEOUT`, whose message gives the number of members, the missing voters and the
 * state of each seed (an address in `initial_hosts`); `SEAFOAM_CONFLICT` if another running
 * process has the name of this node, unless `wait_for_name` is set; `SEAFOAM_NOT_VALID`,
 * immediately, if `valid` is set and the configuration does not allow a quorum; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_ready(const seafoam_cluster *cluster,
                                   size_t min_members,
                                   bool valid,
                                   int64_t timeout_millis,
                                   seafoam_error **error);

/**
 * Waits until the other members are found, or it is clear that there are none.
 *
 * Use this call instead of `seafoam_cluster_ready` if the number of members is not known. It waits
 * for the node's first search, which usually takes milliseconds. A node that has found a member
 * waits for further seeds (the addresses in `initial_hosts`) until 1 s after its start. With
 * multicast, the search lasts `heartbeat_millis` plus 0.1 s, unless the node finds a member that
 * has been running for longer.
 *
 * A node that finds no member starts the cluster alone if its arbiter shows that no other member
 * runs. Without an arbiter, it does so if it is a voter, is one of its own seeds, or has no seeds.
 * It first waits up to 3 s for addresses that do not respond. Any other node keeps searching, so a
 * call that has failed can succeed later.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 *
 * Errors: `SEAFOAM_TIMEOUT` if the search is not complete in time, or after 30 s if the call has
 * no limit; the message gives the state of the arbiter and of each seed; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_settled(const seafoam_cluster *cluster,
                                     int64_t timeout_millis,
                                     seafoam_error **error);

/**
 * Announces that this node leaves, so that members do not report it as dead.
 *
 * The node first tells the application to stop its work: it ends its tenures (its periods as the
 * leader of the cluster or of a job), and takes away the keys of work that groups have assigned to
 * it. Its leadership, jobs and exclusive keys move to other nodes when the application has stopped
 * that work. The call waits for the work, and for running tasks and locks, for up to
 * `work_timeout_millis`, and then as long again for open requests. Its own timeout begins only
 * after these waits. The exception is a timeout of 0: the call then does not wait for the work,
 * and the node continues to leave in the background.
 *
 * Work has stopped only when its tenure, run or lock is given back, so do that before you make
 * this call. If work has not stopped in time, the node logs a warning. It keeps the lead, job,
 * exclusive keys, task or lock of that work, and stays a member, until the work has ended or the
 * process exits.
 *
 * Groups and locks remain usable while the node waits for the work.
 *
 * The node delivers its queued broadcasts and messages until the timeout expires, and logs a
 * warning about any that remain. That includes those that wait for its first search for members.
 * The call completes when enough members have acknowledged that this node leaves, or if no other
 * member is reachable. It is safe to make this call more than once. Read-only calls work until
 * `seafoam_cluster_close`.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT` if too few members acknowledged the announcement in time;
 * `SEAFOAM_TIMEOUT` if some members of a group have not received all of this node's messages;
 * `SEAFOAM_TIMEOUT` if messages still wait because the node has not found its cluster;
 * `SEAFOAM_TIMEOUT` if it has cut off a request whose caller still waited; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`. After a timeout, the node has left nevertheless.
 */
seafoam_code seafoam_cluster_leave(const seafoam_cluster *cluster,
                                   int64_t timeout_millis,
                                   seafoam_error **error);

/**
 * Delivers the queued messages, stops the node, and releases its resources.
 *
 * The call waits up to 5 s until the healthy members have the messages, responses and broadcasts
 * that this node has accepted. Without an earlier `seafoam_cluster_leave`, the other members then
 * report the node as `SEAFOAM_STATUS_DEAD`. If a leave is still in progress, the node takes up to
 * 500 ms more to announce it to the members. Broadcasts that were sent after the leave, and
 * releases of locks that nobody has waited for, are delivered within the same 500 ms.
 *
 * The call does not wait for the application's work to stop. A node whose lead, job, exclusive
 * key, task or lock is still in use keeps renewing it in the background, and leaves when that work
 * has ended. Until then it keeps its port and `state_dir`, but never keeps the process from
 * exiting.
 *
 * The rest takes much less than a second, or up to 2 s if the disk of `state_dir` does not
 * respond. Calls that are still waiting, and all later calls, fail with `SEAFOAM_CLOSED`.
 * Subscriptions end with a `SEAFOAM_EVENT_CLOSED` event. Callbacks have up to 1 s to handle the
 * events that are still queued, and are not called afterwards. It is safe to close the cluster
 * more than once, and to close it from a callback.
 *
 * Note: The call does not wait for a callback that makes it.
 *
 * Ownership: the handle must still be freed with `seafoam_cluster_free`.
 * Threads: any. Waits up to 1 s for a running callback, unless that callback makes this call.
 *
 * Errors: `SEAFOAM_TIMEOUT` if messages were not delivered, unless `seafoam_cluster_leave` has
 * reported that; `SEAFOAM_FORKED`. After a timeout, the cluster is closed nevertheless.
 */
seafoam_code seafoam_cluster_close(const seafoam_cluster *cluster, seafoam_error **error);

/**
 * Stops the node as a crash would, for tests.
 *
 * The call does what `seafoam_cluster_close` does, but drops the queued messages.
 *
 * Ownership: the handle must still be freed with `seafoam_cluster_free`.
 * Threads: as for `seafoam_cluster_close`.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_abort(const seafoam_cluster *cluster, seafoam_error **error);

/**
 * Returns whether the cluster is closed, by the application or by itself.
 *
 * In a forked child process, the cluster of the parent counts as closed.
 *
 * Note: The result is true for NULL, and false for a cluster that was not started yet.
 *
 * Threads: any.
 */
bool seafoam_cluster_is_closed(const seafoam_cluster *cluster);

/**
 * Closes the cluster without leaving it, and frees the handle. Does nothing for NULL.
 *
 * Subscriptions, nodes, events and callback handles of the cluster stay valid until they are
 * freed. If the cluster was never started, its subscriptions end.
 *
 * Threads: any, but not while another call uses this handle. In a forked child process, this only
 * frees memory.
 */
void seafoam_cluster_free(seafoam_cluster *cluster);

/**
 * Contacts addresses once, and returns the members that responded and the failures.
 *
 * The call waits until each address has responded or failed, or until the timeout. Addresses have
 * the same format as in `seafoam_cluster_add_node`. A host name counts as reached as soon as one
 * of its addresses responds. The call skips this node's own address, so all nodes can pass the
 * same list.
 *
 * If an address does not respond, the result lists it with the reason, and the node does not
 * contact it again. Use `seafoam_cluster_add_node` or `initial_hosts` for nodes that may start
 * later.
 *
 * The call fails if this node has left the cluster, because such a node cannot join again. In that
 * case, close the cluster and start a new one.
 *
 * It fails with `SEAFOAM_CONFLICT` if another running process has the name of this node. With
 * `wait_for_name`, the call first waits for that process to exit, until the timeout.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Note: `addresses` is an array of `count` strings. It can be NULL if `count` is 0.
 *
 * Ownership: the strings are copied. Free `*joined` with `seafoam_joined_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_ADDRESS` if an item of the list is not an address;
 * `SEAFOAM_INVALID_CONFIG` for more than 256 addresses; `SEAFOAM_BUSY` if other calls are
 * contacting too many addresses; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. No address was contacted in
 * these cases.
 */
seafoam_code seafoam_cluster_join(const seafoam_cluster *cluster,
                                  const char *const *addresses,
                                  size_t count,
                                  int64_t timeout_millis,
                                  seafoam_joined **joined,
                                  seafoam_error **error);

/**
 * Returns the number of members that answered, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_joined_members_length(const seafoam_joined *joined);

/**
 * Returns a member that answered, by its index, which starts at 0. Members are sorted by name.
 * Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `joined`.
 * Threads: any.
 */
const seafoam_node *seafoam_joined_members(const seafoam_joined *joined, size_t index);

/**
 * Returns the number of addresses at which no member answered, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_joined_failures_length(const seafoam_joined *joined);

/**
 * Returns an address at which no member answered, as it was given, by its index, which starts at 0.
 * Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `joined`.
 * Threads: any.
 */
const char *seafoam_joined_failure_address(const seafoam_joined *joined, size_t index);

/**
 * Returns why no member answered at the address with this index (`SEAFOAM_JOIN_...`), or -1 after
 * the last one.
 *
 * Threads: any.
 */
seafoam_join_reason seafoam_joined_failure_reason(const seafoam_joined *joined, size_t index);

/**
 * Returns why no member answered at the address with this index, as a text for people. Returns NULL
 * after the last one.
 *
 * Ownership: borrowed, valid as long as `joined`.
 * Threads: any.
 */
const char *seafoam_joined_failure_message(const seafoam_joined *joined, size_t index);

/**
 * Frees the result of `seafoam_cluster_join` and its nodes. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_joined_free(seafoam_joined *joined);

/**
 * Gets the leader that was last announced.
 *
 * The result can be out of date. To make sure that only one node acts, check
 * `seafoam_cluster_is_leader` on the leader itself. Also send the term of the leader's lease (its
 * fencing token) with each write, so that your database can reject writes with a lower term.
 *
 * The call succeeds and `*leader` is NULL if no leader is known.
 *
 * Ownership: free `*leader` with `seafoam_node_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_leader(const seafoam_cluster *cluster,
                                    seafoam_node **leader,
                                    seafoam_error **error);

/**
 * Returns whether this node leads at this instant.
 *
 * Each call compares the lease with the clock, but the process can be paused right after the call,
 * and lose the lease meanwhile. To let your database reject the writes of a former leader, send
 * the term (the fencing token) from `seafoam_cluster_lease` with each write. The result is false
 * if the cluster is not running.
 *
 * Note: The result is false for NULL.
 *
 * Threads: any.
 */
bool seafoam_cluster_is_leader(const seafoam_cluster *cluster);

/**
 * Gets the lease of this node at this instant, with its term.
 *
 * The call succeeds and `*held` is false if this node does not lead.
 *
 * Note: If this node leads, `*term` is the fencing token, `*remaining_millis` the remaining time
 * of the lease, and `*quality` (`SEAFOAM_TERM_...`) tells how reliably the term is higher than all
 * earlier ones. Otherwise the three values are 0, 0 and -1.
 *
 * Ownership: `term`, `remaining_millis` and `quality` can be NULL.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_lease(const seafoam_cluster *cluster,
                                   bool *held,
                                   uint64_t *term,
                                   uint64_t *remaining_millis,
                                   seafoam_quality *quality,
                                   seafoam_error **error);

/**
 * Gives up the lead.
 *
 * This node stops leading as soon as the call is made. The call completes when the arbiter or a
 * majority of the voters has confirmed the resignation, so that another node can be elected
 * immediately.
 *
 * Another node takes over when the application has stopped the work that it did as the leader. The
 * call waits up to `work_timeout_millis` for that.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_NOT_LEADER`; `SEAFOAM_TIMEOUT` if the work has not stopped in time, so that the
 * lead moves only later; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_resign(const seafoam_cluster *cluster, seafoam_error **error);

/**
 * Hands the lead over to another node, and waits until that node leads.
 *
 * As with `seafoam_cluster_resign`, the work that the application does as the leader stops before
 * the other node takes over.
 *
 * The argument `node` is a name or an address.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_NOT_LEADER`, `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_CONFIG` if the other node
 * is not alive, or is not eligible to lead; `SEAFOAM_TIMEOUT` if the other node did not become the
 * leader within 3 s; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. After a timeout, this node no longer
 * leads either, and a new election follows.
 */
seafoam_code seafoam_cluster_transfer_leadership(const seafoam_cluster *cluster,
                                                 const char *node,
                                                 seafoam_error **error);

/**
 * Gets the state of the quorum: which voters are present, missing and needed.
 *
 * During a network partition, the result describes the side that this node is on. A
 * `SEAFOAM_EVENT_VALIDITY` event reports each change.
 *
 * Ownership: free `*validity` with `seafoam_validity_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_validity(const seafoam_cluster *cluster,
                                      seafoam_validity **validity,
                                      seafoam_error **error);

/**
 * Returns whether this node's side of a partition has a quorum at this instant.
 *
 * Each call reads the clock, so the result is correct even after the process was paused. With an
 * arbiter (`arbiter`), the result is true while a member on this node's side is the leader. With
 * neither an arbiter nor a voter list (`lighthouses`), the result can be true only if
 * `validity_rule` is set to a number. The result is false if the cluster is not running.
 *
 * The result is only this node's view, so checking it does not prevent two nodes from acting at
 * the same time. To prevent that, use the leader's `seafoam_cluster_lease` and its term (the
 * fencing token).
 *
 * Note: The result is false for NULL.
 *
 * Threads: any.
 */
bool seafoam_cluster_is_valid(const seafoam_cluster *cluster);

/**
 * Returns the state of the quorum (`SEAFOAM_VALIDITY_...`), or -1 for NULL.
 *
 * Threads: any.
 */
seafoam_state seafoam_validity_state(const seafoam_validity *validity);

/**
 * Returns the origin of the list of voters (`SEAFOAM_BASIS_...`), or -1 for NULL.
 *
 * Threads: any.
 */
seafoam_basis seafoam_validity_basis(const seafoam_validity *validity);

/**
 * Returns the number of voters that form a quorum, or 0 for NULL.
 *
 * Threads: any.
 */
uint32_t seafoam_validity_needed(const seafoam_validity *validity);

/**
 * Returns the number of voters that this side of a partition includes, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_validity_seen_length(const seafoam_validity *validity);

/**
 * Returns the name of an included voter by its index, which starts at 0. Returns NULL after
 * the last one.
 *
 * Ownership: borrowed, valid as long as `validity`.
 * Threads: any.
 */
const char *seafoam_validity_seen(const seafoam_validity *validity, size_t index);

/**
 * Returns the number of missing voters, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_validity_missing_length(const seafoam_validity *validity);

/**
 * Returns the name of a missing voter by its index, which starts at 0. Returns NULL after the
 * last one.
 *
 * Ownership: borrowed, valid as long as `validity`.
 * Threads: any.
 */
const char *seafoam_validity_missing(const seafoam_validity *validity, size_t index);

/**
 * Frees a validity that `seafoam_cluster_validity` returned, but not one that is borrowed from an
 * event. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_validity_free(seafoam_validity *validity);

/**
 * Gets this node.
 *
 * Ownership: the node is a snapshot. Free `*node` with `seafoam_node_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_local_node(const seafoam_cluster *cluster,
                                        seafoam_node **node,
                                        seafoam_error **error);

/**
 * Gets every node in the member table, sorted by name.
 *
 * A node that has left stays in the table for 60 s. A dead node stays for
 * `forget_dead_after_seconds`, or forever if that setting is 0.
 *
 * Ownership: free `*nodes` with `seafoam_nodes_free`.
 * Threads: any. Does not wait for the network.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_all_nodes(const seafoam_cluster *cluster,
                                       seafoam_nodes **nodes,
                                       seafoam_error **error);

/**
 * Gets the alive and suspected nodes, including this one, sorted by name.
 *
 * Ownership: free `*nodes` with `seafoam_nodes_free`.
 * Threads: any. Does not wait for the network.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_healthy_nodes(const seafoam_cluster *cluster,
                                           seafoam_nodes **nodes,
                                           seafoam_error **error);

/**
 * Gets the node with this name or address.
 *
 * The call succeeds and `*node` is NULL if the member table has no such node.
 *
 * Ownership: free `*node` with `seafoam_node_free`.
 * Threads: any. Does not wait for the network.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_node(const seafoam_cluster *cluster,
                                  const char *name_or_address,
                                  seafoam_node **node,
                                  seafoam_error **error);

/**
 * Adds a node by its address, and contacts it until it responds.
 *
 * The address is `host`, `host:port` or `[v6]:port`. The default port is the `listen_port` of this
 * node, or 9999 if that setting is 0.
 *
 * The call returns the node immediately. Until the node responds, its status is
 * `SEAFOAM_STATUS_UNKNOWN` and its address serves as its name. When the node responds, the
 * application receives a `SEAFOAM_EVENT_NODE` event.
 *
 * Ownership: `node` can be NULL. Otherwise, free `*node` with `seafoam_node_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_ADDRESS`; `SEAFOAM_BUSY` if the member table is full; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_add_node(const seafoam_cluster *cluster,
                                      const char *address,
                                      seafoam_node **node,
                                      seafoam_error **error);

/**
 * Removes a node from this node's member table only, and returns it.
 *
 * The removed node returns to the table if a packet arrives directly from it, but not if other
 * members gossip about it. The call emits no event, so if the application builds its own member
 * list from events, that list still contains the node.
 *
 * The argument `node` is a name or an address.
 *
 * Ownership: `removed` receives the last snapshot of the node and can be NULL. Otherwise, free
 * `*removed` with `seafoam_node_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_ADDRESS` for the local node; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_remove_node(const seafoam_cluster *cluster,
                                         const char *node,
                                         seafoam_node **removed,
                                         seafoam_error **error);

/**
 * Removes a member that is dead or has left from all tables, and returns it.
 *
 * Members that are unreachable during the call remove the member too, if they become reachable
 * again within 24 hours. Gossip does not bring the removed member back, but if its process still
 * runs or starts again, it joins as usual.
 *
 * The argument `node` is a name or an address.
 *
 * Ownership: `forgotten` receives the last snapshot of the member and can be NULL. Otherwise, free
 * `*forgotten` with `seafoam_node_free`.
 * Threads: any. Does not wait for the network.
 *
 * Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_CONFIG` if the member is alive or suspected;
 * `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_forget(const seafoam_cluster *cluster,
                                    const char *node,
                                    seafoam_node **forgotten,
                                    seafoam_error **error);

/**
 * Pings a node and returns the round-trip time.
 *
 * The node can be a member, or the address of a node that is not a member.
 *
 * The argument `node` is a name or an address. The result is in milliseconds.
 *
 * Note: After an error, `*millis` is `SEAFOAM_PING_NO_DATA`.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT` after 2 s without a response; `SEAFOAM_UNKNOWN_NODE` if `node` is
 * neither a member nor an address; `SEAFOAM_RESOLVE_FAILED`, `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_ping_node(const seafoam_cluster *cluster,
                                       const char *node,
                                       double *millis,
                                       seafoam_error **error);

/**
 * Reports the status of another member to the cluster.
 *
 * If you report `SEAFOAM_STATUS_DEAD` or `SEAFOAM_STATUS_SUSPECTED`, the member becomes suspected,
 * and can refute that by showing that it still runs. If you report `SEAFOAM_STATUS_ALIVE`, this
 * node probes the member. Only the member itself can change its `rank` and `datacenter`.
 *
 * The argument `node` is a name or an address.
 *
 * Note: Pass -1 for `rank` and `datacenter`.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_UNKNOWN_NODE`; `SEAFOAM_INVALID_CONFIG` for the local node, or for a status
 * other than those three; `SEAFOAM_INVALID_CONFIG` if `rank` or `datacenter` is given;
 * `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_update_node_status(const seafoam_cluster *cluster,
                                                const char *node,
                                                int status,
                                                int rank,
                                                int datacenter,
                                                seafoam_error **error);

/**
 * Sets the local timestamp of a node to the current time.
 *
 * The argument `node` is a name or an address.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_touch_node(const seafoam_cluster *cluster,
                                        const char *node,
                                        seafoam_error **error);

/**
 * Explains why this node regards another one as suspected or dead.
 *
 * The argument `node` is a name or an address.
 *
 * Ownership: free `*why` with `seafoam_why_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_why(const seafoam_cluster *cluster,
                                 const char *node,
                                 seafoam_why **why,
                                 seafoam_error **error);

/**
 * Sends a short payload to every other healthy member, and returns its label.
 *
 * The label identifies the broadcast. It has the form `ip:port:index`, and is unique until this
 * node restarts. The call does not wait for the network. A new node queues the broadcast until it
 * has found its cluster.
 *
 * Each member receives the broadcast at most once, as a `SEAFOAM_EVENT_BROADCAST` event. Members
 * that join later do not receive it. Broadcasts can arrive out of order; the index in the event
 * shows the order in which they were sent.
 *
 * Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
 * frequent payloads, use `seafoam_cluster_send` or `seafoam_cluster_group`.
 *
 * Ownership: the payload is copied. `label` can be NULL. Otherwise, free `*label` with
 * `seafoam_string_free`.
 * Threads: any. Does not wait for the network.
 *
 * Errors: `SEAFOAM_PAYLOAD_TOO_LARGE` if the payload exceeds `max_broadcast_bytes` (256 by
 * default, 1024 at most); `SEAFOAM_BUSY` if the queue is full; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 * On failure, nothing was sent.
 */
seafoam_code seafoam_cluster_broadcast(const seafoam_cluster *cluster,
                                       const void *bytes,
                                       size_t length,
                                       char **label,
                                       seafoam_error **error);

/**
 * Sends a string to every other healthy member, as `seafoam_cluster_broadcast` does. The NUL at
 * its end is not sent.
 *
 * Ownership: the string is copied. `label` can be NULL. Otherwise, free `*label` with
 * `seafoam_string_free`.
 * Threads: any. Does not wait for the network.
 * Errors: those of `seafoam_cluster_broadcast`.
 */
seafoam_code seafoam_cluster_broadcast_text(const seafoam_cluster *cluster,
                                            const char *text,
                                            char **label,
                                            seafoam_error **error);

/**
 * Sends up to 64 KiB to one node, and waits for its acknowledgement.
 *
 * The node can be a member, or the address of a node that is not a member yet. That node receives
 * the payload at most once, as a `SEAFOAM_EVENT_MESSAGE` event.
 *
 * An unacknowledged message is retransmitted for 5 s, or until the receiver is dead or has left.
 * Messages can arrive out of order. If the receiving application reads too slowly, its event queue
 * can drop even an acknowledged message, and that application then gets a `SEAFOAM_EVENT_LAGGED`
 * event.
 *
 * The argument `node` is a name or an address.
 *
 * Ownership: the payload is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_UNKNOWN_NODE`, `SEAFOAM_RESOLVE_FAILED`;
 * `SEAFOAM_BUSY` if too many messages are waiting; `SEAFOAM_TIMEOUT` if the message was not
 * acknowledged, although the node may have received it; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_send(const seafoam_cluster *cluster,
                                  const char *node,
                                  const void *bytes,
                                  size_t length,
                                  seafoam_error **error);

/**
 * Replaces the tags of this node, which all members see.
 *
 * A `SEAFOAM_EVENT_NODE` event reports the change to the members. All tags together can take up to
 * 512 bytes when they are written as `k=v,k=v`. The name of a tag must not be empty or contain `=`
 * or a comma. A value must not contain a comma.
 *
 * Note: `names` and `values` are arrays of `count` strings. Both can be NULL if `count` is 0.
 *
 * Ownership: the strings are copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if the tags are not accepted; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`. On failure, the tags are unchanged.
 */
seafoam_code seafoam_cluster_set_tags(const seafoam_cluster *cluster,
                                      const char *const *names,
                                      const char *const *values,
                                      size_t count,
                                      seafoam_error **error);

/**
 * Sets one tag of this node and leaves the others as they are.
 *
 * This lets several libraries of an application each have their own tags.
 *
 * Ownership: the strings are copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if the tag is not accepted, or if all tags together are too
 * long (see `seafoam_cluster_set_tags`); `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure, the tags
 * are unchanged.
 */
seafoam_code seafoam_cluster_set_tag(const seafoam_cluster *cluster,
                                     const char *name,
                                     const char *value,
                                     seafoam_error **error);

/**
 * Removes one tag of this node, if it has one with this name.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if the name is not a valid name for a tag; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_remove_tag(const seafoam_cluster *cluster,
                                        const char *name,
                                        seafoam_error **error);

/**
 * Sets the metadata of this node: up to 512 bytes, which all members see.
 *
 * The bytes can be anything, such as JSON or a protobuf message. The members receive a
 * `SEAFOAM_EVENT_NODE` event, and find the bytes unchanged in the `Node` value that describes this
 * node. An empty payload removes the metadata. If you configure the metadata with the setting
 * `meta` instead, it arrives with the event that reports this node as alive, provided that all
 * members have the same `max_datagram_bytes`.
 *
 * Metadata and tags together can take up to 816 bytes. Each tag takes the length of its name and
 * value, plus 4 bytes. Metadata takes its length plus 6 bytes, and its length counts a third more
 * if it is not UTF-8. In the worst case, the metadata therefore leaves 127 bytes for tags.
 *
 * Ownership: the bytes are copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure, the
 * metadata is unchanged.
 */
seafoam_code seafoam_cluster_set_meta(const seafoam_cluster *cluster,
                                      const void *bytes,
                                      size_t length,
                                      seafoam_error **error);

/**
 * Gets the healthy member that owns a key, by rendezvous hashing.
 *
 * Nodes that see the same members get the same owner, in every language. Only members that have
 * all of the given tags are considered.
 *
 * The call succeeds and `*owner` is NULL if there is no such member, or if this node has left,
 * waits for its name, or has not found its cluster yet.
 *
 * Note: The tags are the `count` strings in `names` and in `values`.
 *
 * Ownership: free `*owner` with `seafoam_node_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_owner(const seafoam_cluster *cluster,
                                   const void *key,
                                   size_t key_length,
                                   const char *const *names,
                                   const char *const *values,
                                   size_t count,
                                   seafoam_node **owner,
                                   seafoam_error **error);

/**
 * Gets the first `most` owners of a key, in order of preference.
 *
 * The list is shorter if there are not enough members, and empty if this node has left, waits for
 * its name, or has not found its cluster yet. Its first entry is the member that
 * `seafoam_cluster_owner` returns, and the tags select members in the same way as in that call.
 *
 * Ownership: free `*owners` with `seafoam_nodes_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_owners(const seafoam_cluster *cluster,
                                    const void *key,
                                    size_t key_length,
                                    size_t most,
                                    const char *const *names,
                                    const char *const *values,
                                    size_t count,
                                    seafoam_nodes **owners,
                                    seafoam_error **error);

/**
 * Sends a broadcast, and returns which members confirmed it and which did not.
 *
 * The call waits until every member has confirmed the broadcast, has died or has left, or until
 * the timeout. The call considers only the members that are healthy when it begins. The node
 * retransmits the payload directly to members that have not confirmed it. A missing confirmation
 * is not an error, and the member may have received the broadcast nevertheless. A new node first
 * waits until it has found its cluster.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Ownership: the payload is copied. Free `*receipt` with `seafoam_receipt_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT` if the node has not found its cluster in time;
 * `SEAFOAM_PAYLOAD_TOO_LARGE` if the payload exceeds `max_broadcast_bytes`; `SEAFOAM_BUSY` if the
 * queue is full, or if 64 broadcasts are already waiting for their receipts; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`. On failure, nothing was sent, unless the error says that the broadcast is
 * still queued.
 */
seafoam_code seafoam_cluster_broadcast_with_receipt(const seafoam_cluster *cluster,
                                                    const void *bytes,
                                                    size_t length,
                                                    int64_t timeout_millis,
                                                    seafoam_receipt **receipt,
                                                    seafoam_error **error);

/**
 * Returns the label of the broadcast, `ip:port:index`, or NULL for NULL.
 *
 * Ownership: borrowed, valid as long as `receipt`.
 * Threads: any.
 */
const char *seafoam_receipt_label(const seafoam_receipt *receipt);

/**
 * Returns the number of members that confirmed the broadcast, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_receipt_confirmed_length(const seafoam_receipt *receipt);

/**
 * Returns a member that confirmed the broadcast, by its index, which starts at 0. Members are
 * sorted by name. Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `receipt`.
 * Threads: any.
 */
const seafoam_node *seafoam_receipt_confirmed(const seafoam_receipt *receipt, size_t index);

/**
 * Returns the number of members that did not confirm the broadcast, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_receipt_missing_length(const seafoam_receipt *receipt);

/**
 * Returns a member that did not confirm the broadcast, by its index, which starts at 0. Members
 * are sorted by name. Returns NULL after the last one.
 *
 * The member has died, has left or was unreachable. It may have received the broadcast
 * nevertheless.
 *
 * Ownership: borrowed, valid as long as `receipt`.
 * Threads: any.
 */
const seafoam_node *seafoam_receipt_missing(const seafoam_receipt *receipt, size_t index);

/**
 * Returns whether every member confirmed the broadcast. Returns false for NULL.
 *
 * Threads: any.
 */
bool seafoam_receipt_is_complete(const seafoam_receipt *receipt);

/**
 * Frees a receipt and its nodes. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_receipt_free(seafoam_receipt *receipt);

/**
 * Gets the current value of a configuration key.
 *
 * For the setting `keys`, the result describes the encryption keys without revealing them.
 *
 * Note: The constants `SEAFOAM_KEY_...` are the names of the keys.
 *
 * Ownership: free `*value` with `seafoam_string_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if there is no such key; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_get(const seafoam_cluster *cluster,
                                 const char *key,
                                 char **value,
                                 seafoam_error **error);

/**
 * Changes a configuration key that is not fixed at start.
 *
 * Note: The constants `SEAFOAM_KEY_...` are the names of the keys.
 *
 * Ownership: both strings are copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if the key is unknown or fixed at start, or if the value is not
 * accepted; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure, the configuration is unchanged.
 */
seafoam_code seafoam_cluster_set(const seafoam_cluster *cluster,
                                 const char *key,
                                 const char *value,
                                 seafoam_error **error);

/**
 * Changes the probe interval of the failure detector, in milliseconds.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_heartbeat_millis(const seafoam_cluster *cluster,
                                                  uint32_t value,
                                                  seafoam_error **error);

/**
 * Changes the maximum size of a broadcast payload that this node sends, in bytes.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_max_broadcast_bytes(const seafoam_cluster *cluster,
                                                     uint32_t value,
                                                     seafoam_error **error);

/**
 * Changes the interval between multicast announcements, in seconds. With 0, this node sends them
 * only while it knows no other member.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_multicast_announce_interval_seconds(const seafoam_cluster *cluster,
                                                                     uint32_t value,
                                                                     seafoam_error **error);

/**
 * Changes the round-trip time that is assumed before there are measurements, in milliseconds. 0
 * restores the default.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_ping_history_frontload_millis(const seafoam_cluster *cluster,
                                                               uint32_t value,
                                                               seafoam_error **error);

/**
 * Changes the lower bound of the timeout of a ping, in milliseconds.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_min_ping_time_millis(const seafoam_cluster *cluster,
                                                      uint32_t value,
                                                      seafoam_error **error);

/**
 * Adds one voter to the list of the whole cluster, or removes one. `value` is the
 * complete new list, separated by commas as in the configuration.
 *
 * Returns when the change has started. `seafoam_cluster_get` returns the list that is in force.
 *
 * Ownership: the string is copied.
 * Threads: any.
 * Errors: `SEAFOAM_NOT_LEADER` if this node does not lead, `SEAFOAM_INVALID_CONFIG` if the new
 * list differs by more than one voter or a voter has no `state_dir`, `SEAFOAM_BUSY`
 * while an earlier change is in progress; those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_lighthouses(const seafoam_cluster *cluster,
                                             const char *value,
                                             seafoam_error **error);

/**
 * Changes whether this node can become the leader.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_leader_eligible(const seafoam_cluster *cluster,
                                                 bool value,
                                                 seafoam_error **error);

/**
 * Changes the priority of this node in elections, from 0 to 255. Candidates with a higher priority
 * campaign first.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_leader_priority(const seafoam_cluster *cluster,
                                                 uint32_t value,
                                                 seafoam_error **error);

/**
 * Changes the threshold of the log (`SEAFOAM_LOG_...`) for the whole process.
 *
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_log_level(const seafoam_cluster *cluster,
                                           int value,
                                           seafoam_error **error);

/**
 * Changes the identities that may be members.
 * `value` is the complete new list, separated by commas. It applies within about a second.
 *
 * Ownership: the string is copied.
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_tls_members(const seafoam_cluster *cluster,
                                             const char *value,
                                             seafoam_error **error);

/**
 * Changes the identities that have full access to the admin endpoint.
 * `value` is the complete new list, separated by commas. It applies within about a second.
 *
 * Ownership: the string is copied.
 * Threads: any.
 * Errors: those of `seafoam_cluster_set`.
 */
seafoam_code seafoam_cluster_set_tls_admins(const seafoam_cluster *cluster,
                                            const char *value,
                                            seafoam_error **error);

/**
 * Joins a group, whose members exchange ordered messages and requests.
 *
 * The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can be in up
 * to 1024 groups.
 *
 * With `shares_state`, this application exchanges its state with other members when it joins,
 * after a network partition, and once a minute; for that, it must reply to each
 * `SEAFOAM_EVENT_STATE` event.
 *
 * Note: `events` receives what arrives: `SEAFOAM_EVENT_MESSAGE`, `SEAFOAM_EVENT_REQUEST`,
 * `SEAFOAM_EVENT_WORK`, and `SEAFOAM_EVENT_MEMBER` for each member that joins or leaves, beginning
 * with the present ones. Read them until the closed event: a program that does not read for too
 * long misses messages, and then gets `SEAFOAM_EVENT_LAGGED`.
 *
 * Ownership: free `*group` with `seafoam_group_free`, and `*events` with `seafoam_events_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for a name that is not accepted, or if `cluster_name` is
 * required; `SEAFOAM_NOT_VALID` if the node runs in a container and needs the setting `arbiter`
 * there; `SEAFOAM_CONFLICT` if this node is already in the group; `SEAFOAM_BUSY` if this node is
 * in too many groups; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_group(const seafoam_cluster *cluster,
                                   const char *name,
                                   bool shares_state,
                                   seafoam_group **group,
                                   seafoam_events **events,
                                   seafoam_error **error);

/**
 * Joins a group with a weight other than 1.
 *
 * The other members know the weight from the start, so a node with the weight 0 never owns a key.
 * See `seafoam_group_set_weight`.
 *
 * Note: The other arguments are those of `seafoam_cluster_group`.
 *
 * Ownership: free `*group` with `seafoam_group_free`, and `*events` with `seafoam_events_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for a weight above 100; those of `seafoam_cluster_group`.
 */
seafoam_code seafoam_cluster_group_with_weight(const seafoam_cluster *cluster,
                                               const char *name,
                                               bool shares_state,
                                               uint8_t weight,
                                               seafoam_group **group,
                                               seafoam_events **events,
                                               seafoam_error **error);

/**
 * Joins a group only to send messages and requests.
 *
 * The application never has to read the group's events. The other members send it nothing and do
 * not wait for it, and it is never chosen as the owner of a key.
 *
 * Ownership: free `*group` with `seafoam_group_free`. `events` can be NULL. Otherwise it receives
 * `SEAFOAM_EVENT_CLOSED` when the group ends; free `*events` with `seafoam_events_free`.
 * Threads: any.
 *
 * Errors: the same as `seafoam_cluster_group`.
 */
seafoam_code seafoam_cluster_group_for_sending(const seafoam_cluster *cluster,
                                               const char *name,
                                               seafoam_group **group,
                                               seafoam_events **events,
                                               seafoam_error **error);

/**
 * Gets the members of the group, including this node, sorted by name.
 *
 * Ownership: free `*members` with `seafoam_nodes_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_members(const seafoam_group *group,
                                   seafoam_nodes **members,
                                   seafoam_error **error);

/**
 * Waits until the group has `min_members` members, including this node.
 *
 * If the group shares state and has other members, the call also waits until this application has
 * merged the state of one of those members. With a number below 2, it waits until this node has
 * found its cluster.
 *
 * Before it returns, the call waits up to 1 s for the other members to learn that this node is in
 * the group. After it has returned, this node receives every message, or a `SEAFOAM_EVENT_LAGGED`
 * event reports that some are missing.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT`, whose message gives the number of members; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_ready(const seafoam_group *group,
                                 size_t min_members,
                                 int64_t timeout_millis,
                                 seafoam_error **error);

/**
 * Waits until the other members are found, or it is clear that there are none.
 *
 * Use this call instead of `seafoam_group_ready` if the number of members is not known. If the
 * group shares state and has other members, the call also waits until this application has merged
 * the state of one of those members. A message that is published afterwards reaches the members
 * that were running when this node started.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT`, as for `seafoam_cluster_settled`; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_settled(const seafoam_group *group,
                                   int64_t timeout_millis,
                                   seafoam_error **error);

/**
 * Gets the group's member that owns a key.
 *
 * Each member owns keys in proportion to its weight (see `seafoam_group_set_weight`). If members
 * share keys, the owner is the worker that `seafoam_group_share` chooses, even if this node shares
 * nothing. A key that no worker lists also gets one of the workers. Otherwise the owner is one of
 * the members that read. The time of a lookup does not grow with the group.
 *
 * The call succeeds and `*owner` is NULL if no member reads with a weight above 0, if all workers
 * hang, or if this node waits for its name or has not found its cluster yet.
 *
 * Ownership: free `*owner` with `seafoam_node_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CONFLICT` if a member of the group shares keys exclusively; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_owner(const seafoam_group *group,
                                 const void *key,
                                 size_t key_length,
                                 seafoam_node **owner,
                                 seafoam_error **error);

/**
 * Sends up to 64 MiB to all other members, in order, and returns a receipt.
 *
 * The call applies backpressure: it completes when each member has queued the message for its
 * application, or has died or left. The call waits only 0.1 s for a member whose application is
 * not reading its messages, and 4 s for a member that this node cannot reach. The receipt lists
 * such a member as missing, and the message stays queued for that member.
 *
 * The messages and requests of a new node wait, in order, until it has found its cluster.
 *
 * Ownership: the payload is copied. `receipt` can be NULL. Otherwise, free `*receipt` with
 * `seafoam_receipt_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT` if the call waits for that until its timeout, or for 30 s if it has
 * none; `SEAFOAM_PAYLOAD_TOO_LARGE`; `SEAFOAM_BUSY` if the send queue for a member is full
 * (64 MiB); `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. Nothing was sent in these cases.
 */
seafoam_code seafoam_group_publish(const seafoam_group *group,
                                   const void *bytes,
                                   size_t length,
                                   seafoam_receipt **receipt,
                                   seafoam_error **error);

/**
 * Sends a message as `seafoam_group_publish` does, but waits up to `timeout_millis` for every
 * member, even if its program does not read. The receipt names the others as missing; they can still
 * get the message. A negative timeout means no limit.
 *
 * Ownership: that of `seafoam_group_publish`.
 * Threads: any.
 * Errors: those of `seafoam_group_publish`.
 */
seafoam_code seafoam_group_publish_within(const seafoam_group *group,
                                          const void *bytes,
                                          size_t length,
                                          int64_t timeout_millis,
                                          seafoam_receipt **receipt,
                                          seafoam_error **error);

/**
 * Sends a message as `seafoam_group_publish` does, without waiting.
 *
 * Ownership: the payload is copied.
 * Threads: any.
 *
 * Errors: the same as `seafoam_group_publish`.
 */
seafoam_code seafoam_group_post(const seafoam_group *group,
                                const void *bytes,
                                size_t length,
                                seafoam_error **error);

/**
 * Sends a message as `seafoam_group_publish` does, but only to some members.
 *
 * Specify the members by name or address. The call skips this node, and any name that does not
 * belong to a member of the group. With an empty list, it sends nothing.
 *
 * Note: More than 16,384 names give `SEAFOAM_INVALID_CONFIG`.
 *
 * Ownership: the `count` strings in `members` and the payload are copied. `members` can be NULL if
 * `count` is 0. `receipt` can be NULL. Otherwise, free `*receipt` with `seafoam_receipt_free`.
 * Threads: any.
 *
 * Errors: the same as `seafoam_group_publish`.
 */
seafoam_code seafoam_group_publish_to(const seafoam_group *group,
                                      const char *const *members,
                                      size_t count,
                                      const void *bytes,
                                      size_t length,
                                      seafoam_receipt **receipt,
                                      seafoam_error **error);

/**
 * Sends a message as `seafoam_group_publish_to` does, but waits for the members as
 * `seafoam_group_publish_within` does.
 *
 * Ownership: that of `seafoam_group_publish_to`.
 * Threads: any.
 * Errors: those of `seafoam_group_publish_to`.
 */
seafoam_code seafoam_group_publish_to_within(const seafoam_group *group,
                                             const char *const *members,
                                             size_t count,
                                             const void *bytes,
                                             size_t length,
                                             int64_t timeout_millis,
                                             seafoam_receipt **receipt,
                                             seafoam_error **error);

/**
 * Sends a message as `seafoam_group_publish_to` does, without waiting.
 *
 * Ownership: the `count` strings in `members` and the payload are copied.
 * Threads: any.
 *
 * Errors: the same as `seafoam_group_publish`.
 */
seafoam_code seafoam_group_post_to(const seafoam_group *group,
                                   const char *const *members,
                                   size_t count,
                                   const void *bytes,
                                   size_t length,
                                   seafoam_error **error);

/**
 * Sends up to 64 MiB to one member, in order.
 *
 * The call applies backpressure: it completes when the member has queued the message for its
 * application. If that application is not reading its messages, the call waits only 0.1 s, and the
 * message stays queued for the member.
 *
 * The argument `node` is a name or an address.
 *
 * Ownership: the payload is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_UNKNOWN_NODE` if the node is not a member of the group; `SEAFOAM_TIMEOUT` if
 * the member has died or left; `SEAFOAM_TIMEOUT` if this node cannot reach the member for 10 s
 * (the message can still arrive later); `SEAFOAM_NOT_AVAILABLE` if the member has joined the group
 * only to send; `SEAFOAM_PAYLOAD_TOO_LARGE`; `SEAFOAM_BUSY` if the send queue for the member is
 * full (64 MiB); `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_send(const seafoam_group *group,
                                const char *node,
                                const void *bytes,
                                size_t length,
                                seafoam_error **error);

/**
 * Sends a message as `seafoam_group_send` does, but waits up to `timeout_millis` for the member's
 * program to have room. A negative timeout means no limit.
 *
 * Ownership: the payload is copied.
 * Threads: any.
 * Errors: `SEAFOAM_TIMEOUT` also if the program has no room in time: it can still get the message.
 * Those of `seafoam_group_send`.
 */
seafoam_code seafoam_group_send_within(const seafoam_group *group,
                                       const char *node,
                                       const void *bytes,
                                       size_t length,
                                       int64_t timeout_millis,
                                       seafoam_error **error);

/**
 * Sends a request to one member and returns its response.
 *
 * A node can send a request to itself, for example when it is the owner of the key that the
 * request is about.
 *
 * The argument `node` is a name or an address. A negative `timeout_millis` waits without limit.
 *
 * Note: `*answer` is a `SEAFOAM_EVENT_ANSWER`, whose `seafoam_event_bytes` are the payload.
 *
 * Ownership: the payload is copied. Free `*answer` with `seafoam_event_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT` if the member has died, has left, is unreachable or did not respond in
 * time; `SEAFOAM_NOT_AVAILABLE` if the member's application rejected the request; `SEAFOAM_BUSY`
 * if 16,384 requests to the member are still unanswered, or if the member is at the limit of
 * `seafoam_group_set_max_requests`; those of `seafoam_group_send`.
 */
seafoam_code seafoam_group_request(const seafoam_group *group,
                                   const char *node,
                                   const void *bytes,
                                   size_t length,
                                   int64_t timeout_millis,
                                   seafoam_event **answer,
                                   seafoam_error **error);

/**
 * Sends a request to one member, and yields the parts of its response.
 *
 * The parts arrive in order, while the member's handler is still running. That handler waits while
 * 1 MiB is unread. If it sends no parts, its response is the only one, unless that is empty. The
 * timeout covers the whole stream.
 *
 * A stream ends without an error only if it is complete. Otherwise the error follows the parts
 * that have arrived.
 *
 * The argument `node` is a name or an address. A negative `timeout_millis` waits without limit.
 *
 * Note: The handler sends the parts with `seafoam_outcome_send_part`.
 * `*parts` has one `SEAFOAM_EVENT_ANSWER` for each part, and then `SEAFOAM_EVENT_CLOSED`. The
 * response is complete only if `seafoam_event_error` of that last event is NULL. Closing or freeing
 * `*parts` cancels the request.
 *
 * Ownership: the payload is copied. Free `*parts` with `seafoam_events_free`.
 * Threads: any. Does not wait for the parts.
 *
 * Errors: the same as `seafoam_group_request`.
 */
seafoam_code seafoam_group_stream(const seafoam_group *group,
                                  const char *node,
                                  const void *bytes,
                                  size_t length,
                                  int64_t timeout_millis,
                                  seafoam_events **parts,
                                  seafoam_error **error);

/**
 * Sends a request to all other members, and yields their responses.
 *
 * The call yields one `SEAFOAM_EVENT_ANSWER` event for each member. That event contains an error
 * if the member dies, leaves, rejects the request, or does not respond in time.
 *
 * The call ends without an error only if each member has its event.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Note: `*answers` ends with `SEAFOAM_EVENT_CLOSED`. `seafoam_event_error` reads an error.
 *
 * Ownership: the payload is copied. Free `*answers` with `seafoam_events_free`.
 * Threads: any. Does not wait for the answers.
 *
 * Errors: `SEAFOAM_TIMEOUT` if this node has not found its cluster in time;
 * `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_ask(const seafoam_group *group,
                               const void *bytes,
                               size_t length,
                               int64_t timeout_millis,
                               seafoam_events **answers,
                               seafoam_error **error);

/**
 * Replies to a request or to an exchange of state.
 *
 * `id` is the id of the `SEAFOAM_EVENT_REQUEST` event, the `SEAFOAM_EVENT_SUBJECT_REQUEST` event
 * or the `SEAFOAM_EVENT_STATE` event that you reply to. The call does nothing if the application
 * has replied already, or if the other member is gone.
 *
 * If you use `seafoam_group_share_exclusively`, also make this call when a `SEAFOAM_EVENT_WORK`
 * event removes keys. Pass the id of that event and an empty payload, to confirm that this
 * application has stopped working on the removed keys.
 *
 * Note: `seafoam_event_id` reads the id.
 *
 * Ownership: the payload is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_PAYLOAD_TOO_LARGE`; `SEAFOAM_BUSY` if 64 MiB of responses are queued for that
 * member; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_reply(const seafoam_group *group,
                                 uint64_t id,
                                 const void *bytes,
                                 size_t length,
                                 seafoam_error **error);

/**
 * Rejects a request, an exchange of state, or work.
 *
 * If you reject a request, its sender gets the error `SEAFOAM_NOT_AVAILABLE` with the reason that
 * you pass. If you reject an exchange of state, the exchange is retried later.
 *
 * If you pass the id of a `SEAFOAM_EVENT_WORK` event, the application gives up all its keys of
 * work. Another `SEAFOAM_EVENT_WORK` event then removes these keys, and other members get them.
 * The application can get keys again after a pause of 5 s. That pause doubles with each further
 * rejection, up to a minute.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_refuse(const seafoam_group *group,
                                  uint64_t id,
                                  const char *reason,
                                  seafoam_error **error);

/**
 * Counts an event that this application could not handle.
 *
 * The call adds one to the statistic `group_failures`.
 *
 * Threads: any.
 */
void seafoam_group_count_failure(const seafoam_group *group);

/**
 * Gets the first `most` owners of a key, spread over datacenters.
 *
 * The first is the member that `seafoam_group_owner` returns. Each further one is from a
 * datacenter that has the fewest so far. The list is shorter if there are not enough members, and
 * empty if the key has no owner.
 *
 * With `nearest_first`, the same members are sorted for reading a copy: this node, then its
 * datacenter, then the others. Suspected members come last.
 *
 * Ownership: free `*owners` with `seafoam_nodes_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CONFLICT` if a member of the group shares keys exclusively; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_owners(const seafoam_group *group,
                                  const void *key,
                                  size_t key_length,
                                  size_t most,
                                  bool nearest_first,
                                  seafoam_nodes **owners,
                                  seafoam_error **error);

/**
 * Changes the weight of this node in the group.
 *
 * The weight is a number from 0 to 100, and is 1 by default. The node gets keys in proportion to
 * it, from `seafoam_group_owner`, `seafoam_group_owners`, `seafoam_group_share` and
 * `seafoam_group_share_exclusively` alike. With 0, it still sends and receives, but owns nothing,
 * as a gateway or a worker that drains. Only keys that this node gains or loses move.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for a weight above 100; `SEAFOAM_CONFLICT` if this node has
 * joined the group only to send; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_set_weight(const seafoam_group *group,
                                      uint8_t weight,
                                      seafoam_error **error);

/**
 * Limits the number of requests that this application has open in the group.
 *
 * A request counts from its arrival until its handler has ended, or until the reply. At the limit,
 * the callers of further requests get `SEAFOAM_BUSY` immediately, and can safely try another
 * member. With 0, which is the default, there is no such limit, and requests wait for a free
 * handler.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_set_max_requests(const seafoam_group *group,
                                            uint32_t count,
                                            seafoam_error **error);

/**
 * Changes how often this application exchanges its state with a random member.
 *
 * The default is one minute. Members also exchange their state when one joins or leaves, and after
 * a partition.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an interval below 0.1 s or above 24 h; `SEAFOAM_CONFLICT`
 * if this application shares no state in the group; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_set_state_interval(const seafoam_group *group,
                                              uint64_t interval_millis,
                                              seafoam_error **error);

/**
 * Divides keys of work among the members that list them.
 *
 * A `SEAFOAM_EVENT_WORK` event reports the keys that this application gains and loses. Each member
 * gets a number of keys in proportion to its weight. A weight that you pass has the effect of
 * `seafoam_group_set_weight`. The application gets its first keys after one second, which gives
 * the node time to find the other members. When a member joins or leaves, the only keys that move
 * are those that this member gains or loses. During a network partition, both sides work on all
 * keys, so the work must do no harm if it is done twice.
 *
 * An application that reads no events of the group for `work_timeout_millis` loses its keys, and
 * gets them back when it reads again.
 *
 * Each call replaces the list of keys from the previous call. With an empty list, this application
 * gives up all its keys.
 *
 * Note: With `SEAFOAM_SAME_WEIGHT`, this node keeps its weight.
 *
 * Ownership: the `count` strings in `keys` are copied. `keys` can be NULL if `count` is 0.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for more than 100,000 keys, for a weight that is not accepted,
 * or for a key that is empty, has more than one line or is longer than 1024 bytes;
 * `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_share(const seafoam_group *group,
                                 const char *const *keys,
                                 size_t count,
                                 uint8_t weight,
                                 seafoam_error **error);

/**
 * Divides keys so that at most one member works on each, even in a partition.
 *
 * The leader of the cluster assigns the keys, so this call needs an arbiter or voters, unless all
 * nodes run on one machine.
 *
 * A `SEAFOAM_EVENT_WORK` event reports the keys that this application gains and loses. Other
 * members get the lost keys when this application confirms with `seafoam_group_reply` that it has
 * stopped working on them. If a member crashes or becomes unreachable in a cluster with an
 * arbiter, its keys move within one lease (`leader_lease_millis`). With voters and the default
 * lease, the keys of such a member move after 7 s, or after 10 s if it also led the cluster. Send
 * the result of `seafoam_group_token` with each write, so that your database can reject late
 * writes.
 *
 * Each call replaces the list of keys from the previous call. With an empty list, this application
 * gives up all its keys. When the application leaves, a last `SEAFOAM_EVENT_WORK` event removes
 * all of its keys, and they move to other members when the application has replied to that event.
 * Do not free or drop the group object until the work has stopped.
 *
 * Note: With `SEAFOAM_SAME_WEIGHT`, this node keeps its weight.
 *
 * Ownership: the `count` strings in `keys` are copied. `keys` can be NULL if `count` is 0.
 * Threads: any.
 *
 * Errors: `SEAFOAM_NOT_VALID` if this node listens on loopback without an arbiter or voters, but
 * has a seed (an address in `initial_hosts`) on another machine, or cannot use the store of its
 * machine; `SEAFOAM_NOT_AVAILABLE` if no node can lead for another reason, or if each datacenter
 * has a leader of its own; `SEAFOAM_CONFLICT` if this application has called `seafoam_group_share`
 * in the group; those of `seafoam_group_share`.
 */
seafoam_code seafoam_group_share_exclusively(const seafoam_group *group,
                                             const char *const *keys,
                                             size_t count,
                                             uint8_t weight,
                                             seafoam_error **error);

/**
 * Gets the fencing token to send with writes about a key of exclusive work.
 *
 * Each member that takes over the key gets a higher token than the members that worked on it
 * before. Tokens are below 2^53, so they lose no precision in JSON, JavaScript or Redis scripts.
 *
 * The call succeeds and `*token` is 0 if this application must not work on the key at this moment.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_token(const seafoam_group *group,
                                 const char *key,
                                 uint64_t *token,
                                 seafoam_error **error);

/**
 * Gets a fencing token of 63 bits, for stores that already have such numbers.
 *
 * The result of `seafoam_group_token` is this number divided by 2048, rounded down, so do not mix
 * the two kinds of numbers in one database. To switch a database over to `seafoam_group_token`,
 * stop all workers, divide the stored numbers by 2048, and start workers that use
 * `seafoam_group_token`.
 *
 * The call succeeds and `*number` is 0 if this application must not work on the key at this
 * moment.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_fence(const seafoam_group *group,
                                 const char *key,
                                 uint64_t *number,
                                 seafoam_error **error);

/**
 * Leaves the group, without waiting.
 *
 * The other members stop sending to this node. Messages that they have already sent still arrive,
 * and the group's stream of events ends when the members have confirmed that. The application can
 * respond to each request that it has received until that request's timeout, for up to
 * `work_timeout_millis`. `seafoam_cluster_leave` waits until all of these steps are complete. It
 * is safe to leave a group more than once.
 *
 * Note: Read the events until `SEAFOAM_EVENT_CLOSED`. The call does nothing for NULL.
 *
 * Ownership: the handle must still be freed with `seafoam_group_free`.
 * Threads: any.
 */
void seafoam_group_leave(const seafoam_group *group);

/**
 * Leaves a group and frees it. Requests that the program has not answered are refused. Does nothing for
 * NULL.
 *
 * Threads: any, but not while another call uses this group.
 */
void seafoam_group_free(seafoam_group *group);

/**
 * Frees a group as `seafoam_group_free` does, but keeps the presence entries of this node. It is for the
 * finalizers of other languages. If there are entries, the node stays in the group as a member that only
 * sends, until a later join takes them over.
 *
 * Threads: any, but not while another call uses this group.
 */
void seafoam_group_release(seafoam_group *group);

/**
 * Creates an encryption key: 32 random bytes in base64.
 *
 * Give the same key to all nodes, either in the setting `keys` or in the file that `keys_file`
 * names.
 *
 * Ownership: free `*key` with `seafoam_string_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INTERNAL` if the system provides no random bytes.
 */
seafoam_code seafoam_generate_key(char **key, seafoam_error **error);

/**
 * Gets the keys of this node, of which the first one encrypts.
 *
 * The list is empty if the cluster is not encrypted.
 *
 * Ownership: free `*keys` with `seafoam_keys_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_keyring_list(const seafoam_cluster *cluster,
                                          seafoam_keys **keys,
                                          seafoam_error **error);

/**
 * Adds a key for decryption, 32 bytes in base64, and returns its id.
 *
 * The node does not encrypt with the key until `seafoam_cluster_keyring_use` or
 * `seafoam_cluster_keyring_rotate` is called. Installing a key again is not an error.
 *
 * Note: To replace the key of a cluster, install the new key on every node, call
 * `seafoam_cluster_keyring_rotate` on one node, and call `seafoam_cluster_keyring_retire` with the
 * old key on every node. Keys are never sent over the network.
 *
 * Ownership: the string is copied. `key_id` receives the id of the key and can be NULL. Otherwise,
 * free `*key_id` with `seafoam_string_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_BAD_KEY` if the key is malformed, another key has the same id, the keyring is
 * full, or the cluster was started without keys; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. On failure,
 * the keyring is unchanged.
 */
seafoam_code seafoam_cluster_keyring_install(const seafoam_cluster *cluster,
                                             const char *key,
                                             char **key_id,
                                             seafoam_error **error);

/**
 * Makes this node, and no other, encrypt with an installed key.
 *
 * Ownership: the string is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_BAD_KEY` if no installed key has this id; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_keyring_use(const seafoam_cluster *cluster,
                                         const char *key_id,
                                         seafoam_error **error);

/**
 * Removes an installed key from this node only.
 *
 * Afterwards, the node drops packets that are encrypted with the removed key. This call does not
 * check which keys the other members use, so first confirm with `seafoam_cluster_keyring_report`
 * that none of them still encrypts with the key.
 *
 * Ownership: the string is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_BAD_KEY` if no installed key has this id, or if the node currently encrypts
 * with that key; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_keyring_retire(const seafoam_cluster *cluster,
                                            const char *key_id,
                                            seafoam_error **error);

/**
 * Replaces all keys with those in `keys_file`, and returns them.
 *
 * Ownership: `keys` can be NULL. Otherwise, free `*keys` with `seafoam_keys_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if `keys_file` is not set or cannot be read; `SEAFOAM_BAD_KEY`
 * for a malformed key; `SEAFOAM_KEY_REQUIRED` if the file has no key; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`. On failure, the keyring is unchanged.
 */
seafoam_code seafoam_cluster_keyring_reload(const seafoam_cluster *cluster,
                                            seafoam_keys **keys,
                                            seafoam_error **error);

/**
 * Asks every member which keys it has.
 *
 * The result also lists the members that did not respond in time.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Ownership: free `*report` with `seafoam_key_report_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_BUSY` if too many such calls are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_keyring_report(const seafoam_cluster *cluster,
                                            int64_t timeout_millis,
                                            seafoam_key_report **report,
                                            seafoam_error **error);

/**
 * Makes the whole cluster encrypt with an installed key.
 *
 * The call waits until every healthy member has the key, tells all members to use it, and returns
 * their responses. Nothing changes as long as a healthy member lacks the key. It is safe to retry
 * the call at any time.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Ownership: the string is copied. `report` can be NULL. Otherwise, free `*report` with
 * `seafoam_key_report_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT` if a healthy member lacks the key or did not respond (the error
 * message names that member); `SEAFOAM_BAD_KEY` if the key is not installed on this node;
 * `SEAFOAM_BUSY` if too many such calls are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_keyring_rotate(const seafoam_cluster *cluster,
                                            const char *key_id,
                                            int64_t timeout_millis,
                                            seafoam_key_report **report,
                                            seafoam_error **error);

/**
 * Returns the number of keys in a list, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_keys_length(const seafoam_keys *keys);

/**
 * Returns the id of a key, four hexadecimal digits, by its index, which starts at 0. Returns NULL
 * after the last one.
 *
 * Ownership: borrowed, valid as long as `keys`.
 * Threads: any.
 */
const char *seafoam_keys_id(const seafoam_keys *keys, size_t index);

/**
 * Returns whether the node encrypts with the key at this index, which starts at 0. Returns false
 * after the last one. The node decrypts with all keys.
 *
 * Threads: any.
 */
bool seafoam_keys_seals(const seafoam_keys *keys, size_t index);

/**
 * Frees a list of keys. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_keys_free(seafoam_keys *keys);

/**
 * Returns the number of members in a report, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_key_report_length(const seafoam_key_report *report);

/**
 * Returns the name of a member by its index, which starts at 0. Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `report`.
 * Threads: any.
 */
const char *seafoam_key_report_name(const seafoam_key_report *report, size_t index);

/**
 * Returns whether the member at this index, which starts at 0, answered in time. If not, its keys
 * are unknown. Returns false after the last one.
 *
 * Threads: any.
 */
bool seafoam_key_report_answered(const seafoam_key_report *report, size_t index);

/**
 * Returns the keys of a member by its index, which starts at 0. The member encrypts with the first
 * key. Returns NULL after the last member.
 *
 * Ownership: borrowed, valid as long as `report`.
 * Threads: any.
 */
const seafoam_keys *seafoam_key_report_keys(const seafoam_key_report *report, size_t index);

/**
 * Frees a report and its lists of keys. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_key_report_free(seafoam_key_report *report);

/**
 * Adds a presence entry of this node under a subject, or replaces its value.
 *
 * The entry vanishes when this node leaves the group or dies. If it has vanished because of a
 * network partition, it returns when the partition heals. The call waits for the other members as
 * `seafoam_group_subscribe` does.
 *
 * Ownership: the arguments are copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject, or for a key that is empty, contains
 * control characters or is longer than 255 bytes; `SEAFOAM_PAYLOAD_TOO_LARGE` for a value of more
 * than 1024 bytes; `SEAFOAM_BUSY` if this node would have more than 100,000 entries;
 * `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_announce(const seafoam_group *group,
                                    const char *subject,
                                    const char *key,
                                    const void *value,
                                    size_t length,
                                    seafoam_error **error);

/**
 * Removes a presence entry of this node, if it exists.
 *
 * Ownership: the arguments are copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject or key; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_withdraw(const seafoam_group *group,
                                    const char *subject,
                                    const char *key,
                                    seafoam_error **error);

/**
 * Gets the presence entries of all members under a subject, which can have wildcards.
 *
 * The result includes this node's own entries, and is sorted by subject, key and node name. The
 * call has to wait only if the entries of a new member are still arriving.
 *
 * Ownership: free `*presence` with `seafoam_presence_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_presence(const seafoam_group *group,
                                    const char *subject,
                                    seafoam_presence **presence,
                                    seafoam_error **error);

/**
 * Reports the presence entries under a subject, which can have wildcards, as events.
 *
 * The application first receives a `SEAFOAM_EVENT_PRESENCE` event for each existing entry that it
 * was not already watching. After that, it receives such events when entries change. If an entry
 * changes several times in quick succession, the changes can arrive as one event.
 *
 * Ownership: the subject is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CONFLICT` if this application
 * has joined the group only to send; `SEAFOAM_BUSY` if the watches would exceed the limits that
 * `seafoam_group_subscribe` has for subscriptions; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_watch_presence(const seafoam_group *group,
                                          const char *subject,
                                          seafoam_error **error);

/**
 * Removes the watch that was made with exactly this subject, if there is one.
 *
 * Ownership: the subject is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_unwatch_presence(const seafoam_group *group,
                                            const char *subject,
                                            seafoam_error **error);

/**
 * Returns the number of entries, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_presence_length(const seafoam_presence *presence);

/**
 * Returns the member that has announced an entry, or NULL after the last entry.
 *
 * Ownership: borrowed, valid as long as `presence`.
 * Threads: any.
 */
const seafoam_node *seafoam_presence_node(const seafoam_presence *presence, size_t index);

/**
 * Returns the subject of an entry, or NULL after the last entry.
 *
 * Ownership: borrowed, valid as long as `presence`.
 * Threads: any.
 */
const char *seafoam_presence_subject(const seafoam_presence *presence, size_t index);

/**
 * Returns the key of an entry, or NULL after the last entry.
 *
 * Ownership: borrowed, valid as long as `presence`.
 * Threads: any.
 */
const char *seafoam_presence_key(const seafoam_presence *presence, size_t index);

/**
 * Returns the value of an entry, and stores its size in `*length`. There is no NUL after the value.
 * Returns NULL and a length of 0 after the last entry.
 *
 * Ownership: borrowed, valid as long as `presence`. `length` can be NULL.
 * Threads: any.
 */
const uint8_t *seafoam_presence_value(const seafoam_presence *presence,
                                      size_t index,
                                      size_t *length);

/**
 * Frees a list of presence entries. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_presence_free(seafoam_presence *presence);

/**
 * Subscribes to the messages and requests that other members send to a subject.
 *
 * A subject has 1 to 16 tokens separated by dots, such as `room.42`, with at most 255 bytes and no
 * whitespace. The wildcard token `*` matches one token, and `>` as the last token matches one or
 * more tokens. A message arrives once, as a `SEAFOAM_EVENT_SUBJECT_MESSAGE` event, even if several
 * subscriptions match it. Subscribing twice changes nothing.
 *
 * Once the call has completed, this node receives the matching messages that any healthy member
 * sends afterwards. A new process must first wait for `seafoam_group_ready` to get this guarantee.
 * The call does not wait for a member that has been suspected for 1 s or has acknowledged nothing
 * for 5 s. If this node may have missed a message from such a member as a result, it receives a
 * `SEAFOAM_EVENT_LAGGED` event.
 *
 * Ownership: the subject is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CONFLICT` if this application
 * has joined the group only to send; `SEAFOAM_BUSY` if there would be more than 1,000,000
 * subscriptions, or more than 64 different arrangements of wildcards (`a.*` and `b.*` have the
 * same arrangement); `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_subscribe(const seafoam_group *group,
                                     const char *subject,
                                     seafoam_error **error);

/**
 * Removes the subscription that was made with exactly this subject, if there is one.
 *
 * Events that are already queued still arrive.
 *
 * Ownership: the subject is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_unsubscribe(const seafoam_group *group,
                                       const char *subject,
                                       seafoam_error **error);

/**
 * Sends a message as `seafoam_group_publish` does, but only to the other members that have
 * subscribed to a subject.
 *
 * It is not an error if the subject has no subscribers. Besides the subscribers, the receipt can
 * list members whose subscriptions this node did not know yet.
 *
 * Ownership: the arguments are copied. `receipt` can be NULL. Otherwise, free `*receipt` with
 * `seafoam_receipt_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for an invalid subject, or one with a wildcard; those of
 * `seafoam_group_publish`.
 */
seafoam_code seafoam_group_publish_subject(const seafoam_group *group,
                                           const char *subject,
                                           const void *bytes,
                                           size_t length,
                                           seafoam_receipt **receipt,
                                           seafoam_error **error);

/**
 * Sends a message as `seafoam_group_publish_subject` does, but waits for the subscribers as
 * `seafoam_group_publish_within` does.
 *
 * Ownership: that of `seafoam_group_publish_subject`.
 * Threads: any.
 * Errors: those of `seafoam_group_publish_subject`.
 */
seafoam_code seafoam_group_publish_subject_within(const seafoam_group *group,
                                                  const char *subject,
                                                  const void *bytes,
                                                  size_t length,
                                                  int64_t timeout_millis,
                                                  seafoam_receipt **receipt,
                                                  seafoam_error **error);

/**
 * Sends a message as `seafoam_group_publish_subject` does, without waiting.
 *
 * Ownership: the arguments are copied.
 * Threads: any.
 *
 * Errors: the same as `seafoam_group_publish_subject`.
 */
seafoam_code seafoam_group_post_subject(const seafoam_group *group,
                                        const char *subject,
                                        const void *bytes,
                                        size_t length,
                                        seafoam_error **error);

/**
 * Sends a request to one other subscriber of a subject, and returns its response.
 *
 * The request goes to the healthy subscriber that has the fewest unanswered requests from this
 * node, and arrives there as a `SEAFOAM_EVENT_SUBJECT_REQUEST` event. A request that fails is not
 * retried.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Note: `*answer` is a `SEAFOAM_EVENT_ANSWER` with the payload and the member that responded.
 *
 * Ownership: the arguments are copied. Free `*answer` with `seafoam_event_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_NOT_AVAILABLE`, immediately, if there is no subscriber; `SEAFOAM_NOT_AVAILABLE`
 * if the subscriber rejected the request; `SEAFOAM_TIMEOUT` if the subscriber has died or did not
 * respond in time; `SEAFOAM_INVALID_CONFIG` for an invalid subject, or one with a wildcard;
 * `SEAFOAM_PAYLOAD_TOO_LARGE`, `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_request_subject(const seafoam_group *group,
                                           const char *subject,
                                           const void *bytes,
                                           size_t length,
                                           int64_t timeout_millis,
                                           seafoam_event **answer,
                                           seafoam_error **error);

/**
 * Returns the name of a node, which is unique in the cluster. Returns NULL for NULL.
 *
 * Ownership: borrowed, valid as long as `node`.
 * Threads: any.
 */
const char *seafoam_node_name(const seafoam_node *node);

/**
 * Returns the address that other members use: `ip:port` or `[v6]:port`. For a node that was added
 * with `seafoam_cluster_add_node` and has not answered yet, returns the address that was given.
 * Returns NULL for NULL.
 *
 * Ownership: borrowed, valid as long as `node`.
 * Threads: any.
 */
const char *seafoam_node_address(const seafoam_node *node);

/**
 * Returns the IP address of a node. Returns NULL for NULL, and until a host name that was given to
 * `seafoam_cluster_add_node` is resolved.
 *
 * Ownership: borrowed, valid as long as `node`.
 * Threads: any.
 */
const char *seafoam_node_ip(const seafoam_node *node);

/**
 * Returns the UDP and TCP port of a node, or 0 for NULL.
 *
 * Threads: any.
 */
uint16_t seafoam_node_port(const seafoam_node *node);

/**
 * Returns the status of a node (`SEAFOAM_STATUS_...`), as this process sees it, or -1 for NULL.
 *
 * Threads: any.
 */
seafoam_status seafoam_node_status(const seafoam_node *node);

/**
 * Returns whether a node is alive or suspected. Returns false for NULL.
 *
 * Threads: any.
 */
bool seafoam_node_is_healthy(const seafoam_node *node);

/**
 * Returns the role of a node (`SEAFOAM_RANK_...`), or -1 for NULL.
 *
 * Threads: any.
 */
seafoam_rank seafoam_node_rank(const seafoam_node *node);

/**
 * Returns whether a node is a voter, also while it leads. Returns false for NULL.
 *
 * Threads: any.
 */
bool seafoam_node_is_lighthouse(const seafoam_node *node);

/**
 * Returns the datacenter of a node, or `SEAFOAM_DATACENTER_NONE` for a node without one and for
 * NULL.
 *
 * Threads: any.
 */
uint8_t seafoam_node_datacenter(const seafoam_node *node);

/**
 * Returns the generation of a node, which distinguishes processes that use the same name one after
 * the other. It is the start time of the process in milliseconds since the epoch, or higher.
 * Returns 0 if it is unknown, and for NULL.
 *
 * Threads: any.
 */
uint64_t seafoam_node_generation(const seafoam_node *node);

/**
 * Returns the version of a node's status, within one generation. Returns 0 for NULL.
 *
 * Threads: any.
 */
uint32_t seafoam_node_incarnation(const seafoam_node *node);

/**
 * Returns the last round-trip time in milliseconds, or `SEAFOAM_PING_NO_DATA` (also for NULL) or
 * `SEAFOAM_PING_TIMED_OUT`.
 *
 * Threads: any.
 */
double seafoam_node_ping_millis(const seafoam_node *node);

/**
 * Returns the time between the last packet from the node and this snapshot, in milliseconds.
 * Returns 0 for the local node and for NULL.
 *
 * Threads: any.
 */
uint64_t seafoam_node_age_millis(const seafoam_node *node);

/**
 * Returns the wall-clock time of the last ping or status change, in milliseconds since the epoch.
 * Returns 0 for NULL.
 *
 * Threads: any.
 */
uint64_t seafoam_node_timestamp_millis(const seafoam_node *node);

/**
 * Returns the number of times that this process will still gossip the current status of the node.
 * Returns 0 for NULL.
 *
 * Threads: any.
 */
uint16_t seafoam_node_emit_counter(const seafoam_node *node);

/**
 * Returns the name of the node that first reported the status, or NULL for NULL.
 *
 * Ownership: borrowed, valid as long as `node`.
 * Threads: any.
 */
const char *seafoam_node_status_source(const seafoam_node *node);

/**
 * Returns the value of the tag with this name. Returns NULL if the node has no such tag, and if an
 * argument is NULL.
 *
 * Ownership: borrowed, valid as long as `node`.
 * Threads: any.
 */
const char *seafoam_node_tag(const seafoam_node *node, const char *name);

/**
 * Returns the number of tags of a node, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_node_tags_length(const seafoam_node *node);

/**
 * Returns the name of a tag by its index, which starts at 0. Tags are sorted by name. Returns NULL
 * after the last one.
 *
 * Ownership: borrowed, valid as long as `node`.
 * Threads: any.
 */
const char *seafoam_node_tag_name(const seafoam_node *node, size_t index);

/**
 * Returns the value of a tag by its index, which starts at 0. Tags are sorted by name. Returns
 * NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `node`.
 * Threads: any.
 */
const char *seafoam_node_tag_value(const seafoam_node *node, size_t index);

/**
 * Creates another handle to the same snapshot, to keep a borrowed node. Returns NULL for NULL.
 *
 * Ownership: free the result with `seafoam_node_free`.
 * Threads: any.
 */
seafoam_node *seafoam_node_clone(const seafoam_node *node);

/**
 * Frees a node that the caller owns, but not a borrowed one. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_node_free(seafoam_node *node);

/**
 * Returns the number of nodes in a list, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_nodes_length(const seafoam_nodes *nodes);

/**
 * Returns a node of a list by its index, which starts at 0. Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `nodes`.
 * Threads: any.
 */
const seafoam_node *seafoam_nodes_get(const seafoam_nodes *nodes, size_t index);

/**
 * Frees a list and its nodes. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_nodes_free(seafoam_nodes *nodes);

/**
 * Returns the metadata that the node publishes, and stores its size in `*length`. There is no NUL
 * after it. The result for a node without metadata is not NULL, but has a length of 0. Returns NULL
 * for NULL.
 *
 * Ownership: borrowed, valid as long as `node`. `length` can be NULL.
 * Threads: any.
 */
const uint8_t *seafoam_node_meta(const seafoam_node *node, size_t *length);

/**
 * Returns the identity in the certificate of the connection that has carried a group's message, request
 * or response. Returns NULL for the nodes of other events and of the member table, unless this node has
 * a certificate and no key, and for NULL.
 *
 * Ownership: borrowed, valid as long as `node`.
 * Threads: any.
 */
const char *seafoam_node_tls_identity(const seafoam_node *node);

/**
 * Returns the suspected or dead node, or NULL for NULL.
 *
 * Ownership: borrowed, valid as long as `why`.
 * Threads: any.
 */
const seafoam_node *seafoam_why_node(const seafoam_why *why);

/**
 * Returns the time since this process changed the status of the node, in milliseconds, or 0 for
 * NULL.
 *
 * Threads: any.
 */
uint64_t seafoam_why_since_millis(const seafoam_why *why);

/**
 * Returns the name of the member that first reported the status, or NULL for NULL.
 *
 * Ownership: borrowed, valid as long as `why`.
 * Threads: any.
 */
const char *seafoam_why_source(const seafoam_why *why);

/**
 * Returns the number of witnesses, or 0 for NULL. A witness is a member that reported that it
 * could not reach the node. There are at most 16.
 *
 * Threads: any.
 */
size_t seafoam_why_witnesses_length(const seafoam_why *why);

/**
 * Returns the name of a witness by its index, which starts at 0. Witnesses are in the order in
 * which their reports arrived. Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `why`.
 * Threads: any.
 */
const char *seafoam_why_witness(const seafoam_why *why, size_t index);

/**
 * Returns whether a ping of this process has failed since the suspicion began. Returns false for
 * NULL.
 *
 * Threads: any.
 */
bool seafoam_why_own_ping_failed(const seafoam_why *why);

/**
 * Returns the health score of this process (Lifeguard) at the time of the snapshot: 0 is healthy,
 * 8 the worst. Returns -1 for NULL.
 *
 * Threads: any.
 */
int seafoam_why_own_health(const seafoam_why *why);

/**
 * Returns the name of the member that started the suspicion. Returns an empty string if there was
 * no suspicion, and NULL for NULL.
 *
 * Ownership: borrowed, valid as long as `why`.
 * Threads: any.
 */
const char *seafoam_why_accuser(const seafoam_why *why);

/**
 * Returns the time since the suspicion began, in milliseconds, even if the node is dead by now.
 * Returns 0 if there was no suspicion, and for NULL.
 *
 * Threads: any.
 */
uint64_t seafoam_why_suspected_millis(const seafoam_why *why);

/**
 * Returns the time since the last packet from the node, directly or through a relay, in
 * milliseconds. Returns 0 for NULL.
 *
 * Threads: any.
 */
uint64_t seafoam_why_heard_millis(const seafoam_why *why);

/**
 * Returns the result of the TCP probe of a witness (`SEAFOAM_HINT_...`) by the index of the
 * witness. Returns -1 after the last one.
 *
 * Threads: any.
 */
seafoam_hint seafoam_why_witness_hint(const seafoam_why *why, size_t index);

/**
 * Returns the time since the first report of a witness arrived, in milliseconds, by the index of
 * the witness. Returns 0 after the last one.
 *
 * Threads: any.
 */
uint64_t seafoam_why_witness_millis(const seafoam_why *why, size_t index);

/**
 * Returns the result of this process's own TCP probe of the node (`SEAFOAM_HINT_...`), or -1 for
 * NULL.
 *
 * Threads: any.
 */
seafoam_hint seafoam_why_own_hint(const seafoam_why *why);

/**
 * Returns the number of relays in the last indirect probe that reported that they could not reach
 * the node. Returns 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_why_helpers_failed_length(const seafoam_why *why);

/**
 * Returns the name of a relay that reported that it could not reach the node, by its index, which
 * starts at 0. Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `why`.
 * Threads: any.
 */
const char *seafoam_why_helpers_failed(const seafoam_why *why, size_t index);

/**
 * Returns the number of relays in the last indirect probe that did not answer in time, or 0 for
 * NULL.
 *
 * Threads: any.
 */
size_t seafoam_why_helpers_silent_length(const seafoam_why *why);

/**
 * Returns the name of a relay that did not answer in time, by its index, which starts at 0.
 * Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `why`.
 * Threads: any.
 */
const char *seafoam_why_helpers_silent(const seafoam_why *why, size_t index);

/**
 * Returns the number of groups from which the node's program has read nothing for a second,
 * although messages of this process wait. The node can be alive meanwhile. Returns 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_why_stuck_groups_length(const seafoam_why *why);

/**
 * Returns the name of a group from which the node's program does not read, by its index, which
 * starts at 0. Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `why`.
 * Threads: any.
 */
const char *seafoam_why_stuck_groups(const seafoam_why *why, size_t index);

/**
 * Frees the result of `seafoam_cluster_why`. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_why_free(seafoam_why *why);

/**
 * Returns the kind of an event (`SEAFOAM_EVENT_...`), or -1 for NULL. Ignore kinds that you do not
 * know, because later versions may add some.
 *
 * Threads: any.
 */
seafoam_kind seafoam_event_kind(const seafoam_event *event);

/**
 * Returns the node of a status, node, conflict, link, member, answer, state or presence event.
 * Returns NULL for other kinds, and if a state event has none.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const seafoam_node *seafoam_event_node(const seafoam_event *event);

/**
 * Returns the new status in a status event (`SEAFOAM_STATUS_...`), or -1 for other kinds.
 *
 * Threads: any.
 */
seafoam_status seafoam_event_status(const seafoam_event *event);

/**
 * Returns the previous status in a status event (`SEAFOAM_STATUS_...`), or -1 for other kinds.
 *
 * Threads: any.
 */
seafoam_status seafoam_event_previous(const seafoam_event *event);

/**
 * Returns the name of the member that first reported the new status in a status event, or NULL for
 * other kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_source(const seafoam_event *event);

/**
 * Returns the node that sent a broadcast, or NULL for other kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const seafoam_node *seafoam_event_origin(const seafoam_event *event);

/**
 * Returns the index of a broadcast, or 0 for other kinds. Each node numbers its broadcasts in the
 * order in which it sends them, and starts again when it restarts.
 *
 * Threads: any.
 */
uint32_t seafoam_event_index(const seafoam_event *event);

/**
 * Returns the label of a broadcast, `ip:port:index`, or NULL for other kinds. The label is unique
 * until the sender restarts.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_label(const seafoam_event *event);

/**
 * Returns the payload of a broadcast, message, request, answer or state, and stores its size in
 * `*length`. There is no NUL after the payload. Returns NULL and a length of 0 for other kinds. The
 * result for an empty payload is not NULL.
 *
 * Ownership: borrowed, valid as long as `event`. `length` can be NULL.
 * Threads: any.
 */
const uint8_t *seafoam_event_bytes(const seafoam_event *event, size_t *length);

/**
 * Returns the value of the header with this name, or NULL if the event has none. Messages, requests and
 * answers in a group can have headers.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_header(const seafoam_event *event,
                                 const char *name);

/**
 * Returns the number of headers of an event.
 *
 * Threads: any.
 */
size_t seafoam_event_headers_length(const seafoam_event *event);

/**
 * Returns the name of a header by its index, which starts at 0. Returns NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_header_name(const seafoam_event *event, size_t index);

/**
 * Returns the value of a header by its index, as `seafoam_event_header_name` returns its name.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_header_value(const seafoam_event *event, size_t index);

/**
 * Returns the node that sent a message or a request, with or without a subject. In a lagged event of a
 * group, it is the only member whose messages are missing, if that is known. Returns NULL otherwise.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const seafoam_node *seafoam_event_sender(const seafoam_event *event);

/**
 * Returns the subject of a message, a request or a presence event, or NULL if the event has none.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_subject(const seafoam_event *event);

/**
 * Returns the key of the entry in a presence event, or NULL for other kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_key(const seafoam_event *event);

/**
 * Returns the value of the entry in a presence event, as `seafoam_event_bytes` returns a payload.
 * If the entry is gone, this is its last value.
 *
 * Ownership: borrowed, valid as long as `event`. `length` can be NULL.
 * Threads: any.
 */
const uint8_t *seafoam_event_value(const seafoam_event *event, size_t *length);

/**
 * Returns the new leader in a leader event. Returns NULL if the leader was lost, and for other
 * kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const seafoam_node *seafoam_event_leader(const seafoam_event *event);

/**
 * Returns the term in a leader event, or 0 for other kinds.
 *
 * Threads: any.
 */
uint64_t seafoam_event_term(const seafoam_event *event);

/**
 * Returns the datacenter of the leader in a leader event. Returns -1 if the leader leads the whole
 * cluster, and for other kinds.
 *
 * Threads: any.
 */
int seafoam_event_scope(const seafoam_event *event);

/**
 * Returns the state of the quorum in a validity event, or NULL for other kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const seafoam_validity *seafoam_event_validity(const seafoam_event *event);

/**
 * Returns the address of the other process that uses the name of the node in a conflict event, or
 * NULL for other kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_other_address(const seafoam_event *event);

/**
 * Returns the direction in which the link works in a link event (`SEAFOAM_LINK_...`), or -1 for
 * other kinds.
 *
 * Threads: any.
 */
seafoam_direction seafoam_event_direction(const seafoam_event *event);

/**
 * Returns the number of members that returned in a merged event, or 0 for other kinds.
 *
 * Threads: any.
 */
uint32_t seafoam_event_members(const seafoam_event *event);

/**
 * Returns the number of the datacenter in a datacenter event, or -1 for other kinds.
 *
 * Threads: any.
 */
int seafoam_event_number(const seafoam_event *event);

/**
 * Returns whether the datacenter was lost in a datacenter event. Returns false if it has returned,
 * and for other kinds.
 *
 * Threads: any.
 */
bool seafoam_event_lost(const seafoam_event *event);

/**
 * Returns the number of missing events in a lagged event. It is 0 if the number is unknown, because
 * the node was cut off and has missed broadcasts, and for other kinds.
 *
 * Threads: any.
 */
uint64_t seafoam_event_missed(const seafoam_event *event);

/**
 * Returns the reason in a closed event if the program did not close the cluster, and the reason
 * why there is no answer in an answer event. Returns NULL if there is none, and for other kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const seafoam_error *seafoam_event_error(const seafoam_event *event);

/**
 * Returns whether the node joined the group in a member event, and whether the entry is new or
 * has a new value in a presence event. Returns false if either is gone, and for other kinds.
 *
 * Threads: any.
 */
bool seafoam_event_joined(const seafoam_event *event);

/**
 * Returns the id of a request, state or work event, for `seafoam_group_reply`. Returns 0 for other
 * kinds.
 *
 * Threads: any.
 */
uint64_t seafoam_event_id(const seafoam_event *event);

/**
 * Returns whether the reply to a state event must contain the state of this program. Returns false
 * for other kinds.
 *
 * Threads: any.
 */
bool seafoam_event_wanted(const seafoam_event *event);

/**
 * Returns the number of keys that were added in a work event, or 0 for other kinds.
 *
 * Threads: any.
 */
size_t seafoam_event_added_length(const seafoam_event *event);

/**
 * Returns a key that was added in a work event, by its index, which starts at 0. Returns
 * NULL after the last one, and for other kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_added(const seafoam_event *event, size_t index);

/**
 * Returns the number of keys that were removed in a work event, or 0 for other kinds.
 *
 * Threads: any.
 */
size_t seafoam_event_removed_length(const seafoam_event *event);

/**
 * Returns a key that was removed in a work event, by its index, which starts at 0. Returns
 * NULL after the last one, and for other kinds.
 *
 * Ownership: borrowed, valid as long as `event`.
 * Threads: any.
 */
const char *seafoam_event_removed(const seafoam_event *event, size_t index);

/**
 * Creates another handle to the same event, to keep a borrowed event. Returns NULL for NULL.
 * Values that were borrowed from the old handle do not belong to the new one.
 *
 * Ownership: free the result with `seafoam_event_free`.
 * Threads: any.
 */
seafoam_event *seafoam_event_clone(const seafoam_event *event);

/**
 * Frees an event that `seafoam_event_clone` returned, but not a borrowed one. Does nothing for
 * NULL.
 *
 * Threads: any.
 */
void seafoam_event_free(seafoam_event *event);

/**
 * Opens a subscription to the events that follow.
 *
 * `kinds` selects the kinds of events to receive, by default all. Whichever kinds it selects, a
 * subscription receives a `SEAFOAM_EVENT_LAGGED` event if its own queue drops events, and a
 * `SEAFOAM_EVENT_CLOSED` event at the end. `capacity` is the number of events that the queue
 * holds, by default `event_capacity`. With `initial`, the first events describe the current
 * members (each as a change of status from `SEAFOAM_STATUS_UNKNOWN`), the leader and the quorum;
 * later events follow without a gap.
 *
 * The first subscription to broadcasts or messages also receives those that arrived before it was
 * opened, provided that it is opened within 60 s after the node starts. To receive every event,
 * subscribe before you start the node.
 *
 * Note: For `kinds`, combine `SEAFOAM_EVENT_BIT(SEAFOAM_EVENT_...)` with `|`. 0 selects the
 * default of `kinds` or `capacity`. `seafoam_cluster_prepare` gives a cluster that has not started
 * yet.
 *
 * Ownership: free `*events` with `seafoam_events_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if the capacity is not between 1 and 1,048,576; `SEAFOAM_BUSY`
 * if 1024 subscriptions are open; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_events(const seafoam_cluster *cluster,
                                    uint32_t kinds,
                                    size_t capacity,
                                    bool initial,
                                    seafoam_events **events,
                                    seafoam_error **error);

/**
 * Waits for the next event. With a `timeout_millis` of 0 it does not wait, with a negative value
 * it waits without limit.
 *
 * If no event arrives in time, the function returns `SEAFOAM_TIMEOUT`, and both `*event` and
 * `*error` are NULL.
 *
 * Ownership: the event is borrowed. It is valid until this thread calls a reading function of this
 * subscription again, until this thread ends, or until the subscription is freed. Use
 * `seafoam_event_clone` to keep it longer.
 * Threads: any. Each thread borrows its own events.
 * Errors: `SEAFOAM_CLOSED` after the closed event was read, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_events_next(seafoam_events *events,
                                 int64_t timeout_millis,
                                 const seafoam_event **event,
                                 seafoam_error **error);

/**
 * Waits for the next event, as `seafoam_events_next` does, and stores up to `capacity` waiting
 * events in the array `batch`. One call returns at most 4096 events.
 *
 * Ownership: the `*count` events in `batch` are borrowed. They are valid until this thread calls a
 * reading function of this subscription again, until this thread ends, or until the subscription
 * is freed.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if `capacity` is 0; those of `seafoam_events_next`.
 */
seafoam_code seafoam_events_next_batch(seafoam_events *events,
                                       int64_t timeout_millis,
                                       const seafoam_event **batch,
                                       size_t capacity,
                                       size_t *count,
                                       seafoam_error **error);

/**
 * Gets a file descriptor for poll, epoll and event loops. It is readable while events are waiting.
 *
 * When it becomes readable, call `seafoam_events_next` with a timeout of 0 until it returns
 * `SEAFOAM_TIMEOUT`. If you read fewer events, the descriptor stays readable. Every call returns
 * the same descriptor. It is non-blocking and has the close-on-exec flag.
 *
 * On Windows, the result is a SOCKET for select, WSAPoll and event loops that wait for sockets.
 *
 * Ownership: the descriptor belongs to the subscription, which closes it when it is freed. Do not
 * read, write or close it.
 * Threads: any.
 * Errors: `SEAFOAM_INTERNAL` if the process has no free file descriptor, `SEAFOAM_FORKED`. `*fd`
 * is then -1.
 */
seafoam_code seafoam_events_fd(seafoam_events *events, int *fd, seafoam_error **error);

/**
 * Declares that a callback with a thread of its own gets the events of this subscription. It is for the
 * bindings of other languages, whose callbacks then keep the order of events and report their losses.
 *
 * One thread must read, and read again as soon as the callback has handled the events. Even with a timeout
 * of 0, a read can wait 100 ms for each other callback, and 1 s for a call about the same member.
 *
 * Threads: any.
 */
void seafoam_events_feed_callback(seafoam_events *events);

/**
 * Writes the error of a callback to the log of its cluster. It is for the bindings of other languages.
 *
 * `events` is the subscription of the callback, or NULL if this library has called the callback on the
 * current thread.
 *
 * Ownership: the string is copied.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if the text is not accepted.
 */
seafoam_code seafoam_events_log_error(const seafoam_events *events,
                                      const char *line,
                                      seafoam_error **error);

/**
 * Ends a subscription. Its readers receive the events that are still waiting, then a closed event,
 * and then `SEAFOAM_CLOSED`. Does nothing for NULL.
 *
 * Ownership: the handle must still be freed with `seafoam_events_free`.
 * Threads: any.
 */
void seafoam_events_close(seafoam_events *events);

/**
 * Ends a subscription and frees it, with all events that are borrowed from it and its file
 * descriptor. Does nothing for NULL.
 *
 * Threads: any, but not while another call uses this subscription.
 */
void seafoam_events_free(seafoam_events *events);

/**
 * Waits for the next event, as `seafoam_events_next` does, and writes up to `most` waiting events
 * and their nodes to `buffer`, as many as fit. One call returns at most 4096 events.
 *
 * The buffer then starts with a `seafoam_flat_batch`. It contains no pointers, so it can be
 * copied, stored and passed to other languages. If the result is not `SEAFOAM_OK`, nothing was
 * written.
 *
 * Ownership: `buffer` has room for `capacity` bytes and belongs to the caller. Nothing is
 * borrowed.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if `most` is 0, or if the next event does not fit: it stays in
 * the queue, and the message names its size. Those of `seafoam_events_next`.
 */
seafoam_code seafoam_events_next_flat(seafoam_events *events,
                                      int64_t timeout_millis,
                                      size_t most,
                                      void *buffer,
                                      size_t capacity,
                                      size_t *count,
                                      seafoam_error **error);

/**
 * Calls a function at each change of a node's status.
 *
 * The function gets the node and its new status. In all other respects, this call works like
 * `seafoam_cluster_on_event`.
 *
 * Note: All callbacks of a cluster run one after the other on the same thread. A process that a
 * callback starts inherits the signal mask of the thread that installed the first callback of the
 * cluster. If `function` is NULL, the call fails with `SEAFOAM_INVALID_CONFIG`.
 *
 * Ownership: `drop` is called exactly once with `user_data`, after the last call of `function`,
 * and even if this call fails. `drop` can be NULL. If `callback` is NULL, the function stays
 * installed until the cluster closes. Otherwise, remove it with `seafoam_callback_remove`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_BUSY` if too many subscriptions and callbacks are open; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_on_status(const seafoam_cluster *cluster,
                                       seafoam_status_function function,
                                       void *user_data,
                                       seafoam_drop drop,
                                       seafoam_callback **callback,
                                       seafoam_error **error);

/**
 * Calls a function for each broadcast of another member.
 *
 * The function gets the sender and the payload. In all other respects, this call works like
 * `seafoam_cluster_on_event`.
 *
 * Note: Thread and ownership are those of `seafoam_cluster_on_status`.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_BUSY` if too many subscriptions and callbacks are open; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_on_broadcast(const seafoam_cluster *cluster,
                                          seafoam_broadcast_function function,
                                          void *user_data,
                                          seafoam_drop drop,
                                          seafoam_callback **callback,
                                          seafoam_error **error);

/**
 * Calls a function for each event of the selected kinds.
 *
 * The function gets one event at a time, and can make any call on the cluster. Use the returned
 * handle to remove the callback.
 *
 * All callbacks of a cluster get the events in the same order, unless one callback is slow. A
 * callback can miss events without having selected the `SEAFOAM_EVENT_LAGGED` event, which reports
 * such a loss. That event then goes to each callback and subscription that has selected it. If
 * none has selected it, the node logs the loss.
 *
 * Note: `kinds` is a set as in `seafoam_cluster_events`. Thread and ownership are those of
 * `seafoam_cluster_on_status`.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_BUSY` if too many subscriptions and callbacks are open; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_on_event(const seafoam_cluster *cluster,
                                      uint32_t kinds,
                                      seafoam_event_function function,
                                      void *user_data,
                                      seafoam_drop drop,
                                      seafoam_callback **callback,
                                      seafoam_error **error);

/**
 * Calls a function for each event of the selected kinds, as `seafoam_cluster_on_event` does.
 *
 * With `initial`, the first calls describe the present state, as in `seafoam_cluster_events`. They
 * include the local node.
 *
 * Ownership: as for `seafoam_cluster_on_status`.
 * Threads: any.
 *
 * Errors: those of `seafoam_cluster_on_event`.
 */
seafoam_code seafoam_cluster_on_event_with(const seafoam_cluster *cluster,
                                           uint32_t kinds,
                                           bool initial,
                                           seafoam_event_function function,
                                           void *user_data,
                                           seafoam_drop drop,
                                           seafoam_callback **callback,
                                           seafoam_error **error);

/**
 * Removes a callback, or a pair of leadership callbacks, and frees the handle. Does nothing for
 * NULL.
 *
 * Waits up to 1 s for a running call, unless the callback removes itself. No call starts
 * afterwards. The handle can also be removed after the cluster was closed and freed.
 *
 * Threads: any.
 */
void seafoam_callback_remove(seafoam_callback *callback);

/**
 * Claims a name, which only the first caller in the cluster wins.
 *
 * The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
 * callers for as long as the cluster remembers the claim. Two calls in one process count as two
 * callers, so at most one of them wins.
 *
 * If this call wins, `remember_millis` sets how long the claim is remembered: 1 s to 3650 days, or
 * forever. It has no default. Choose forever if the work must never run again. Choose a time if
 * you keep claiming new names, such as one for each order, because each remembered claim takes
 * space in the store.
 *
 * A store or a majority of the voters decides which caller wins, and remembers that across
 * restarts.
 *
 * The name stays claimed if the winner crashes. A call that its caller has stopped waiting for can
 * still win the name, and in that case no caller gets the result true.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Note: Forever is `SEAFOAM_REMEMBER_FOREVER`.
 *
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 *
 * Errors: `SEAFOAM_TIMEOUT`; `SEAFOAM_INVALID_CONFIG` for a name or a time that is missing or not
 * accepted, or if `cluster_name` is required; `SEAFOAM_BUSY` if too many claims are remembered or
 * undecided; `SEAFOAM_NOT_VALID` if no store or voters can decide and remember; the message names
 * the setting that is missing; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. In these cases the call has not
 * won, and can be retried.
 */
seafoam_code seafoam_cluster_claim(const seafoam_cluster *cluster,
                                   const char *name,
                                   uint64_t remember_millis,
                                   int64_t timeout_millis,
                                   bool *won,
                                   seafoam_error **error);

/**
 * Joins the processes that have a cache with this name, of up to 58 letters, digits and `._:/@-`.
 *
 * `function` runs on a thread of the invalidator and on those that invalidate, so it must be
 * thread-safe. It also gets NULL whenever entries may be stale: after this process has missed
 * messages or was cut off, when a process that has made invalidations dies, and when the cluster
 * closes.
 *
 * Ownership: free `*invalidator` with `seafoam_invalidator_free`. `drop` can be NULL. It gets
 * `user_data` after the last call of `function`, or if this call fails.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` for a name that is not accepted; `SEAFOAM_BUSY` if this node is
 * in too many groups, or the system provides no thread; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_invalidator_new(const seafoam_cluster *cluster,
                                     const char *name,
                                     seafoam_remove_function function,
                                     void *user_data,
                                     seafoam_drop drop,
                                     seafoam_invalidator **invalidator,
                                     seafoam_error **error);

/**
 * Removes an entry in this process immediately, and then in the others.
 *
 * The call waits until the others are found and have received the message, or are too slow: at most
 * 1 s, or until 4 s after the node's start. Processes that are found later get the message too.
 *
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if the key is not UTF-8; `SEAFOAM_BUSY` if the message cannot be
 * confirmed because too many are queued; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_invalidator_invalidate(const seafoam_invalidator *invalidator,
                                            const void *key,
                                            size_t length,
                                            seafoam_error **error);

/**
 * Empties the cache in all processes. Otherwise like `seafoam_invalidator_invalidate`.
 *
 * Threads: any.
 * Errors: `SEAFOAM_BUSY`, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_invalidator_invalidate_all(const seafoam_invalidator *invalidator,
                                                seafoam_error **error);

/**
 * Returns a number that changes before each removal, or 0 for NULL. A value can be stale if the number
 * changed while it was loaded, so compare it under the cache's lock before you store the value.
 *
 * Threads: any.
 */
uint64_t seafoam_invalidator_version(const seafoam_invalidator *invalidator);

/**
 * Ends the invalidator, and waits until its function has cleared the cache. Does nothing for NULL.
 *
 * Threads: any, when no other call uses the invalidator. Do not hold the cache's lock.
 */
void seafoam_invalidator_free(seafoam_invalidator *invalidator);

/**
 * Waits until this node leads a job in a term higher than `after_term`, and gets its permit.
 * Otherwise like `seafoam_cluster_leadership`.
 *
 * A job is a named leadership: at most one node leads each job, independently of other jobs and of
 * the lead of the cluster. `job` has 1 to 64 letters, digits and `._:/@-`. The node asks for the
 * job while this call waits, and keeps it until `seafoam_cluster_job_leadership_resign`. The terms
 * of a job are below 2^53, and are not comparable with those of other jobs.
 *
 * A job runs once in a process too: while an earlier call has the job, this one waits, even on
 * the same thread. Resign before you call it again.
 *
 * Ownership: `remaining_millis` and `quality` can be NULL.
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 * Errors: `SEAFOAM_TIMEOUT` after `timeout_millis` (a negative value waits without limit).
 * `SEAFOAM_INVALID_CONFIG` for a name that is not accepted. `SEAFOAM_NOT_VALID`, at once, if the
 * cluster can never elect a leader. `SEAFOAM_BUSY` if this node has too many jobs or 1024 calls
 * wait for this one, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_job_leadership(const seafoam_cluster *cluster,
                                            const char *job,
                                            uint64_t after_term,
                                            int64_t timeout_millis,
                                            uint64_t *term,
                                            uint64_t *remaining_millis,
                                            seafoam_quality *quality,
                                            seafoam_error **error);

/**
 * Waits until this node no longer leads a job in `term`. Returns at once if it does not lead the
 * job in that term now, and returns `SEAFOAM_OK` also when the cluster closes.
 *
 * Threads: any.
 * Errors: `SEAFOAM_TIMEOUT` if this node still leads the job after `timeout_millis` (a negative
 * value waits without limit), `SEAFOAM_INVALID_CONFIG` for a name that is not accepted,
 * `SEAFOAM_BUSY` if 1024 calls wait for this job, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_job_leadership_lost(const seafoam_cluster *cluster,
                                                 const char *job,
                                                 uint64_t term,
                                                 int64_t timeout_millis,
                                                 seafoam_error **error);

/**
 * Gives a job back if this node leads it in `term`, or has just lost that tenure. Call it when the
 * work has stopped, because another node can begin at once. Does not wait.
 *
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` for a name that is not accepted, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_job_leadership_resign(const seafoam_cluster *cluster,
                                                   const char *job,
                                                   uint64_t term,
                                                   seafoam_error **error);

/**
 * Calls `elected` when this node gets a job, and `lost` with the term when that tenure ends.
 * Otherwise like `seafoam_cluster_on_leadership`.
 *
 * Removal of the callbacks does not end a tenure: call `seafoam_cluster_job_leadership_resign`
 * when the work has stopped.
 *
 * Ownership: as for `seafoam_cluster_on_leadership`.
 * Threads: any.
 * Errors: those of `seafoam_cluster_on_leadership`, and `SEAFOAM_INVALID_CONFIG` for a name that
 * is not accepted.
 */
seafoam_code seafoam_cluster_job_on_leadership(const seafoam_cluster *cluster,
                                               const char *job,
                                               seafoam_elected_function elected,
                                               seafoam_lost_function lost,
                                               void *user_data,
                                               seafoam_drop drop,
                                               seafoam_callback **callback,
                                               seafoam_error **error);

/**
 * Returns whether this node leads the job at this instant.
 *
 * Each call compares the job's lease with the clock. The result is false if the cluster is not
 * running.
 *
 * Note: The result is false for NULL, and for a name that is not accepted.
 *
 * Threads: any.
 */
bool seafoam_cluster_job_is_leader(const seafoam_cluster *cluster, const char *job);

/**
 * Gets the term and the remaining time of this node's hold on the job.
 *
 * The term is the job's fencing token. Its quality is always given as `clock_floor`, the weaker of
 * the two, but the terms of a job are as reliable as those of the cluster's leaders.
 *
 * The call succeeds and `*held` is false if this node does not lead the job.
 *
 * Note: The results are those of `seafoam_cluster_lease`. A name that is not accepted gives
 * `SEAFOAM_INVALID_CONFIG`.
 *
 * Ownership: `term`, `remaining_millis` and `quality` can be NULL.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_job_lease(const seafoam_cluster *cluster,
                                       const char *job,
                                       bool *held,
                                       uint64_t *term,
                                       uint64_t *remaining_millis,
                                       seafoam_quality *quality,
                                       seafoam_error **error);

/**
 * Waits for a lock, and holds it while a block of code runs.
 *
 * The block runs only if the lock was acquired. If the lock is lost while the block runs, the
 * block is told to stop, and the call fails even if the block completes. Waiting nodes get the
 * lock in turn.
 *
 * By default, the call waits without a time limit, even during an outage of the arbiter or the
 * voters. However, it fails after 30 s if PostgreSQL or its connection pooler is running but does
 * not serve this node's requests. The lock is not reentrant. The rules for names, leases and hold
 * times are the same as for `seafoam_cluster_try_lock`.
 *
 * Note: The function succeeds only with the lock. The block is the code up to `seafoam_run_unlock`,
 * which reports a loss. It must watch `seafoam_run_is_held` or `seafoam_run_lost`. An `at_most_millis`
 * of 0 stands for no maximum, and a `lease_millis` of 0 for the default.
 *
 * Ownership: free `*run` with `seafoam_run_free`.
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 *
 * Errors: `SEAFOAM_NOT_LEADER` if the lock was lost before the block ended; `SEAFOAM_TIMEOUT` if
 * the lock was not acquired in time; `SEAFOAM_INVALID_CONFIG` for an argument that is not
 * accepted, or if `cluster_name` is required; `SEAFOAM_BUSY` if too many calls are in progress;
 * `SEAFOAM_NOT_VALID` if no store or voters can decide, or if a later version of seafoam has
 * stored the lock in a form that this one cannot read; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_lock(const seafoam_cluster *cluster,
                                  const char *name,
                                  uint64_t at_least_millis,
                                  uint64_t at_most_millis,
                                  uint64_t lease_millis,
                                  int64_t timeout_millis,
                                  seafoam_run **run,
                                  seafoam_error **error);

/**
 * Acquires a lock if it is free, without waiting for its holder.
 *
 * The name of a lock has 1 to 1024 bytes. While a lock is held, no other call can acquire it, not
 * even a call in the same process. The lock has a lease, which the node renews until the lock is
 * released. If the process dies, the lease expires. If the lock was lost before its release, the
 * release fails with `SEAFOAM_NOT_LEADER`.
 *
 * If you set a minimum hold time, the lock stays held for that long, even if it is released or its
 * process exits. If you set a maximum hold time, the lock has no lease: it stays held even if its
 * process exits, and expires after that time.
 *
 * Note: If another caller holds the lock, the function fails with `SEAFOAM_CONFLICT`. Otherwise the work
 * must watch `seafoam_run_is_held` or `seafoam_run_lost`, and end with `seafoam_run_unlock`. An
 * `at_most_millis` of 0 stands for no maximum.
 *
 * Ownership: free `*run` with `seafoam_run_free`.
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 *
 * Errors: `SEAFOAM_TIMEOUT` if the cluster could not decide in time (by default 5 s) whether this
 * call gets the lock; `SEAFOAM_INVALID_CONFIG` for an argument that is not accepted, or if
 * `cluster_name` is required; `SEAFOAM_BUSY` if there are too many locks, or too many calls in
 * progress; `SEAFOAM_NOT_VALID` if no store or voters can decide, or if a later version of seafoam
 * has stored the lock in a form that this one cannot read; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`. In
 * these cases the lock was not acquired.
 */
seafoam_code seafoam_cluster_try_lock(const seafoam_cluster *cluster,
                                      const char *name,
                                      uint64_t at_least_millis,
                                      uint64_t at_most_millis,
                                      int64_t timeout_millis,
                                      seafoam_run **run,
                                      seafoam_error **error);

/**
 * Does what `seafoam_cluster_try_lock` does, with a lease of its own: 1 s to 1 h, or 0 for the default.
 *
 * Ownership: free `*run` with `seafoam_run_free`.
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 * Errors: those of `seafoam_cluster_try_lock`.
 */
seafoam_code seafoam_cluster_try_lock_with_lease(const seafoam_cluster *cluster,
                                                 const char *name,
                                                 uint64_t at_least_millis,
                                                 uint64_t at_most_millis,
                                                 uint64_t lease_millis,
                                                 int64_t timeout_millis,
                                                 seafoam_run **run,
                                                 seafoam_error **error);

/**
 * Releases a lock, and checks that it was held until now. Unlike `seafoam_run_end`, it also fails for a
 * lock that is released already.
 *
 * Threads: any.
 * Errors: `SEAFOAM_NOT_LEADER` if the lock was lost, so that another holder may have begun;
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_run_unlock(const seafoam_run *run,
                                seafoam_error **error);

/**
 * Replaces the minimum and the maximum hold time of a lock, which then count from now.
 *
 * `*is_held` is false if the lock has expired, or if nobody can decide within the timeout with which it
 * was acquired. It then counts as lost.
 *
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 * Errors: `SEAFOAM_INVALID_CONFIG` if the lock has a lease, or for a time that is not accepted;
 * `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_run_extend(const seafoam_run *run,
                                uint64_t at_least_millis,
                                uint64_t at_most_millis,
                                bool *is_held,
                                seafoam_error **error);

/**
 * Runs one occurrence of a scheduled task in one process of the cluster.
 *
 * Make this call in every process, with the same name and the same scheduled time. The name has 1
 * to 100 bytes. The result is true if the function has succeeded in this process, and false if it
 * did not run here.
 *
 * The run must start within a grace period after the scheduled time, by default 60 s. Otherwise it
 * is recorded as missed. By default, a run waits until any earlier run of the task has ended. With
 * retries, a run starts again if it fails or its process is lost. The retry runs in another
 * process if one is waiting. With retries, the call therefore keeps waiting until no further retry
 * can be needed. The call fails if the last attempt that ran in this process has failed.
 *
 * A run holds a lease, and must stop if it loses that lease. A function that returns after it
 * could see that it must stop has failed. If it stops early for a reason of its own, it must
 * report a failure. `seafoam_cluster_leave` waits for runs in progress.
 *
 * Note: The function returns immediately. `seafoam_run_next` waits for each run, and reports the errors
 * that occur later. `scheduled_millis` is the time since the epoch, or 0 for an extra run. A
 * `grace_millis` of 0 selects the default. `overlap` is "wait", "skip", "allow", or NULL for the first.
 *
 * Ownership: free `*run` with `seafoam_run_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_NOT_LEADER` if the function was stopped in this process; `SEAFOAM_TIMEOUT` if
 * the cluster could not decide within the grace period which process runs the task;
 * `SEAFOAM_INVALID_CONFIG` for an argument that is not accepted, or if `cluster_name` is required;
 * `SEAFOAM_BUSY` if there are too many tasks, or too many calls in progress; `SEAFOAM_NOT_VALID`
 * if no store or voters can decide and remember, or if a later version of seafoam has stored the
 * task in a form that this one cannot read; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_run_task(const seafoam_cluster *cluster,
                                      const char *name,
                                      uint64_t scheduled_millis,
                                      uint64_t grace_millis,
                                      uint32_t retries,
                                      const char *overlap,
                                      seafoam_run **run,
                                      seafoam_error **error);

/**
 * Does what `seafoam_cluster_run_task` does, with a lease of 1 s to 1 h. A longer lease outlasts longer
 * outages, and delays the next run after a crash. A `lease_millis` of 0 selects the default.
 *
 * Ownership: free `*run` with `seafoam_run_free`.
 * Threads: any.
 *
 * Errors: those of `seafoam_cluster_run_task`.
 */
seafoam_code seafoam_cluster_run_task_with_lease(const seafoam_cluster *cluster,
                                                 const char *name,
                                                 uint64_t scheduled_millis,
                                                 uint64_t grace_millis,
                                                 uint32_t retries,
                                                 const char *overlap,
                                                 uint64_t lease_millis,
                                                 seafoam_run **run,
                                                 seafoam_error **error);

/**
 * Runs a function whenever this node leads the cluster or a job.
 *
 * If the function fails, the node logs the error and gives up the lead. The node competes for the
 * lead again after 1 s. That delay doubles with each consecutive failure, up to 60 s. If the
 * function returns, the node also gives up the lead, and competes again after 1 s. The function
 * must stop when the node no longer leads, and `seafoam_cluster_leave` waits until it has stopped.
 *
 * If you set a progress timeout, the function must report progress at least that often. If it does
 * not, it is told to stop, and the node gives up the lead even if the function hangs. With the
 * default leases, the node gives up the lead 1 to 3.3 s after the progress timeout has expired.
 * The node also gives up the lead if the function has not started within the progress timeout, or
 * within `work_timeout_millis`.
 *
 * A second call for the same job in one process waits like another process.
 *
 * Note: The function returns immediately, and `seafoam_run_next` waits for each tenure. `job` is NULL or empty for
 * the lead of the cluster. A `progress_timeout_millis` of 0 stands for none.
 *
 * Ownership: free `*run` with `seafoam_run_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_NOT_VALID`, immediately, if this node can never lead; `SEAFOAM_INVALID_CONFIG`
 * for an argument that is not accepted; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_run_as_leader(const seafoam_cluster *cluster,
                                           const char *job,
                                           uint64_t progress_timeout_millis,
                                           seafoam_run **run,
                                           seafoam_error **error);

/**
 * Waits until the next run starts. `*started` is false if no further run follows.
 *
 * Threads: one at a time. `seafoam_run_cancel` and `seafoam_cluster_close` end the wait.
 * Errors: those of the call that has returned `run`.
 */
seafoam_code seafoam_run_next(const seafoam_run *run, bool *started, seafoam_error **error);

/**
 * Ends the run in progress, or releases the lock. Returns when that is recorded, or after 2 s. If the node has outlasted
 * `seafoam_cluster_close` for this work alone, the function returns when the node has left.
 *
 * `failure` is NULL or empty if the work has succeeded, and otherwise describes the error for the log.
 *
 * Threads: any.
 * Errors: `SEAFOAM_NOT_LEADER` if a lock was lost, so that another holder may have begun; `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_run_end(const seafoam_run *run,
                             const char *failure,
                             seafoam_error **error);

/**
 * Makes `seafoam_run_next` start no further run. A run in progress continues.
 *
 * Threads: any.
 */
void seafoam_run_cancel(const seafoam_run *run);

/**
 * Returns the fencing token of the last run, or 0 if none has started. For a leader, it is the term.
 *
 * Threads: any.
 */
uint64_t seafoam_run_token(const seafoam_run *run);

/**
 * Returns 1 for the first attempt, higher numbers for retries, and 0 if no run has started.
 *
 * Threads: any.
 */
uint32_t seafoam_run_attempt(const seafoam_run *run);

/**
 * Returns whether a run is in progress and still excludes all others. Each call reads the clock.
 *
 * Threads: any.
 */
bool seafoam_run_is_held(const seafoam_run *run);

/**
 * Waits until the last run is no longer held, for any reason.
 *
 * Threads: any.
 * Errors: `SEAFOAM_TIMEOUT` if it is still held after `timeout_millis` (a negative value waits without
 * limit), `SEAFOAM_BUSY` if 1024 calls are waiting, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_run_lost(const seafoam_run *run,
                              int64_t timeout_millis,
                              seafoam_error **error);

/**
 * Reports progress, which restarts the progress timeout of `seafoam_cluster_run_as_leader`.
 *
 * Threads: any.
 */
void seafoam_run_progress(const seafoam_run *run);

/**
 * Returns whether a wrapper for another language should treat a panic of the work like any failure, and continue
 * with `seafoam_run_next`. Otherwise it ends the run as failed, and passes the panic to its caller.
 *
 * The result is true for `seafoam_cluster_run_as_leader`.
 *
 * Threads: any.
 */
bool seafoam_run_retries_after_panic(const seafoam_run *run);

/**
 * Frees the handle. A lock is released, and a run in progress counts as failed. `run` can be NULL.
 *
 * If the node has outlasted `seafoam_cluster_close` only for this work, the call returns when the
 * node has left, which an outage can delay by `work_timeout_millis`. It does not wait in a
 * callback, or after `seafoam_run_end_async`.
 *
 * Threads: any, when no other call uses `run`.
 */
void seafoam_run_free(seafoam_run *run);

/**
 * Declares that this thread begins (true) or ends (false) a function that does the work of this run or
 * lock. If that function calls `seafoam_cluster_leave`, or as the leader `seafoam_cluster_resign`, the call
 * does not wait for it. The node keeps the run until `seafoam_run_end`. If the function of a task learns that
 * an earlier tenure, run or lock has ended, or reads the last event of a subscription during the shutdown,
 * it counts as stopped. Does nothing for NULL.
 *
 * Threads: any. End the declaration on the same thread, before the next `seafoam_run_next`.
 */
void seafoam_run_set_inside(const seafoam_run *run,
                            bool is_inside);

/**
 * Calls `handler` for the events of a group, on this thread, until the group or the cluster ends.
 * Nothing else must read the group's events meanwhile.
 *
 * Events are handled in order. A request waits at most 20 ms for a slow handler, and then gets one
 * of up to 64 other threads, as a request of `seafoam_group_stream` always does. So the handling of
 * requests must be thread-safe. A handler that waits for a response or for its reader does not count.
 *
 * Call `seafoam_outcome_respond` for a request, and for a state event that wants the state. When
 * the handler returns, the library sends that response, or confirms a work event. Without a
 * response, it rejects a request and logs a lagged event.
 *
 * To end the call, use `seafoam_group_leave` on any thread. It then handles what still arrives, and
 * returns when all handlers have.
 *
 * Threads: any.
 * Errors: `SEAFOAM_NOT_AVAILABLE` if `stop_on_error` is set and the handler has failed for an event
 * other than a request; the reason if the cluster closes itself; `SEAFOAM_BUSY` if the system
 * provides no thread; `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_group_serve(const seafoam_group *group,
                                 seafoam_handler handler,
                                 void *user_data,
                                 bool stop_on_error,
                                 seafoam_error **error);

/**
 * Sets the response to the event, which can be empty. A response that cannot be sent counts as a
 * failure of the handler. Does nothing if `outcome` is NULL.
 *
 * Ownership: the bytes are copied.
 * Threads: any, until the handler returns.
 */
void seafoam_outcome_respond(seafoam_outcome *outcome, const void *bytes, size_t length);

/**
 * Sets the headers of the response to a request. `headers` has the name and then the value of each of
 * the `count` headers. Errors and streams have none.
 *
 * Ownership: the strings are copied.
 * Threads: any, until the handler returns.
 * Errors: `SEAFOAM_INVALID_CONFIG` for a header that is not accepted; `SEAFOAM_PAYLOAD_TOO_LARGE`;
 * `SEAFOAM_CONFLICT` if the event is no request.
 */
seafoam_code seafoam_outcome_set_headers(seafoam_outcome *outcome,
                                         const char *const *headers,
                                         size_t count,
                                         seafoam_error **error);

/**
 * Sends the next part of the response to a caller of `seafoam_group_stream`. Blocks while that
 * caller has 1 MiB of unread parts.
 *
 * End the stream with `seafoam_outcome_respond`, whose bytes are the last part unless they are
 * empty. Otherwise the caller gets an error after the parts.
 *
 * Ownership: the bytes are copied.
 * Threads: any, until the handler returns.
 * Errors: `SEAFOAM_CLOSED` if the request has been cancelled or has expired; `SEAFOAM_CONFLICT` if
 * the event is no request of `seafoam_group_stream`; `SEAFOAM_PAYLOAD_TOO_LARGE`; `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_outcome_send_part(seafoam_outcome *outcome,
                                       const void *bytes,
                                       size_t length,
                                       seafoam_error **error);

/**
 * Waits until the caller of the request has given up: it has cancelled the call, has timed out, or
 * is gone. Returns false after the timeout. With a `timeout_millis` of 0 it only checks, and with a
 * negative value it waits without limit. Returns false immediately for NULL and for other events.
 *
 * A thread cannot be interrupted, so a long handler must call this. Its response is then discarded.
 *
 * Threads: any, until the handler returns.
 */
bool seafoam_outcome_wait_cancelled(seafoam_outcome *outcome, int64_t timeout_millis);

/**
 * Returns the time until the caller's timeout in milliseconds, or a negative number if it has none. It
 * is 0 once the caller has given up, for other events, and for NULL.
 *
 * Threads: any, until the handler returns.
 */
double seafoam_outcome_remaining_millis(const seafoam_outcome *outcome);

/**
 * Reports that the handler has failed. The library logs and counts that, and rejects the event as
 * `seafoam_group_refuse` does. Does nothing if `outcome` is NULL.
 *
 * Ownership: the string is copied. It can be NULL.
 * Threads: any, until the handler returns.
 */
void seafoam_outcome_fail(seafoam_outcome *outcome, const char *reason);

/**
 * Rejects a request with a code of the application, which its caller reads with
 * `seafoam_error_application_code`. That is no failure, so nothing is logged or counted. With the code
 * 0, or for another event, the call is `seafoam_outcome_fail`.
 *
 * Ownership: the string is copied. It can be NULL.
 * Threads: any, until the handler returns.
 */
void seafoam_outcome_reject(seafoam_outcome *outcome,
                            int32_t code,
                            const char *reason);

/**
 * Sends a message or a request, which can have headers. The other functions that send in a group are
 * shorter forms of this one, and describe the guarantees and the errors.
 *
 * `target` is one of `SEAFOAM_TO_...`, and takes the `count` strings in `names`. `awaited` is one of
 * `SEAFOAM_AWAIT_...`, and determines which function finishes `*call`. With a negative
 * `timeout_millis`, a request has no limit, and a message waits only briefly for a member that does
 * not read.
 *
 * Ownership: the arguments are copied. With `SEAFOAM_AWAIT_NOTHING`, there is no call, and `call`
 * can be NULL. Otherwise, free `*call` with `seafoam_call_free`.
 * Threads: any. Does not wait.
 * Errors: `SEAFOAM_INVALID_CONFIG` for a header, or a combination of arguments, that is not
 * accepted; `SEAFOAM_PAYLOAD_TOO_LARGE`. Other errors can also arrive with the result.
 */
seafoam_code seafoam_group_submit(const seafoam_group *group,
                                  const seafoam_message *message,
                                  int32_t target,
                                  const char *const *names,
                                  size_t count,
                                  int32_t awaited,
                                  int64_t timeout_millis,
                                  seafoam_call **call,
                                  seafoam_error **error);

/**
 * Gets the responses or the parts of a call that `seafoam_group_submit` has started. It does not wait
 * for them.
 *
 * Ownership: free `*events` with `seafoam_events_free`, which cancels the request. The call can be
 * freed before.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_events(const seafoam_call *call,
                                        seafoam_events **events,
                                        seafoam_error **error);

/**
 * Replies as `seafoam_group_reply` does, with a message that can have headers.
 *
 * Ownership: the message is copied.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` for a header that is not accepted; those of `seafoam_group_reply`.
 */
seafoam_code seafoam_group_reply_message(const seafoam_group *group,
                                         uint64_t id,
                                         const seafoam_message *message,
                                         seafoam_error **error);

/**
 * Gets what the cluster has recorded about its tasks, sorted by name.
 *
 * Ownership: free `*tasks` with `seafoam_tasks_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT` if the arbiter or too many voters do not respond; `SEAFOAM_BUSY` if
 * too many such calls are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_tasks(const seafoam_cluster *cluster,
                                   seafoam_tasks **tasks,
                                   seafoam_error **error);

/**
 * Returns the number of tasks, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_tasks_length(const seafoam_tasks *tasks);

/**
 * Returns the name of a task, or NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `tasks`.
 * Threads: any.
 */
const char *seafoam_tasks_name(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the scheduled time of the last occurrence that was done, or 0.
 *
 * Threads: any.
 */
uint64_t seafoam_tasks_last_success_millis(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the scheduled time of the last occurrence that had a failed or lost attempt, or 0.
 *
 * Threads: any.
 */
uint64_t seafoam_tasks_last_failure_millis(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the scheduled time of the last occurrence that could not start in time, or 0.
 *
 * Threads: any.
 */
uint64_t seafoam_tasks_last_missed_millis(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the number of occurrences that could not start in time.
 *
 * Threads: any.
 */
uint32_t seafoam_tasks_missed(const seafoam_tasks *tasks, size_t index);

/**
 * Returns 1 if the last run was a first attempt, more for a retry, and 0 if no run has started.
 *
 * Threads: any.
 */
uint32_t seafoam_tasks_run_attempt(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the state of the last run: "running", "done", "failed", "lost" or "overlapped", or NULL.
 *
 * Ownership: borrowed, valid as long as `tasks`.
 * Threads: any.
 */
const char *seafoam_tasks_run_outcome(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the name of the member that had the last run, or NULL.
 *
 * Ownership: borrowed, valid as long as `tasks`.
 * Threads: any.
 */
const char *seafoam_tasks_run_member(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the host name of the last run, which is empty if it is unknown, or NULL.
 *
 * Ownership: borrowed, valid as long as `tasks`.
 * Threads: any.
 */
const char *seafoam_tasks_run_host(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the scheduled time of the last run, or 0.
 *
 * Threads: any.
 */
uint64_t seafoam_tasks_run_scheduled_millis(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the start time of the last run, or 0.
 *
 * Threads: any.
 */
uint64_t seafoam_tasks_run_started_millis(const seafoam_tasks *tasks, size_t index);

/**
 * Returns the duration of the last run, or -1 unless it is done or has failed.
 *
 * Threads: any.
 */
int64_t seafoam_tasks_run_duration_millis(const seafoam_tasks *tasks, size_t index);

/**
 * Frees a list of task records. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_tasks_free(seafoam_tasks *tasks);

/**
 * Waits until this node leads in a term higher than `after_term`, and gets its lease, as
 * `seafoam_cluster_lease` does.
 *
 * A tenure is one period of leadership of one node. Its term is higher than the terms of all
 * tenures before it. Pass 0 to accept any term: if this node leads already, the function then
 * returns at once. Pass the last term to wait for the next tenure.
 *
 * Call `seafoam_cluster_leadership_resign` when the work of a tenure has stopped, even if the tenure
 * has ended. Until then, `seafoam_cluster_leave` and `seafoam_cluster_resign` wait for that work.
 *
 * `*term` is the fencing token. Write it to the store before you read anything from it, send it
 * with each write, and let the store reject writes with a lower term. `seafoam_cluster_is_leader`
 * alone is not enough, because the lease can expire before a write arrives.
 *
 * Ownership: `remaining_millis` and `quality` can be NULL.
 * Threads: any. If another thread calls `seafoam_cluster_close`, the wait ends.
 * Errors: `SEAFOAM_TIMEOUT` after `timeout_millis` (a negative value waits without limit).
 * `SEAFOAM_NOT_VALID`, at once, if this node can never lead, because it lacks voters or
 * `fallback` is set. `SEAFOAM_BUSY` if 1024 calls are waiting, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_leadership(const seafoam_cluster *cluster,
                                        uint64_t after_term,
                                        int64_t timeout_millis,
                                        uint64_t *term,
                                        uint64_t *remaining_millis,
                                        seafoam_quality *quality,
                                        seafoam_error **error);

/**
 * Waits until this node no longer leads in `term`. Returns at once if it does not lead in that
 * term now.
 *
 * Returns when `seafoam_cluster_is_leader` turns false, apart from the time that the system needs
 * to wake this thread, and returns `SEAFOAM_OK` also when the cluster closes. A tenure that was
 * reported as ended never continues.
 *
 * Threads: any.
 * Errors: `SEAFOAM_TIMEOUT` if this node still leads after `timeout_millis` (a negative value
 * waits without limit), `SEAFOAM_BUSY` if 1024 calls are waiting, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_leadership_lost(const seafoam_cluster *cluster,
                                             uint64_t term,
                                             int64_t timeout_millis,
                                             seafoam_error **error);

/**
 * Gives up the lead, as `seafoam_cluster_resign` does, but only if this node leads in `term`.
 *
 * Returns when a majority of the voters has confirmed it. Returns `SEAFOAM_OK` at once if
 * that tenure has ended.
 *
 * Threads: any.
 * Errors: `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_leadership_resign(const seafoam_cluster *cluster,
                                               uint64_t term,
                                               seafoam_error **error);

/**
 * Ends a tenure for one of several parts of the application that have each waited for it. The lead or
 * the job moves when all of them have stopped their work, whereas
 * `seafoam_cluster_leadership_resign` declares that for all. `job` is NULL for the lead of the cluster.
 *
 * Pass true as `was_working`, unless this part has already called this function or
 * `seafoam_cluster_leadership_keep` for its result. For the last part, the function waits as
 * `seafoam_cluster_leadership_resign` does.
 *
 * Threads: any.
 * Errors: `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_leadership_end(const seafoam_cluster *cluster,
                                            const char *job,
                                            uint64_t term,
                                            bool was_working,
                                            seafoam_error **error);

/**
 * Declares that the work for one result of `seafoam_cluster_leadership` or
 * `seafoam_cluster_job_leadership` has stopped, without giving up the lead or the job.
 * `seafoam_cluster_leave` then does not wait for that work. `job` is NULL for the lead of the cluster.
 *
 * Threads: any.
 * Errors: none for a valid `cluster`.
 */
seafoam_code seafoam_cluster_leadership_keep(const seafoam_cluster *cluster,
                                             const char *job,
                                             uint64_t term,
                                             seafoam_error **error);

/**
 * Calls `elected` when this node becomes the leader, or at once if it already is, and `lost` with
 * the term when that tenure ends.
 *
 * The two functions alternate on a thread of their own. `lost` cannot run before `elected`
 * returns, so do work that takes longer than a lease on another thread. `lost` also runs when the
 * cluster closes, but not when the callbacks are removed. Removal does not give up the lead: call
 * `seafoam_cluster_leadership_resign` for that. Both functions can call any function of this
 * library.
 *
 * Ownership: `drop` is called exactly once with `user_data`, after the last call of both
 * functions, and even if this call fails. `drop` can be NULL. If `callback` is NULL, the functions
 * stay installed until the cluster closes. Otherwise, remove them with `seafoam_callback_remove`.
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if a function is NULL, `SEAFOAM_NOT_VALID` if this node can
 * never lead, `SEAFOAM_BUSY` if 64 pairs are installed, `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_on_leadership(const seafoam_cluster *cluster,
                                           seafoam_elected_function elected,
                                           seafoam_lost_function lost,
                                           void *user_data,
                                           seafoam_drop drop,
                                           seafoam_callback **callback,
                                           seafoam_error **error);

/**
 * Opens a map that all members share.
 *
 * The name has 1 to 64 characters, which can be letters, digits and `._:/@-`. A node can open up
 * to 64 maps, and can open the same map more than once. A map stays open until the cluster closes.
 *
 * Note: `max_bytes` is the capacity, by default 64 MiB. With `evict`, a full map removes entries
 * instead of rejecting writes. With `copy`, this process keeps a copy. Without the arbiter or
 * the voters, the map works for 4/5 of `lease_millis`, by default 90 s. `timeout_millis`
 * limits each call, by default to 10 s. For each number, 0 selects the default.
 *
 * Ownership: free `*map` with `seafoam_map_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for a name or option that is not accepted, or if `cluster_name`
 * is required; `SEAFOAM_CONFLICT` if this node has already opened the map with different options
 * (only the timeout may differ); `SEAFOAM_NOT_VALID` if no store or voters can decide;
 * `SEAFOAM_NOT_AVAILABLE` if `peers_enabled` is false; `SEAFOAM_BUSY` if too many maps are open;
 * `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_map(const seafoam_cluster *cluster,
                                 const char *name,
                                 uint64_t max_bytes,
                                 bool evict,
                                 bool copy,
                                 uint64_t lease_millis,
                                 uint64_t timeout_millis,
                                 seafoam_map **map,
                                 seafoam_error **error);

/**
 * Waits until the map accepts calls, and this process has its copy.
 *
 * A new replica should not report that it is ready until this call has returned, because the
 * replica that it replaces may have the only copy of the map.
 *
 * A negative `timeout_millis` waits without limit.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_TIMEOUT`, whose message gives the reason why the map is not ready;
 * `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_map_ready(const seafoam_map *map,
                               int64_t timeout_millis,
                               seafoam_error **error);

/**
 * Gets the entry of a key.
 *
 * The result reflects each write that has completed before the call, in any process.
 *
 * The call succeeds and `*entry` is NULL if the key has no entry.
 *
 * Ownership: free `*entry` with `seafoam_entry_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` unless the key has 1 to 1024 bytes and no NUL;
 * `SEAFOAM_TIMEOUT` if the call does not complete within the map's timeout;
 * `SEAFOAM_NOT_AVAILABLE`, immediately, if the map has been unavailable for longer than that
 * timeout and than 5 s; `SEAFOAM_BUSY` if too many calls are waiting; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_map_get(const seafoam_map *map,
                             const char *key,
                             seafoam_entry **entry,
                             seafoam_error **error);

/**
 * Writes an entry of up to 1 MiB, and returns its version.
 *
 * The entry expires after `ttl_millis`. With `if_version`, the call writes only if the entry has
 * that version; the version 0 means that the key must have no entry.
 *
 * The call succeeds and `*version` is 0 if `if_version` does not match.
 *
 * Note: A `ttl_millis` of 0 stands for no expiry, and `SEAFOAM_ANY_VERSION` for no condition.
 *
 * Ownership: the arguments are copied. `version` can be NULL.
 * Threads: any.
 *
 * Errors: the same as `seafoam_map_get`; `SEAFOAM_PAYLOAD_TOO_LARGE` for a value of more than
 * 1 MiB; `SEAFOAM_INVALID_CONFIG` unless `ttl_millis` is between 1 ms and 3650 days;
 * `SEAFOAM_BUSY` if the map is full. After a timeout, a cancellation or a shutdown, the write may
 * have happened.
 */
seafoam_code seafoam_map_set(const seafoam_map *map,
                             const char *key,
                             const void *value,
                             size_t length,
                             uint64_t ttl_millis,
                             uint64_t if_version,
                             uint64_t *version,
                             seafoam_error **error);

/**
 * Removes an entry and returns it, to one caller only.
 *
 * With `if_version`, the call removes the entry only if it has that version.
 *
 * The call succeeds and `*entry` is NULL if nothing was removed.
 *
 * Note: `SEAFOAM_ANY_VERSION` stands for no condition.
 *
 * Ownership: free `*entry` with `seafoam_entry_free`. `entry` can be NULL.
 * Threads: any.
 *
 * Errors: the same as `seafoam_map_get`. After a timeout, a cancellation or a shutdown, the entry
 * may have been removed.
 */
seafoam_code seafoam_map_delete(const seafoam_map *map,
                                const char *key,
                                uint64_t if_version,
                                seafoam_entry **entry,
                                seafoam_error **error);

/**
 * Adds to a counter, and returns the sum.
 *
 * A counter is an entry whose value is a signed 64-bit integer, written in decimal digits. If the
 * key has no entry, the counter starts at 0. `ttl_millis` applies only if the call creates the
 * counter.
 *
 * Note: `*remaining_millis` is the time until the counter expires. For it and `ttl_millis`, 0 stands
 * for no expiry.
 *
 * Ownership: `version` and `remaining_millis` can be NULL.
 * Threads: any.
 *
 * Errors: the same as `seafoam_map_set`; `SEAFOAM_CONFLICT` if the existing value or the sum is
 * not a signed 64-bit integer.
 */
seafoam_code seafoam_map_add(const seafoam_map *map,
                             const char *key,
                             int64_t amount,
                             uint64_t ttl_millis,
                             int64_t *sum,
                             uint64_t *version,
                             uint64_t *remaining_millis,
                             seafoam_error **error);

/**
 * Changes only the expiry of an entry, and returns its new version.
 *
 * The entry now expires after `ttl_millis`. Without `ttl_millis`, it never expires.
 *
 * The call succeeds and `*version` is 0 if the key has no entry.
 *
 * Note: A `ttl_millis` of 0 stands for no expiry.
 *
 * Ownership: `version` can be NULL.
 * Threads: any.
 *
 * Errors: the same as `seafoam_map_get`; `SEAFOAM_INVALID_CONFIG` unless `ttl_millis` is between
 * 1 ms and 3650 days. After a timeout, a cancellation or a shutdown, the expiry may have been
 * changed.
 */
seafoam_code seafoam_map_touch(const seafoam_map *map,
                               const char *key,
                               uint64_t ttl_millis,
                               uint64_t *version,
                               seafoam_error **error);

/**
 * Gets the entries whose keys begin with a prefix, sorted by key.
 *
 * The result reflects each write that has completed before the call, in any process. A long result
 * is not an atomic snapshot: it can include writes that happen during the call.
 *
 * Ownership: free `*entries` with `seafoam_entries_free`.
 * Threads: any.
 *
 * Errors: the same as `seafoam_map_get`; `SEAFOAM_NOT_AVAILABLE` if this process keeps no copy of
 * the map.
 */
seafoam_code seafoam_map_scan(const seafoam_map *map,
                              const char *prefix,
                              seafoam_entries **entries,
                              seafoam_error **error);

/**
 * Gets the entry of a key from this process's copy.
 *
 * The copy is usually some milliseconds behind the writes of other processes. While this process
 * cannot reach the others, the copy stays out of date.
 *
 * The call succeeds and `*entry` is NULL if the key has no entry.
 *
 * Ownership: free `*entry` with `seafoam_entry_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for a key that is not accepted; `SEAFOAM_NOT_AVAILABLE` if this
 * process keeps no copy of the map, or has not loaded its copy yet; `SEAFOAM_CLOSED`,
 * `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_map_peek(const seafoam_map *map,
                              const char *key,
                              seafoam_entry **entry,
                              seafoam_error **error);

/**
 * Gets the entries of this process's copy whose keys begin with a prefix.
 *
 * The entries are sorted by key. A long result is not an atomic snapshot: it can include writes
 * that happen during the call.
 *
 * Ownership: free `*entries` with `seafoam_entries_free`.
 * Threads: any.
 *
 * Errors: the same as `seafoam_map_peek`.
 */
seafoam_code seafoam_map_entries(const seafoam_map *map,
                                 const char *prefix,
                                 seafoam_entries **entries,
                                 seafoam_error **error);

/**
 * Waits for the events of a watch that follow a cursor.
 *
 * Pass an empty cursor to start a watch. A cancelled call loses no events, because it can be
 * retried with the same cursor.
 *
 * Note: The call fails with `SEAFOAM_TIMEOUT` after `timeout_millis`, unless that is negative.
 *
 * Ownership: free `*changes` with `seafoam_changes_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` for a prefix or cursor that is not accepted;
 * `SEAFOAM_NOT_AVAILABLE` if this process keeps no copy of the map; `SEAFOAM_BUSY` if too many
 * watches are waiting; `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_map_changes(const seafoam_map *map,
                                 const char *prefix,
                                 const void *cursor,
                                 size_t length,
                                 int64_t timeout_millis,
                                 seafoam_changes **changes,
                                 seafoam_error **error);

/**
 * Frees a handle of a map, which stays open. Does nothing for NULL.
 *
 * Threads: any, but not while another function uses this handle.
 */
void seafoam_map_free(seafoam_map *map);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its entry, or NULL.
 *
 * Ownership: free `*entry` with `seafoam_entry_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_entry(const seafoam_call *call,
                                       seafoam_entry **entry,
                                       seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its entries.
 *
 * Ownership: free `*entries` with `seafoam_entries_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_entries(const seafoam_call *call,
                                         seafoam_entries **entries,
                                         seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets the version of its write, or 0.
 *
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_version(const seafoam_call *call,
                                         uint64_t *version,
                                         seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its counter.
 *
 * Ownership: `version` and `remaining_millis` can be NULL.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_counter(const seafoam_call *call,
                                         int64_t *sum,
                                         uint64_t *version,
                                         uint64_t *remaining_millis,
                                         seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its events.
 *
 * Ownership: free `*changes` with `seafoam_changes_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_changes(const seafoam_call *call,
                                         seafoam_changes **changes,
                                         seafoam_error **error);

/**
 * Returns the key of an entry, or NULL for NULL.
 *
 * Ownership: borrowed, valid as long as `entry`.
 * Threads: any.
 */
const char *seafoam_entry_key(const seafoam_entry *entry);

/**
 * Returns the value of an entry, and stores its size in `*length`. There is no NUL after the value.
 * Returns NULL and a length of 0 for NULL.
 *
 * Ownership: borrowed, valid as long as `entry`. `length` can be NULL.
 * Threads: any.
 */
const uint8_t *seafoam_entry_value(const seafoam_entry *entry, size_t *length);

/**
 * Returns the version of an entry, or 0 for NULL. It is below 2^53, and higher than that of each
 * earlier write to the map.
 *
 * Threads: any.
 */
uint64_t seafoam_entry_version(const seafoam_entry *entry);

/**
 * Returns the time from the read until an entry expires, or 0 if it never does.
 *
 * Threads: any.
 */
uint64_t seafoam_entry_ttl_millis(const seafoam_entry *entry);

/**
 * Frees an entry. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_entry_free(seafoam_entry *entry);

/**
 * Returns the number of entries, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_entries_length(const seafoam_entries *entries);

/**
 * Returns an entry, or NULL after the last one.
 *
 * Ownership: borrowed, valid as long as `entries`.
 * Threads: any.
 */
const seafoam_entry *seafoam_entries_get(const seafoam_entries *entries, size_t index);

/**
 * Frees a list of entries. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_entries_free(seafoam_entries *entries);

/**
 * Returns the number of events, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_changes_length(const seafoam_changes *changes);

/**
 * Returns the kind of an event, or -1 after the last one.
 *
 * Threads: any.
 */
seafoam_map_event_kind seafoam_changes_kind(const seafoam_changes *changes, size_t index);

/**
 * Returns the entry of a `SEAFOAM_MAP_SET` or `SEAFOAM_MAP_REMOVED` event, and otherwise NULL.
 *
 * Ownership: borrowed, valid as long as `changes`.
 * Threads: any.
 */
const seafoam_entry *seafoam_changes_entry(const seafoam_changes *changes, size_t index);

/**
 * Returns the cursor for the next call of `seafoam_map_changes`, and stores its size in `*length`.
 * For NULL, it returns the empty cursor, with which a watch starts.
 *
 * Ownership: borrowed, valid as long as `changes`. `length` can be NULL.
 * Threads: any.
 */
const uint8_t *seafoam_changes_cursor(const seafoam_changes *changes, size_t *length);

/**
 * Frees the events of a watch. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_changes_free(seafoam_changes *changes);

/**
 * Gets the maps that this node has opened, sorted by name.
 *
 * Ownership: free `*maps` with `seafoam_maps_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_maps(const seafoam_cluster *cluster,
                                  seafoam_maps **maps,
                                  seafoam_error **error);

/**
 * Returns the number of maps, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_maps_length(const seafoam_maps *maps);

/**
 * Returns the name of a map.
 *
 * Ownership: borrowed, valid as long as `maps`.
 * Threads: any.
 */
const char *seafoam_maps_name(const seafoam_maps *maps, size_t index);

/**
 * Returns the number of entries of a map.
 *
 * Threads: any.
 */
uint64_t seafoam_maps_entries(const seafoam_maps *maps, size_t index);

/**
 * Returns what the entries of a map count against its capacity.
 *
 * Threads: any.
 */
uint64_t seafoam_maps_bytes(const seafoam_maps *maps, size_t index);

/**
 * Returns the capacity that the primary of a map enforces.
 *
 * Threads: any.
 */
uint64_t seafoam_maps_max_bytes(const seafoam_maps *maps, size_t index);

/**
 * Returns the number of members that have every acknowledged write of a map.
 *
 * Threads: any.
 */
size_t seafoam_maps_copies_length(const seafoam_maps *maps, size_t index);

/**
 * Returns the name of such a member, or NULL after the last one. Copy 0 is the primary.
 *
 * Ownership: borrowed, valid as long as `maps`.
 * Threads: any.
 */
const char *seafoam_maps_copy(const seafoam_maps *maps, size_t index, size_t copy);

/**
 * Returns whether this node has a complete copy of a map, listed or not.
 *
 * Threads: any.
 */
bool seafoam_maps_has_copy(const seafoam_maps *maps, size_t index);

/**
 * Returns how often this node has seen a map start empty because all copies were lost.
 *
 * Threads: any.
 */
uint64_t seafoam_maps_resets(const seafoam_maps *maps, size_t index);

/**
 * Returns why the calls of a map do not complete, or NULL if they do.
 *
 * Ownership: borrowed, valid as long as `maps`.
 * Threads: any.
 */
const char *seafoam_maps_problem(const seafoam_maps *maps, size_t index);

/**
 * Frees a list of maps. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_maps_free(seafoam_maps *maps);

/**
 * Returns whether a call has completed, so that `seafoam_call_finish` does not block. With a
 * `timeout_millis` of 0 it does not wait, with a negative value it waits without limit. The result
 * is true for NULL.
 *
 * Threads: one at a time for each call.
 */
bool seafoam_call_poll(const seafoam_call *call, int64_t timeout_millis);

/**
 * Puts `tag` into a completion queue when a call completes, or immediately if it has. This
 * replaces an earlier queue and tag.
 *
 * After taking the tag, call `seafoam_call_poll`. It can return false for a lock or a run that has
 * expired meanwhile, and the tag then arrives again. No tag arrives after the call was finished
 * or freed.
 *
 * Threads: one at a time for each call.
 * Errors: `SEAFOAM_INVALID_CONFIG` if the call is finished, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_call_notify(const seafoam_call *call,
                                 const seafoam_completions *completions,
                                 uint64_t tag,
                                 seafoam_error **error);

/**
 * Waits for a call that has no result but its error. The handle must still be freed.
 *
 * Threads: one at a time for each call.
 * Errors: those of the blocking form of the call; `SEAFOAM_INVALID_CONFIG` if the call is finished
 * already, or has another type of result.
 */
seafoam_code seafoam_call_finish(const seafoam_call *call, seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its truth value.
 *
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_bool(const seafoam_call *call, bool *value, seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its number.
 *
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_double(const seafoam_call *call,
                                        double *value,
                                        seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its receipt.
 *
 * Ownership: free `*receipt` with `seafoam_receipt_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_receipt(const seafoam_call *call,
                                         seafoam_receipt **receipt,
                                         seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets the response to its request.
 *
 * Ownership: free `*event` with `seafoam_event_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_event(const seafoam_call *call,
                                       seafoam_event **event,
                                       seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets the result of its join.
 *
 * Ownership: free `*joined` with `seafoam_joined_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_joined(const seafoam_call *call,
                                        seafoam_joined **joined,
                                        seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets the keys of all members.
 *
 * Ownership: free `*report` with `seafoam_key_report_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_key_report(const seafoam_call *call,
                                            seafoam_key_report **report,
                                            seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its presence entries.
 *
 * Ownership: free `*presence` with `seafoam_presence_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_presence(const seafoam_call *call,
                                          seafoam_presence **presence,
                                          seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its task records.
 *
 * Ownership: free `*tasks` with `seafoam_tasks_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_tasks(const seafoam_call *call,
                                       seafoam_tasks **tasks,
                                       seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets its lock.
 *
 * Ownership: free `*run` with `seafoam_run_free`.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`; `SEAFOAM_CONFLICT` if `seafoam_cluster_try_lock_async` has
 * found the lock held.
 */
seafoam_code seafoam_call_finish_run(const seafoam_call *call,
                                     seafoam_run **run,
                                     seafoam_error **error);

/**
 * Waits for a call, as `seafoam_call_finish` does, and gets the lease of its tenure.
 *
 * Ownership: `remaining_millis` and `quality` can be NULL.
 * Threads: one at a time for each call.
 * Errors: those of `seafoam_call_finish`.
 */
seafoam_code seafoam_call_finish_lease(const seafoam_call *call,
                                       uint64_t *term,
                                       uint64_t *remaining_millis,
                                       seafoam_quality *quality,
                                       seafoam_error **error);

/**
 * Frees a call, and cancels it unless it is finished. Does nothing for NULL.
 *
 * A cancelled call gives back a job or a lock that it has won. What it has sent is still delivered,
 * and a claim can still win.
 *
 * Threads: any, but not while another function uses this call.
 */
void seafoam_call_free(seafoam_call *call);

/**
 * Creates a completion queue.
 *
 * Ownership: free the result with `seafoam_completions_free`.
 * Threads: any.
 */
seafoam_completions *seafoam_completions_new(void);

/**
 * Waits for the tag of the next call that has completed. With a `timeout_millis` of 0 it does not
 * wait, with a negative value it waits without limit.
 *
 * If none arrives in time, the function returns `SEAFOAM_TIMEOUT`, and `*error` is NULL.
 *
 * Threads: any. Each tag goes to one of them.
 * Errors: `SEAFOAM_CLOSED` if the queue is closed and empty, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_completions_next(const seafoam_completions *completions,
                                      int64_t timeout_millis,
                                      uint64_t *tag,
                                      seafoam_error **error);

/**
 * Gets a file descriptor that is readable while the queue has tags, and after it was closed.
 * Otherwise like `seafoam_events_fd`.
 *
 * Ownership: the descriptor belongs to the queue. Do not read, write or close it.
 * Threads: any.
 * Errors: `SEAFOAM_INTERNAL` if the process has no free file descriptor, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_completions_fd(const seafoam_completions *completions,
                                    int *fd,
                                    seafoam_error **error);

/**
 * Ends all waits in `seafoam_completions_next`, and later ones. The calls continue. Does nothing
 * for NULL.
 *
 * Threads: any.
 */
void seafoam_completions_close(const seafoam_completions *completions);

/**
 * Frees a queue and closes its descriptor. Its calls stay valid. Does nothing for NULL.
 *
 * Threads: any, but not while another function uses this handle.
 */
void seafoam_completions_free(seafoam_completions *completions);

/**
 * Starts `seafoam_cluster_claim`, whose result `seafoam_call_finish_bool` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_claim_async(const seafoam_cluster *cluster,
                                         const char *name,
                                         uint64_t remember_millis,
                                         int64_t timeout_millis,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_cluster_ready`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_ready_async(const seafoam_cluster *cluster,
                                         size_t min_members,
                                         bool valid,
                                         int64_t timeout_millis,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_cluster_settled`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_settled_async(const seafoam_cluster *cluster,
                                           int64_t timeout_millis,
                                           seafoam_call **call,
                                           seafoam_error **error);

/**
 * Starts `seafoam_cluster_leave`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_leave_async(const seafoam_cluster *cluster,
                                         int64_t timeout_millis,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_cluster_close`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_close_async(const seafoam_cluster *cluster,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_cluster_abort`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_abort_async(const seafoam_cluster *cluster,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_group_ready`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_ready_async(const seafoam_group *group,
                                       size_t min_members,
                                       int64_t timeout_millis,
                                       seafoam_call **call,
                                       seafoam_error **error);

/**
 * Starts `seafoam_group_settled`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_settled_async(const seafoam_group *group,
                                         int64_t timeout_millis,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_group_publish`, whose result `seafoam_call_finish_receipt` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_publish_async(const seafoam_group *group,
                                         const void *bytes,
                                         size_t length,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_group_publish_within`, whose result `seafoam_call_finish_receipt` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_publish_within_async(const seafoam_group *group,
                                                const void *bytes,
                                                size_t length,
                                                int64_t timeout_millis,
                                                seafoam_call **call,
                                                seafoam_error **error);

/**
 * Starts `seafoam_group_publish_to`, whose result `seafoam_call_finish_receipt` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_publish_to_async(const seafoam_group *group,
                                            const char *const *members,
                                            size_t count,
                                            const void *bytes,
                                            size_t length,
                                            seafoam_call **call,
                                            seafoam_error **error);

/**
 * Starts `seafoam_group_publish_to_within`, whose result `seafoam_call_finish_receipt` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_publish_to_within_async(const seafoam_group *group,
                                                   const char *const *members,
                                                   size_t count,
                                                   const void *bytes,
                                                   size_t length,
                                                   int64_t timeout_millis,
                                                   seafoam_call **call,
                                                   seafoam_error **error);

/**
 * Starts `seafoam_group_send`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_send_async(const seafoam_group *group,
                                      const char *node,
                                      const void *bytes,
                                      size_t length,
                                      seafoam_call **call,
                                      seafoam_error **error);

/**
 * Starts `seafoam_group_send_within`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_send_within_async(const seafoam_group *group,
                                             const char *node,
                                             const void *bytes,
                                             size_t length,
                                             int64_t timeout_millis,
                                             seafoam_call **call,
                                             seafoam_error **error);

/**
 * Starts `seafoam_group_request`, whose result `seafoam_call_finish_event` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_request_async(const seafoam_group *group,
                                         const char *node,
                                         const void *bytes,
                                         size_t length,
                                         int64_t timeout_millis,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_invalidator_invalidate`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_invalidator_invalidate_async(const seafoam_invalidator *invalidator,
                                                  const void *key,
                                                  size_t length,
                                                  seafoam_call **call,
                                                  seafoam_error **error);

/**
 * Starts `seafoam_invalidator_invalidate_all`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_invalidator_invalidate_all_async(const seafoam_invalidator *invalidator,
                                                      seafoam_call **call,
                                                      seafoam_error **error);

/**
 * Starts `seafoam_cluster_job_leadership`, whose result `seafoam_call_finish_lease` gets. It has
 * no timeout: free the call to end the wait.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_job_leadership_async(const seafoam_cluster *cluster,
                                                  const char *job,
                                                  uint64_t after_term,
                                                  seafoam_call **call,
                                                  seafoam_error **error);

/**
 * Starts `seafoam_cluster_job_leadership_lost`, whose result `seafoam_call_finish` gets. It has no
 * timeout: free the call to end the wait.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_job_leadership_lost_async(const seafoam_cluster *cluster,
                                                       const char *job,
                                                       uint64_t term,
                                                       seafoam_call **call,
                                                       seafoam_error **error);

/**
 * Starts `seafoam_cluster_join`, whose result `seafoam_call_finish_joined` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_join_async(const seafoam_cluster *cluster,
                                        const char *const *addresses,
                                        size_t count,
                                        int64_t timeout_millis,
                                        seafoam_call **call,
                                        seafoam_error **error);

/**
 * Starts `seafoam_cluster_keyring_report`, whose result `seafoam_call_finish_key_report` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_keyring_report_async(const seafoam_cluster *cluster,
                                                  int64_t timeout_millis,
                                                  seafoam_call **call,
                                                  seafoam_error **error);

/**
 * Starts `seafoam_cluster_keyring_rotate`, whose result `seafoam_call_finish_key_report` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_keyring_rotate_async(const seafoam_cluster *cluster,
                                                  const char *key_id,
                                                  int64_t timeout_millis,
                                                  seafoam_call **call,
                                                  seafoam_error **error);

/**
 * Starts `seafoam_cluster_resign`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_resign_async(const seafoam_cluster *cluster,
                                          seafoam_call **call,
                                          seafoam_error **error);

/**
 * Starts `seafoam_cluster_transfer_leadership`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_transfer_leadership_async(const seafoam_cluster *cluster,
                                                       const char *node,
                                                       seafoam_call **call,
                                                       seafoam_error **error);

/**
 * Starts `seafoam_cluster_lock`, whose result `seafoam_call_finish_run` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_lock_async(const seafoam_cluster *cluster,
                                        const char *name,
                                        uint64_t at_least_millis,
                                        uint64_t at_most_millis,
                                        uint64_t lease_millis,
                                        int64_t timeout_millis,
                                        seafoam_call **call,
                                        seafoam_error **error);

/**
 * Starts `seafoam_cluster_try_lock`, whose result `seafoam_call_finish_run` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_try_lock_async(const seafoam_cluster *cluster,
                                            const char *name,
                                            uint64_t at_least_millis,
                                            uint64_t at_most_millis,
                                            int64_t timeout_millis,
                                            seafoam_call **call,
                                            seafoam_error **error);

/**
 * Starts `seafoam_cluster_try_lock_with_lease`, whose result `seafoam_call_finish_run` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_try_lock_with_lease_async(const seafoam_cluster *cluster,
                                                       const char *name,
                                                       uint64_t at_least_millis,
                                                       uint64_t at_most_millis,
                                                       uint64_t lease_millis,
                                                       int64_t timeout_millis,
                                                       seafoam_call **call,
                                                       seafoam_error **error);

/**
 * Starts `seafoam_run_unlock`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_run_unlock_async(const seafoam_run *run,
                                      seafoam_call **call,
                                      seafoam_error **error);

/**
 * Starts `seafoam_run_extend`, whose result `seafoam_call_finish_bool` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_run_extend_async(const seafoam_run *run,
                                      uint64_t at_least_millis,
                                      uint64_t at_most_millis,
                                      seafoam_call **call,
                                      seafoam_error **error);

/**
 * Starts `seafoam_map_ready`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_map_ready_async(const seafoam_map *map,
                                     int64_t timeout_millis,
                                     seafoam_call **call,
                                     seafoam_error **error);

/**
 * Starts `seafoam_map_get`, whose result `seafoam_call_finish_entry` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_map_get_async(const seafoam_map *map,
                                   const char *key,
                                   seafoam_call **call,
                                   seafoam_error **error);

/**
 * Starts `seafoam_map_set`, whose result `seafoam_call_finish_version` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_map_set_async(const seafoam_map *map,
                                   const char *key,
                                   const void *value,
                                   size_t length,
                                   uint64_t ttl_millis,
                                   uint64_t if_version,
                                   seafoam_call **call,
                                   seafoam_error **error);

/**
 * Starts `seafoam_map_delete`, whose result `seafoam_call_finish_entry` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_map_delete_async(const seafoam_map *map,
                                      const char *key,
                                      uint64_t if_version,
                                      seafoam_call **call,
                                      seafoam_error **error);

/**
 * Starts `seafoam_map_add`, whose result `seafoam_call_finish_counter` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_map_add_async(const seafoam_map *map,
                                   const char *key,
                                   int64_t amount,
                                   uint64_t ttl_millis,
                                   seafoam_call **call,
                                   seafoam_error **error);

/**
 * Starts `seafoam_map_touch`, whose result `seafoam_call_finish_version` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_map_touch_async(const seafoam_map *map,
                                     const char *key,
                                     uint64_t ttl_millis,
                                     seafoam_call **call,
                                     seafoam_error **error);

/**
 * Starts `seafoam_map_scan`, whose result `seafoam_call_finish_entries` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_map_scan_async(const seafoam_map *map,
                                    const char *prefix,
                                    seafoam_call **call,
                                    seafoam_error **error);

/**
 * Starts `seafoam_map_changes`, whose result `seafoam_call_finish_changes` gets. It has no
 * timeout: free the call to end the wait.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_map_changes_async(const seafoam_map *map,
                                       const char *prefix,
                                       const void *cursor,
                                       size_t length,
                                       seafoam_call **call,
                                       seafoam_error **error);

/**
 * Starts `seafoam_cluster_ping_node`, whose result `seafoam_call_finish_double` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_ping_node_async(const seafoam_cluster *cluster,
                                             const char *node,
                                             seafoam_call **call,
                                             seafoam_error **error);

/**
 * Starts `seafoam_cluster_send`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_send_async(const seafoam_cluster *cluster,
                                        const char *node,
                                        const void *bytes,
                                        size_t length,
                                        seafoam_call **call,
                                        seafoam_error **error);

/**
 * Starts `seafoam_group_announce`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_announce_async(const seafoam_group *group,
                                          const char *subject,
                                          const char *key,
                                          const void *value,
                                          size_t length,
                                          seafoam_call **call,
                                          seafoam_error **error);

/**
 * Starts `seafoam_group_presence`, whose result `seafoam_call_finish_presence` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_presence_async(const seafoam_group *group,
                                          const char *subject,
                                          seafoam_call **call,
                                          seafoam_error **error);

/**
 * Starts `seafoam_cluster_broadcast_with_receipt`, whose result `seafoam_call_finish_receipt`
 * gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_broadcast_with_receipt_async(const seafoam_cluster *cluster,
                                                          const void *bytes,
                                                          size_t length,
                                                          int64_t timeout_millis,
                                                          seafoam_call **call,
                                                          seafoam_error **error);

/**
 * Starts `seafoam_run_next`, whose result `seafoam_call_finish_bool` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_run_next_async(const seafoam_run *run,
                                    seafoam_call **call,
                                    seafoam_error **error);

/**
 * Starts `seafoam_run_end`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_run_end_async(const seafoam_run *run,
                                   const char *failure,
                                   seafoam_call **call,
                                   seafoam_error **error);

/**
 * Starts `seafoam_run_lost`, whose result `seafoam_call_finish` gets. It has no timeout: free the
 * call to end the wait.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_run_lost_async(const seafoam_run *run,
                                    seafoam_call **call,
                                    seafoam_error **error);

/**
 * Starts `seafoam_group_subscribe`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_subscribe_async(const seafoam_group *group,
                                           const char *subject,
                                           seafoam_call **call,
                                           seafoam_error **error);

/**
 * Starts `seafoam_group_publish_subject`, whose result `seafoam_call_finish_receipt` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_publish_subject_async(const seafoam_group *group,
                                                 const char *subject,
                                                 const void *bytes,
                                                 size_t length,
                                                 seafoam_call **call,
                                                 seafoam_error **error);

/**
 * Starts `seafoam_group_publish_subject_within`, whose result `seafoam_call_finish_receipt` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_publish_subject_within_async(const seafoam_group *group,
                                                        const char *subject,
                                                        const void *bytes,
                                                        size_t length,
                                                        int64_t timeout_millis,
                                                        seafoam_call **call,
                                                        seafoam_error **error);

/**
 * Starts `seafoam_group_request_subject`, whose result `seafoam_call_finish_event` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_group_request_subject_async(const seafoam_group *group,
                                                 const char *subject,
                                                 const void *bytes,
                                                 size_t length,
                                                 int64_t timeout_millis,
                                                 seafoam_call **call,
                                                 seafoam_error **error);

/**
 * Starts `seafoam_cluster_tasks`, whose result `seafoam_call_finish_tasks` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_tasks_async(const seafoam_cluster *cluster,
                                         seafoam_call **call,
                                         seafoam_error **error);

/**
 * Starts `seafoam_cluster_leadership`, whose result `seafoam_call_finish_lease` gets. It has no
 * timeout: free the call to end the wait.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_leadership_async(const seafoam_cluster *cluster,
                                              uint64_t after_term,
                                              seafoam_call **call,
                                              seafoam_error **error);

/**
 * Starts `seafoam_cluster_leadership_lost`, whose result `seafoam_call_finish` gets. It has no
 * timeout: free the call to end the wait.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_leadership_lost_async(const seafoam_cluster *cluster,
                                                   uint64_t term,
                                                   seafoam_call **call,
                                                   seafoam_error **error);

/**
 * Starts `seafoam_cluster_leadership_resign`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_leadership_resign_async(const seafoam_cluster *cluster,
                                                     uint64_t term,
                                                     seafoam_call **call,
                                                     seafoam_error **error);

/**
 * Starts `seafoam_cluster_leadership_end`, whose result `seafoam_call_finish` gets.
 *
 * Ownership: the arguments are copied. Free `*call` with `seafoam_call_free`.
 * Threads: any.
 * Errors: those that are found before the call starts. All others arrive with its result.
 */
seafoam_code seafoam_cluster_leadership_end_async(const seafoam_cluster *cluster,
                                                  const char *job,
                                                  uint64_t term,
                                                  bool was_working,
                                                  seafoam_call **call,
                                                  seafoam_error **error);

/**
 * Gets the counters and gauges of this node.
 *
 * Counters start at 0 when the cluster starts. Gauges have their current value. The page
 * `/metrics` of the admin endpoint describes each counter and gauge.
 *
 * Ownership: free `*stats` with `seafoam_stats_free`.
 * Threads: any.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_stats(const seafoam_cluster *cluster,
                                   seafoam_stats **stats,
                                   seafoam_error **error);

/**
 * Gets the value of a counter or gauge by its name, such as `members_alive`.
 *
 * Threads: any.
 * Errors: `SEAFOAM_INVALID_CONFIG` if the name does not exist. The message lists all names.
 */
seafoam_code seafoam_stats_get(const seafoam_stats *stats,
                               const char *name,
                               uint64_t *value,
                               seafoam_error **error);

/**
 * Returns the number of counters and gauges, or 0 for NULL.
 *
 * Threads: any.
 */
size_t seafoam_stats_length(const seafoam_stats *stats);

/**
 * Returns the name of a counter or gauge by its index, which starts at 0. Returns NULL after the
 * last one.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_stats_name(const seafoam_stats *stats, size_t index);

/**
 * Returns the description of a counter or gauge by its index, which starts at 0. Returns NULL
 * after the last one.
 *
 * Ownership: static, never freed.
 * Threads: any.
 */
const char *seafoam_stats_doc(const seafoam_stats *stats, size_t index);

/**
 * Returns true for a counter and false for a gauge, by its index, which starts at 0. Returns false
 * after the last one.
 *
 * Threads: any.
 */
bool seafoam_stats_is_counter(const seafoam_stats *stats, size_t index);

/**
 * Returns the value of a counter or gauge by its index, which starts at 0. Returns 0 after the
 * last one.
 *
 * Threads: any.
 */
uint64_t seafoam_stats_value(const seafoam_stats *stats, size_t index);

/**
 * Frees a snapshot. Does nothing for NULL.
 *
 * Threads: any.
 */
void seafoam_stats_free(seafoam_stats *stats);

/**
 * Sets the function that receives the log lines of the process.
 *
 * The function also receives the lines of clusters that have no logger of their own. Passing NULL
 * restores the default logger.
 *
 * Note: The default writes to standard error. The call waits for a running call of the old logger,
 * which is not called again, and whose `drop` has run on return. It has no errors except
 * `SEAFOAM_BUSY` if a logger makes it. The thread of the logger blocks signals, and a process that
 * the logger starts inherits this.
 *
 * Ownership: `drop` is called exactly once with `user_data`, when the logger will not be called
 * again, and even if this call fails. `drop` can be NULL.
 * Threads: any, but not from inside the logger.
 */
seafoam_code seafoam_set_logger(seafoam_logger logger,
                                void *user_data,
                                seafoam_drop drop,
                                seafoam_error **error);

/**
 * Sets the logger that receives the log lines of this cluster.
 *
 * Passing NULL as the logger sends the lines to the process-wide logger again. If the logger is
 * too slow, lines are dropped and counted in `log_lines_lost`. `seafoam_set_log_level` sets the
 * minimum level of the lines that are logged, for the whole process.
 *
 * Note: Set the logger between `seafoam_cluster_prepare` and `seafoam_cluster_start_prepared` to
 * receive the lines of the start as well. The call waits for a running call of the old logger,
 * which is not called again. It fails with `SEAFOAM_BUSY` if a logger makes it.
 *
 * Ownership: `drop` is called exactly once with `user_data`, when the logger will not be called
 * again: after another one was set, soon after the cluster has closed, or if this call fails. `drop`
 * can be NULL.
 * Threads: any, but not from inside a logger.
 *
 * Errors: `SEAFOAM_CLOSED`, `SEAFOAM_FORKED`.
 */
seafoam_code seafoam_cluster_set_logger(const seafoam_cluster *cluster,
                                        seafoam_cluster_logger logger,
                                        void *user_data,
                                        seafoam_drop drop,
                                        seafoam_error **error);

/**
 * Sets the threshold of the log for the whole process.
 *
 * Log lines with a lower level are not created.
 *
 * Note: `level` is one of `SEAFOAM_LOG_...`.
 *
 * Threads: any.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if the level does not exist.
 */
seafoam_code seafoam_set_log_level(int level, seafoam_error **error);

/**
 * Returns the threshold of the log.
 *
 * Note: The result is one of `SEAFOAM_LOG_...`.
 *
 * Threads: any.
 */
seafoam_level seafoam_log_level(void);

/**
 * Writes a line of the application to seafoam's log.
 *
 * The call does not wait for the logger.
 *
 * Ownership: the string is copied.
 * Threads: any, also from inside the logger. Does not wait for the logger.
 *
 * Errors: `SEAFOAM_INVALID_CONFIG` if the level does not exist or the text is not accepted.
 */
seafoam_code seafoam_log(int level, const char *line, seafoam_error **error);

/**
 * Waits until all lines so far have been passed to their loggers, or for `timeout_millis` (a negative
 * value waits without limit). Returns at once if the logger calls it.
 *
 * Threads: any.
 */
void seafoam_flush_log(int64_t timeout_millis);

#ifdef __cplusplus
}  // extern "C"
#endif  // __cplusplus

#endif  /* SEAFOAM_H */

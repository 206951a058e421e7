// Configuration.

import type { LeaderScopeWord, LogLevelWord, ProfileWord } from './words.js'

/** Every configuration key with the type of its value. */
export interface Settings {
  /** Name of the cluster, part of every packet. A node ignores packets of other clusters. Environment: `SEAFOAM_CLUSTER_NAME`. Default: `seafoam`. Takes a text of 1 to 255 bytes. */
  clusterName: string
  /** IPv4 or IPv6 address to listen on. An address beyond loopback requires a key or `insecure`. Environment: `SEAFOAM_LISTEN_IP`. Default: `127.0.0.1`. Takes an IPv4 or IPv6 address. */
  listenIp: string
  /** UDP and TCP port to listen on. A range such as `9999-10030` means its first free port, and 0 any free port. On loopback, the default is that range, or any free port if it is full. Environment: `SEAFOAM_LISTEN_PORT`. Default: `9999`. Takes a whole number from 0 to 65535, or a range of at most 64 ports such as 9999-10030. */
  listenPort: number
  /** The `host:port` that other members use to reach this node. Without a port, the port that the node listens on. Default: the listen address. Environment: `SEAFOAM_ADVERTISE_ADDRESS`. Default: `not set`. Takes host:port, ip:port or [ipv6]:port, or only the host. */
  advertiseAddress: string
  /** Name of this node, unique in the cluster. Default: the advertised address. Environment: `SEAFOAM_NAME`. Default: `not set`. Takes 1 to 253 bytes of A-Z a-z 0-9 . _ : % [ ] -. */
  name: string
  /** Probe interval of the failure detector, in milliseconds. Environment: `SEAFOAM_HEARTBEAT_MILLIS`. Default: `500`. Takes a whole number from 10 to 60000. */
  heartbeatMillis: number
  /** Members to join by: addresses, DNS names, `srv:NAME` for the SRV records of a name, or `file:PATH` for a file with one address per line. Names and files are read again at each attempt. Environment: `SEAFOAM_INITIAL_HOSTS`. Default: `not set`. Takes a comma list of at most 256 of host, host:port, ip:port, [ipv6]:port, srv:name, file:path. */
  initialHosts: string[]
  /** Longest broadcast payload that this node sends, in bytes. With keys and the default `max_datagram_bytes`, at most 972. Environment: `SEAFOAM_MAX_BROADCAST_BYTES`. Default: `256`. Takes a whole number from 0 to 1024. */
  maxBroadcastBytes: number
  /** Largest UDP payload that this node sends, in bytes. Environment: `SEAFOAM_MAX_DATAGRAM_BYTES`. Default: `1200`. Takes a whole number from 508 to 65000. */
  maxDatagramBytes: number
  /** Use UDP where it passes, and TCP elsewhere. With `false`, this node uses only TCP, with keys only TLS, and no multicast. All members then need version 0.3.0. Environment: `SEAFOAM_UDP`. Default: `true`. Takes true or false. */
  udp: boolean
  /** Announce this node by multicast at start, and listen for announcements of others. Environment: `SEAFOAM_MULTICAST_ENABLED`. Default: `true`. Takes true or false. */
  multicastEnabled: boolean
  /** Interval between multicast announcements, in seconds. 0 announces this node at start, and again only while it knows no other member. Environment: `SEAFOAM_MULTICAST_ANNOUNCE_INTERVAL`. Default: `0`. Takes a whole number from 0 to 86400. */
  multicastAnnounceIntervalSeconds: number
  /** Multicast group. Default: 224.0.0.0 or ff02::1, by the family of `listen_ip`. Announcements do not leave the subnet, whatever the group. Environment: `SEAFOAM_MULTICAST_ADDRESS`. Default: `not set`. Takes an IPv4 or IPv6 multicast address. */
  multicastAddress: string
  /** UDP port of multicast announcements. Environment: `SEAFOAM_MULTICAST_PORT`. Default: `9998`. Takes a whole number from 1 to 65535. */
  multicastPort: number
  /** Round-trip time that is assumed before there are measurements, in milliseconds. 0 restores the default. Environment: `SEAFOAM_PING_HISTORY_FRONTLOAD`. Default: `200`. Takes a whole number from 0 to 60000. */
  pingHistoryFrontloadMillis: number
  /** Lower bound of the timeout of a ping, in milliseconds. Environment: `SEAFOAM_MIN_PING_TIME`. Default: `150`. Takes a whole number from 1 to 60000. */
  minPingTimeMillis: number
  /** Datacenter of this node. 255 means none. Environment: `SEAFOAM_DATACENTER`. Default: `255`. Takes a whole number from 0 to 255. */
  datacenter: number
  /** Whether this node is a lighthouse, that is a voter. Must agree with `lighthouses` if that is set. Environment: `SEAFOAM_IS_LIGHTHOUSE`. Default: `false`. Takes true or false. */
  isLighthouse: boolean
  /** The lighthouses (voters) of the cluster: the same list on every node, in any order, each as `ip:port` or `name=host:port`. Nodes also join by them. The leader can add or remove one while the cluster runs. Environment: `SEAFOAM_LIGHTHOUSES`. Default: `not set`. Takes a comma list of at most 15 of ip:port, [ipv6]:port or name=host:port, each name once, @datacenter behind it where wanted. */
  lighthouses: string[]
  /** The store that decides leaders, jobs and claims instead of voters, and by which nodes find each other: the URL of a PostgreSQL database, `kubernetes`, or `in-process` for tests. `none` states that having no store is intended. Only its kind is ever shown. A store changes the defaults of `listen_ip`, `listen_port`, `multicast_enabled`, `leader_lease_millis` and `forget_dead_after_seconds`. Environment: `SEAFOAM_ARBITER`. Default: `not set`. Takes a text of 1 to 8192 bytes. */
  arbiter: string
  /** Whether this node communicates with other nodes. With `false`, it uses only its `arbiter`, opens no port and needs no key: leaders, jobs, tasks, locks and claims work, and calls that need other members fail with `not_available`. Environment: `SEAFOAM_PEERS_ENABLED`. Default: `true`. Takes true or false. */
  peersEnabled: boolean
  /** Number of lighthouses that a side of a partition must reach to be valid, that is to have a quorum. Environment: `SEAFOAM_VALIDITY_RULE`. Default: `majority`. Takes majority, all, any, or a number from 1 to 15. */
  validityRule: string
  /** Membership only: no quorum and no leader. Environment: `SEAFOAM_FALLBACK`. Default: `false`. Takes true or false. */
  fallback: boolean
  /** Whether this node may become the leader. Environment: `SEAFOAM_LEADER_ELIGIBLE`. Default: `true`. Takes true or false. */
  leaderEligible: boolean
  /** Elect one leader for the whole cluster, or one for each datacenter. Environment: `SEAFOAM_LEADER_SCOPE`. Default: `global`. Takes one of global, datacenter. */
  leaderScope: LeaderScopeWord
  /** Candidates with a higher priority campaign first. Environment: `SEAFOAM_LEADER_PRIORITY`. Default: `0`. Takes a whole number from 0 to 255. */
  leaderPriority: number
  /** Datacenters in which the leader should run, in order of preference. Does not affect safety. Environment: `SEAFOAM_PREFER_DATACENTERS`. Default: `not set`. Takes a comma list of whole numbers from 0 to 254. */
  preferDatacenters: number[]
  /** Duration of a leader's lease without renewal, in milliseconds. Environment: `SEAFOAM_LEADER_LEASE_MILLIS`. Default: `3000`. Takes a whole number from 500 to 600000. */
  leaderLeaseMillis: number
  /** With voters, give each job a lease of its own, so that it moves 3 s after a crash instead of 7 to 10 s. Its holder then loses it after a pause of 2.4 s. These times grow with the lease. All nodes need the same value. Environment: `SEAFOAM_JOB_LEASES`. Default: `false`. Takes true or false. */
  jobLeases: boolean
  /** Let another member on this host report the exit of this process, so that its leadership and exclusive work move immediately, and do the same for others. Linux only. Environment: `SEAFOAM_LAST_WILL`. Default: `true`. Takes true or false. */
  lastWill: boolean
  /** Report the exit of this process only when its child processes have exited too. They inherit a file descriptor for this. Environment: `SEAFOAM_LAST_WILL_AWAITS_CHILDREN`. Default: `false`. Takes true or false. */
  lastWillAwaitsChildren: boolean
  /** If a running member has this node's name at the start, wait until it has exited instead of closing with `conflict`. Until then, this node is not a member and does not vote, lead or decide claims. Environment: `SEAFOAM_WAIT_FOR_NAME`. Default: `false`. Takes true or false. */
  waitForName: boolean
  /** Directory for what must survive a restart: addresses of members, the voter list, terms, claims, tasks and locks. Not shared with another node. Environment: `SEAFOAM_STATE_DIR`. Default: `not set`. Takes a path. */
  stateDir: string
  /** Keys that encrypt the traffic, 32 bytes each in base64 or hexadecimal. The node encrypts with the first one and decrypts with all. Never shown. Environment: `SEAFOAM_KEYS`. Default: `not set`. Takes 32-byte keys in base64 or hexadecimal with commas between. */
  keys: string[]
  /** File with one key per line, instead of `keys`. Only its owner may be able to read it (mode 0600). Environment: `SEAFOAM_KEYS_FILE`. Default: `not set`. Takes a path. */
  keysFile: string
  /** Time that the application has to stop its work before an exclusive key, a job or, after `leave`, the lead moves regardless, in milliseconds. An application that reads no events for this long also loses its keys. 0 means no limit. Environment: `SEAFOAM_WORK_TIMEOUT_MILLIS`. Default: `20000`. Takes a whole number from 0 to 86400000. */
  workTimeoutMillis: number
  /** Allow listening on non-loopback addresses without a key. Environment: `SEAFOAM_INSECURE`. Default: `false`. Takes true or false. */
  insecure: boolean
  /** Key and value pairs that all members see. Environment: `SEAFOAM_TAGS`. Default: `not set`. Takes key=value pairs with commas between, 512 bytes at most. */
  tags: Record<string, string>
  /** Metadata of this node at its start, which all members see: bytes in code, text elsewhere. `set_meta` changes it later. Environment: `SEAFOAM_META`. Default: `not set`. Takes a text of 0 to 512 bytes. */
  meta: string
  /** Name and version of this application, as the admin endpoint and the command show it. Default: the name of the executable. Environment: `SEAFOAM_PROGRAM`. Default: `not set`. Takes a text of 1 to 128 bytes. */
  program: string
  /** Number of events that wait for a slow reader, per subscription. Environment: `SEAFOAM_EVENT_CAPACITY`. Default: `1024`. Takes a whole number from 1 to 1048576. */
  eventCapacity: number
  /** Shortest time between the suspicion of a member and its death, in milliseconds. Default by `profile`: fast 1200, patient 3000, one_second 600. Environment: `SEAFOAM_SUSPICION_FLOOR`. Default: `not set`. Takes a whole number from 50 to 600000. */
  suspicionFloorMillis: number
  /** Time between suspicion and death for a process that is paused while its host still accepts connections, in milliseconds. Default by `profile`: fast and one_second 10000, patient 15000. Environment: `SEAFOAM_HUNG_PATIENCE`. Default: `not set`. Takes a whole number from 50 to 600000. */
  hungPatienceMillis: number
  /** Maximum number of nodes in the table, including the local node. Environment: `SEAFOAM_MAX_MEMBERS`. Default: `16384`. Takes a whole number from 2 to 16384. */
  maxMembers: number
  /** Time after which a DEAD member is removed from the table, in seconds. 0 keeps it, so that a member returns after a network partition of any length. Environment: `SEAFOAM_FORGET_DEAD_AFTER`. Default: `0`. Takes a whole number from 0 to 31536000. */
  forgetDeadAfterSeconds: number
  /** Threshold of the log. It applies to the whole process: the last cluster that sets it wins. Environment: `SEAFOAM_LOG_LEVEL`. Default: `info`. Takes one of all, trace, debug, info, warn, error, fatal, off. */
  logLevel: LogLevelWord
  /** Set of defaults for the timing of the failure detector. Environment: `SEAFOAM_PROFILE`. Default: `fast`. Takes one of fast, patient, one_second. */
  profile: ProfileWord
  /** Address of the admin endpoint: members, statistics, metrics and actions over HTTP, and a live page. Not set by default. Port 0 takes any free port, a range such as `127.0.0.1:7373-7390` its first free port; `admin_address` then returns the address in use. Environment: `SEAFOAM_ADMIN_ADDRESS`. Default: `not set`. Takes ip:port, [ipv6]:port, localhost:port or unix:path; the port can be a range of at most 64 ports such as 7373-7390. */
  adminAddress: string
  /** File with the token that clients of the admin endpoint must send. Required beyond loopback. Only its owner may be able to read it (mode 0600). Environment: `SEAFOAM_ADMIN_TOKEN_FILE`. Default: `not set`. Takes a path. */
  adminTokenFile: string
  /** Admit only clients that can read a key of the cluster to the requests of the admin endpoint that send, change something or read payloads. Concerns an endpoint on loopback without `admin_token_file`. Environment: `SEAFOAM_ADMIN_REQUIRES_KEY`. Default: `false`. Takes true or false. */
  adminRequiresKey: boolean
  /** File with the password for PostgreSQL, instead of the one in `arbiter`. It is read at each login, so the password can change without a restart. Environment: `SEAFOAM_ARBITER_PASSWORD_FILE`. Default: `not set`. Takes a path. */
  arbiterPasswordFile: string
  /** The version whose defaults apply. `0.3` is recommended: it selects safer defaults, and rejects setups that otherwise cause only a warning. Explicit settings take precedence, and nodes can switch one by one. Environment: `SEAFOAM_DEFAULTS`. Default: `0.2`. Takes one of 0.2, 0.3. */
  defaults: string
}

/**
 * Configuration of `Cluster.start`. The node reads keys that are missing, `null` or `undefined`
 * from the environment (`SEAFOAM_*`), and then uses the defaults.
 *
 * Every key also accepts a text in the form that the environment uses. In a worker, changes to
 * `process.env` have no effect, because it is a copy.
 */
export type Config = {
  [Key in keyof Settings]?:
    | Settings[Key]
    | (Key extends 'meta' ? Uint8Array : never)
    | string
    | number
    | null
    | undefined
}

/** Keys that can be changed while the cluster runs. */
export type LiveKey =
  | 'heartbeatMillis'
  | 'maxBroadcastBytes'
  | 'multicastAnnounceIntervalSeconds'
  | 'pingHistoryFrontloadMillis'
  | 'minPingTimeMillis'
  | 'lighthouses'
  | 'leaderEligible'
  | 'leaderPriority'
  | 'tags'
  | 'logLevel'

package seafoam

// Values of Node.PingMillis that are no times.
const (
	// PingNoData means that the node was not pinged yet.
	PingNoData int = -1

	// PingTimedOut means that the last ping was not answered in time.
	PingTimedOut int = -2
)

// Environment variables, and the values that apply without them. A SetXxx call takes precedence over
// the variable.
const (
	// EnvVarClusterName is the variable for SetClusterName.
	EnvVarClusterName = "SEAFOAM_CLUSTER_NAME"

	// DefaultClusterName is the name of a cluster that was given none.
	DefaultClusterName string = "seafoam"

	// EnvVarHeartbeatMillis is the variable for SetHeartbeatMillis.
	EnvVarHeartbeatMillis = "SEAFOAM_HEARTBEAT_MILLIS"

	// DefaultHeartbeatMillis is the default interval between probes, in milliseconds.
	DefaultHeartbeatMillis int = 500

	// EnvVarInitialHosts is the variable for the members to join by: addresses or host names, separated
	// by commas or white space. Those without a port have the listen port of this node.
	EnvVarInitialHosts = "SEAFOAM_INITIAL_HOSTS"

	// DefaultInitialHosts is empty: without the variable, a node joins by AddNode or by multicast.
	DefaultInitialHosts string = ""

	// EnvVarListenPort is the variable for SetListenPort.
	EnvVarListenPort = "SEAFOAM_LISTEN_PORT"

	// DefaultListenPort is the default UDP and TCP port.
	DefaultListenPort int = 9999

	// EnvVarListenIP is the variable for SetListenIP.
	EnvVarListenIP = "SEAFOAM_LISTEN_IP"

	// DefaultListenIP is a loopback address: only processes of the same machine can join.
	DefaultListenIP = "127.0.0.1"

	// EnvVarMaxBroadcastBytes is the variable for SetMaxBroadcastBytes.
	EnvVarMaxBroadcastBytes = "SEAFOAM_MAX_BROADCAST_BYTES"

	// DefaultMaxBroadcastBytes is the default length of the longest broadcast, in bytes.
	DefaultMaxBroadcastBytes int = 256

	// EnvVarMulticastAddress is the variable for SetMulticastAddress.
	EnvVarMulticastAddress = "SEAFOAM_MULTICAST_ADDRESS"

	// DefaultMulticastAddress is empty: the group then follows from the listen IP. See
	// GetMulticastAddress.
	DefaultMulticastAddress string = ""

	// EnvVarMulticastEnabled is the variable for SetMulticastEnabled.
	EnvVarMulticastEnabled = "SEAFOAM_MULTICAST_ENABLED"

	// DefaultMulticastEnabled switches multicast on.
	DefaultMulticastEnabled string = "true"

	// EnvVarMulticastAnnounceIntervalSeconds is the variable for SetMulticastAnnounceIntervalSeconds.
	EnvVarMulticastAnnounceIntervalSeconds = "SEAFOAM_MULTICAST_ANNOUNCE_INTERVAL"

	// DefaultMulticastAnnounceIntervalSeconds switches repeated announcements off.
	DefaultMulticastAnnounceIntervalSeconds = 0

	// EnvVarMulticastPort is the variable for SetMulticastPort.
	EnvVarMulticastPort = "SEAFOAM_MULTICAST_PORT"

	// DefaultMulticastPort is the default UDP port of announcements.
	DefaultMulticastPort int = 9998

	// EnvVarPingHistoryFrontload is the variable for SetPingHistoryFrontload.
	EnvVarPingHistoryFrontload = "SEAFOAM_PING_HISTORY_FRONTLOAD"

	// DefaultPingHistoryFrontload is the round-trip time that is assumed at first, in milliseconds.
	DefaultPingHistoryFrontload = 200

	// EnvVarMinPingTime is the variable for SetMinPingTime.
	EnvVarMinPingTime = "SEAFOAM_MIN_PING_TIME"

	// DefaultMinPingTime is the default lower bound of the timeout of a ping, in milliseconds.
	DefaultMinPingTime = 150

	// DefaultDatacenter means that a node belongs to no datacenter.
	DefaultDatacenter = 255

	// EnvVarDatacenter is the variable for SetDatacenter.
	EnvVarDatacenter = "SEAFOAM_DATACENTER"

	// EnvVarIsLighthouse is the variable for SetIsLighthouse.
	EnvVarIsLighthouse = "SEAFOAM_IS_LIGHTHOUSE"
)

// Package seafoam has the interface of the first Seafoam, a Go package that began as a fork of
// Smudge, on today's engine. A program that used it changes one import line:
//
//	import "seafoam.internal/seafoam/classic"
//
// The process is one node. Functions configure it, and [Begin] runs it:
//
//	seafoam.SetListenPort(9999)
//	seafoam.AddStatusListener(listener)
//	seafoam.Begin() // runs until the process ends
//
// Every function and method can be called from any goroutine, from listeners, and before Begin.
//
// # Differences from the first Seafoam
//
//   - Beyond loopback, a node needs SEAFOAM_KEYS, SEAFOAM_KEYS_FILE or SEAFOAM_INSECURE=true.
//   - Nodes also use TCP on their port, and do not understand the old packets.
//   - A leader needs the same SEAFOAM_LIGHTHOUSES on all nodes; SetIsLighthouse starts no election.
//     The fallback mode is SEAFOAM_FALLBACK=true.
//   - If the node cannot run, Begin logs why. On the goroutine of main it then exits with code 1;
//     on others it returns.
//   - An added node is StatusUnknown until it answers. If it never does, no listener is called.
//   - RemoveNode fails for this node, and CreateNodeByIP for a nil address or port 0.
//   - UpdateNodeStatus first makes a member StatusSuspected, so it can prove that it runs. Only the
//     member itself sets its rank and datacenter.
//   - PingNode fails without an answer in 2 s. PingMillis returns the true time, and SetMinPingTime
//     only limits the timeout.
//   - Dead nodes stay in AllNodes, unless SEAFOAM_FORGET_DEAD_AFTER is set.
//   - SetClusterName separates all traffic, not only multicast announcements.
//   - Listeners are called one at a time. A killed member is StatusSuspected before StatusDead, and
//     one that leaves is StatusDead.
//   - BroadcastBytes fails if 1024 broadcasts wait.
//   - Only Log of a Logger is called, never Logf, and with other lines. LogTrace shows no packets.
//   - GetMulticastAddress defaults to 224.0.0.0 or ff02::1, without brackets.
//   - A number out of range is replaced by the nearest accepted one, which is logged. Begin refuses
//     other wrong values. 1, yes and on are true too.
//
// # Moving to the parent package
//
// New programs use the parent package, which can also leave a cluster, wait for members and lead.
// Both can be used in one process, each with its own node. The functions of this package are methods
// of its Cluster, with these changes:
//
//	Begin                            Start, then Ready, Leave and Close
//	SetX before Begin, GetX          the option WithX, Get(KeyX); durations end in Millis
//	AddStatusListener                OnStatus, or Events
//	AddBroadcastListener             OnBroadcast, or Events
//	BroadcastBytes, BroadcastString  Broadcast
//	CreateNodeByAddress, AddNode     AddNode(address)
//	HealthyNodes                     includes suspected members
//	methods of Node                  fields of a snapshot; compare nodes by Name
//	Node.Touch                       TouchNode
//	GetLocalIP, GetNowInMillis       LocalIP, NowMillis
//	SetLogThreshold, LogWarn         SetLogLevel, LevelWarn
//	EnvVarX                          EnvX
package seafoam

package seafoam

import (
	"context"
	"runtime"
	"time"
	"unsafe"
)

// LocalNode returns this node.
//
// Errors: ErrClosed. The result is then the last state of the node, so its name and address stay
// readable.
func (c *Cluster) LocalNode() (*Node, error) {
	var node uintptr
	if err := c.call(seafoamClusterLocalNode, uintptr(unsafe.Pointer(&node))); err != nil {
		return c.lastLocal.Load(), err
	}
	local := takeNode(node)
	c.lastLocal.Store(local)
	return local, nil
}

// AllNodes returns every node in the table, sorted by name. A node that has left stays in the table
// for 60 s. A dead node stays until it is removed (forget_dead_after_seconds).
//
// Errors: ErrClosed.
func (c *Cluster) AllNodes() ([]*Node, error) {
	var nodes uintptr
	err := c.call(seafoamClusterAllNodes, uintptr(unsafe.Pointer(&nodes)))
	return takeNodes(nodes), err
}

// HealthyNodes returns the nodes that are alive or suspected, including this node, sorted by name.
//
// Errors: ErrClosed.
func (c *Cluster) HealthyNodes() ([]*Node, error) {
	var nodes uintptr
	err := c.call(seafoamClusterHealthyNodes, uintptr(unsafe.Pointer(&nodes)))
	return takeNodes(nodes), err
}

// Node returns the node with this name or address.
//
// Errors: ErrNotFound if the table does not contain it, ErrClosed.
func (c *Cluster) Node(name string) (*Node, error) {
	node, err := c.nodeOf(seafoamClusterNode, "name", name)
	return orNotFound(node, err, "the table contains no such node")
}

// AddNode adds a node by its address: "host", "host:port" or "[v6]:port". Without a port, the
// listen_port of this node is used, or 9999 if that is 0.
//
// AddNode returns at once. Until the node answers, its status is StatusUnknown and its address
// serves as its name. A NodeEvent reports its answer.
//
// Errors: ErrInvalidAddress, ErrBusy if the table is full, ErrClosed.
func (c *Cluster) AddNode(address string) (*Node, error) {
	return c.nodeOf(seafoamClusterAddNode, "address", address)
}

// RemoveNode removes a node, given by name or address, from the table of this node only, and
// returns it. The node returns to the table if it sends a packet.
//
// Errors: ErrUnknownNode, ErrInvalidAddress for the local node, ErrClosed.
func (c *Cluster) RemoveNode(node string) (*Node, error) {
	return c.nodeOf(seafoamClusterRemoveNode, "node", node)
}

// Forget removes a node that is dead or has left, given by name or address, from the tables of all
// members, and returns it.
//
// Errors: ErrUnknownNode, ErrInvalidConfig if the node is healthy, ErrClosed.
func (c *Cluster) Forget(node string) (*Node, error) {
	return c.nodeOf(seafoamClusterForget, "node", node)
}

// nodeOf calls a C function that takes a text and gives a node.
func (c *Cluster) nodeOf(f *function, argument, text string) (*Node, error) {
	var node uintptr
	err := c.callWithText(f, argument, text, uintptr(unsafe.Pointer(&node)))
	return takeNode(node), err
}

// callWithText calls a C function whose argument after the handle is a text. The name of the argument
// is for the error if the text contains a NUL byte.
//
//go:uintptrescapes
func (c *Cluster) callWithText(f *function, name, text string, arguments ...uintptr) error {
	copied, err := terminated(name, text)
	if err != nil {
		return err
	}
	defer runtime.KeepAlive(copied)
	return c.call(f, append([]uintptr{uintptr(unsafe.Pointer(copied))}, arguments...)...)
}

// PingNode pings a node and returns the round-trip time. The argument node is the name or address
// of a member, or the address of a node that is not a member. PingNode waits up to 2 s for an
// answer.
//
// Errors: ErrTimeout; ErrUnknownNode if node is neither a member nor an address; ErrResolveFailed;
// ErrBusy; ErrClosed; the context's error.
func (c *Cluster) PingNode(ctx context.Context, node string) (time.Duration, error) {
	ping := func() (time.Duration, error) {
		var millis float64
		err := c.callWithText(seafoamClusterPingNode, "node", node, uintptr(unsafe.Pointer(&millis)))
		if err != nil {
			return 0, err
		}
		return time.Duration(millis * float64(time.Millisecond)), nil
	}
	return await(ctx, "ping_node", ping, func(time.Duration) {})
}

// Claim is a property that only the node itself can report. See UpdateNodeStatus.
type Claim func(rank, datacenter *int32)

// ClaimRank returns a Claim for a rank.
func ClaimRank(value NodeRank) Claim {
	return func(rank, _ *int32) { *rank = int32(value) }
}

// ClaimDatacenter returns a Claim for a datacenter.
func ClaimDatacenter(value uint8) Claim {
	return func(_, datacenter *int32) { *datacenter = int32(value) }
}

// UpdateNodeStatus reports the status of another member, given by name or address, to the cluster.
// StatusDead and StatusSuspected start a suspicion, which the member can refute. StatusAlive starts
// a probe.
//
// Pass no claims: the call rejects them, because only the member itself can change its rank and
// datacenter.
//
// Errors: ErrUnknownNode; ErrInvalidConfig for the local node, for any other status, or if there
// are claims; ErrClosed.
func (c *Cluster) UpdateNodeStatus(node string, status NodeStatus, claims ...Claim) error {
	rank, datacenter := int32(-1), int32(-1)
	for _, claim := range claims {
		claim(&rank, &datacenter)
	}
	return c.callWithText(seafoamClusterUpdateNodeStatus, "node", node, uintptr(status), uintptr(rank), uintptr(datacenter))
}

// TouchNode sets the local timestamp of a node, given by name or address, to the current time.
//
// Errors: ErrUnknownNode, ErrClosed.
func (c *Cluster) TouchNode(node string) error {
	return c.callWithText(seafoamClusterTouchNode, "node", node)
}

// Why explains why a node is suspected or dead, from the point of view of this node.
type Why struct {
	// Node is the suspected or dead node.
	Node *Node
	// SinceMillis is the time since this node changed the status of the node, in milliseconds.
	SinceMillis uint64
	// Source is the name of the member that first reported the status.
	Source string
	// Witnesses contains the names of the members that reported that they could not reach the node, in
	// the order in which their reports arrived here, at most 16.
	Witnesses []string
	// OwnPingFailed reports whether a ping of this node has failed since the suspicion began.
	OwnPingFailed bool
	// OwnHealth is the health score of this node (Lifeguard): 0 is healthy, 8 the worst.
	OwnHealth uint32
	// Accuser is the name of the member that started the suspicion. It is empty if there was no
	// suspicion.
	Accuser string
	// SuspectedMillis is the time since the suspicion began, in milliseconds, even if the node is dead
	// by now. It is 0 if there was no suspicion.
	SuspectedMillis uint64
	// HeardMillis is the time since the last packet from the node, directly or through a relay, in
	// milliseconds.
	HeardMillis uint64
	// WitnessHints contains the results of the TCP probes of Witnesses, in the same order.
	WitnessHints []Hint
	// WitnessMillis contains the time since the first report of each of Witnesses arrived, in
	// milliseconds, in the same order.
	WitnessMillis []uint64
	// OwnHint is the result of this node's own TCP probe.
	OwnHint Hint
	// HelpersFailed contains the names of the relays in this node's last indirect probe that reported
	// that they could not reach the node.
	HelpersFailed []string
	// HelpersSilent contains the names of the relays in this node's last indirect probe that did not
	// answer in time.
	HelpersSilent []string
	// StuckGroups contains the names of the groups from which the node's program has read nothing for
	// a second, although messages of this node wait. The node can be alive meanwhile.
	StuckGroups []string
}

// Why explains why a node, given by name or address, is suspected or dead, from the point of view
// of this node.
//
// Errors: ErrUnknownNode, ErrClosed.
func (c *Cluster) Why(node string) (*Why, error) {
	var raw uintptr
	if err := c.callWithText(seafoamClusterWhy, "node", node, uintptr(unsafe.Pointer(&raw))); err != nil {
		return nil, err
	}
	defer seafoamWhyFree.call(raw)
	why := &Why{
		Node:            readNode(seafoamWhyNode.call(raw)),
		SinceMillis:     uint64(seafoamWhySinceMillis.call(raw)),
		Source:          readText(seafoamWhySource.call(raw)),
		Witnesses:       readTexts(raw, seafoamWhyWitnessesLength, seafoamWhyWitness),
		OwnPingFailed:   isTrue(seafoamWhyOwnPingFailed.call(raw)),
		OwnHealth:       uint32(seafoamWhyOwnHealth.call(raw)),
		Accuser:         readText(seafoamWhyAccuser.call(raw)),
		SuspectedMillis: uint64(seafoamWhySuspectedMillis.call(raw)),
		HeardMillis:     uint64(seafoamWhyHeardMillis.call(raw)),
		WitnessHints:    []Hint{},
		WitnessMillis:   []uint64{},
		OwnHint:         Hint(int32(seafoamWhyOwnHint.call(raw))),
		HelpersFailed:   readTexts(raw, seafoamWhyHelpersFailedLength, seafoamWhyHelpersFailed),
		HelpersSilent:   readTexts(raw, seafoamWhyHelpersSilentLength, seafoamWhyHelpersSilent),
		StuckGroups:     readTexts(raw, seafoamWhyStuckGroupsLength, seafoamWhyStuckGroups),
	}
	for index := range why.Witnesses {
		why.WitnessHints = append(why.WitnessHints, Hint(int32(seafoamWhyWitnessHint.call(raw, uintptr(index)))))
		why.WitnessMillis = append(why.WitnessMillis, uint64(seafoamWhyWitnessMillis.call(raw, uintptr(index))))
	}
	return why, nil
}

package seafoam

import "slices"

// LocalNode returns this node.
//
// Note: After Close, the result is the last state of the node together with the error, so its name
// and address stay readable.
//
// Errors: ErrClosed.
func (c *Cluster) LocalNode() (*Node, error) {
	node, err := c.get(seafoamClusterLocalNode, pass())
	if err != nil {
		return c.lastLocal.Load(), err
	}
	local := takeNode(node)
	c.lastLocal.Store(local)
	return local, nil
}

// Members returns the nodes of [Cluster.HealthyNodes] from a cache, which is renewed when the member
// table changes. It is cheap enough for every request. It returns nil after Close.
//
// The caller owns the slice, but must not modify the nodes, which all callers share. Their AgeMillis
// is as old as the cache.
func (c *Cluster) Members() []*Node { return slices.Clone(c.cachedMembers()) }

// NumMembers returns the length of [Cluster.Members].
func (c *Cluster) NumMembers() int { return len(c.cachedMembers()) }

func (c *Cluster) cachedMembers() []*Node {
	nodes, _ := c.members.get(c.revision(), 0, c.HealthyNodes) // fails only after Close
	return nodes
}

// Node returns the node with this name or address.
//
// Errors: ErrNotFound if the member table has no such node; ErrClosed.
func (c *Cluster) Node(name string) (*Node, error) {
	node, err := c.lookUp(&c.handle, seafoamFlatNodeId, seafoamClusterNode, func() *arguments { return pass().text("name", name) })
	return orNotFound(node, err, "the table contains no such node")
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

// UpdateNodeStatus reports the status of another member to the cluster.
//
// If you report StatusDead or StatusSuspected, the member becomes suspected, and can refute that by
// showing that it still runs. If you report StatusAlive, this node probes the member.
//
// The argument node is a name or an address.
//
// Note: Pass no claims. They give ErrInvalidConfig, because only the member itself can change its
// rank and datacenter.
//
// Errors: ErrUnknownNode; ErrInvalidConfig for the local node, or for a status other than those
// three; ErrClosed.
func (c *Cluster) UpdateNodeStatus(node string, status NodeStatus, claims ...Claim) error {
	rank, datacenter := int32(-1), int32(-1)
	for _, claim := range claims {
		claim(&rank, &datacenter)
	}
	return c.callWithText(seafoamClusterUpdateNodeStatus, "node", node, uintptr(status), uintptr(rank), uintptr(datacenter))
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

// Why explains why this node regards another one as suspected or dead.
//
// The argument node is a name or an address.
//
// Errors: ErrUnknownNode, ErrClosed.
func (c *Cluster) Why(node string) (*Why, error) {
	raw, err := c.get(seafoamClusterWhy, pass().text("node", node))
	if err != nil {
		return nil, err
	}
	defer seafoamWhyFree.call(raw)
	hint := func(index uintptr) Hint { return Hint(int32(seafoamWhyWitnessHint.call(raw, index))) }
	millis := func(index uintptr) uint64 { return uint64(seafoamWhyWitnessMillis.call(raw, index)) }
	return &Why{
		Node:            readNode(seafoamWhyNode.call(raw)),
		SinceMillis:     uint64(seafoamWhySinceMillis.call(raw)),
		Source:          readText(seafoamWhySource.call(raw)),
		Witnesses:       readTexts(raw, seafoamWhyWitnessesLength, seafoamWhyWitness),
		OwnPingFailed:   isTrue(seafoamWhyOwnPingFailed.call(raw)),
		OwnHealth:       uint32(seafoamWhyOwnHealth.call(raw)),
		Accuser:         readText(seafoamWhyAccuser.call(raw)),
		SuspectedMillis: uint64(seafoamWhySuspectedMillis.call(raw)),
		HeardMillis:     uint64(seafoamWhyHeardMillis.call(raw)),
		WitnessHints:    readList(raw, seafoamWhyWitnessesLength, hint),
		WitnessMillis:   readList(raw, seafoamWhyWitnessesLength, millis),
		OwnHint:         Hint(int32(seafoamWhyOwnHint.call(raw))),
		HelpersFailed:   readTexts(raw, seafoamWhyHelpersFailedLength, seafoamWhyHelpersFailed),
		HelpersSilent:   readTexts(raw, seafoamWhyHelpersSilentLength, seafoamWhyHelpersSilent),
		StuckGroups:     readTexts(raw, seafoamWhyStuckGroupsLength, seafoamWhyStuckGroups),
	}, nil
}

package seafoam

import "unsafe"

// Lease is the lease of the leader. A node may act as the leader until its lease expires.
type Lease struct {
	// Term is the fencing token. The term of each new tenure is higher than all terms before it.
	Term uint64
	// RemainingMillis is the remaining time of the lease in milliseconds, by the clock of this node.
	RemainingMillis uint64
	// TermQuality describes how reliably the term is higher than all earlier ones.
	TermQuality TermQuality
}

// Validity describes whether this side of a partition has a quorum of the voters,
// and which ones are missing.
type Validity struct {
	// State is the state of the quorum.
	State ValidityState
	// Basis is the origin of the list of voters.
	Basis ValidityBasis
	// Seen contains the names of the voters that this side includes.
	Seen []string
	// Needed is the number of voters that form a quorum.
	Needed uint32
	// Missing contains the names of the voters that are missing.
	Missing []string
}

// Leader returns the leader that was last announced.
//
// The result can be out of date. To make sure that only one node acts, check [Cluster.IsLeader] on
// the leader itself. Also send the term of the leader's lease (its fencing token) with each write,
// so that your database can reject writes with a lower term.
//
// Errors: ErrNotFound if no leader is known; ErrClosed.
func (c *Cluster) Leader() (*Node, error) {
	leader, err := c.lookUp(&c.handle, seafoamFlatLeaderId, seafoamClusterLeader, pass)
	return orNotFound(leader, err, "nobody leads")
}

// IsLeader reports whether this node leads at this instant.
//
// Each call compares the lease with the clock, but the process can be paused right after the call,
// and lose the lease meanwhile. To let your database reject the writes of a former leader, send the
// term (the fencing token) from [Cluster.Lease] with each write. The result is false if the cluster
// is not running.
func (c *Cluster) IsLeader() bool { return c.is(seafoamClusterIsLeader, false) }

// Lease returns the lease of this node at this instant, with its term.
//
// Errors: ErrNotFound if this node does not lead; ErrClosed.
func (c *Cluster) Lease() (*Lease, error) {
	return c.lease(seafoamClusterLease, pass(), "this node does not lead")
}

// lease calls a C function that gets a lease. nothing is the message if there is none.
func (c *Cluster) lease(f *function, a *arguments, nothing string) (*Lease, error) {
	var lease struct {
		term, remaining uint64
		quality         int32
		held            bool
	}
	err := c.callWithResults(f, a, uintptr(unsafe.Pointer(&lease.held)), uintptr(unsafe.Pointer(&lease.term)),
		uintptr(unsafe.Pointer(&lease.remaining)), uintptr(unsafe.Pointer(&lease.quality)))
	if err != nil || !lease.held {
		return orNotFound[Lease](nil, err, nothing)
	}
	return &Lease{lease.term, lease.remaining, TermQuality(lease.quality)}, nil
}

// Validity returns the state of the quorum: which voters are present, missing and needed.
//
// During a network partition, the result describes the side that this node is on. A ValidityEvent
// reports each change.
//
// Errors: ErrClosed.
func (c *Cluster) Validity() (*Validity, error) {
	raw, err := c.get(seafoamClusterValidity, pass())
	if err != nil {
		return nil, err
	}
	defer seafoamValidityFree.call(raw)
	return &Validity{
		State:   ValidityState(int32(seafoamValidityState.call(raw))),
		Basis:   ValidityBasis(int32(seafoamValidityBasis.call(raw))),
		Seen:    readTexts(raw, seafoamValiditySeenLength, seafoamValiditySeen),
		Needed:  uint32(seafoamValidityNeeded.call(raw)),
		Missing: readTexts(raw, seafoamValidityMissingLength, seafoamValidityMissing),
	}, nil
}

// IsValid reports whether this node's side of a partition has a quorum at this instant.
//
// Each call reads the clock, so the result is correct even after the process was paused. With an
// arbiter (arbiter), the result is true while a member on this node's side is the leader. With
// neither an arbiter nor a voter list (lighthouses), the result can be true only if validity_rule
// is set to a number. The result is false if the cluster is not running.
//
// The result is only this node's view, so checking it does not prevent two nodes from acting at the
// same time. To prevent that, use the leader's [Cluster.Lease] and its term (the fencing token).
func (c *Cluster) IsValid() bool { return c.is(seafoamClusterIsValid, false) }

package seafoam

import (
	"context"
	"fmt"
	"strings"
	"time"
)

// joinTimeout is how long Join waits for answers if the context has no deadline.
const joinTimeout = 5 * time.Second

// Joined is the result of Join.
type Joined struct {
	// Members contains the members that answered, sorted by name.
	Members []*Node
	// Failures contains the addresses at which no member answered, in the order of the call.
	Failures []JoinFailure
}

// JoinFailure is an address at which no member answered.
type JoinFailure struct {
	// Address is the address, as it was given.
	Address string
	// Reason is the reason of the failure, for programs.
	Reason JoinReason
	// Message is the reason of the failure, for people.
	Message string
}

// Join contacts addresses once, and returns the members that responded and the failures.
//
// The call waits until each address has responded or failed, or until the timeout. Addresses have
// the same format as in [Cluster.AddNode]. A host name counts as reached as soon as one of its
// addresses responds. The call skips this node's own address, so all nodes can pass the same list.
//
// If an address does not respond, the result lists it with the reason, and the node does not
// contact it again. Use [Cluster.AddNode] or initial_hosts for nodes that may start later.
//
// The call fails if this node has left the cluster, because such a node cannot join again. In that
// case, close the cluster and start a new one.
//
// It fails with ErrConflict if another running process has the name of this node. With
// wait_for_name, the call first waits for that process to exit, until the timeout.
//
// Note: The timeout is the deadline of ctx, or 5 s. If there are failures and no member answered,
// Join returns the result together with ErrNotAvailable, whose message has the reason for each
// address. Before it returns, the callbacks for status events have run for the new members. It waits
// up to 1 s for them, even if one of them calls it.
//
// Errors: ErrInvalidAddress if an item of the list is not an address; ErrInvalidConfig for more
// than 256 addresses; ErrBusy if other calls are contacting too many addresses; ErrClosed, the
// context's error. No address was contacted in these cases.
func (c *Cluster) Join(ctx context.Context, addresses ...string) (*Joined, error) {
	joined, err := await(ctx, "join", func(call uintptr) error {
		return c.callWith(seafoamClusterJoinAsync, pass().texts("addresses", addresses).word(timeoutOf(ctx, joinTimeout), call))
	}, finishHandle(seafoamCallFinishJoined, takeJoined))
	if err != nil {
		return nil, err
	}
	if len(joined.Members) > 0 {
		c.callbacks.catchUp(ctx)
	}
	return joined, joined.err()
}

// err returns an error if nobody answered.
func (j *Joined) err() error {
	if len(j.Members) > 0 || len(j.Failures) == 0 {
		return nil
	}
	reasons := make([]string, len(j.Failures))
	for index, failure := range j.Failures {
		reasons[index] = fmt.Sprintf("%s: %s", failure.Address, failure.Message)
	}
	return &Error{Code: ErrNotAvailable, Message: "join: no member answered: " + strings.Join(reasons, "; ")}
}

// takeJoined copies the C result of a join, and frees the original.
func takeJoined(raw uintptr) *Joined {
	defer seafoamJoinedFree.call(raw)
	failures := readList(raw, seafoamJoinedFailuresLength, func(index uintptr) JoinFailure {
		return JoinFailure{
			Address: readText(seafoamJoinedFailureAddress.call(raw, index)),
			Reason:  JoinReason(int32(seafoamJoinedFailureReason.call(raw, index))),
			Message: readText(seafoamJoinedFailureMessage.call(raw, index)),
		}
	})
	return &Joined{readNodes(raw, seafoamJoinedMembersLength, seafoamJoinedMembers), failures}
}

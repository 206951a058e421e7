package seafoam

import (
	"context"
	"fmt"
	"time"
)

// Broadcast sends a short payload to every other healthy member, and returns its label.
//
// The label identifies the broadcast. It has the form "ip:port:index", and is unique until this
// node restarts. The call does not wait for the network. A new node queues the broadcast until it
// has found its cluster.
//
// Each member receives the broadcast at most once, as a BroadcastEvent. Members that join later do
// not receive it. Broadcasts can arrive out of order; the index in the event shows the order in
// which they were sent.
//
// Broadcasts are meant for short notices, up to about a hundred per second. For longer or more
// frequent payloads, use [Cluster.Send] or [Cluster.Group].
//
// Note: Broadcast copies the payload.
//
// Errors: ErrPayloadTooLarge if the payload exceeds max_broadcast_bytes (256 by default, 1024 at
// most); ErrBusy if the queue is full; ErrClosed. On failure, nothing was sent.
func (c *Cluster) Broadcast(payload []byte) (label string, err error) {
	made, err := c.get(seafoamClusterBroadcast, pass().bytes(payload))
	if err != nil {
		return "", err
	}
	return takeText(made), nil
}

// Receipt lists which members confirmed a broadcast in time, of those that were healthy when it was
// sent.
type Receipt struct {
	// Label is the label of the broadcast, "ip:port:index".
	Label string
	// Confirmed contains the members that confirmed the broadcast, sorted by name.
	Confirmed []*Node
	// Missing contains the members that did not confirm the broadcast, sorted by name: they have died,
	// have left or were unreachable. Some of them may have received it.
	Missing []*Node
}

// IsComplete reports whether every member confirmed the broadcast.
func (r *Receipt) IsComplete() bool { return len(r.Missing) == 0 }

// BroadcastWithReceipt sends a broadcast, and returns which members confirmed it and which did not.
//
// The call waits until every member has confirmed the broadcast, has died or has left, or until the
// timeout. The call considers only the members that are healthy when it begins. The node
// retransmits the payload directly to members that have not confirmed it. A missing confirmation is
// not an error, and the member may have received the broadcast nevertheless. A new node first waits
// until it has found its cluster.
//
// Note: The deadline of ctx also ends the wait. If ctx is cancelled, the broadcast continues. A
// negative timeout gives ErrInvalidConfig.
//
// Errors: ErrTimeout if the node has not found its cluster in time; ErrPayloadTooLarge if the
// payload exceeds max_broadcast_bytes; ErrBusy if the queue is full, or if 64 broadcasts are
// already waiting for their receipts; ErrClosed, the context's error. On failure, nothing was sent,
// unless the error says that the broadcast is still queued.
func (c *Cluster) BroadcastWithReceipt(ctx context.Context, payload []byte, timeout time.Duration) (*Receipt, error) {
	if timeout < 0 {
		return nil, badArgument("timeout", fmt.Sprintf("= %v is negative", timeout))
	}
	limit := millis(min(timeout, remaining(ctx, timeout)))
	return await(ctx, "broadcast_with_receipt", func(call uintptr) error {
		return c.callWith(seafoamClusterBroadcastWithReceiptAsync, pass().bytes(payload).word(uintptr(limit), call))
	}, finishReceipt)
}

var finishReceipt = finishHandle(seafoamCallFinishReceipt, takeReceipt)

// takeReceipt copies a C receipt that the caller owns, and frees the original.
func takeReceipt(raw uintptr) *Receipt {
	defer seafoamReceiptFree.call(raw)
	return &Receipt{
		Label:     readText(seafoamReceiptLabel.call(raw)),
		Confirmed: readNodes(raw, seafoamReceiptConfirmedLength, seafoamReceiptConfirmed),
		Missing:   readNodes(raw, seafoamReceiptMissingLength, seafoamReceiptMissing),
	}
}

// SetTags replaces the tags of this node, which all members see.
//
// A NodeEvent reports the change to the members. All tags together can take up to 512 bytes when
// they are written as "k=v,k=v". The name of a tag must not be empty or contain "=" or a comma. A
// value must not contain a comma.
//
// Errors: ErrInvalidConfig if the tags are not accepted; ErrClosed. On failure, the tags are
// unchanged.
func (c *Cluster) SetTags(tags map[string]string) error {
	return c.callWith(seafoamClusterSetTags, pass().tags(tags))
}

// Owner returns the healthy member that owns a key, by rendezvous hashing.
//
// Nodes that see the same members get the same owner, in every language. Only members that have all
// of the given tags are considered.
//
// Note: The key can contain any bytes. If tags is nil, all members are considered.
//
// Errors: ErrNotFound if there is no such member, or if this node has left, waits for its name, or
// has not found its cluster yet; ErrClosed.
func (c *Cluster) Owner(key string, tags map[string]string) (*Node, error) {
	owner, err := c.lookUp(&c.handle, seafoamFlatOwnerId, seafoamClusterOwner, func() *arguments { return pass().key(key).tags(tags) })
	return orNotFound(owner, err, "no healthy member has these tags, or this node has not found its cluster")
}

// Owners returns the first count owners of a key, in order of preference.
//
// The list is shorter if there are not enough members, and empty if this node has left, waits for
// its name, or has not found its cluster yet. Its first entry is the member that [Cluster.Owner]
// returns, and the tags select members in the same way as in that call.
//
// Errors: ErrClosed.
func (c *Cluster) Owners(key string, count int, tags map[string]string) ([]*Node, error) {
	if count < 0 {
		return nil, badArgument("count", fmt.Sprintf("= %d is negative", count))
	}
	owners, err := c.get(seafoamClusterOwners, pass().key(key).word(uintptr(count)).tags(tags))
	return takeNodes(owners), err
}

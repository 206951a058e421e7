package seafoam

import (
	"context"
	"fmt"
	"runtime"
	"time"
	"unsafe"
)

// Broadcast sends a payload to every other healthy member and returns the label of the broadcast:
// "ip:port:index", unique until this node restarts.
//
// Each member receives the broadcast at most once. This node does not receive it, and neither do
// members that join later. Broadcasts can arrive out of order. Broadcast copies the payload and
// never waits for the network.
//
// Errors: ErrPayloadTooLarge if the payload exceeds max_broadcast_bytes, ErrBusy if the queue is
// full, ErrClosed. Nothing was sent.
func (c *Cluster) Broadcast(payload []byte) (label string, err error) {
	var made uintptr
	err = c.call(seafoamClusterBroadcast, uintptr(unsafe.Pointer(unsafe.SliceData(payload))), uintptr(len(payload)),
		uintptr(unsafe.Pointer(&made)))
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

// BroadcastWithReceipt sends a broadcast and waits until every member has confirmed it, has died or
// has left, or until the timeout or the deadline of ctx. The receipt lists the members that
// confirmed it and those that did not. Only members that are healthy at the time of the call count.
//
// Errors: ErrPayloadTooLarge if the payload exceeds max_broadcast_bytes, ErrBusy if the queue is
// full or 64 receipts are pending, ErrInvalidConfig if the timeout is negative: nothing was sent.
// ErrClosed. The context's error if ctx is cancelled: the broadcast continues. Missing
// confirmations are not an error.
func (c *Cluster) BroadcastWithReceipt(ctx context.Context, payload []byte, timeout time.Duration) (*Receipt, error) {
	if timeout < 0 {
		return nil, badArgument("timeout", fmt.Sprintf("= %v is negative", timeout))
	}
	limit := millis(min(timeout, remaining(ctx, timeout)))
	// The call can continue after this function has returned, when the caller may change its bytes.
	copied := append([]byte(nil), payload...)
	send := func() (*Receipt, error) {
		var receipt uintptr
		err := c.call(seafoamClusterBroadcastWithReceipt, uintptr(unsafe.Pointer(unsafe.SliceData(copied))),
			uintptr(len(copied)), uintptr(limit), uintptr(unsafe.Pointer(&receipt)))
		if err != nil {
			return nil, err
		}
		return takeReceipt(receipt), nil
	}
	return await(ctx, "broadcast_with_receipt", send, func(*Receipt) {})
}

// takeReceipt copies a C receipt that the caller owns, and frees the original.
func takeReceipt(raw uintptr) *Receipt {
	defer seafoamReceiptFree.call(raw)
	receipt := &Receipt{Label: readText(seafoamReceiptLabel.call(raw)), Confirmed: []*Node{}, Missing: []*Node{}}
	for index := range seafoamReceiptConfirmedLength.call(raw) {
		receipt.Confirmed = append(receipt.Confirmed, readNode(seafoamReceiptConfirmed.call(raw, index)))
	}
	for index := range seafoamReceiptMissingLength.call(raw) {
		receipt.Missing = append(receipt.Missing, readNode(seafoamReceiptMissing.call(raw, index)))
	}
	return receipt
}

// Send sends a payload of at most LimitMessageBytes to one node, which receives it at most once, as
// a MessageEvent. The argument node is the name or address of a member, or the address of a node
// that is not a member yet.
//
// Send returns when the node has acknowledged the message. The message is repeated for 5 s, or
// until the node is dead or has left. Messages can arrive out of order. If the receiving program
// reads too slowly, its event queue can still drop the message and report a LaggedEvent. Send
// copies the payload.
//
// Errors: ErrPayloadTooLarge; ErrUnknownNode; ErrResolveFailed; ErrBusy if too many messages are
// waiting; ErrTimeout if the message was not acknowledged, although the node may have received it;
// ErrClosed; the context's error.
func (c *Cluster) Send(ctx context.Context, node string, payload []byte) error {
	// The call can continue after this function has returned, when the caller may change its bytes.
	copied := append([]byte(nil), payload...)
	return c.wait(ctx, "send", func() error {
		return c.callWithText(seafoamClusterSend, "node", node, uintptr(unsafe.Pointer(unsafe.SliceData(copied))),
			uintptr(len(copied)))
	})
}

// pairs contains tags as two arrays of C strings.
type pairs struct {
	names, values []*byte
	pinner        runtime.Pinner
}

// newPairs copies tags to memory that C can use until unpin is called.
func newPairs(tags map[string]string) (*pairs, error) {
	made := &pairs{}
	for name, value := range tags {
		if err := checkText("tags", name+"="+value); err != nil {
			return nil, err
		}
		made.names = append(made.names, &append([]byte(name), 0)[0])
		made.values = append(made.values, &append([]byte(value), 0)[0])
	}
	for index := range made.names {
		made.pinner.Pin(made.names[index])
		made.pinner.Pin(made.values[index])
	}
	return made, nil
}

func (p *pairs) unpin() { p.pinner.Unpin() }

// SetTags replaces the tags of this node. All members see them, including those that join later,
// and receive a NodeEvent.
//
// Tags can take up to LimitTagsBytes in the form k=v,k=v. A key must not be empty or contain an
// equals sign or a comma. A value must not contain a comma.
//
// Errors: ErrInvalidConfig if the tags are not accepted, ErrClosed. The tags are unchanged.
func (c *Cluster) SetTags(tags map[string]string) error {
	pairs, err := newPairs(tags)
	if err != nil {
		return err
	}
	defer pairs.unpin()
	return c.call(seafoamClusterSetTags, uintptr(unsafe.Pointer(unsafe.SliceData(pairs.names))),
		uintptr(unsafe.Pointer(unsafe.SliceData(pairs.values))), uintptr(len(tags)))
}

// SetTag sets one tag of this node and leaves the others as they are. Several packages of a program
// can each have their own tags in this way.
//
// Errors: ErrInvalidConfig if the tag is not accepted, or if all tags together are too long, see
// SetTags; ErrClosed. The tags are unchanged.
func (c *Cluster) SetTag(name, value string) error {
	copied, err := terminated("value", value)
	if err != nil {
		return err
	}
	defer runtime.KeepAlive(copied)
	return c.callWithText(seafoamClusterSetTag, "name", name, uintptr(unsafe.Pointer(copied)))
}

// RemoveTag removes one tag of this node. It does nothing if the node has no tag with this name.
//
// Errors: ErrInvalidConfig if no tag can have this name, ErrClosed.
func (c *Cluster) RemoveTag(name string) error {
	return c.callWithText(seafoamClusterRemoveTag, "name", name)
}

// SetMeta sets the metadata of this node: up to LimitMetaBytes, such as JSON or a protobuf message.
// Other members read it unchanged from Node.Meta, and receive a NodeEvent. An empty slice removes it.
// With the option WithMeta, no member ever sees this node without metadata.
//
// Metadata travels with the tags, so long tags leave less room for it: both together can take about
// 800 bytes. Bytes that are not UTF-8 take a third more than their length.
//
// Errors: ErrPayloadTooLarge, ErrClosed. The metadata is unchanged.
func (c *Cluster) SetMeta(meta []byte) error {
	return c.call(seafoamClusterSetMeta, uintptr(unsafe.Pointer(unsafe.SliceData(meta))), uintptr(len(meta)))
}

// Owner returns the healthy member that owns a key, by rendezvous hashing. Nodes that see the same
// members return the same owner, in every language. The key can contain any bytes.
//
// Only members that have all of the tags are considered; nil selects all members.
//
// Errors: ErrNotFound if there is no such member, ErrClosed.
func (c *Cluster) Owner(key string, tags map[string]string) (*Node, error) {
	pairs, err := newPairs(tags)
	if err != nil {
		return nil, err
	}
	defer pairs.unpin()
	var owner uintptr
	err = c.call(seafoamClusterOwner, uintptr(unsafe.Pointer(unsafe.StringData(key))), uintptr(len(key)),
		uintptr(unsafe.Pointer(unsafe.SliceData(pairs.names))), uintptr(unsafe.Pointer(unsafe.SliceData(pairs.values))),
		uintptr(len(tags)), uintptr(unsafe.Pointer(&owner)))
	return orNotFound(takeNode(owner), err, "no healthy member has these tags")
}

// Owners returns the first count owners of a key, in order of preference, or fewer if there are not
// enough members. Owner returns the first one and describes the arguments.
//
// Errors: ErrClosed.
func (c *Cluster) Owners(key string, count int, tags map[string]string) ([]*Node, error) {
	if count < 0 {
		return nil, badArgument("count", fmt.Sprintf("= %d is negative", count))
	}
	pairs, err := newPairs(tags)
	if err != nil {
		return nil, err
	}
	defer pairs.unpin()
	var owners uintptr
	err = c.call(seafoamClusterOwners, uintptr(unsafe.Pointer(unsafe.StringData(key))), uintptr(len(key)), uintptr(count),
		uintptr(unsafe.Pointer(unsafe.SliceData(pairs.names))), uintptr(unsafe.Pointer(unsafe.SliceData(pairs.values))),
		uintptr(len(tags)), uintptr(unsafe.Pointer(&owners)))
	return takeNodes(owners), err
}

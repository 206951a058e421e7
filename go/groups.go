package seafoam

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"time"
	"unsafe"
)

// Group is this program's membership in a group, such as the processes that run the same service.
//
// Only members of the group exchange messages, and groups do not affect each other. Messages can
// have any size up to 64 MiB. Each member receives those of a sender in the order in which they were
// sent, and none twice.
//
// Call Serve with functions for what arrives, or read the events with All. A program that does not
// read for too long misses messages, and gets a LaggedEvent. A Group can be used from several
// goroutines. Leave ends the membership.
type Group struct {
	uses   references
	raw    uintptr
	name   string
	events *Subscription
	// Frees the descriptors of events when they have ended. Only the first call counts.
	retire func()
}

// GroupOption is an option of Group.
type GroupOption func(*groupOptions)

type groupOptions struct{ sharesState, onlySends bool }

// SharesState makes this program exchange its state with other members that do so: when it joins,
// after the network was cut, and once a minute. Serve then needs the functions State and Merge.
func SharesState() GroupOption {
	return func(options *groupOptions) { options.sharesState = true }
}

// OnlySends makes this program a member that never has to read. Messages for it are dropped, requests
// are refused, and no sender waits for it.
func OnlySends() GroupOption {
	return func(options *groupOptions) { options.onlySends = true }
}

// Group joins the group with this name: 1 to 64 letters, digits and ._:/@-. The names of all groups
// of a node can take up to 200 bytes, each with 6 more.
//
// Errors: ErrInvalidConfig for a name that is not accepted and for OnlySends with SharesState,
// ErrConflict if this cluster has joined the group, ErrBusy if the names are too long, ErrClosed.
func (c *Cluster) Group(name string, options ...GroupOption) (*Group, error) {
	var chosen groupOptions
	for _, option := range options {
		option(&chosen)
	}
	group := &Group{name: name}
	var events uintptr
	var err error
	switch {
	case chosen.onlySends && chosen.sharesState:
		err = badArgument("options", "has OnlySends and SharesState, but a member must read to share state")
	case chosen.onlySends:
		err = c.callWithText(seafoamClusterGroupForSending, "name", name,
			uintptr(unsafe.Pointer(&group.raw)), uintptr(unsafe.Pointer(&events)))
	default:
		err = c.callWithText(seafoamClusterGroup, "name", name, truth(chosen.sharesState),
			uintptr(unsafe.Pointer(&group.raw)), uintptr(unsafe.Pointer(&events)))
	}
	if err != nil {
		return nil, err
	}
	group.uses.count.Store(1)
	if group.events, err = newSubscription(events); err != nil {
		seafoamGroupFree.call(group.raw)
		return nil, err
	}
	group.retire = c.watch(group.events)
	runtime.SetFinalizer(group, (*Group).free)
	return group, nil
}

// Name returns the name of the group.
func (g *Group) Name() string { return g.name }

// call calls a C function that can fail, as Cluster.call does. Its first argument is the group.
//
//go:uintptrescapes
func (g *Group) call(f *function, arguments ...uintptr) error {
	if !g.uses.acquire() {
		return errClosed()
	}
	defer g.release()
	var failure uintptr
	code := f.between(g.raw, arguments, uintptr(unsafe.Pointer(&failure)))
	return toError(code, failure)
}

// free leaves the group and releases the handle.
func (g *Group) free() {
	if g.uses.acquire() {
		g.uses.drop()
		g.release()
		g.retire()
	}
}

func (g *Group) release() {
	if g.uses.release() {
		seafoamGroupFree.call(g.raw)
	}
}

// Members returns the members of the group, including this node, sorted by name.
//
// Errors: ErrClosed.
func (g *Group) Members() ([]*Node, error) {
	var members uintptr
	if err := g.call(seafoamGroupMembers, uintptr(unsafe.Pointer(&members))); err != nil {
		return nil, err
	}
	return takeNodes(members), nil
}

// Ready waits until the group has minMembers members, including this node. If it shares state and
// has other members, Ready also waits until this program has merged the state of one.
//
// Errors: ErrTimeout, ErrClosed, the context's error.
func (g *Group) Ready(ctx context.Context, minMembers int) error {
	if minMembers < 0 {
		return badArgument("minMembers", fmt.Sprintf("= %d is negative", minMembers))
	}
	return awaitCondition(ctx, "ready", func(timeout uintptr) error {
		return g.call(seafoamGroupReady, uintptr(minMembers), timeout)
	})
}

// Settled is Ready without a number: it waits until the cluster is settled (see Cluster.Settled) and,
// if the group shares state and has other members, until this program has merged the state of one.
//
// Errors: ErrTimeout, ErrClosed, the context's error.
func (g *Group) Settled(ctx context.Context) error {
	return awaitCondition(ctx, "settled", func(timeout uintptr) error { return g.call(seafoamGroupSettled, timeout) })
}

func (g *Group) wait(ctx context.Context, name string, call func() error) error {
	_, err := await(ctx, name, func() (struct{}, error) { return struct{}{}, call() }, func(struct{}) {})
	return err
}

// Publish sends a message to all other members. It returns when the program of each member has room
// for the message, or the member is gone. The receipt names both. Publish copies the payload.
//
// If ctx has a deadline, Publish waits until then for every member. Otherwise, the receipt also names as
// missing a member whose program has not read for 0.1 s. In both cases, the message still waits for that
// member.
//
// Errors: ErrPayloadTooLarge, or ErrBusy if 64 MiB wait for a member: nothing was sent. ErrClosed.
// The context's error if it is cancelled: the message is delivered nevertheless.
func (g *Group) Publish(ctx context.Context, payload []byte) (*Receipt, error) {
	copied, limit := append([]byte(nil), payload...), millis(remaining(ctx, forever))
	return await(ctx, "publish", func() (*Receipt, error) {
		var receipt uintptr
		var err error
		if limit < 0 {
			err = g.call(seafoamGroupPublish, uintptr(unsafe.Pointer(unsafe.SliceData(copied))), uintptr(len(copied)),
				uintptr(unsafe.Pointer(&receipt)))
		} else {
			err = g.call(seafoamGroupPublishWithin, uintptr(unsafe.Pointer(unsafe.SliceData(copied))), uintptr(len(copied)),
				uintptr(limit), uintptr(unsafe.Pointer(&receipt)))
		}
		if err != nil {
			return nil, err
		}
		return takeReceipt(receipt), nil
	}, func(*Receipt) {})
}

// Post sends a message to all other members and returns at once.
//
// Errors: those of Publish.
func (g *Group) Post(payload []byte) error {
	return g.call(seafoamGroupPost, uintptr(unsafe.Pointer(unsafe.SliceData(payload))), uintptr(len(payload)))
}

// Send sends a message to one member, given by its name or address. It returns when the member's
// program has room for the message, or has not read for 0.1 s; the message still waits for it. If ctx has
// a deadline, Send waits until then for room. Send copies the payload.
//
// Errors: ErrUnknownNode if the node is not a member of the group, ErrTimeout if it has died or left
// before or has no room before the deadline, and those of Publish.
func (g *Group) Send(ctx context.Context, node string, payload []byte) error {
	copied, name, err := g.message(node, payload)
	if err != nil {
		return err
	}
	limit := millis(remaining(ctx, forever))
	return g.wait(ctx, "send", func() error {
		if limit < 0 {
			return g.call(seafoamGroupSend, uintptr(unsafe.Pointer(unsafe.SliceData(name))),
				uintptr(unsafe.Pointer(unsafe.SliceData(copied))), uintptr(len(copied)))
		}
		return g.call(seafoamGroupSendWithin, uintptr(unsafe.Pointer(unsafe.SliceData(name))),
			uintptr(unsafe.Pointer(unsafe.SliceData(copied))), uintptr(len(copied)), uintptr(limit))
	})
}

// message copies a payload, because a call can continue after its context is done, and the name of
// its receiver as a C string.
func (g *Group) message(node string, payload []byte) (copied, name []byte, err error) {
	if err := checkText("node", node); err != nil {
		return nil, nil, err
	}
	return append([]byte(nil), payload...), append([]byte(node), 0), nil
}

// Request sends a request to one member, given by its name or address, and returns its answer.
//
// Errors: ErrTimeout if the member has died, has left or did not answer before the deadline of ctx,
// ErrNotAvailable if its program refused to answer, and those of Send.
func (g *Group) Request(ctx context.Context, node string, payload []byte) ([]byte, error) {
	copied, name, err := g.message(node, payload)
	if err != nil {
		return nil, err
	}
	limit := millis(remaining(ctx, forever))
	return await(ctx, "request", func() ([]byte, error) {
		var answer uintptr
		err := g.call(seafoamGroupRequest, uintptr(unsafe.Pointer(unsafe.SliceData(name))),
			uintptr(unsafe.Pointer(unsafe.SliceData(copied))), uintptr(len(copied)), uintptr(limit),
			uintptr(unsafe.Pointer(&answer)))
		if err != nil {
			return nil, err
		}
		defer seafoamEventFree.call(answer)
		var length uintptr
		bytes := seafoamEventBytes.callWithMemory(answer, uintptr(unsafe.Pointer(&length)))
		return append([]byte{}, unsafe.Slice((*byte)(pointer(bytes)), int(length))...), nil
	}, func([]byte) {})
}

// Ask sends a request to all other members and returns an iterator over their answers, as they
// arrive. The answer of a member that dies, leaves, refuses, or does not answer before the deadline
// of ctx has an Error. Without a deadline, Ask waits for 5 s.
//
// Errors: ErrPayloadTooLarge, ErrBusy, ErrClosed.
func (g *Group) Ask(ctx context.Context, payload []byte) (iter.Seq[*AnswerEvent], error) {
	limit := millis(remaining(ctx, 5*time.Second))
	var raw uintptr
	err := g.call(seafoamGroupAsk, uintptr(unsafe.Pointer(unsafe.SliceData(payload))), uintptr(len(payload)),
		uintptr(limit), uintptr(unsafe.Pointer(&raw)))
	if err != nil {
		return nil, err
	}
	answers, err := newSubscription(raw)
	if err != nil {
		return nil, err
	}
	return func(yield func(*AnswerEvent) bool) {
		defer answers.Close()
		// The answers end by themselves at the deadline, with an error for each missing one.
		for event := range answers.All(context.WithoutCancel(ctx)) {
			if answer, ok := event.(*AnswerEvent); ok && !yield(answer) {
				return
			}
		}
	}, nil
}

// Reply answers the RequestEvent or StateEvent with this ID. It does nothing if the program has
// replied, or if the other member is gone. With the ID of a WorkEvent and no payload, it confirms that
// this program has stopped to work on the removed keys of ShareExclusively.
//
// Errors: ErrPayloadTooLarge, ErrBusy if 64 MiB of answers wait for that member, ErrClosed.
func (g *Group) Reply(id uint64, payload []byte) error {
	return g.call(seafoamGroupReply, uintptr(id), uintptr(unsafe.Pointer(unsafe.SliceData(payload))),
		uintptr(len(payload)))
}

// Refuse refuses to answer a request. The member that sent it gets ErrNotAvailable with this reason.
//
// With the ID of a StateEvent, it reports that this program could not merge or return a state: the
// exchange has failed, and is repeated later. With that of a WorkEvent, it gives the keys of
// this program to other members.
//
// Errors: ErrClosed.
func (g *Group) Refuse(id uint64, reason string) error {
	if err := checkText("reason", reason); err != nil {
		return err
	}
	text := append([]byte(reason), 0)
	return g.call(seafoamGroupRefuse, uintptr(id), uintptr(unsafe.Pointer(unsafe.SliceData(text))))
}

// CountFailure counts an event that this program could not handle, for the statistic GroupFailures.
// Serve does this for each function that fails.
func (g *Group) CountFailure() {
	if g.uses.acquire() {
		defer g.release()
		seafoamGroupCountFailure.call(g.raw)
	}
}

// Share shares keys with the other members that call it with the same keys, such as feeds to poll. A
// WorkEvent reports which keys this program works on from now on, and which no longer.
//
// Each member gets a number of keys in proportion to its weight, 1 to 100. After a cut of the
// network, both sides work on all keys, so the work must do no harm if it is done twice. A new list
// replaces the earlier one. An empty one ends the work of this program.
//
// Errors: ErrInvalidConfig for a key or a weight that is not accepted, ErrClosed.
func (g *Group) Share(keys []string, weight uint8) error {
	return g.shareWith(seafoamGroupShare, keys, weight)
}

// ShareExclusively shares keys so that one member at most works on each, also while the network is
// cut. The leader of the cluster assigns them, so this needs lighthouses, except on one Linux machine.
//
// A WorkEvent reports changes. Other members get the removed keys when the function Work of Serve
// returns. If you read events yourself, call Reply(event.ID, nil) when the program has stopped. A
// member that is lost loses its keys after 7 s (with the default leader_lease_millis). Send the result
// of Token with each write, so that the store can refuse late ones. When the program leaves, a last
// WorkEvent removes all of its keys.
//
// Errors: ErrNotAvailable if no node can lead, or if each datacenter has a leader of its own;
// ErrConflict if this program shares keys with Share; those of Share.
func (g *Group) ShareExclusively(keys []string, weight uint8) error {
	return g.shareWith(seafoamGroupShareExclusively, keys, weight)
}

func (g *Group) shareWith(share *function, keys []string, weight uint8) error {
	texts, unpin, err := pinTexts("keys", keys)
	if err != nil {
		return err
	}
	defer unpin()
	return g.call(share, uintptr(unsafe.Pointer(unsafe.SliceData(texts))), uintptr(len(texts)),
		uintptr(weight))
}

// Token returns the fencing token to send with writes about a key of exclusive work, or 0 if this program
// must not work on the key at this moment. Each later worker of the key has a higher token. Tokens are
// below 2^53, so a float64 holds them exactly.
//
// Errors: ErrClosed.
func (g *Group) Token(key string) (uint64, error) { return g.numberOf(seafoamGroupToken, key) }

// Fence returns a fencing token of 63 bits, for stores that already have such numbers. Otherwise it is
// like Token, whose result is this number divided by 2048, rounded down. Do not mix the two in one store.
//
// Errors: ErrClosed.
func (g *Group) Fence(key string) (uint64, error) { return g.numberOf(seafoamGroupFence, key) }

// numberOf calls a C function that takes a key and gives a number.
func (g *Group) numberOf(f *function, key string) (uint64, error) {
	if err := checkText("key", key); err != nil {
		return 0, err
	}
	text, number := append([]byte(key), 0), new(uint64)
	err := g.call(f, uintptr(unsafe.Pointer(unsafe.SliceData(text))), uintptr(unsafe.Pointer(number)))
	return *number, err
}

// Leave leaves the group. The other members learn this at once. The events end some tenths of a second
// later, after those that have arrived, and Serve returns when it has handled them and answered the
// requests. Leave can be called more than once.
func (g *Group) Leave() {
	if g.uses.acquire() {
		defer g.release()
		seafoamGroupLeave.call(g.raw) // the handle is still needed for answers
		g.retire()
	}
}

// All returns an iterator over what arrives. It ends when ctx is done or the group ends; in the
// second case, the last event is a ClosedEvent. A second loop continues with the next event.
func (g *Group) All(ctx context.Context) iter.Seq[Event] { return g.events.All(ctx) }

// Next returns the next event of the group. It waits until there is one, or until ctx is done.
//
// Errors: those of Subscription.Next.
func (g *Group) Next(ctx context.Context) (Event, error) { return g.events.Next(ctx) }

package seafoam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"runtime"
	"slices"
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
	*membership
	headers map[string]string
}

// membership is what the handles of a group share.
type membership struct {
	handle
	cluster *Cluster
	members listCache
	name    string
	events  *Subscription
	// Frees the descriptors of events when they have ended. Only the first call counts.
	retire func()
}

// GroupOption is an option of Group.
type GroupOption func(*groupOptions)

type groupOptions struct {
	sharesState, onlySends bool
	weight                 uint8
}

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

// Weight sets the weight with which this node joins, from 0 to 100. The default is 1. See
// [Group.SetWeight].
func Weight(weight uint8) GroupOption {
	return func(options *groupOptions) { options.weight = weight }
}

// Group joins a group, whose members exchange ordered messages and requests.
//
// The name has 1 to 64 characters, which can be letters, digits and "._:/@-". A node can be in up
// to 1024 groups.
//
// Note: The options are [SharesState], [Weight] and [OnlySends]. The last gives ErrInvalidConfig
// together with SharesState or a weight above 1.
//
// Errors: ErrInvalidConfig for a name that is not accepted, or if cluster_name is required;
// ErrNotValid if the node runs in a container and needs the setting arbiter there; ErrConflict if
// this node is already in the group; ErrBusy if this node is in too many groups; ErrClosed.
func (c *Cluster) Group(name string, options ...GroupOption) (*Group, error) {
	chosen := groupOptions{weight: 1}
	for _, option := range options {
		option(&chosen)
	}
	group := &membership{cluster: c, name: name}
	var raw, events uintptr
	var err error
	switch {
	case chosen.onlySends && chosen.sharesState:
		err = badArgument("options", "has OnlySends and SharesState, but a member must read to share state")
	case chosen.onlySends && chosen.weight > 1:
		err = badArgument("options", "has OnlySends and a Weight, but a member must read to own keys")
	case chosen.onlySends:
		err = c.callWithText(seafoamClusterGroupForSending, "name", name,
			uintptr(unsafe.Pointer(&raw)), uintptr(unsafe.Pointer(&events)))
	default:
		err = c.callWithText(seafoamClusterGroupWithWeight, "name", name, truth(chosen.sharesState), uintptr(chosen.weight),
			uintptr(unsafe.Pointer(&raw)), uintptr(unsafe.Pointer(&events)))
	}
	if err != nil {
		return nil, err
	}
	group.own(raw, func(raw uintptr) { seafoamGroupRelease.call(raw) })
	if group.events, err = newSubscription(events); err != nil {
		group.drop()
		return nil, err
	}
	group.retire = c.watch(group.events)
	runtime.SetFinalizer(group, (*membership).free)
	return &Group{membership: group}, nil
}

// Name returns the name of the group.
func (g *Group) Name() string { return g.name }

// free releases the handle. The node leaves the group, unless it has presence entries there.
func (g *membership) free() {
	g.drop()
	g.retire()
}

// Members returns the members of the group, including this node, sorted by name.
//
// Errors: ErrClosed.
func (g *Group) Members() ([]*Node, error) {
	members, err := g.members.get(g.cluster.revision(), g.number(seafoamFlatGroupDigest), func() ([]*Node, error) {
		raw, err := g.get(seafoamGroupMembers, pass())
		return takeNodes(raw), err
	})
	members = slices.Clone(members)
	for index, node := range members {
		members[index] = node.clone()
	}
	return members, err
}

// Ready waits until the group has minMembers members, including this node.
//
// If the group shares state and has other members, the call also waits until this application has
// merged the state of one of those members. With a number below 2, it waits until this node has
// found its cluster.
//
// Before it returns, the call waits up to 1 s for the other members to learn that this node is in
// the group. After it has returned, this node receives every message, or a LaggedEvent reports that
// some are missing.
//
// Errors: ErrTimeout, whose message gives the number of members; ErrClosed, the context's error.
func (g *Group) Ready(ctx context.Context, minMembers int) error {
	if minMembers < 0 {
		return badArgument("minMembers", fmt.Sprintf("= %d is negative", minMembers))
	}
	return wait(ctx, "ready", func(call uintptr) error {
		return g.call(seafoamGroupReadyAsync, uintptr(minMembers), timeoutOf(ctx, forever), call)
	})
}

// Settled waits until the other members are found, or it is clear that there are none.
//
// Use this call instead of [Group.Ready] if the number of members is not known. If the group shares
// state and has other members, the call also waits until this application has merged the state of
// one of those members. A message that is published afterwards reaches the members that were
// running when this node started.
//
// Errors: ErrTimeout, as for [Cluster.Settled]; ErrClosed, the context's error.
func (g *Group) Settled(ctx context.Context) error {
	return wait(ctx, "settled", func(call uintptr) error {
		return g.call(seafoamGroupSettledAsync, timeoutOf(ctx, forever), call)
	})
}

// Publish sends up to 64 MiB to all other members, in order, and returns a receipt.
//
// The call applies backpressure: it completes when each member has queued the message for its
// application, or has died or left. The call waits only 0.1 s for a member whose application is not
// reading its messages, and 4 s for a member that this node cannot reach. The receipt lists such a
// member as missing, and the message stays queued for that member.
//
// The messages and requests of a new node wait, in order, until it has found its cluster.
//
// Note: If ctx has a deadline, Publish waits until then for every member. If ctx is cancelled, the
// message is delivered nevertheless. Publish copies the payload.
//
// Errors: ErrTimeout if the call waits for that until its timeout, or for 30 s if it has none;
// ErrPayloadTooLarge; ErrBusy if the send queue for a member is full (64 MiB); ErrClosed, the
// context's error. Nothing was sent in these cases.
func (g *Group) Publish(ctx context.Context, payload []byte) (*Receipt, error) {
	return g.publish(ctx, everyone, payload)
}

// Post sends a message as [Group.Publish] does, without waiting.
//
// Errors: the same as [Group.Publish].
func (g *Group) Post(payload []byte) error {
	return g.post(everyone, payload)
}

// Send sends up to 64 MiB to one member, in order.
//
// The call applies backpressure: it completes when the member has queued the message for its
// application. If that application is not reading its messages, the call waits only 0.1 s, and the
// message stays queued for the member.
//
// The argument node is a name or an address.
//
// Note: If ctx has a deadline, Send waits until then for room, and fails with ErrTimeout if there
// is none. Send copies the payload.
//
// Errors: ErrUnknownNode if the node is not a member of the group; ErrTimeout if the member has
// died or left; ErrTimeout if this node cannot reach the member for 10 s (the message can still
// arrive later); ErrNotAvailable if the member has joined the group only to send;
// ErrPayloadTooLarge; ErrBusy if the send queue for the member is full (64 MiB); ErrClosed, the
// context's error.
func (g *Group) Send(ctx context.Context, node string, payload []byte) error {
	return wait(ctx, "send", g.starter(ctx, member(node), payload, awaitReceipt))
}

// Request sends a request to one member and returns its response.
//
// A node can send a request to itself, for example when it is the owner of the key that the request
// is about.
//
// The argument node is a name or an address.
//
// Note: The timeout is the deadline of ctx.
//
// Errors: ErrTimeout if the member has died, has left, is unreachable or did not respond in time;
// ErrNotAvailable if the member's application rejected the request; ErrBusy if 16,384 requests to
// the member are still unanswered, or if the member is at the limit of [Group.SetMaxRequests];
// those of [Group.Send].
func (g *Group) Request(ctx context.Context, node string, payload []byte) ([]byte, error) {
	return request(ctx, g, member(node), payload, takePayload)
}

// RequestEvent sends a request as [Group.Request] does, and returns the whole AnswerEvent with its
// headers.
//
// The argument node is a name or an address.
//
// Errors: the same as [Group.Request].
func (g *Group) RequestEvent(ctx context.Context, node string, payload []byte) (*AnswerEvent, error) {
	return request(ctx, g, member(node), payload, takeAnswer)
}

// Ask sends a request to all other members, and yields their responses.
//
// The call yields one AnswerEvent for each member. That event contains an error if the member dies,
// leaves, rejects the request, or does not respond in time.
//
// The call ends without an error only if each member has its event.
//
// Note: The timeout is the deadline of ctx, or 5 s. Leaving the loop or cancelling ctx cancels the
// request. If the call itself fails after it has returned, the last event has that error, and this
// node as its Node.
//
// Errors: ErrTimeout if this node has not found its cluster in time; ErrPayloadTooLarge, ErrBusy,
// ErrClosed.
func (g *Group) Ask(ctx context.Context, payload []byte) (iter.Seq[*AnswerEvent], error) {
	return g.ask(ctx, everyone, payload)
}

func (g *Group) ask(ctx context.Context, to target, payload []byte) (iter.Seq[*AnswerEvent], error) {
	raw, err := g.open(ctx, to, payload, awaitAnswers, 5*time.Second)
	if err != nil {
		return nil, err
	}
	answers, err := newSubscription(raw)
	if err != nil {
		return nil, err
	}
	return func(yield func(*AnswerEvent) bool) {
		defer runtime.KeepAlive(g) // a group that is collected leaves
		defer answers.Close()
		if err := eachAnswer(ctx, answers, yield); err != nil {
			own, _ := g.cluster.LocalNode() // also known after Close
			yield(&AnswerEvent{Node: cmp.Or(own, &Node{}), Error: withCause(ctx, err)})
		}
	}, nil
}

// eachAnswer returns nil if each member had its event, or if yield wants no more.
func eachAnswer(ctx context.Context, answers *Subscription, yield func(*AnswerEvent) bool) error {
	// The answers end by themselves at the deadline, with an error for each missing one.
	waiting, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			cancel()
		}
	})()
	for event := range answers.All(waiting) {
		if end, ok := event.(*ClosedEvent); ok {
			return end.Error
		}
		if answer, ok := event.(*AnswerEvent); ok && !yield(answer) {
			return nil
		}
	}
	if waiting.Err() == nil {
		return errClosed() // an earlier loop has read the answers
	}
	return contextError(ctx, "ask")
}

// SetMaxRequests limits the number of requests that this application has open in the group.
//
// A request counts from its arrival until its handler has ended, or until the reply. At the limit,
// the callers of further requests get ErrBusy immediately, and can safely try another member. With
// 0, which is the default, there is no such limit, and requests wait for a free handler.
//
// Errors: ErrClosed.
func (g *Group) SetMaxRequests(count uint32) error {
	return g.call(seafoamGroupSetMaxRequests, uintptr(count))
}

// SetStateInterval changes how often this application exchanges its state with a random member.
//
// The default is one minute. Members also exchange their state when one joins or leaves, and after
// a partition.
//
// Errors: ErrInvalidConfig for an interval below 0.1 s or above 24 h; ErrConflict if this
// application shares no state in the group; ErrClosed.
func (g *Group) SetStateInterval(interval time.Duration) error {
	return g.call(seafoamGroupSetStateInterval, uintptr(millis(max(0, interval))))
}

// Reply replies to a request or to an exchange of state.
//
// id is the id of the RequestEvent, the SubjectRequestEvent or the StateEvent that you reply to.
// The call does nothing if the application has replied already, or if the other member is gone.
//
// If you use [Group.ShareExclusively], also make this call when a WorkEvent removes keys. Pass the
// id of that event and an empty payload, to confirm that this application has stopped working on
// the removed keys.
//
// Errors: ErrPayloadTooLarge; ErrBusy if 64 MiB of responses are queued for that member; ErrClosed.
func (g *Group) Reply(id uint64, payload []byte) error {
	return g.callWith(seafoamGroupReplyMessage, pass().word(uintptr(id)).message(payload, g.headers))
}

// Refuse rejects a request, an exchange of state, or work.
//
// If you reject a request, its sender gets the error ErrNotAvailable with the reason that you pass.
// If you reject an exchange of state, the exchange is retried later.
//
// If you pass the id of a WorkEvent, the application gives up all its keys of work. Another
// WorkEvent then removes these keys, and other members get them. The application can get keys again
// after a pause of 5 s. That pause doubles with each further rejection, up to a minute.
//
// Errors: ErrClosed.
func (g *Group) Refuse(id uint64, reason string) error {
	return g.callWith(seafoamGroupRefuse, pass().word(uintptr(id)).text("reason", reason))
}

// CountFailure counts an event that this application could not handle.
//
// The call adds one to the statistic Stats.GroupFailures.
//
// Note: [Group.Serve] does this for each function that fails.
func (g *Group) CountFailure() {
	if g.acquire() {
		defer g.release()
		seafoamGroupCountFailure.call(g.raw)
	}
}

// Share divides keys of work among the members that list them.
//
// A WorkEvent reports the keys that this application gains and loses. Each member gets a number of
// keys in proportion to its weight. A weight that you pass has the effect of [Group.SetWeight]. The
// application gets its first keys after one second, which gives the node time to find the other
// members. When a member joins or leaves, the only keys that move are those that this member gains
// or loses. During a network partition, both sides work on all keys, so the work must do no harm if
// it is done twice.
//
// An application that reads no events of the group for work_timeout_millis loses its keys, and gets
// them back when it reads again.
//
// Each call replaces the list of keys from the previous call. With an empty list, this application
// gives up all its keys.
//
// Note: With [SameWeight], this node keeps its weight.
//
// Errors: ErrInvalidConfig for more than 100,000 keys, for a weight that is not accepted, or for a
// key that is empty, has more than one line or is longer than 1024 bytes; ErrClosed.
func (g *Group) Share(keys []string, weight uint8) error {
	return g.shareWith(seafoamGroupShare, keys, weight)
}

// ShareExclusively divides keys so that at most one member works on each, even in a partition.
//
// The leader of the cluster assigns the keys, so this call needs an arbiter or voters, unless all
// nodes run on one machine.
//
// A WorkEvent reports the keys that this application gains and loses. Other members get the lost
// keys when this application confirms with [Group.Reply] that it has stopped working on them. If a
// member crashes or becomes unreachable in a cluster with an arbiter, its keys move within one
// lease (leader_lease_millis). With voters and the default lease, the keys of such a member move
// after 7 s, or after 10 s if it also led the cluster. Send the result of [Group.Token] with each
// write, so that your database can reject late writes.
//
// Each call replaces the list of keys from the previous call. With an empty list, this application
// gives up all its keys. When the application leaves, a last WorkEvent removes all of its keys, and
// they move to other members when the application has replied to that event. Do not free or drop
// the group object until the work has stopped.
//
// Note: [Group.Serve] confirms when its function Work has returned.
//
// Errors: ErrNotValid if this node listens on loopback without an arbiter or voters, but has a seed
// (an address in initial_hosts) on another machine, or cannot use the store of its machine;
// ErrNotAvailable if no node can lead for another reason, or if each datacenter has a leader of its
// own; ErrConflict if this application has called [Group.Share] in the group; those of
// [Group.Share].
func (g *Group) ShareExclusively(keys []string, weight uint8) error {
	return g.shareWith(seafoamGroupShareExclusively, keys, weight)
}

func (g *Group) shareWith(share *function, keys []string, weight uint8) error {
	return g.callWith(share, pass().texts("keys", keys).word(uintptr(weight)))
}

// Token returns the fencing token to send with writes about a key of exclusive work.
//
// Each member that takes over the key gets a higher token than the members that worked on it
// before. Tokens are below 2^53, so they lose no precision in JSON, JavaScript or Redis scripts.
//
// The result is 0, without an error, if this application must not work on the key at this moment.
//
// Errors: ErrClosed.
func (g *Group) Token(key string) (uint64, error) { return g.numberOf(seafoamGroupToken, key) }

// Fence returns a fencing token of 63 bits, for stores that already have such numbers.
//
// The result of [Group.Token] is this number divided by 2048, rounded down, so do not mix the two
// kinds of numbers in one database. To switch a database over to [Group.Token], stop all workers,
// divide the stored numbers by 2048, and start workers that use [Group.Token].
//
// The result is 0, without an error, if this application must not work on the key at this moment.
//
// Errors: ErrClosed.
func (g *Group) Fence(key string) (uint64, error) { return g.numberOf(seafoamGroupFence, key) }

// numberOf calls a C function that takes a key and gives a number.
func (g *Group) numberOf(f *function, key string) (uint64, error) {
	number, err := g.get(f, pass().text("key", key))
	return uint64(number), err
}

// Leave leaves the group, without waiting.
//
// The other members stop sending to this node. Messages that they have already sent still arrive,
// and the group's stream of events ends when the members have confirmed that. The application can
// respond to each request that it has received until that request's timeout, for up to
// work_timeout_millis. [Cluster.Leave] waits until all of these steps are complete. It is safe to
// leave a group more than once.
//
// Note: [Group.Serve] returns when it has handled the last events and answered the requests.
func (g *Group) Leave() {
	if g.acquire() {
		defer g.release()
		seafoamGroupLeave.call(g.raw) // the handle is still needed for answers
		g.retire()
	}
}

// All returns an iterator over what arrives. It ends when ctx is done or the group ends; in the
// second case, the last event is a ClosedEvent. A second loop continues with the next event.
func (g *Group) All(ctx context.Context) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		defer runtime.KeepAlive(g) // a group that is collected leaves
		g.events.All(ctx)(yield)
	}
}

// Next returns the next event of the group. It waits until there is one, or until ctx is done.
//
// Errors: those of Subscription.Next.
func (g *Group) Next(ctx context.Context) (Event, error) {
	defer runtime.KeepAlive(g)
	return g.events.Next(ctx)
}

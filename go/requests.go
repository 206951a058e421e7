package seafoam

import (
	"context"
	"errors"
	"iter"
	"runtime"
	"sync"
	"time"
)

// Stream sends a request to one member, and yields the parts of its response.
//
// The parts arrive in order, while the member's handler is still running. That handler waits while
// 1 MiB is unread. If it sends no parts, its response is the only one, unless that is empty. The
// timeout covers the whole stream.
//
// A stream ends without an error only if it is complete. Otherwise the error follows the parts that
// have arrived.
//
// The argument node is a name or an address.
//
// Note: Each loop sends the request. The timeout is the deadline of ctx, and covers the whole stream.
// Leaving the loop or cancelling ctx cancels the request. An error is the last item, so the response
// is complete only if the loop ends without one:
//
//	for part, err := range group.Stream(ctx, node, prompt) {
//		if err != nil {
//			return err
//		}
//		os.Stdout.Write(part)
//	}
//
// Errors: the same as [Group.Request].
func (g *Group) Stream(ctx context.Context, node string, payload []byte) iter.Seq2[[]byte, error] {
	return func(yield func([]byte, error) bool) {
		if err := g.stream(ctx, node, payload, yield); err != nil {
			yield(nil, withCause(ctx, err))
		}
	}
}

// stream passes the parts to yield. It returns nil if they were complete, or if yield wants no more.
func (g *Group) stream(ctx context.Context, node string, payload []byte, yield func([]byte, error) bool) error {
	if ctx.Err() != nil {
		return contextError(ctx, "stream")
	}
	raw, err := g.open(ctx, member(node), payload, awaitParts, forever)
	if err != nil {
		return err
	}
	defer runtime.KeepAlive(g) // a group that is collected leaves
	var parts handle
	parts.own(raw, func(raw uintptr) { seafoamEventsFree.call(raw) })
	defer parts.drop()
	// The handler must learn of a cancellation even while the body of the loop is busy.
	defer context.AfterFunc(ctx, func() {
		if errors.Is(ctx.Err(), context.Canceled) {
			parts.number(seafoamEventsClose)
		}
	})()
	// A descriptor of its own would cost a stream more than its first part does.
	readable := func(call uintptr) error { return seafoamFlatReadableAsync.try(raw, call) }
	var pulled *batch
	for sender := &noNode; ; {
		if pulled == nil {
			err = wait(ctx, "stream", readable)
		}
		if err == nil {
			pulled, err = pull(raw, &sender)
		}
		if err != nil {
			return err
		}
		for event := pulled.take(); event != nil; event = pulled.take() {
			if errors.Is(ctx.Err(), context.Canceled) {
				return contextError(ctx, "stream")
			}
			if end, ok := event.(*ClosedEvent); ok {
				return end.Error
			}
			if part, ok := event.(*AnswerEvent); ok && !yield(part.Bytes, nil) {
				return nil
			}
		}
	}
}

// Request is a request that Handlers.AnyRequest receives.
type Request struct {
	// Sender is the member that sent the request.
	Sender *Node
	// Subject is the subject to which it was sent, or empty if it was sent to this member.
	Subject string
	// Bytes is the payload.
	Bytes []byte
	// Headers are the headers, or nil if there are none.
	Headers map[string]string

	group *Group
	id    uint64
}

// SetResponseHeaders sets the headers of the response. Errors and streams have none.
//
// Errors: ErrInvalidConfig for a header that is not accepted; ErrPayloadTooLarge.
func (r *Request) SetResponseHeaders(headers map[string]string) error {
	return r.group.callWith(seafoamFlatServeHeaders, pass().word(uintptr(r.id)).message(nil, headers))
}

// SendPart sends a part of the response to a caller of [Group.Stream]. It copies the part, and waits
// while the caller is 1 MiB behind.
//
// Errors: ErrClosed if the request was cancelled, has expired or has ended; ErrConflict if the caller
// expects a single response; ErrPayloadTooLarge.
func (r *Request) SendPart(part []byte) error {
	room := func(call uintptr) error { return r.group.call(seafoamFlatServeRoomAsync, uintptr(r.id), call) }
	for {
		hasRoom, err := r.group.get(seafoamFlatServePart, pass().word(uintptr(r.id)).bytes(part))
		mustRetry := errors.Is(err, ErrBusy) // another goroutine has filled the stream
		if !mustRetry && (err != nil || isTrue(hasRoom)) {
			return err
		}
		// The call fails when the request ends, so it needs no context.
		if err := wait(context.Background(), "send_part", room); err != nil || !mustRetry {
			return err
		}
	}
}

// openRequests has the contexts of the running calls of Handlers.AnyRequest.
type openRequests struct {
	// It has the values of the context of Serve, and never ends.
	parent context.Context

	lock    sync.Mutex
	cancels map[uint64]context.CancelFunc
}

// expiryLead lets a request expire in the engine before its context does. The handler's error could otherwise reach
// the caller in place of its timeout.
const expiryLead = 2 * time.Millisecond

// begin returns the context of a request, or nil if Serve has returned. A negative timeout means none.
func (o *openRequests) begin(id uint64, timeout time.Duration) (ctx context.Context) {
	o.lock.Lock()
	defer o.lock.Unlock()
	switch {
	case o.cancels == nil:
	case timeout < 0:
		ctx, o.cancels[id] = context.WithCancel(o.parent)
	default:
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(o.parent, timeout+expiryLead)
		o.cancels[id] = func() {
			// The notice of the expiry can precede the timer, which then gives the right error.
			if remaining(ctx, forever) > clockTolerance {
				cancel()
			}
		}
	}
	return ctx
}

// stop ends the context of a request.
func (o *openRequests) stop(id uint64) {
	o.lock.Lock()
	defer o.lock.Unlock()
	if cancel, ok := o.cancels[id]; ok {
		cancel()
		delete(o.cancels, id)
	}
}

// stopAll ends all contexts. No handler starts afterwards.
func (o *openRequests) stopAll() {
	o.lock.Lock()
	defer o.lock.Unlock()
	for _, cancel := range o.cancels {
		cancel()
	}
	o.cancels = nil
}

package seafoam

import (
	"context"
	"fmt"
	"iter"
	"runtime"
	"sync/atomic"
)

// EventOption is an option of Subscribe and Events.
type EventOption func(*eventOptions)

type eventOptions struct {
	kinds    uint32
	capacity int
	initial  bool
	problem  error
}

func chooseEvents(options []EventOption) (chosen eventOptions) {
	for _, option := range options {
		option(&chosen)
	}
	return chosen
}

// OnlyKinds selects events of these kinds. A subscription also gets the lagged events for its own
// losses, and the closed event.
func OnlyKinds(kinds ...EventKind) EventOption {
	return func(options *eventOptions) {
		for _, kind := range kinds {
			if kind < 0 || kind > 31 {
				options.problem = badArgument("kinds", fmt.Sprintf("has %d, which is no kind", int(kind)))
				return
			}
			options.kinds |= 1 << uint(kind)
		}
	}
}

// Capacity sets how many events can wait for a slow reader. The default is event_capacity.
func Capacity(events int) EventOption {
	return func(options *eventOptions) {
		if events <= 0 {
			what := fmt.Sprintf("= %d is refused: it takes a whole number from 1 to %d", events, LimitEventCapacityMaximum)
			options.problem = badArgument("capacity", what)
		}
		options.capacity = events
	}
}

// Initial makes the subscription begin with the present members (as status events from
// StatusUnknown), the leader and the validity. Every later event follows without a gap.
func Initial() EventOption {
	return func(options *eventOptions) { options.initial = true }
}

// Subscription is an independent, bounded queue of the events that follow its opening. Several
// goroutines can read it: each event goes to one of them. A waiting reader blocks neither a thread
// nor an additional goroutine.
//
// If a reader is too slow, the subscription drops the oldest broadcasts and messages, and a
// LaggedEvent reports their number. The reader can miss intermediate changes of a node's status,
// but always receives the latest one.
//
// Close ends the subscription.
type Subscription struct {
	*stream
	// The events that were pulled last. Readers take events from it without holding turn. A reader
	// that finds it empty pulls the next batch.
	batch atomic.Pointer[batch]
	// Held by the one reader that pulls a batch or waits for events.
	turn chan struct{}
	// The last node that was pulled. The next events often refer to the same node.
	last *Node
	// What retire has pulled and no reader has taken yet. Guarded by turn.
	rest []*batch
}

// stream is the C handle of a subscription.
type stream struct {
	// Its object is 0 after retire.
	handle
	// Wakes the reader that waits for events.
	waiter waiter
}

// waiter waits until events are waiting in a stream.
type waiter interface {
	// wait calls pull each time that events may have arrived, until it returns true. It returns an
	// error if ctx is done. Only one goroutine can wait.
	wait(ctx context.Context, pull func() bool) error
	// close releases the resources of the waiter when the handle is about to be freed.
	close()
}

// Subscribe opens a subscription to the events that follow.
//
// Whichever kinds it selects, a subscription receives a LaggedEvent if its own queue drops events,
// and a ClosedEvent at the end.
//
// The first subscription to broadcasts or messages also receives those that arrived before it was
// opened, provided that it is opened within 60 s after the node starts. To receive every event,
// subscribe before you start the node.
//
// Note: [WithSubscription] subscribes before the start. Subscribe fails with ErrInternal if the
// process has no file descriptor left.
//
// Errors: ErrInvalidConfig if the capacity is not between 1 and 1,048,576; ErrBusy if 1024
// subscriptions are open; ErrClosed.
func (c *Cluster) Subscribe(options ...EventOption) (*Subscription, error) {
	chosen := chooseEvents(options)
	if chosen.problem != nil {
		return nil, chosen.problem
	}
	raw, err := c.get(seafoamClusterEvents, pass().word(uintptr(chosen.kinds), uintptr(chosen.capacity), truth(chosen.initial)))
	if err != nil {
		return nil, err
	}
	return newSubscription(raw)
}

// newSubscription takes over a C handle.
func newSubscription(raw uintptr) (*Subscription, error) {
	s := &Subscription{stream: &stream{}, turn: completions.newChannel(), last: &noNode}
	s.own(raw, s.stream.free)
	var err error
	if s.waiter, err = newPoller(seafoamFlatEventsFd, raw); err != nil {
		seafoamEventsFree.call(s.raw)
		return nil, err
	}
	if s.waiter == nil {
		s.waiter = queued{raw}
	}
	runtime.SetFinalizer(s, (*Subscription).Close)
	return s, nil
}

func (s *stream) free(raw uintptr) {
	if raw != 0 {
		s.waiter.close()
		seafoamEventsFree.call(raw)
		s.raw = 0
	}
}

// Close ends the subscription. Readers receive the events that are still waiting, then a
// ClosedEvent. Close can be called more than once and from any goroutine. The garbage collector
// closes a subscription that the program no longer refers to.
func (s *Subscription) Close() {
	if !s.acquire() {
		return
	}
	defer s.release()
	seafoamEventsClose.call(s.raw)
	s.drop()
}

// Next waits for the next event. After it has returned the context's error, it can be called again,
// and no event is lost.
//
// Errors: ErrClosed after the ClosedEvent was read; the context's error, which is also ErrTimeout
// after a deadline.
func (s *Subscription) Next(ctx context.Context) (Event, error) {
	if ctx.Err() != nil {
		return nil, contextError(ctx, "next")
	}
	if event := s.batch.Load().take(); event != nil {
		return event, nil
	}
	if !s.acquire() {
		return nil, errClosed()
	}
	defer s.release()
	return s.refill(ctx)
}

// refill waits for the next batch and returns its first event. The caller must hold a reference to
// the handle.
func (s *Subscription) refill(ctx context.Context) (Event, error) {
	select {
	case s.turn <- struct{}{}:
	case <-ctx.Done():
		return nil, contextError(ctx, "next")
	}
	defer func() { <-s.turn }()
	for {
		// Another reader may have pulled a batch while this one waited for its turn, and other readers
		// may take all events of the batch that this one pulls.
		if event := s.batch.Load().take(); event != nil {
			return event, nil
		}
		s.batch.Store(nil) // so that a waiting reader keeps no events alive
		pulled, err := s.wait(ctx)
		if err != nil {
			return nil, err
		}
		s.batch.Store(pulled)
	}
}

// wait returns the next batch, and waits for events if there are none. The caller must hold turn.
func (s *Subscription) wait(ctx context.Context) (*batch, error) {
	if len(s.rest) > 0 {
		first := s.rest[0]
		s.rest[0], s.rest = nil, s.rest[1:]
		return first, nil
	}
	if s.raw == 0 {
		return nil, errClosed()
	}
	if pulled, err := pull(s.raw, &s.last); err != nil || pulled != nil {
		return pulled, err
	}
	var pulled *batch
	var problem error
	err := s.waiter.wait(ctx, func() bool {
		pulled, problem = pull(s.raw, &s.last)
		return problem != nil || pulled != nil
	})
	if err != nil {
		return nil, err
	}
	return pulled, problem
}

// All returns an iterator over the events. It ends when ctx is done or the subscription ends; in
// the second case, the last event is a ClosedEvent. A second loop continues with the next event.
func (s *Subscription) All(ctx context.Context) iter.Seq[Event] {
	return func(yield func(Event) bool) {
		if s.acquire() { // for the whole loop, which can read what is left after Close
			defer s.release()
			s.each(ctx, false, yield)
		}
	}
}

// each passes events to yield until ctx is done. If closes is true, ctx also closes the
// subscription, which wakes a waiting reader. The loop then does not receive the ClosedEvent.
func (s *Subscription) each(ctx context.Context, closes bool, yield func(Event) bool) {
	done, waiting := ctx.Done(), ctx
	if closes {
		waiting = context.Background()
	}
	for {
		select {
		case <-done:
			return
		default:
		}
		event := s.batch.Load().take()
		if event == nil {
			var err error
			if event, err = s.refill(waiting); err != nil || (closes && ctx.Err() != nil) {
				return
			}
		}
		if !yield(event) {
			return
		}
	}
}

// eachWaiting passes events to yield until none is waiting. The caller must be the only reader of a
// cluster's subscription.
func (s *Subscription) eachWaiting(yield func(Event) bool) {
	if !s.acquire() {
		return
	}
	defer s.release()
	for {
		for event := s.batch.Load().take(); event != nil; event = s.batch.Load().take() {
			if !yield(event) {
				return
			}
		}
		pulled, err := pull(s.raw, &s.last)
		if err != nil || pulled == nil {
			return
		}
		s.batch.Store(pulled)
	}
}

// Events opens a subscription, as Subscribe does, and returns an iterator over its events. The
// subscription begins at this call, not with the loop. It ends when ctx is done, when the loop
// ends, or after the ClosedEvent of a closed cluster.
//
// If no subscription can be opened, the iterator returns a single ClosedEvent with the error.
//
// The iterator can be used once. If it is never used, the subscription ends when ctx is done or
// when the garbage collector finds it.
func (c *Cluster) Events(ctx context.Context, options ...EventOption) iter.Seq[Event] {
	s, err := c.Subscribe(options...)
	if err != nil {
		return func(yield func(Event) bool) { yield(&ClosedEvent{err}) }
	}
	// One registration serves the whole loop: closing the subscription wakes the reader.
	stop := context.AfterFunc(ctx, s.Close)
	return func(yield func(Event) bool) {
		if !s.acquire() {
			return
		}
		defer s.release()
		defer s.Close()
		defer stop()
		s.each(ctx, true, yield)
	}
}

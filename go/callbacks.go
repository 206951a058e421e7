package seafoam

import (
	"context"
	"fmt"
	"maps"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"time"
)

// callbackWait is how long the removal of a callback, or Close, waits for a running call.
const callbackWait = LimitCallbackWaitMillis * time.Millisecond

// callbacks contains the functions that are installed in one cluster.
type callbacks struct {
	lock sync.Mutex
	all  map[*callback]struct{}
	// Set by finish. No function can be installed afterwards, because it would be called after Close
	// has returned.
	over bool
	// Receives the panics of functions, or nil. Set before the cluster starts.
	onPanic func(any)
}

// callback is one installed function. It has its own subscription and its own goroutine.
type callback struct {
	events  *Subscription
	call    func(Event)
	onPanic func(any)
	// Closed when the function will not be called again.
	ended chan struct{}
	// Whether the function gets status events, so that Join waits for it.
	getsStatus bool

	lock    sync.Mutex
	removed bool
	running bool
	// Ends the goroutine's wait for events. Nil until the goroutine has started.
	interrupt context.CancelFunc
	// Closed when the goroutine has handled all waiting events. Created by catchUp.
	caughtUp chan struct{}
}

// OnStatus calls a function at each change of a node's status.
//
// The function gets the node and its new status. In all other respects, this call works like
// [Cluster.OnEvent].
//
// Errors: ErrBusy if too many subscriptions and callbacks are open; ErrClosed.
func (c *Cluster) OnStatus(call func(node *Node, status NodeStatus)) (remove func(), err error) {
	if call == nil {
		return func() {}, badArgument("call", "is nil")
	}
	return c.OnEvent(func(event Event) {
		if event, ok := event.(*StatusEvent); ok {
			call(event.Node, event.Status)
		}
	}, KindStatus)
}

// OnBroadcast calls a function for each broadcast of another member.
//
// The function gets the sender and the payload. In all other respects, this call works like
// [Cluster.OnEvent].
//
// Errors: ErrBusy if too many subscriptions and callbacks are open; ErrClosed.
func (c *Cluster) OnBroadcast(call func(origin *Node, payload []byte)) (remove func(), err error) {
	if call == nil {
		return func() {}, badArgument("call", "is nil")
	}
	return c.OnEvent(func(event Event) {
		if event, ok := event.(*BroadcastEvent); ok {
			call(event.Origin, event.Bytes)
		}
	}, KindBroadcast)
}

// OnEvent calls a function for each event of the selected kinds.
//
// The function gets one event at a time, and can make any call on the cluster. Use the returned
// handle to remove the callback.
//
// All callbacks of a cluster get the events in the same order, unless one callback is slow. A
// callback can miss events without having selected the LaggedEvent, which reports such a loss. That
// event then goes to each callback and subscription that has selected it. If none has selected it,
// the node logs the loss.
//
// Note: Without kinds, the function gets all events. It runs on a goroutine of its own, until
// remove or Close. If it panics, the panic is logged or passed to the function of
// [WithPanicHandler], and the function stays installed. The first function for broadcasts or
// messages also gets earlier ones, as in [Cluster.Subscribe]; to get every event, pass
// [WithEventHandler] to Start. A nil function gives ErrInvalidConfig.
//
// remove waits up to 1 s for a running call, even if that call itself calls remove, which should
// therefore be its last step. No call starts afterwards. remove can be called more than once,
// and does nothing if OnEvent returned an error.
//
// Errors: ErrBusy if too many subscriptions and callbacks are open; ErrClosed.
func (c *Cluster) OnEvent(call func(Event), kinds ...EventKind) (remove func(), err error) {
	return c.OnEventWith(call, OnlyKinds(kinds...))
}

// OnEventWith works like [Cluster.OnEvent], and takes the options of [Cluster.Subscribe]. With
// [Initial], the first calls describe the present state, including the local node.
func (c *Cluster) OnEventWith(call func(Event), options ...EventOption) (remove func(), err error) {
	if call == nil {
		return func() {}, badArgument("call", "is nil")
	}
	events, err := c.subscribeCallback(options)
	if err != nil {
		return func() {}, err
	}
	return c.install(events, call, options)
}

// subscribeCallback opens a subscription whose reads keep the order among all callbacks.
func (c *Cluster) subscribeCallback(options []EventOption) (*Subscription, error) {
	events, err := c.Subscribe(options...)
	if err == nil {
		seafoamEventsFeedCallback.call(events.raw)
	}
	return events, err
}

// install calls a function for the events of a subscription, on a new goroutine.
func (c *Cluster) install(events *Subscription, call func(Event), options []EventOption) (remove func(), err error) {
	// A subscription always receives lagged and closed events. The function receives only the kinds
	// that it was installed for.
	kinds := chooseEvents(options).kinds
	wants := func(kind EventKind) bool { return kinds == 0 || kinds&(1<<kind) != 0 }
	installed := &callback{events: events, call: call, onPanic: c.callbacks.onPanic, ended: make(chan struct{})}
	installed.getsStatus = wants(KindStatus)
	if !c.callbacks.add(installed) {
		events.Close()
		return func() {}, errClosed()
	}
	go func() {
		defer c.callbacks.forget(installed)
		installed.run(wants)
	}()
	return installed.remove, nil
}

func (a *callbacks) add(installed *callback) bool {
	a.lock.Lock()
	defer a.lock.Unlock()
	if a.over {
		return false
	}
	if a.all == nil {
		a.all = map[*callback]struct{}{}
	}
	a.all[installed] = struct{}{}
	return true
}

func (a *callbacks) forget(installed *callback) {
	a.lock.Lock()
	defer a.lock.Unlock()
	delete(a.all, installed)
}

// finish waits, after the cluster was closed, until every function has received its remaining
// events, for callbackWait at most. No call starts afterwards.
func (a *callbacks) finish() {
	a.lock.Lock()
	a.over = true
	installed := slices.Collect(maps.Keys(a.all))
	a.lock.Unlock()
	if len(installed) == 0 {
		return
	}
	timer := time.NewTimer(callbackWait)
	defer timer.Stop()
	for _, each := range installed {
		select {
		case <-each.ended:
			continue
		case <-timer.C:
		}
		break
	}
	for _, each := range installed {
		each.lock.Lock()
		each.removed = true
		each.lock.Unlock()
	}
}

// run calls the function until its subscription ends. If the function ends its goroutine
// (runtime.Goexit), it is removed.
func (b *callback) run(wants func(EventKind) bool) {
	defer close(b.ended)
	defer b.events.Close()
	stays := true
	handle := func(event Event) bool {
		stays = !wants(event.Kind()) || b.invoke(event)
		return stays
	}
	for stays {
		ctx, caughtUp := b.nextWait()
		if caughtUp != nil {
			b.events.eachWaiting(handle)
			close(caughtUp)
		}
		if stays {
			b.events.All(ctx)(handle)
		}
		if ctx.Err() == nil {
			return
		}
	}
}

// invoke calls the function unless it was removed, and reports whether it stays installed.
func (b *callback) invoke(event Event) (stays bool) {
	b.lock.Lock()
	if b.removed {
		b.lock.Unlock()
		return false
	}
	b.running = true
	b.lock.Unlock()
	defer func() {
		if problem := recover(); problem != nil {
			stays = true
			b.report(event, problem)
		}
		b.lock.Lock()
		b.running = false
		stays = stays && !b.removed
		b.lock.Unlock()
	}()
	b.call(event)
	return true
}

// report passes a panic to the function of the program, or logs it.
func (b *callback) report(event Event, problem any) {
	if b.onPanic != nil {
		b.onPanic(problem)
		return
	}
	text := fmt.Sprintf("a callback panicked on a %s event; it stays installed: %v\n%s",
		event.Kind(), problem, debug.Stack())
	// The loop of run holds a reference to the handle.
	_ = pass().text("text", strings.ToValidUTF8(strings.ReplaceAll(text, "\x00", "?"), "?")).call(seafoamEventsLogError, b.events.raw)
}

func (b *callback) remove() {
	b.lock.Lock()
	b.removed = true
	isRunning := b.running
	b.lock.Unlock()
	b.events.Close()
	if isRunning {
		select {
		case <-b.ended:
		case <-time.After(callbackWait):
		}
	}
}

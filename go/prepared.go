package seafoam

import "unsafe"

// WithSubscription opens a subscription before the node can receive anything, so that it receives
// every event. Start sets *into if it succeeds. The options are those of Cluster.Subscribe.
//
//	var events *seafoam.Subscription
//	cluster, err := seafoam.Start(ctx, seafoam.WithSubscription(&events))
func WithSubscription(into **Subscription, options ...EventOption) Option {
	if into == nil {
		return Option{problem: badArgument("into", "is nil")}
	}
	return Option{subscribe: func(c *Cluster) (func(), error) {
		events, err := c.Subscribe(options...)
		return func() { *into = events }, err
	}}
}

// WithEventHandler calls a function for each event of these kinds, or for all events if no kind is
// given, from the first packet on. Otherwise it works like Cluster.OnEvent. The first call follows
// after the node has started, possibly before Start returns, so use the cluster that the function
// receives.
func WithEventHandler(call func(cluster *Cluster, event Event), kinds ...EventKind) Option {
	return WithCallback(call, OnlyKinds(kinds...))
}

// WithCallback works like [WithEventHandler], and takes the options of [Cluster.Subscribe], such as
// [Initial].
func WithCallback(call func(cluster *Cluster, event Event), options ...EventOption) Option {
	if call == nil {
		return Option{problem: badArgument("call", "is nil")}
	}
	return Option{subscribe: func(c *Cluster) (func(), error) {
		events, err := c.subscribeCallback(options)
		return func() {
			// This fails only if the cluster was closed meanwhile. No event follows in that case.
			_, _ = c.install(events, func(event Event) { call(c, event) }, options)
		}, err
	}}
}

// WithPanicHandler calls a function with the value of each panic of a callback. Without it, panics
// are logged. If the function panics itself, the program ends, as after a panic of any goroutine. A
// test can report the panic with t.Errorf.
func WithPanicHandler(handle func(problem any)) Option {
	if handle == nil {
		return Option{problem: badArgument("handle", "is nil")}
	}
	return Option{onPanic: handle}
}

// start starts a cluster with the subscriptions of its options. The returned functions pass the
// subscriptions to the program.
func (c *Cluster) start(config uintptr, options []Option) (started []func(), err error) {
	var raw uintptr
	if err := seafoamClusterPrepare.try(config, uintptr(unsafe.Pointer(&raw))); err != nil {
		return nil, err
	}
	if isInBubble() { // the queue of the process must not begin there
		c.own(raw, func(raw uintptr) { seafoamClusterFree.call(raw) })
	} else {
		c.own(raw, freeCluster)
		completions.acquire()
	}
	for _, option := range options {
		if option.onPanic != nil {
			c.callbacks.onPanic = option.onPanic
		}
	}
	for _, option := range options {
		if option.subscribe != nil && err == nil {
			var ready func()
			ready, err = option.subscribe(c)
			started = append(started, ready)
		}
	}
	if err == nil {
		err = seafoamClusterStartPrepared.try(c.raw)
	}
	if err != nil {
		c.release() // frees the handle, which ends its subscriptions
	}
	return started, err
}

package seafoam

import (
	"context"
	"maps"
	"slices"
	"time"
)

// catchUpGrace is how long catchUp waits after its context is done. One silent address makes Join
// use up its whole deadline.
const catchUpGrace = 100 * time.Millisecond

// catchUp waits until the functions for status events have handled all events so far. The wait is
// limited, because the caller may be such a function, or hold a lock that one needs.
func (a *callbacks) catchUp(ctx context.Context) {
	a.lock.Lock()
	installed := slices.Collect(maps.Keys(a.all))
	a.lock.Unlock()
	limit, cancel := context.WithTimeout(context.Background(), callbackWait)
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(catchUpGrace, cancel) })
	defer stop()
	for _, each := range installed {
		if each.getsStatus {
			select {
			case <-each.requestCatchUp():
			case <-each.ended:
			case <-limit.Done():
			}
		}
	}
}

// requestCatchUp returns a channel that is closed when the function has handled all events so far.
func (b *callback) requestCatchUp() <-chan struct{} {
	b.lock.Lock()
	defer b.lock.Unlock()
	if b.caughtUp == nil {
		b.caughtUp = make(chan struct{})
	}
	if b.interrupt != nil {
		b.interrupt()
	}
	return b.caughtUp
}

// nextWait takes the open request to catch up, if any, and returns a context that the next one ends.
func (b *callback) nextWait() (ctx context.Context, caughtUp chan struct{}) {
	b.lock.Lock()
	defer b.lock.Unlock()
	ctx = context.Background()
	if b.getsStatus { // a context that can end makes each wait more expensive
		ctx, b.interrupt = context.WithCancel(ctx)
	}
	caughtUp, b.caughtUp = b.caughtUp, nil
	return ctx, caughtUp
}

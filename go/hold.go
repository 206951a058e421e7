package seafoam

import (
	"context"
	"sync"
	"sync/atomic"
)

// observedContext records whether a function has used its context, and so could see that it is done.
type observedContext struct {
	context.Context
	isUsed atomic.Bool
}

// Done notes that the function has used its context.
func (c *observedContext) Done() <-chan struct{} {
	c.isUsed.Store(true)
	return c.Context.Done()
}

// Err notes that the function has used its context.
func (c *observedContext) Err() error {
	c.isUsed.Store(true)
	return c.Context.Err()
}

// Value counts too, because [context.Cause] can read the cause through it alone.
func (c *observedContext) Value(key any) any {
	if _, isOwn := key.(holdKey); !isOwn {
		c.isUsed.Store(true)
	}
	return c.Context.Value(key)
}

// watchHold returns the context of a tenure, a run or a lock. It is cancelled with ErrNotLeader when
// awaitEnd returns, for any reason: a hold that cannot be watched cannot be relied on. The channel is
// closed after that.
func watchHold(ctx context.Context, message string, cause error, awaitEnd func()) (context.Context, <-chan struct{}) {
	inside, cancel := context.WithCancelCause(ctx)
	over := make(chan struct{})
	go func() {
		defer close(over)
		awaitEnd()
		cancel(&Error{Code: ErrNotLeader, Message: message, cause: cause})
	}()
	return inside, over
}

// holdKey is the key of the innermost hold of this cluster in a context.
type holdKey struct{ cluster *Cluster }

// markedHold is a tenure, run or lock from whose context another one is derived.
type markedHold struct {
	outer  *markedHold
	checks *failedChecks
	// noteWaiting tells the library that the work of this hold waits for a leave.
	noteWaiting func()
}

// failedChecks counts the calls of IsHeld that have returned false for one hold.
type failedChecks struct{ count atomic.Uint64 }

func (f *failedChecks) note(isHeld bool) bool {
	if !isHeld {
		f.count.Add(1)
	}
	return isHeld
}

// withHold marks the context of a hold.
func withHold(ctx context.Context, cluster *Cluster, checks *failedChecks, noteWaiting func()) context.Context {
	// The library counts the reports, because several loops can share a tenure.
	return context.WithValue(ctx, holdKey{cluster}, &markedHold{holdOf(ctx, cluster), checks, sync.OnceFunc(noteWaiting)})
}

func holdOf(ctx context.Context, cluster *Cluster) *markedHold {
	hold, _ := ctx.Value(holdKey{cluster}).(*markedHold)
	return hold
}

// noteWaiting keeps a leave from waiting for the holds from whose contexts ctx is derived. The node keeps
// them until their work has ended.
func noteWaiting(ctx context.Context, cluster *Cluster) {
	for hold := holdOf(ctx, cluster); hold != nil; hold = hold.outer {
		hold.noteWaiting()
	}
}

// failedChecksAround returns a number that rises whenever IsHeld is false for a hold from whose context ctx is
// derived.
func failedChecksAround(ctx context.Context, cluster *Cluster) (sum uint64) {
	for hold := holdOf(ctx, cluster); hold != nil; hold = hold.outer {
		sum += hold.checks.count.Load()
	}
	return sum
}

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
	if _, isOwn := key.(waitingKey); !isOwn {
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

// waitingKey is the key of a function in the context of a hold of this cluster. The function tells the
// library that the work of that hold, and of those around it, waits for a leave.
type waitingKey struct{ cluster *Cluster }

// withHold marks the context of a hold.
func withHold(ctx context.Context, cluster *Cluster, note func()) context.Context {
	// The library counts the reports, because several loops can share a tenure.
	return context.WithValue(ctx, waitingKey{cluster}, sync.OnceFunc(func() {
		note()
		noteWaiting(ctx, cluster)
	}))
}

// noteWaiting keeps a leave from waiting for the holds from whose contexts ctx is derived. The node keeps
// them until their work has ended.
func noteWaiting(ctx context.Context, cluster *Cluster) {
	if note, ok := ctx.Value(waitingKey{cluster}).(func()); ok {
		note()
	}
}

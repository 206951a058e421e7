package seafoam

import (
	"context"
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
	c.isUsed.Store(true)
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

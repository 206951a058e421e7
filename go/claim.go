package seafoam

import (
	"context"
	"time"
)

// claimTimeout is how long Claim waits for a decision if the context has no deadline.
const claimTimeout = 30 * time.Second

// rememberForever is SEAFOAM_REMEMBER_FOREVER.
const rememberForever = ^uintptr(0)

// Remember is the time for which a name stays claimed. Get one from [RememberFor] or [RememberForever].
type Remember struct {
	span      time.Duration
	isForever bool
}

// RememberFor keeps a name claimed for 1 s to 3650 days.
func RememberFor(span time.Duration) Remember { return Remember{span: span} }

// RememberForever keeps a name claimed until an operator releases it.
func RememberForever() Remember { return Remember{isForever: true} }

// Claim claims a name, which only the first caller in the cluster wins.
//
// The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
// callers for as long as the cluster remembers the claim. Two calls in one process count as two
// callers, so at most one of them wins.
//
// If this call wins, remember sets how long the claim is remembered: 1 s to 3650 days, or forever.
// It has no default. Choose forever if the work must never run again. Choose a time if you keep
// claiming new names, such as one for each order, because each remembered claim takes space in the
// store.
//
// A store or a majority of the voters decides which caller wins, and remembers that across
// restarts.
//
// The name stays claimed if the winner crashes. A call that its caller has stopped waiting for can
// still win the name, and in that case no caller gets the result true.
//
// Note: Pass [RememberFor] or [RememberForever]. Without a deadline in ctx, Claim waits for up to 30 s.
//
// Errors: ErrTimeout; ErrInvalidConfig for a name or a time that is missing or not accepted, or if
// cluster_name is required; ErrBusy if too many claims are remembered or undecided; ErrNotValid if
// no store or voters can decide and remember; the message names the setting that is missing;
// ErrClosed, the context's error. In these cases the call has not won, and can be retried.
func (c *Cluster) Claim(ctx context.Context, name string, remember Remember) (bool, error) {
	if err := notNegative("RememberFor", remember.span); err != nil {
		return false, err
	}
	rememberMillis := uintptr(millis(remember.span))
	if remember.isForever {
		rememberMillis = rememberForever
	}
	return await(ctx, "claim", func(call uintptr) error {
		return c.callWithText(seafoamClusterClaimAsync, "name", name, rememberMillis, timeoutOf(ctx, claimTimeout), call)
	}, finishBool)
}

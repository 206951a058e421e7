package seafoam

import (
	"context"
	"fmt"
	"time"
)

// claimTimeout is how long Claim waits for a decision if the context has no deadline.
const claimTimeout = 30 * time.Second

// ClaimOption is an option of Claim.
type ClaimOption func(*claimOptions)

type claimOptions struct{ remember *time.Duration }

// RememberFor sets the time for which the name stays claimed if the call wins: 1 s to 3650 days. The
// default is 35 days.
func RememberFor(span time.Duration) ClaimOption {
	return func(options *claimOptions) { options.remember = &span }
}

// Claim claims a name, which only the first caller in the cluster wins.
//
// The name has 1 to 1024 bytes. The result is true for the winner. It is false for all other
// callers for as long as the cluster remembers the claim, by default 35 days. Two calls in one
// process count as two callers, so at most one of them wins.
//
// A store or a majority of the voters decides which caller wins, and remembers that across
// restarts.
//
// The name stays claimed if the winner crashes. A call that its caller has stopped waiting for can
// still win the name, and in that case no caller gets the result true.
//
// Note: [RememberFor] sets another time. Without a deadline in ctx, Claim waits for up to 30 s.
//
// Errors: ErrTimeout; ErrInvalidConfig for a name or a time that is not accepted, or if
// cluster_name is required; ErrBusy if too many claims are remembered or undecided; ErrNotValid if
// no store or voters can decide and remember; the message names the setting that is missing;
// ErrClosed, the context's error. In these cases the call has not won, and can be retried.
func (c *Cluster) Claim(ctx context.Context, name string, options ...ClaimOption) (bool, error) {
	var chosen claimOptions
	for _, option := range options {
		option(&chosen)
	}
	var remember int64 // in C, 0 means the default
	if span := chosen.remember; span != nil {
		if remember = millis(*span); remember <= 0 {
			return false, badArgument("RememberFor", fmt.Sprintf("= %v is refused: it takes 1 s to 3650 days", *span))
		}
	}
	return await(ctx, "claim", func(call uintptr) error {
		return c.callWithText(seafoamClusterClaimAsync, "name", name, uintptr(remember), timeoutOf(ctx, claimTimeout), call)
	}, finishBool)
}

package seafoam

import (
	"context"
	"fmt"
	"time"
	"unsafe"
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

// Claim claims a name of 1 to 1024 bytes. It returns true to the first caller in the cluster, and false
// to all others while the claim is remembered. Two calls in one process are two callers. Without a
// deadline in ctx, it waits for up to 30 s.
//
// With lighthouses, a majority of them decides. Without them, the healthy members decide, and each side
// of a network partition can have a winner.
//
// The name stays claimed if the winner crashes. If ctx is cancelled during the call, the claim continues
// and can win, although no caller gets true.
//
// Errors: ErrTimeout; ErrInvalidConfig for a name or a time that is not accepted; ErrBusy if too many
// claims are remembered or undecided; ErrClosed; the context's error.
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
	timeout := millis(remaining(ctx, claimTimeout))
	claim := func() (bool, error) {
		var won bool
		err := c.callWithText(seafoamClusterClaim, "name", name, uintptr(remember), uintptr(timeout),
			uintptr(unsafe.Pointer(&won)))
		return won, err
	}
	return await(ctx, "claim", claim, func(bool) {})
}

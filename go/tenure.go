package seafoam

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"sync/atomic"
	"unsafe"
)

// ErrLeadershipLost is the cause of the end of a tenure's context if the node lost the lead.
// Compare it with errors.Is. The cause also matches ErrNotLeader.
var ErrLeadershipLost = errors.New("seafoam: the lead was lost")

// role is what a tenure is about: the lead of a Cluster, or a Job.
type role interface {
	Lease() (*Lease, error)
	// elected waits for a tenure with a term higher than after.
	elected(ctx context.Context, after uint64) (*Tenure, error)
	// deposed starts the call that waits for the end of a tenure.
	deposed(term uint64, call uintptr) error
}

// Tenure is one period of leadership of this node, with one term. Leadership returns tenures.
type Tenure struct {
	// Term is the fencing token. It is higher than the terms of all earlier tenures of any node. Write
	// it to the store before you read from the store, send it with each write, and let the store
	// reject lower terms.
	Term uint64
	// TermQuality describes how reliably the term is higher than all earlier ones.
	TermQuality TermQuality

	ctx  context.Context
	role role
	kept bool
	// Other loops can share the tenure, so the library must count each loop only once.
	isGivenBack atomic.Bool
	// The job is empty for the lead of the cluster.
	cluster *Cluster
	job     string
}

// Context returns a context that ends with the tenure, or with the context that was passed to
// Leadership. If the node lost the lead, context.Cause returns an error that matches
// ErrLeadershipLost.
func (t *Tenure) Context() context.Context { return t.ctx }

// IsHeld reports whether this tenure still lasts. Each call reads the clock. The goroutine can
// still be paused right after the call, and the end of the context can be delayed in the same way,
// so send the term with each write.
func (t *Tenure) IsHeld() bool {
	lease, err := t.role.Lease()
	return err == nil && lease != nil && lease.Term == t.Term
}

// Resign ends this tenure, but no later one, so that another node can begin at once. For the lead of
// the cluster, it returns when a majority of the voters has confirmed it. It does nothing if the
// tenure has already ended or the cluster is closed.
//
// Errors: the context's error.
func (t *Tenure) Resign(ctx context.Context) error {
	if t.job != "" || t.cluster.IsClosed() {
		ctx = context.Background() // these wait only for a node that has outlasted Close
	}
	err := wait(ctx, "resign", func(call uintptr) error {
		wasWorking := !t.isGivenBack.Swap(true)
		return t.cluster.callWithText(seafoamClusterLeadershipEndAsync, "job", t.job, uintptr(t.Term), truth(wasWorking), call)
	})
	if t.cluster.IsClosed() {
		return nil
	}
	return err
}

// endWork reports that the work has ended, and keeps the tenure.
func (t *Tenure) endWork() {
	if !t.isGivenBack.Swap(true) {
		// This fails only if the cluster is closed.
		_ = t.cluster.callWithText(seafoamClusterLeadershipKeep, "job", t.job, uintptr(t.Term))
	}
}

// Keep keeps the lead when the loop over Leadership continues or ends. Without it, the node
// resigns.
func (t *Tenure) Keep() { t.kept = true }

// Leadership returns the tenures of this node, the periods in which it leads, one by one.
//
// If the node already leads, the first tenure that it returns is the current one. Elections prefer
// nodes whose applications are waiting for a tenure. Each tenure has a term, a fencing token that
// is higher than those of all earlier tenures. To keep a former leader from writing, send the term
// with each write, and let your database reject lower terms.
//
// Note: The context of the tenure ends when the node loses the lead, and the work must then stop.
// When the loop continues or ends, the node gives up the lead, unless [Tenure.Keep] was called. The
// loop then waits until a majority of the voters has confirmed that, for the length of a lease at
// most.
//
// The iterator ends when ctx is done or the cluster is closed, or with one error and a nil tenure:
//
//	for tenure, err := range cluster.Leadership(ctx) {
//		if err != nil {
//			return err
//		}
//		work(tenure.Context(), tenure.Term)
//	}
//
// Errors: ErrNotValid, immediately, if this node can never lead, because the cluster has neither an
// arbiter nor voters, or because fallback is set; ErrBusy if 1024 calls are waiting.
func (c *Cluster) Leadership(ctx context.Context) iter.Seq2[*Tenure, error] { return tenures(ctx, c) }

func tenures(ctx context.Context, of role) iter.Seq2[*Tenure, error] {
	return func(yield func(*Tenure, error) bool) {
		var after uint64
		for {
			tenure, err := of.elected(ctx, after)
			if ctx.Err() != nil || errors.Is(err, ErrClosed) {
				if _, isJob := of.(*Job); isJob && tenure != nil {
					// Nobody would work on the job or give it back.
					_ = tenure.Resign(context.Background())
				} else if tenure != nil {
					tenure.endWork()
				}
				return
			}
			if err != nil {
				yield(nil, err)
				return
			}
			after = tenure.Term
			if !tenure.hold(ctx, yield) {
				return
			}
		}
	}
}

// hold runs the body of the loop for one tenure.
func (t *Tenure) hold(ctx context.Context, yield func(*Tenure, error) bool) bool {
	// The watch outlasts ctx, so that the end of ctx is never reported as a loss.
	watching, stopWatching := context.WithCancel(context.Background())
	body, endBody := context.WithCancel(withHold(ctx, t.cluster, func() {
		_ = t.cluster.callWithText(seafoamFlatWorkWaits, "job", t.job, uintptr(t.Term)) // fails only after Close
	}))
	t.ctx, _ = watchHold(body, fmt.Sprintf("the lead of term %d was lost", t.Term), ErrLeadershipLost, func() {
		_ = wait(watching, "leadership", func(call uintptr) error { return t.role.deposed(t.Term, call) })
	})
	// The node can outlast Close for this body, and its end must then still reach the library.
	if t.cluster.acquire() {
		defer t.cluster.release()
	}
	defer func() {
		endBody()
		stopWatching()
		if t.kept {
			t.endWork()
		} else {
			// This also runs if the body of the loop panics. If the resignation fails, the lease expires.
			_ = t.Resign(context.Background())
		}
	}()
	return yield(t, nil)
}

// finish takes the lease that a call has waited for.
func (t *Tenure) finish(call uintptr) (*Tenure, error) {
	var quality int32
	if err := seafoamCallFinishLease.try(call, uintptr(unsafe.Pointer(&t.Term)), 0, uintptr(unsafe.Pointer(&quality))); err != nil {
		return nil, err
	}
	t.TermQuality = TermQuality(quality)
	return t, nil
}

func (c *Cluster) elected(ctx context.Context, after uint64) (*Tenure, error) {
	tenure := &Tenure{role: c, cluster: c}
	return awaitWithGrace(ctx, "leadership", 0, func(call uintptr) error {
		return c.call(seafoamClusterLeadershipAsync, uintptr(after), call)
	}, tenure.finish)
}

func (c *Cluster) deposed(term uint64, call uintptr) error {
	return c.call(seafoamClusterLeadershipLostAsync, uintptr(term), call)
}

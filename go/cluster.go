package seafoam

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"
)

// leaveTimeout is how long Leave waits for acknowledgements if the context has no deadline.
const leaveTimeout = 5 * time.Second

// references counts the users of a C handle, so that no call uses a handle after it was freed.
type references struct {
	count   atomic.Int64
	dropped atomic.Bool
}

// acquire adds a user. It returns false if the handle was already freed.
func (r *references) acquire() bool {
	for {
		count := r.count.Load()
		if count == 0 {
			return false
		}
		if r.count.CompareAndSwap(count, count+1) {
			return true
		}
	}
}

// release removes a user. It returns true for the last one, which must free the handle.
func (r *references) release() bool { return r.count.Add(-1) == 0 }

// drop removes the owner's reference, once. The caller must hold another reference.
func (r *references) drop() {
	if r.dropped.CompareAndSwap(false, true) {
		r.release()
	}
}

// Cluster is this node's membership in a cluster. A process can have any number of them. Start
// returns a Cluster, and Close ends it.
type Cluster struct {
	uses references
	// The C handle.
	raw       uintptr
	callbacks callbacks
	// What LocalNode returns after the end.
	lastLocal atomic.Pointer[Node]
	// The subscriptions of groups that still have file descriptors, as keys.
	groupEvents sync.Map
}

// Start starts a node: it binds the sockets, starts to probe other members, and joins the cluster
// in the background. It returns when the node has started, not when it has found other members: see
// Ready. An unreachable seed is not an error. The node keeps trying to reach it.
//
// If ctx is done before the node has started, Start returns the context's error and closes what it
// has started. The cluster does not depend on ctx afterwards.
//
// Errors: ErrInvalidConfig, ErrKeyRequired, ErrAddressInUse, ErrInvalidAddress, or ErrResolveFailed
// if advertise_address cannot be resolved. Nothing is left running.
func Start(ctx context.Context, options ...Option) (*Cluster, error) {
	var started []func()
	start := func() (*Cluster, error) {
		if err := load(); err != nil {
			return nil, err
		}
		config := seafoamConfigNew.call()
		defer seafoamConfigFree.call(config)
		if err := configure(config, options); err != nil {
			return nil, err
		}
		cluster := &Cluster{}
		var err error
		if started, err = cluster.start(config, options); err != nil {
			return nil, err
		}
		_, _ = cluster.LocalNode() // sets lastLocal, in case the cluster closes itself
		return cluster, nil
	}
	cluster, err := await(ctx, "start", start, func(cluster *Cluster) { _ = cluster.Close() })
	if err != nil {
		return nil, err
	}
	for _, each := range started {
		each()
	}
	return cluster, nil
}

// call calls a C function that can fail. It adds the first argument, the handle, which cannot be freed
// during the call, and the last one, which receives the error.
//
//go:uintptrescapes
func (c *Cluster) call(f *function, arguments ...uintptr) error {
	if !c.uses.acquire() {
		return errClosed()
	}
	defer c.release()
	var failure uintptr
	code := f.between(c.raw, arguments, uintptr(unsafe.Pointer(&failure)))
	return toError(code, failure)
}

// is calls a C function that answers a question about the cluster. It returns closed if the handle was
// freed.
func (c *Cluster) is(f *function, closed bool) bool {
	if !c.uses.acquire() {
		return closed
	}
	defer c.release()
	return isTrue(f.call(c.raw))
}

func (c *Cluster) release() {
	if c.uses.release() {
		seafoamClusterFree.call(c.raw)
	}
}

// Ready waits until the cluster has minMembers healthy members, including this node. Without a
// deadline in ctx, it waits without a limit.
//
// Errors: ErrTimeout, whose message contains the number of members; ErrClosed; the context's error.
func (c *Cluster) Ready(ctx context.Context, minMembers int) error {
	return c.ready(ctx, minMembers, false)
}

// ReadyValid waits until the cluster has minMembers healthy members, including this node, and
// IsValid returns true. Without a deadline in ctx, it waits without a limit.
//
// Errors: ErrTimeout, whose message names the missing lighthouses; ErrNotValid, at once, if the
// configuration does not allow the cluster to become valid; ErrClosed; the context's error.
func (c *Cluster) ReadyValid(ctx context.Context, minMembers int) error {
	return c.ready(ctx, minMembers, true)
}

// Settled is Ready without a number: it waits until this node has found the other members, or it is
// clear that there are none. Without a deadline in ctx, it waits without a limit.
//
// Errors: ErrTimeout, ErrClosed, the context's error.
func (c *Cluster) Settled(ctx context.Context) error {
	return awaitCondition(ctx, "settled", func(timeout uintptr) error { return c.call(seafoamClusterSettled, timeout) })
}

func (c *Cluster) ready(ctx context.Context, minMembers int, valid bool) error {
	if minMembers < 0 {
		return badArgument("minMembers", fmt.Sprintf("= %d is negative", minMembers))
	}
	return awaitCondition(ctx, "ready", func(timeout uintptr) error {
		return c.call(seafoamClusterReady, uintptr(minMembers), truth(valid), timeout)
	})
}

// Leave announces to the other members that this node leaves. They report it as StatusLeft and not
// as StatusDead. Leave returns when enough members have acknowledged the announcement, or if no
// other member is reachable. Without a deadline in ctx, it waits for up to 5 s. Leave can be called
// more than once. Methods that read the state of the cluster work until Close.
//
// The node leaves its groups first, and delivers what it has sent there as far as this time allows.
//
// Otherwise the context limits only the wait. If it is done, even before the call, Leave returns its
// error, but the node leaves nevertheless. Close then waits up to 500 ms for the acknowledgements. If a
// program ends because its context was cancelled, pass a context without the cancellation:
//
//	defer cluster.Close()
//	defer cluster.Leave(context.WithoutCancel(ctx))
//
// Errors: ErrTimeout if too few members acknowledged the announcement in time: the node no longer
// takes part in the cluster in this case either. ErrClosed. The context's error: the node leaves
// nevertheless.
func (c *Cluster) Leave(ctx context.Context) error {
	// The timeout of the first call decides how long the groups can finish.
	timeout := millis(remaining(ctx, leaveTimeout))
	err := c.wait(ctx, "leave", func() error { return c.call(seafoamClusterLeave, uintptr(timeout)) })
	if err == nil || ctx.Err() == nil {
		return err
	}
	// The context may have ended before that call began.
	if last := c.call(seafoamClusterLeave, 0); !errors.Is(last, ErrTimeout) {
		return last
	}
	return err
}

// wait is await for a call without a result.
func (c *Cluster) wait(ctx context.Context, name string, call func() error) error {
	_, err := await(ctx, name, func() (struct{}, error) { return struct{}{}, call() }, func(struct{}) {})
	return err
}

// Close stops the node and releases its resources. Pending calls return ErrClosed, and
// subscriptions end with a ClosedEvent. Without an earlier Leave, the other members regard the node
// as crashed.
//
// Close takes much less than a second, or up to two seconds if the disk of state_dir does not
// respond. It also waits up to 1 s for running callbacks, unless a callback calls it. If a Leave is
// in progress, it has another 500 ms to reach other members.
//
// Close can be called more than once and from several goroutines.
func (c *Cluster) Close() error {
	if !c.uses.acquire() {
		return nil
	}
	defer c.release()
	_, _ = c.LocalNode() // sets lastLocal
	err := seafoamClusterClose.try(c.raw)
	for events := range c.groupEvents.Range {
		events.(*Subscription).retire()
		c.groupEvents.Delete(events)
	}
	c.callbacks.finish()
	c.uses.drop()
	return err
}

// IsClosed reports whether the cluster was closed, by Close or by itself.
func (c *Cluster) IsClosed() bool { return c.is(seafoamClusterIsClosed, true) }

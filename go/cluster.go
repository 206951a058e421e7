package seafoam

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// leaveTimeout is how long Leave waits for acknowledgements if the context has no deadline.
const leaveTimeout = 5 * time.Second

// Cluster is this node's membership in a cluster. A process can have any number of them. Start
// returns a Cluster, and Close ends it.
type Cluster struct {
	handle
	callbacks callbacks
	// What LocalNode returns after the end.
	lastLocal atomic.Pointer[Node]
	// The last result of Members.
	members listCache
	known   atomic.Pointer[[nodeSlots]atomic.Pointer[knownNode]]
	// The subscriptions of groups that still have file descriptors, as keys.
	groupEvents sync.Map
}

// Start starts a node, which listens immediately and joins the cluster in the background.
//
// It is not an error if a seed (an address in initial_hosts) is unreachable: the node keeps trying
// to reach it. Use [Cluster.Ready] to wait for other members.
//
// Note: If ctx is done before the node has started, Start closes what it has started. The cluster
// does not depend on ctx afterwards.
//
// Errors: ErrInvalidConfig, ErrKeyRequired, ErrAddressInUse, ErrInvalidAddress; ErrResolveFailed if
// advertise_address cannot be resolved; the context's error. On failure, nothing is left running.
func Start(ctx context.Context, options ...Option) (*Cluster, error) {
	return start(ctx, options, false)
}

func start(ctx context.Context, options []Option, isShared bool) (*Cluster, error) {
	if ctx.Err() != nil {
		return nil, contextError(ctx, "start")
	}
	cluster, result := &Cluster{}, make(chan error)
	var started []func()
	go func() { // the start blocks while names are resolved
		err := withConfig(options, func(config uintptr) (err error) {
			if isShared {
				_ = seafoamFlatSharedConfig.try(config) // fails only for NULL
			}
			started, err = cluster.start(config, options)
			return err
		})
		select {
		case result <- err:
		case <-ctx.Done():
			_ = cluster.Close()
		}
	}()
	select {
	case <-ctx.Done():
		return nil, contextError(ctx, "start")
	case err := <-result:
		if err != nil {
			return nil, err
		}
	}
	_, _ = cluster.LocalNode() // sets lastLocal, in case the cluster closes itself
	for _, each := range started {
		each()
	}
	return cluster, nil
}

// withConfig calls a function with the C configuration of some options.
func withConfig(options []Option, use func(config uintptr) error) error {
	if err := load(); err != nil {
		return err
	}
	config := seafoamConfigNew.call()
	defer seafoamConfigFree.call(config)
	if err := configure(config, options); err != nil {
		return err
	}
	return use(config)
}

func freeCluster(raw uintptr) {
	seafoamClusterFree.call(raw)
	completions.release()
}

// Ready waits until the cluster has minMembers healthy members, including this node.
//
// With a number below 2, it waits until this node has found the other members, or knows that there
// are none.
//
// Before it returns, the call waits up to 1 s for the other members to learn of this node. After it
// has returned, this node receives every broadcast, or a LaggedEvent reports that some are missing.
// After [Cluster.Leave], the call fails with ErrClosed.
//
// Note: Without a deadline in ctx, Ready waits without a limit. [Cluster.ReadyValid] also waits for
// a quorum, and [Cluster.Settled] needs no number.
//
// Errors: ErrTimeout, whose message gives the number of members, the missing voters and the state
// of each seed (an address in initial_hosts); ErrConflict if another running process has the name
// of this node, unless wait_for_name is set; ErrClosed, the context's error.
func (c *Cluster) Ready(ctx context.Context, minMembers int) error {
	return c.ready(ctx, minMembers, false)
}

// ReadyValid waits until the cluster has minMembers healthy members, including this node, and
// IsValid returns true. Without a deadline in ctx, it waits without a limit.
//
// Errors: ErrTimeout, whose message names the missing voters; ErrNotValid, at once, if the
// configuration does not allow the cluster to become valid; ErrClosed; the context's error.
func (c *Cluster) ReadyValid(ctx context.Context, minMembers int) error {
	return c.ready(ctx, minMembers, true)
}

// Settled waits until the other members are found, or it is clear that there are none.
//
// Use this call instead of [Cluster.Ready] if the number of members is not known. It waits for the
// node's first search, which usually takes milliseconds. A node that has found a member waits for
// further seeds (the addresses in initial_hosts) until 1 s after its start. With multicast, the
// search lasts heartbeat_millis plus 0.1 s, unless the node finds a member that has been running
// for longer.
//
// A node that finds no member starts the cluster alone if its arbiter shows that no other member
// runs. Without an arbiter, it does so if it is a voter, is one of its own seeds, or has no seeds.
// It first waits up to 3 s for addresses that do not respond. Any other node keeps searching, so a
// call that has failed can succeed later.
//
// Note: Without a deadline in ctx, Settled waits without a limit.
//
// Errors: ErrTimeout if the search is not complete in time, or after 30 s if the call has no limit;
// the message gives the state of the arbiter and of each seed; ErrClosed, the context's error.
func (c *Cluster) Settled(ctx context.Context) error {
	return wait(ctx, "settled", func(call uintptr) error {
		return c.call(seafoamClusterSettledAsync, timeoutOf(ctx, forever), call)
	})
}

func (c *Cluster) ready(ctx context.Context, minMembers int, valid bool) error {
	if minMembers < 0 {
		return badArgument("minMembers", fmt.Sprintf("= %d is negative", minMembers))
	}
	return wait(ctx, "ready", func(call uintptr) error {
		return c.call(seafoamClusterReadyAsync, uintptr(minMembers), truth(valid), timeoutOf(ctx, forever), call)
	})
}

// Leave announces that this node leaves, so that members do not report it as dead.
//
// The node first tells the application to stop its work: it ends its tenures (its periods as the
// leader of the cluster or of a job), and takes away the keys of work that groups have assigned to
// it. Its leadership, jobs and exclusive keys move to other nodes when the application has stopped
// that work. The call waits for the work, and for running tasks and locks, for up to
// work_timeout_millis, and then as long again for open requests. Its own timeout begins only after
// these waits. The exception is a timeout of 0: the call then does not wait for the work, and the
// node continues to leave in the background.
//
// Work has stopped only when its tenure, run or lock is given back, so do that before you make this
// call. If work has not stopped in time, the node logs a warning. It keeps the lead, job, exclusive
// keys, task or lock of that work, and stays a member, until the work has ended or the process
// exits.
//
// Groups and locks remain usable while the node waits for the work.
//
// The node delivers its queued broadcasts and messages until the timeout expires, and logs a
// warning about any that remain. That includes those that wait for its first search for members.
// The call completes when enough members have acknowledged that this node leaves, or if no other
// member is reachable. It is safe to make this call more than once. Read-only calls work until
// [Cluster.Close].
//
// Note: The timeout is the deadline of ctx, or 5 s. Otherwise the context limits only the wait, also
// that for the work: if it is done, even before the call, Leave returns its error, but the node leaves
// nevertheless once the work has stopped. If a
// program ends because its context was cancelled, pass a context without the cancellation:
//
//	defer cluster.Close()
//	defer cluster.Leave(context.WithoutCancel(ctx))
//
// If ctx is derived from the context of a tenure, run or lock, Leave does not wait for that work. The
// node then leaves when the work has ended.
//
// Errors: ErrTimeout if too few members acknowledged the announcement in time; ErrTimeout if some
// members of a group have not received all of this node's messages; ErrTimeout if messages still
// wait because the node has not found its cluster; ErrTimeout if it has cut off a request whose
// caller still waited; ErrClosed, the context's error. After a timeout, the node has left
// nevertheless.
func (c *Cluster) Leave(ctx context.Context) error {
	// The timeout of the first call decides how long the groups can finish.
	timeout := timeoutOf(ctx, leaveTimeout)
	noteWaiting(ctx, c)
	err := wait(ctx, "leave", func(call uintptr) error { return c.call(seafoamClusterLeaveAsync, timeout, call) })
	if err == nil || ctx.Err() == nil {
		return err
	}
	// The context may have ended before that call began.
	if last := c.call(seafoamClusterLeave, 0); !errors.Is(last, ErrTimeout) {
		return last
	}
	return err
}

// Close delivers the queued messages, stops the node, and releases its resources.
//
// The call waits up to 5 s until the healthy members have the messages, responses and broadcasts
// that this node has accepted. Without an earlier [Cluster.Leave], the other members then report
// the node as StatusDead. If a leave is still in progress, the node takes up to 500 ms more to
// announce it to the members. Broadcasts that were sent after the leave, and releases of locks that
// nobody has waited for, are delivered within the same 500 ms.
//
// The call does not wait for the application's work to stop. A node whose lead, job, exclusive key,
// task or lock is still in use keeps renewing it in the background, and leaves when that work has
// ended. Until then it keeps its port and state_dir, but never keeps the process from exiting.
//
// The rest takes much less than a second, or up to 2 s if the disk of state_dir does not respond.
// Calls that are still waiting, and all later calls, fail with ErrClosed. Subscriptions end with a
// ClosedEvent. Callbacks have up to 1 s to handle the events that are still queued, and are not
// called afterwards. It is safe to close the cluster more than once, and to close it from a
// callback.
//
// Errors: ErrTimeout if messages were not delivered, unless [Cluster.Leave] has reported that.
// After a timeout, the cluster is closed nevertheless.
func (c *Cluster) Close() error { return c.stop(seafoamClusterClose) }

// Abort stops the node as a crash would, for tests.
//
// The call does what [Cluster.Close] does, but drops the queued messages.
//
// Errors: ErrClosed.
func (c *Cluster) Abort() error { return c.stop(seafoamClusterAbort) }

func (c *Cluster) stop(with *function) error {
	if !c.acquire() {
		return nil
	}
	defer c.release()
	_, _ = c.LocalNode() // sets lastLocal
	err := with.try(c.raw)
	for events := range c.groupEvents.Range {
		events.(*Subscription).retire()
		c.groupEvents.Delete(events)
	}
	c.callbacks.finish()
	c.drop()
	return err
}

// IsClosed reports whether the cluster is closed, by the application or by itself.
//
// In a forked child process, the cluster of the parent counts as closed.
func (c *Cluster) IsClosed() bool { return c.is(seafoamClusterIsClosed, true) }

package seafoam

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// lockTimeout is how long TryLock waits for a decision if the context has no deadline.
const lockTimeout = 5 * time.Second

// ErrLockLost matches the error of [Cluster.Lock] and [Lock.Release] if the lock was lost before its work
// ended. Compare it with errors.Is. The error also matches ErrNotLeader.
var ErrLockLost = errors.New("seafoam: the lock was lost")

// ErrLockHeld matches the error of [Cluster.TryLock] if another caller holds the lock. Compare it with
// errors.Is.
var ErrLockHeld = errors.New("seafoam: another caller holds the lock")

// LockOptions are the options of Lock and TryLock. The zero value has the defaults.
type LockOptions struct {
	// AtLeast is the minimum time for which the lock is held, even if it is released or its process exits.
	AtLeast time.Duration
	// AtMost is the time after which the lock expires. Without it, the lock has a lease.
	AtMost time.Duration
	// Lease is the length of the lease: 1 s to 1 h. By default, it is leader_lease_millis.
	Lease time.Duration
	// Timeout limits the wait for the lock. Unlike a deadline of the context, it does not limit the work.
	Timeout time.Duration
}

// Lock is a lock that [Cluster.Lock] or [Cluster.TryLock] has acquired.
type Lock struct {
	// Token is the fencing token. It is higher than those of all earlier holders.
	Token uint64

	run *Run
}

// IsHeld reports whether the caller still has the lock. Each call reads the clock.
func (l *Lock) IsHeld() bool { return l.run.IsHeld() }

// Context returns a context for the work under a lock from TryLock. It ends with parent, or when the lock
// is lost or released.
func (l *Lock) Context(parent context.Context) context.Context {
	inside, _ := watchHold(l.run.mark(parent), fmt.Sprintf("the lock with the token %d has ended", l.Token), ErrLockLost, func() {
		l.run.with(func(raw uintptr) {
			_ = wait(context.Background(), "lock", func(call uintptr) error { return seafoamRunLostAsync.try(raw, call) })
		})
	})
	return inside
}

// Release releases the lock. It returns when others can acquire it, or after 2 s if that cannot be
// recorded. The error matches [ErrLockLost] if the lock was lost, so that another holder may have begun.
// Further calls do nothing, and return nil.
func (l *Lock) Release() (err error) {
	defer l.run.runner.free()
	l.run.with(func(raw uintptr) {
		err = wait(context.Background(), "release", func(call uintptr) error { return seafoamRunEndAsync.try(raw, 0, call) })
	})
	return asLockLost(err)
}

// Extend replaces the hold times of a lock that has AtMost. They count from now. The result is false if
// the lock is not held, or if nobody can decide in time. It then counts as lost.
func (l *Lock) Extend(ctx context.Context, atLeast, atMost time.Duration) (held bool, err error) {
	if err = errors.Join(notNegative("atLeast", atLeast), notNegative("atMost", atMost)); err != nil {
		return false, err
	}
	l.run.with(func(raw uintptr) {
		held, err = await(ctx, "extend", func(call uintptr) error {
			return seafoamRunExtendAsync.try(raw, uintptr(millis(atLeast)), uintptr(millis(atMost)), call)
		}, finishBool)
	})
	return held, err
}

// unlock releases the lock, and returns an error if it was not held until now.
func (l *Lock) unlock() error {
	var err error = &Error{Code: ErrNotLeader, Message: "the lock was released before its function returned"}
	l.run.with(func(raw uintptr) {
		err = wait(context.Background(), "lock", func(call uintptr) error { return seafoamRunUnlockAsync.try(raw, call) })
	})
	return asLockLost(err)
}

// asLockLost makes the error of a loss match ErrLockLost.
func asLockLost(err error) error {
	if failure, ok := errors.AsType[*Error](err); ok && failure.Code == ErrNotLeader {
		failure.cause = ErrLockLost
	}
	return err
}

// Lock waits for a lock, and holds it while a block of code runs.
//
// The block runs only if the lock was acquired. If the lock is lost while the block runs, the block
// is told to stop, and the call fails even if the block completes. Waiting nodes get the lock in
// turn.
//
// By default, the call waits without a time limit, even during an outage of the arbiter or the
// voters. However, it fails after 30 s if PostgreSQL or its connection pooler is running but does
// not serve this node's requests. The lock is not reentrant. The rules for names, leases and hold
// times are the same as for [Cluster.TryLock].
//
// Note: The context of the function ends with ctx, or when the lock is lost. The error of a loss
// matches [ErrLockLost], and also the error of the function.
//
// Errors: ErrNotLeader if the lock was lost before the block ended; ErrTimeout if the lock was not
// acquired in time; ErrInvalidConfig for an argument that is not accepted, or if cluster_name is
// required; ErrBusy if too many calls are in progress; ErrNotValid if no store or voters can
// decide, or if a later version of seafoam has stored the lock in a form that this one cannot read;
// the context's error.
func (c *Cluster) Lock(ctx context.Context, name string, options LockOptions, function func(context.Context, *Lock) error) error {
	lock, err := c.requestLock(ctx, "lock", seafoamClusterLockAsync, name, options, -1)
	if err != nil {
		return err
	}
	defer lock.run.runner.free()
	inside, _ := lock.run.watch(ctx, ErrLockLost)
	observed := &observedContext{Context: inside}
	err = function(observed, lock)
	lock.run.noteStop(ctx, observed)
	if lost := lock.unlock(); lost != nil {
		return errors.Join(lost, err)
	}
	return err
}

// TryLock acquires a lock if it is free, without waiting for its holder.
//
// The name of a lock has 1 to 1024 bytes. While a lock is held, no other call can acquire it, not
// even a call in the same process. The lock has a lease, which the node renews until the lock is
// released. If the process dies, the lease expires. If the lock was lost before its release, the
// release fails with ErrNotLeader.
//
// If you set a minimum hold time, the lock stays held for that long, even if it is released or its
// process exits. If you set a maximum hold time, the lock has no lease: it stays held even if its
// process exits, and expires after that time.
//
// Note: If another caller holds the lock, the result is nil, and the error matches [ErrLockHeld]. A deadline
// of ctx replaces the default timeout. Give the work [Lock.Context], and check the error of [Lock.Release].
//
// Errors: ErrTimeout if the cluster could not decide in time (by default 5 s) whether this call
// gets the lock; ErrInvalidConfig for an argument that is not accepted, or if cluster_name is
// required; ErrBusy if there are too many locks, or too many calls in progress; ErrNotValid if no
// store or voters can decide, or if a later version of seafoam has stored the lock in a form that
// this one cannot read; ErrClosed, the context's error. In these cases the lock was not acquired.
func (c *Cluster) TryLock(ctx context.Context, name string, options LockOptions) (*Lock, error) {
	return c.requestLock(ctx, "try_lock", seafoamClusterTryLockWithLeaseAsync, name, options, lockTimeout)
}

// requestLock calls a C function that starts a request for a lock. A negative fallback means no timeout.
func (c *Cluster) requestLock(ctx context.Context, title string, start *function, name string, options LockOptions, fallback time.Duration) (*Lock, error) {
	if err := errors.Join(notNegative("AtLeast", options.AtLeast), notNegative("AtMost", options.AtMost),
		notNegative("Lease", options.Lease), notNegative("Timeout", options.Timeout)); err != nil {
		return nil, err
	}
	timeout := remaining(ctx, fallback)
	if options.Timeout > 0 {
		timeout = min(options.Timeout, remaining(ctx, options.Timeout))
	}
	lock, err := await(ctx, title, func(call uintptr) error {
		return c.callWithText(start, "name", name, uintptr(millis(options.AtLeast)), uintptr(millis(options.AtMost)),
			uintptr(millis(options.Lease)), uintptr(millis(timeout)), call)
	}, finishHandle(seafoamCallFinishRun, c.takeLock))
	if errors.Is(err, ErrConflict) {
		// An error, because a caller that checks only the error must not work without the lock.
		return nil, fmt.Errorf("%w %q: to skip the work, test for ErrLockHeld", ErrLockHeld, name)
	}
	return lock, err
}

func (c *Cluster) takeLock(raw uintptr) *Lock {
	run := (&runner{raw: raw, cluster: c}).last()
	return &Lock{Token: run.Token, run: run}
}

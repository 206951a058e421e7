package seafoam

import (
	"context"
	"errors"
	"time"
	"unsafe"
)

// lockTimeout is how long TryLock waits for a decision if the context has no deadline.
const lockTimeout = 5 * time.Second

// ErrLockLost matches the error of [Cluster.Lock] if the lock was lost before its function returned.
// Compare it with errors.Is. The error also matches ErrNotLeader.
var ErrLockLost = errors.New("seafoam: the lock was lost")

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

// Lock is the argument of the function of [Cluster.Lock], or the result of TryLock.
type Lock struct {
	// Acquired reports whether the caller has the lock.
	Acquired bool
	// Holder is the name of the member that has it otherwise.
	Holder string
	// Token is the fencing token if the lock was acquired. It is higher than those of all earlier holders.
	Token uint64

	run *Run
}

// IsHeld reports whether the caller still has the lock. Each call reads the clock.
func (l *Lock) IsHeld() bool { return l.Acquired && l.run.IsHeld() }

// Release releases the lock if it was acquired. It returns when others can acquire it, or after 2 s if
// that cannot be recorded. It is safe to call it again.
func (l *Lock) Release() {
	if l.Acquired {
		l.run.runner.free()
	}
}

// Extend replaces the hold times of a lock that has AtMost. They count from now. The result is false if
// the lock is not held, or if nobody can decide in time. It then counts as lost.
func (l *Lock) Extend(ctx context.Context, atLeast, atMost time.Duration) (held bool, err error) {
	if err = errors.Join(notNegative("atLeast", atLeast), notNegative("atMost", atMost)); err != nil || !l.Acquired {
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
	var failure *Error
	if errors.As(err, &failure) && failure.Code == ErrNotLeader {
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
	defer lock.Release()
	defer c.work.beginFunction(lock.run)()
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
// If the lock is held, the result names the member that holds it. The name of a lock has 1 to 1024
// bytes. While a lock is held, no other call can acquire it, not even a call in the same process.
// The lock has a lease, which the node renews until the lock is released. If the process dies, the
// lease expires.
//
// If you set a minimum hold time, the lock stays held for that long, even if it is released or its
// process exits. If you set a maximum hold time, the lock has no lease: it stays held even if its
// process exits, and expires after that time.
//
// Note: A deadline of ctx replaces the default timeout. Call [Lock.Release] when the work has ended.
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
	return await(ctx, title, func(call uintptr) error {
		return c.callWithText(start, "name", name, uintptr(millis(options.AtLeast)), uintptr(millis(options.AtMost)),
			uintptr(millis(options.Lease)), uintptr(millis(timeout)), call)
	}, finishHandle(seafoamCallFinishRun, takeLock))
}

func takeLock(raw uintptr) *Lock {
	runs := &runner{raw: raw}
	if run := runs.last(); run.Token != 0 {
		return &Lock{Acquired: true, Token: run.Token, run: run}
	}
	defer runs.free()
	var holder uintptr
	_ = seafoamRunHolder.try(raw, uintptr(unsafe.Pointer(&holder))) // fails only for NULL
	return &Lock{Holder: takeText(holder)}
}

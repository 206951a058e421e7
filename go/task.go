package seafoam

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"
)

// Overlap determines what happens to an occurrence while an earlier run of its task is in progress.
type Overlap string

const (
	// OverlapWait starts it when that run has ended, or misses it if its grace period ends first.
	OverlapWait Overlap = "wait"
	// OverlapSkip misses it.
	OverlapSkip Overlap = "skip"
	// OverlapAllow starts it immediately. The earlier run continues, but is not retried.
	OverlapAllow Overlap = "allow"
)

// TaskOptions are the options of RunTask. The zero value has the defaults.
type TaskOptions struct {
	// Grace is the time after the scheduled time in which the run can still start: 1 s to 30 days.
	// The default is 60 s.
	Grace time.Duration
	// Retries is the number of further attempts if a run fails or is lost, up to 100.
	Retries uint
	// Overlap is OverlapWait by default.
	Overlap Overlap
	// Lease is 1 s to 1 h. A longer one outlasts longer outages, and delays the next run after a crash.
	// The default depends on the configuration.
	Lease time.Duration
}

// LeaderOptions are the options of RunAsLeader. The zero value has the defaults.
type LeaderOptions struct {
	// Job is the name of a job, or empty for the lead of the cluster.
	Job string
	// ProgressTimeout is the maximum time between two calls of [Run.Progress]. By default, there is none.
	ProgressTimeout time.Duration
}

func notNegative(name string, span time.Duration) error {
	if span < 0 {
		return badArgument(name, fmt.Sprintf("= %v: it must not be negative", span))
	}
	return nil
}

// RunTask runs one occurrence of a scheduled task in one process of the cluster.
//
// Call it in every process with the same name, of 1 to 100 bytes, and the same scheduled time. The
// result is true if the function has succeeded in this process, and false if it did not run here.
//
// The run starts within a grace period after the scheduled time, by default 60 s, or is recorded as
// missed. By default, it waits for an earlier run of the task to end. With retries, a run that
// fails or whose process is lost starts again, in another process if one is waiting. The call then
// lasts until no retry is left to do. If the last attempt in this process has failed, so does the
// call.
//
// A run holds a lease, and must stop when that is lost. [Cluster.Leave] waits for runs in progress.
//
// Note: The zero time requests an extra run. The context of the function ends when the lease is lost.
//
// Errors: ErrTimeout if nothing could be decided within the grace period; ErrInvalidConfig for an
// argument that is not accepted; ErrBusy if there are too many tasks or open calls; ErrNotValid if
// the members that store the task are too old, or a container needs arbiter; ErrClosed, the
// context's error.
func (c *Cluster) RunTask(ctx context.Context, name string, scheduled time.Time, options TaskOptions, function func(context.Context, *Run) error) (bool, error) {
	if err := errors.Join(checkText("Overlap", string(options.Overlap)), notNegative("Grace", options.Grace), notNegative("Lease", options.Lease)); err != nil {
		return false, err
	}
	var at int64 // in C, 0 means an extra run
	if !scheduled.IsZero() {
		at = max(scheduled.UnixMilli(), 1)
	}
	raw, err := c.get(seafoamClusterRunTaskWithLease, pass().text("name", name).
		word(uintptr(at), uintptr(millis(options.Grace)), uintptr(min(options.Retries, math.MaxUint32))).
		text("Overlap", string(options.Overlap)).word(uintptr(millis(options.Lease))))
	if err != nil {
		return false, err
	}
	runs := &runner{raw: raw}
	ran, last, err := runs.drive(ctx, function)
	if !ran && err == nil && ctx.Err() != nil {
		err = contextError(ctx, "run_task")
	}
	if last != nil {
		err = last
	}
	return ran && err == nil, err
}

// RunAsLeader runs a function whenever this node leads the cluster or a job.
//
// If the function fails, the error is logged and the node gives up the lead. It takes part again
// after 1 s, which doubles up to 60 s with each failure in a row. If the function returns, the same
// happens after 1 s. The function must stop when its tenure ends, and [Cluster.Leave] waits for
// that.
//
// With a progress timeout, the function must report progress at least that often. Otherwise it is
// told to stop, and the node gives up the lead even if the function hangs: 1 to 3.3 s later with
// the default leases.
//
// Note: It returns nil when ctx is done or the cluster is closed. The context of the
// function ends with the tenure.
//
// Errors: ErrNotValid, immediately, if this node can never lead; ErrInvalidConfig for an argument
// that is not accepted.
func (c *Cluster) RunAsLeader(ctx context.Context, options LeaderOptions, function func(context.Context, *Run) error) error {
	if err := notNegative("ProgressTimeout", options.ProgressTimeout); err != nil {
		return err
	}
	raw, err := c.get(seafoamClusterRunAsLeader, pass().text("Job", options.Job).word(uintptr(millis(options.ProgressTimeout))))
	if err != nil {
		return err
	}
	runs := &runner{raw: raw}
	_, _, err = runs.drive(ctx, func(inside context.Context, run *Run) error {
		if err := function(inside, run); inside.Err() == nil || !errors.Is(err, context.Canceled) {
			return err
		}
		return nil // it has stopped as it should
	})
	return err
}

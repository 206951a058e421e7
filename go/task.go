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
// Make this call in every process, with the same name and the same scheduled time. The name has 1
// to 100 bytes. The result is true if the function has succeeded in this process, and false if it
// did not run here.
//
// The run must start within a grace period after the scheduled time, by default 60 s. Otherwise it
// is recorded as missed. By default, a run waits until any earlier run of the task has ended. With
// retries, a run starts again if it fails or its process is lost. The retry runs in another process
// if one is waiting. With retries, the call therefore keeps waiting until no further retry can be
// needed. The call fails if the last attempt that ran in this process has failed.
//
// A run holds a lease, and must stop if it loses that lease. A function that returns after it could
// see that it must stop has failed. If it stops early for a reason of its own, it must report a
// failure. [Cluster.Leave] waits for runs in progress.
//
// Note: The zero time requests an extra run. The context of the function ends when the lease is lost.
//
// Errors: ErrNotLeader if the function was stopped in this process; ErrTimeout if the cluster could
// not decide within the grace period which process runs the task; ErrInvalidConfig for an argument
// that is not accepted, or if cluster_name is required; ErrBusy if there are too many tasks, or too
// many calls in progress; ErrNotValid if no store or voters can decide and remember, or if a later
// version of seafoam has stored the task in a form that this one cannot read; ErrClosed, the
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
	runs := &runner{raw: raw, cluster: c}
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
// If the function fails, the node logs the error and gives up the lead. The node competes for the
// lead again after 1 s. That delay doubles with each consecutive failure, up to 60 s. If the
// function returns, the node also gives up the lead, and competes again after 1 s. The function
// must stop when the node no longer leads, and [Cluster.Leave] waits until it has stopped.
//
// If you set a progress timeout, the function must report progress at least that often. If it does
// not, it is told to stop, and the node gives up the lead even if the function hangs. With the
// default leases, the node gives up the lead 1 to 3.3 s after the progress timeout has expired. The
// node also gives up the lead if the function has not started within the progress timeout, or
// within work_timeout_millis.
//
// A second call for the same job in one process waits like another process.
//
// Note: It returns nil when ctx is done or the cluster is closed. The context of the
// function ends with the tenure. The function runs on its own goroutine, so call
// runtime.LockOSThread inside it if it needs that.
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
	runs := &runner{raw: raw, cluster: c}
	_, _, err = runs.drive(ctx, func(inside context.Context, run *Run) error {
		if err := function(inside, run); inside.Err() == nil || !errors.Is(err, context.Canceled) {
			return err
		}
		return nil // it has stopped as it should
	})
	return err
}

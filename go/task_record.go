package seafoam

import (
	"context"
	"time"
)

// RunOutcome is the state of a run of a task.
type RunOutcome string

const (
	// RunRunning means that the run is in progress.
	RunRunning RunOutcome = "running"
	// RunDone means that the function has returned nil.
	RunDone RunOutcome = "done"
	// RunFailed means that the function has failed, or was cancelled.
	RunFailed RunOutcome = "failed"
	// RunLost means that the lease has expired.
	RunLost RunOutcome = "lost"
	// RunOverlapped means that the run was still in progress when another one was due.
	RunOverlapped RunOutcome = "overlapped"
)

// RunRecord is one run of a task.
type RunRecord struct {
	// Outcome is the state of the run.
	Outcome RunOutcome
	// Scheduled is the scheduled time, or the time of the request for an extra run.
	Scheduled time.Time
	// Started is when the function was called, by the clock of its host.
	Started time.Time
	// Duration is 0 unless the run is done or has failed.
	Duration time.Duration
	// Attempt is 1 for the first attempt of an occurrence, and higher for retries.
	Attempt int
	// Member and Host name the place of the run.
	Member, Host string
}

// TaskRecord is what the cluster has recorded about a task.
type TaskRecord struct {
	// Name is the name of the task.
	Name string
	// LastRun is nil if no run has started.
	LastRun *RunRecord
	// LastSuccess, LastFailure and LastMissed are the scheduled times of the last such occurrences, or zero.
	LastSuccess, LastFailure, LastMissed time.Time
	// Missed is the number of occurrences that could not start in time.
	Missed int
}

// Tasks returns what the cluster has recorded about its tasks, sorted by name.
//
// Errors: ErrTimeout if the arbiter or too many voters do not respond; ErrBusy if too many such
// calls are waiting; ErrClosed, the context's error.
func (c *Cluster) Tasks(ctx context.Context) ([]TaskRecord, error) {
	start := func(call uintptr) error { return c.call(seafoamClusterTasksAsync, call) }
	return await(ctx, "tasks", start, finishHandle(seafoamCallFinishTasks, takeTasks))
}

func takeTasks(tasks uintptr) []TaskRecord {
	defer seafoamTasksFree.call(tasks)
	return readList(tasks, seafoamTasksLength, func(at uintptr) TaskRecord {
		return TaskRecord{
			Name:        readText(seafoamTasksName.call(tasks, at)),
			LastRun:     readLastRun(tasks, at),
			LastSuccess: timeOrZero(seafoamTasksLastSuccessMillis.call(tasks, at)),
			LastFailure: timeOrZero(seafoamTasksLastFailureMillis.call(tasks, at)),
			LastMissed:  timeOrZero(seafoamTasksLastMissedMillis.call(tasks, at)),
			Missed:      int(uint32(seafoamTasksMissed.call(tasks, at))),
		}
	})
}

func readLastRun(tasks, at uintptr) *RunRecord {
	attempt := int(uint32(seafoamTasksRunAttempt.call(tasks, at)))
	if attempt == 0 {
		return nil
	}
	return &RunRecord{
		Outcome:   RunOutcome(readText(seafoamTasksRunOutcome.call(tasks, at))),
		Scheduled: timeOrZero(seafoamTasksRunScheduledMillis.call(tasks, at)),
		Started:   timeOrZero(seafoamTasksRunStartedMillis.call(tasks, at)),
		Duration:  max(0, time.Duration(seafoamTasksRunDurationMillis.call(tasks, at))) * time.Millisecond,
		Attempt:   attempt,
		Member:    readText(seafoamTasksRunMember.call(tasks, at)),
		Host:      readText(seafoamTasksRunHost.call(tasks, at)),
	}
}

func timeOrZero(epochMillis uintptr) time.Time {
	if epochMillis == 0 {
		return time.Time{}
	}
	return time.UnixMilli(int64(epochMillis))
}

// Safety tests: never retried.

package seafoam_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

var errIntended = errors.New("intended")

func TestATaskReturnsTheErrorOfItsFunctionOrItsContext(t *testing.T) {
	t.Parallel()
	cluster := voters(t, 1)[0]
	var last *seafoam.Run
	fail := func(_ context.Context, run *seafoam.Run) error { last = run; return errIntended }
	if ran, err := cluster.RunTask(soon(t), "report", time.Time{}, seafoam.TaskOptions{}, fail); ran || !errors.Is(err, errIntended) || last.IsHeld() {
		t.Errorf("a function that fails: %v, %v", ran, err)
	}
	failsWith(t, errorOf(cluster.RunTask(soon(t), "report", time.Time{}, seafoam.TaskOptions{Lease: time.Millisecond}, fail)), seafoam.ErrInvalidConfig)
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(10*time.Millisecond, cancel)
	failsWith(t, errorOf(cluster.RunTask(ctx, "report", time.Now().Add(time.Hour), seafoam.TaskOptions{}, fail)), context.Canceled)
}

func TestTheFunctionOfALeaderIsRetriedAndEndsWithItsContext(t *testing.T) {
	t.Parallel()
	cluster := voters(t, 1)[0]
	ctx, cancel := context.WithCancel(soon(t))
	attempts := 0
	must(t, cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: "mailer"}, func(ctx context.Context, run *seafoam.Run) error {
		if attempts++; attempts == 1 {
			return errIntended
		}
		cancel()
		return ctx.Err()
	}))
	cancel()
	if attempts != 2 || cluster.Job("mailer").IsLeader() {
		t.Errorf("%d attempts, or the job is still held", attempts)
	}
}

func TestLeaveReturnsAfterTheWorkTimeoutIfNestedFunctionsCallIt(t *testing.T) {
	t.Parallel()
	cluster := start(t, seafoam.WithArbiter("in-process"), seafoam.WithWorkTimeoutMillis(1000))
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	left := errIntended
	leave := func(inside context.Context, _ *seafoam.Lock) error {
		began := time.Now()
		left = cluster.Leave(ctx)
		if waited := time.Since(began); waited < 900*time.Millisecond {
			t.Errorf("Leave waited only %v for the functions", waited)
		}
		select {
		case <-inside.Done():
		case <-soon(t).Done():
			t.Error("the function of the lock was not told to stop")
		}
		cancel()
		return nil
	}
	task := func(context.Context, *seafoam.Run) error {
		return cluster.Lock(ctx, "table", seafoam.LockOptions{}, leave)
	}
	_ = cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: "mailer"}, func(context.Context, *seafoam.Run) error {
		return errorOf(cluster.RunTask(ctx, "report", time.Time{}, seafoam.TaskOptions{}, task))
	})
	must(t, left)
}

func TestATaskThatReturnsAfterItsContextHasEndedFails(t *testing.T) {
	t.Parallel()
	cluster := start(t, seafoam.WithArbiter("in-process"))
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	ran, err := cluster.RunTask(ctx, "report", time.Time{}, seafoam.TaskOptions{}, func(context.Context, *seafoam.Run) error {
		cancel()
		return nil
	})
	if ran || !errors.Is(err, context.Canceled) || !errors.Is(err, seafoam.ErrNotLeader) {
		t.Errorf("%v, %v", ran, err)
	}
}

func TestTheBodyOfATenureKeepsItsJobAfterClose(t *testing.T) {
	t.Parallel()
	options := []seafoam.Option{seafoam.WithLeaderLeaseMillis(600_000)}
	first := start(t, options...)
	second := start(t, append(options, seededBy(t, first))...)
	must(t, first.Ready(soon(t), 2))
	name := must1(first.LocalNode())(t).Name
	getsJob := func(limit time.Duration) bool {
		for _, err := range second.Job("mailer").Leadership(expiring(t, limit)) {
			return err == nil
		}
		return false
	}
	for _, err := range first.Job("mailer").Leadership(soon(t)) {
		must(t, err)
		must(t, first.Close())
		if getsJob(time.Second) {
			t.Error("the job has moved while its work runs")
		}
	}
	if !getsJob(patience) {
		t.Error("the job has not moved after its work")
	}
	if status := must1(second.Node(name))(t).Status; status != seafoam.StatusLeft {
		t.Errorf("the node is %v", status)
	}
}

func TestAJobIsNotHeldAfterItsContextHasEnded(t *testing.T) {
	t.Parallel()
	cluster := start(t, seafoam.WithArbiter("in-process"))
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	must(t, cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: "mailer"}, func(_ context.Context, run *seafoam.Run) error {
		cancel()
		for limit := soon(t); run.IsHeld() && limit.Err() == nil; {
			time.Sleep(time.Millisecond)
		}
		if run.IsHeld() {
			t.Error("the job is still held")
		}
		return nil
	}))
}

func TestATaskInAStoppingJobFailsOnlyIfItHasGotTheContextOfThatJob(t *testing.T) {
	t.Parallel()
	for _, isPassed := range []bool{false, true} {
		cluster := start(t, seafoam.WithArbiter("in-process"))
		ctx, cancel := context.WithCancel(soon(t))
		defer cancel()
		must(t, cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: "mailer"}, func(job context.Context, _ *seafoam.Run) error {
			if !isPassed {
				job = context.WithoutCancel(job)
			}
			limited, release := context.WithTimeout(job, time.Hour)
			defer release()
			task := func(context.Context, *seafoam.Run) error {
				if cancel(); isPassed {
					<-limited.Done() // not the context that the function receives
				}
				return nil
			}
			if ran, err := cluster.RunTask(limited, "report", time.Time{}, seafoam.TaskOptions{}, task); ran == isPassed {
				t.Errorf("passed %v: %v, %v", isPassed, ran, err)
			}
			return nil
		}))
	}
}

func TestTheLeadMovesWhenTheLastOfItsLoopsHasEnded(t *testing.T) {
	t.Parallel()
	cluster := start(t, seafoam.WithArbiter("in-process"), seafoam.WithLeaderLeaseMillis(600_000))
	leads := func(limit time.Duration) bool {
		for tenure, err := range cluster.Leadership(expiring(t, limit)) {
			must(t, errors.Join(err, tenure.Resign(soon(t)))) // the end of the loop resigns again
			return true
		}
		return false
	}
	for _, err := range cluster.Leadership(soon(t)) {
		must(t, err)
		if !leads(patience) || leads(time.Second) {
			t.Error("the second loop must share the tenure, and no later one may begin")
		}
		break
	}
	if !leads(patience) {
		t.Error("the lead has not moved after its work")
	}
}

func TestATaskAndALockAreNotStoppedByTheirOwnLeave(t *testing.T) {
	t.Parallel()
	cluster := start(t, seafoam.WithArbiter("in-process"), seafoam.WithWorkTimeoutMillis(600_000))
	leave := func(ctx context.Context, lock *seafoam.Lock) error {
		err := errors.Join(cluster.Leave(context.WithoutCancel(ctx)), cluster.Close())
		if !lock.IsHeld() {
			t.Error("the lock is not held")
		}
		return errors.Join(err, ctx.Err())
	}
	must(t, errorOf(cluster.RunTask(soon(t), "report", time.Time{}, seafoam.TaskOptions{}, func(ctx context.Context, _ *seafoam.Run) error {
		return cluster.Lock(ctx, "table", seafoam.LockOptions{}, leave)
	})))
}

func TestLeaveRecognisesTheContextOfATriedLock(t *testing.T) {
	t.Parallel()
	cluster := start(t, seafoam.WithArbiter("in-process"), seafoam.WithWorkTimeoutMillis(600_000))
	lock := must1(cluster.TryLock(soon(t), "table", seafoam.LockOptions{}))(t)
	must(t, cluster.Leave(lock.Context(soon(t))))
	must(t, lock.Release())
}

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

func TestLeaveDoesNotWaitForTheFunctionsThatCallIt(t *testing.T) {
	t.Parallel()
	cluster := start(t, seafoam.WithArbiter("in-process"))
	ctx, cancel := context.WithTimeout(context.Background(), 15*time.Second) // less than work_timeout_millis
	defer cancel()
	left := errIntended
	leave := func(context.Context, *seafoam.Lock) error {
		left = cluster.Leave(ctx)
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

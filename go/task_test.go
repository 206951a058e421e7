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

// Safety tests: never retried.

package seafoam_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func TestTheLoopOfAJobEndsWithItsContextAndResigns(t *testing.T) {
	t.Parallel()
	job := voters(t, 1)[0].Job("mailer")
	ctx, cancel := context.WithCancel(context.Background())
	time.AfterFunc(10*time.Millisecond, cancel) // long before the first election
	for range job.Leadership(ctx) {
		t.Error("a tenure began after the cancellation")
	}
	var last *seafoam.Tenure
	for tenure, err := range job.Leadership(soon(t)) {
		must(t, err)
		if last = tenure; !tenure.IsHeld() || must1(job.Lease())(t).Term != tenure.Term {
			t.Errorf("the job is not held in its turn: %+v", tenure)
		}
		break
	}
	if last == nil || last.IsHeld() || job.IsLeader() {
		t.Errorf("the job is held after the loop, or never was: %+v", last)
	}
}

func TestJobsAndClaimsCheckTheirArguments(t *testing.T) {
	t.Parallel()
	cluster := voters(t, 1)[0]
	job := cluster.Job("one\x00two")
	if _, err := job.Lease(); !errors.Is(err, seafoam.ErrInvalidConfig) || job.IsLeader() {
		t.Errorf("a name with a NUL byte: %v", err)
	}
	failsWith(t, errorOf(cluster.Claim(soon(t), "nightly", seafoam.RememberFor(-1))), seafoam.ErrInvalidConfig)
	if won, err := cluster.Claim(cancelled(), "nightly", seafoam.RememberForever()); won || !errors.Is(err, context.Canceled) {
		t.Errorf("a claim with a cancelled context: %v, %v", won, err)
	}
}

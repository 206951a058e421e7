// Safety tests: never retried.

package seafoam_test

import (
	"context"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// patientNodes counts the calls of startPatient.
var patientNodes atomic.Int32

// startPatient starts a node whose lease and work timeout never expire. It has no voters,
// because they wait a lease before they elect.
func startPatient(t *testing.T) *seafoam.Cluster {
	t.Helper()
	// An earlier node of the same cluster could still hold its lease.
	return start(t, seafoam.WithClusterName(fmt.Sprint(os.Getpid(), "-", patientNodes.Add(1))),
		seafoam.WithLeaderLeaseMillis(endlessMillis), seafoam.WithWorkTimeoutMillis(endlessMillis))
}

// leaves calls Leave on this goroutine, and fails if it hangs.
func leaves(t *testing.T, cluster *seafoam.Cluster) {
	t.Helper()
	ctx := soon(t)
	must(t, cluster.Leave(ctx))
	must(t, ctx.Err())
}

func TestLeaveWaitsForTheWorkOfOtherGoroutines(t *testing.T) {
	t.Parallel()
	cluster := startPatient(t)
	var stopped atomic.Int32
	working := make(chan struct{})
	stop := func(duration time.Duration) {
		time.Sleep(duration)
		stopped.Add(1)
	}
	go func() {
		for tenure := range cluster.Job("mailer").Leadership(soon(t)) {
			working <- struct{}{}
			<-tenure.Context().Done()
			stop(1500 * time.Millisecond)
		}
	}()
	group := must1(cluster.Group("feeds"))(t)
	must(t, group.ShareExclusively([]string{"feed"}, 1))
	go func() {
		for event := range group.All(context.Background()) {
			if work, ok := event.(*seafoam.WorkEvent); ok {
				if len(work.Added) > 0 {
					working <- struct{}{}
				} else {
					stop(2 * time.Second)
				}
				_ = group.Reply(work.ID, nil)
			}
		}
	}()
	<-working
	<-working
	leaves(t, cluster)
	if stopped.Load() != 2 {
		t.Errorf("%d of 2 workers had stopped", stopped.Load())
	}
}

func TestLeaveDoesNotWaitForWorkThatWasGivenBack(t *testing.T) {
	t.Parallel()
	cluster := startPatient(t)
	group := must1(cluster.Group("feeds"))(t)
	must(t, group.ShareExclusively([]string{"feed"}, 1))
	for event := range group.All(soon(t)) {
		if work, ok := event.(*seafoam.WorkEvent); ok {
			must(t, group.Reply(work.ID, nil))
			group.Leave()
		}
	}
	for tenure := range cluster.Leadership(soon(t)) {
		tenure.Keep()
		break
	}
	for tenure, err := range cluster.Job("mailer").Leadership(soon(t)) {
		must(t, err)
		must(t, tenure.Resign(soon(t)))
		leaves(t, cluster)
		return
	}
	t.Error("no tenure began")
}

func TestLeaveWithTheContextOfItsWorkReturnsAndTheNodeKeepsTheHolds(t *testing.T) {
	t.Parallel()
	name := seafoam.WithClusterName(fmt.Sprint(os.Getpid(), "-", patientNodes.Add(1)))
	a := start(t, name, seafoam.WithWorkTimeoutMillis(endlessMillis))
	b := start(t, name, seafoam.WithInitialHosts(local(t, a).Address))
	must(t, b.Ready(soon(t), 2))
	leave := func(ctx context.Context, _ *seafoam.Lock) error {
		finishes(t, "leaving", func() { must(t, a.Leave(context.WithoutCancel(ctx))) })
		failsWith(t, errorOf(b.TryLock(soon(t), "table", seafoam.LockOptions{})), seafoam.ErrLockHeld)
		return nil
	}
	hasRun := must1(a.RunTask(soon(t), "report", time.Time{}, seafoam.TaskOptions{}, func(ctx context.Context, _ *seafoam.Run) error {
		return a.Lock(context.WithoutCancel(ctx), "table", seafoam.LockOptions{}, leave)
	}))(t)
	if !hasRun {
		t.Error("the task has not run")
	}
	must(t, must1(b.TryLock(soon(t), "table", seafoam.LockOptions{}))(t).Release())
}

func TestLeaveWithTheContextOfATenureDoesNotWaitForItsLoop(t *testing.T) {
	t.Parallel()
	cluster := startPatient(t)
	for tenure, err := range cluster.Job("mailer").Leadership(soon(t)) {
		must(t, err)
		finishes(t, "leaving", func() { must(t, cluster.Leave(context.WithoutCancel(tenure.Context()))) })
		return
	}
	t.Error("no tenure began")
}

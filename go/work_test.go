// Safety tests: never retried.

package seafoam_test

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// leavesPromptly fails if Leave waits for anything like the work timeout of 20 s.
func leavesPromptly(t *testing.T, cluster *seafoam.Cluster) {
	t.Helper()
	began := time.Now()
	if err := cluster.Leave(context.Background()); err != nil || time.Since(began) > 10*time.Second {
		t.Errorf("leaving took %v: %v", time.Since(began), err)
	}
}

func TestLeaveWaitsForTheWorkOfOtherGoroutines(t *testing.T) {
	t.Parallel()
	cluster := voters(t, 1)[0]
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
	leavesPromptly(t, cluster)
	if stopped.Load() != 2 {
		t.Errorf("%d of 2 workers had stopped", stopped.Load())
	}
}

func TestLeaveDoesNotWaitForItsOwnWorkOrForAReaderThatHasExited(t *testing.T) {
	t.Parallel()
	cluster := voters(t, 1)[0]
	group := must1(cluster.Group("feeds"))(t)
	must(t, group.ShareExclusively([]string{"feed"}, 1))
	read := make(chan error)
	go func() {
		_, err := group.Next(soon(t))
		read <- err
	}()
	must(t, <-read)
	for tenure := range cluster.Leadership(soon(t)) {
		tenure.Keep()
		break
	}
	for _, err := range cluster.Job("mailer").Leadership(soon(t)) {
		must(t, err)
		leavesPromptly(t, cluster)
		return
	}
	t.Error("no tenure began")
}

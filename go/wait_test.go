package seafoam_test

import (
	"context"
	"runtime"
	"slices"
	"testing"

	"seafoam.internal/seafoam"
)

// What subscriptions do where the poller of Go cannot watch the library's descriptors.
func TestWaitingOnAThread(t *testing.T) {
	t.Cleanup(seafoam.WaitOnThreads())
	cluster := start(t, seafoam.WithName("a"))
	events := subscribeTo(t, cluster, seafoam.KindNode)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	next := func(ctx context.Context) {
		_, err := events.Next(ctx)
		ended <- err
	}

	go next(ctx)
	cancel()
	failsWith(t, receive(t, ended, "an end"), context.Canceled)

	go next(soon(t))
	must(t, cluster.SetTags(map[string]string{"role": "worker"}))
	must(t, receive(t, ended, "an event"))

	var kinds []seafoam.EventKind
	must(t, cluster.SetTags(nil))
	for event := range events.All(context.Background()) {
		kinds = append(kinds, event.Kind())
		go events.Close() // wakes the loop, which waits by then or is about to
	}
	if !slices.Equal(kinds, []seafoam.EventKind{seafoam.KindNode, seafoam.KindClosed}) {
		t.Errorf("the loop received %v", kinds)
	}
}

func TestACancelledWaitLeavesNoGoroutine(t *testing.T) {
	t.Cleanup(seafoam.WaitOnThreads())
	cluster := start(t)
	goroutines := runtime.NumGoroutine()
	func() {
		events := subscribeTo(t, cluster, seafoam.KindMessage)
		ctx, cancel := context.WithCancel(context.Background())
		waits := make(chan struct{})
		context.AfterFunc(ctx, func() { close(waits) })
		go cancel()
		failsWith(t, errorOf(events.Next(ctx)), context.Canceled)
		<-waits
	}()
	settle(t, "goroutines", goroutines, func() int {
		runtime.GC()
		return runtime.NumGoroutine()
	})
}

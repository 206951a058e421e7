package seafoam_test

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"testing"

	"seafoam.internal/seafoam"
)

// What subscriptions do where the poller of Go cannot watch the library's descriptors.
func TestWaitingOnAThread(t *testing.T) {
	t.Cleanup(seafoam.WaitOnThreads())
	cluster := start(t, seafoam.WithName("a"))
	events := must1(cluster.Subscribe(seafoam.OnlyKinds(seafoam.KindNode)))(t)
	ctx, cancel := context.WithCancel(context.Background())
	ended := make(chan error)
	next := func(ctx context.Context) {
		_, err := events.Next(ctx)
		ended <- err
	}

	go next(ctx)
	cancel()
	if err := receive(t, ended, "an end"); !errors.Is(err, context.Canceled) {
		t.Errorf("a cancelled wait returned %v", err)
	}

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
		events := must1(cluster.Subscribe(seafoam.OnlyKinds(seafoam.KindMessage)))(t)
		ctx, cancel := context.WithCancel(context.Background())
		waits := make(chan struct{})
		context.AfterFunc(ctx, func() { close(waits) })
		go cancel()
		if _, err := events.Next(ctx); !errors.Is(err, context.Canceled) {
			t.Errorf("a cancelled wait returned %v", err)
		}
		<-waits
	}()
	settle(t, "goroutines", goroutines, func() int {
		runtime.GC()
		return runtime.NumGoroutine()
	})
}

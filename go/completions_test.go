package seafoam_test

import (
	"context"
	"errors"
	"runtime"
	"runtime/pprof"
	"slices"
	"sync"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func TestWaitingCallsTakeNoThreadsAndCanBeCancelled(t *testing.T) {
	const calls = 10_000
	a, b, _ := pair(t, "many")
	threads := pprof.Lookup("threadcreate")
	before := threads.Count()
	ctx, cancel := context.WithCancel(context.Background())
	var returned sync.WaitGroup
	for range calls / 10 {
		for range 10 {
			returned.Go(func() {
				failsWith(t, errorOf(a.Request(ctx, "b", nil)), context.Canceled)
			})
		}
		for arrived := 0; arrived < 10; {
			if must1(b.Next(soon(t)))(t).Kind() == seafoam.KindRequest {
				arrived++
			}
		}
	}
	if added := threads.Count() - before; added > 20+runtime.GOMAXPROCS(0) {
		t.Errorf("%d waiting calls have added %d threads", calls, added)
	}
	cancel()
	finishes(t, "the cancellation", returned.Wait)
}

func TestATimeoutHasTheDetailsOfTheEngineAndTheErrorOfTheContext(t *testing.T) {
	cluster := start(t)
	ctx := expiring(t, 200*time.Millisecond)
	failsWith(t, cluster.Ready(ctx, 2), context.DeadlineExceeded, "members")
}

func TestAWaitingCallKeepsItsGroup(t *testing.T) {
	a := must1(start(t).Group("collected"))(t)
	ctx := expiring(t, 300*time.Millisecond)
	go func() {
		for ctx.Err() == nil {
			runtime.GC()
		}
	}()
	failsWith(t, a.Ready(ctx, 2), seafoam.ErrTimeout)
}

func TestTheLoopOverAskKeepsItsGroup(t *testing.T) {
	a, b := startTwo(t)
	serve(soon(t), must1(b.Group("prices"))(t), seafoam.Handlers{
		Request: func(*seafoam.Node, []byte) ([]byte, error) {
			for range 3 { // a finalizer runs between two collections
				runtime.GC()
				time.Sleep(10 * time.Millisecond)
			}
			if _, err := a.Group("prices"); !errors.Is(err, seafoam.ErrConflict) {
				return nil, errors.New("the caller has left the group")
			}
			return []byte("ten"), nil
		},
	})
	group := must1(a.Group("prices"))(t)
	must(t, group.Ready(soon(t), 2))
	answers := slices.Collect(must1(group.Ask(soon(t), nil))(t))
	if len(answers) != 1 || answers[0].Error != nil {
		t.Errorf("there are %d answers, or the first has an error", len(answers))
	}
}

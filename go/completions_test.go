package seafoam_test

import (
	"context"
	"errors"
	"runtime"
	"runtime/pprof"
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
			returned.Add(1)
			go func() {
				defer returned.Done()
				if _, err := a.Request(ctx, "b", nil); !errors.Is(err, context.Canceled) {
					t.Errorf("a cancelled request returned %v", err)
				}
			}()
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
	within(t, patience, "the cancellation", returned.Wait)
}

func TestATimeoutHasTheDetailsOfTheEngineAndTheErrorOfTheContext(t *testing.T) {
	cluster := start(t)
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	if err := cluster.Ready(ctx, 2); !errors.Is(err, context.DeadlineExceeded) || !contains(err.Error(), "members") {
		t.Errorf("error %v", err)
	}
}

func TestAWaitingCallKeepsItsGroup(t *testing.T) {
	a := must1(start(t).Group("collected"))(t)
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	go func() {
		for ctx.Err() == nil {
			runtime.GC()
		}
	}()
	if err := a.Ready(ctx, 2); !errors.Is(err, seafoam.ErrTimeout) {
		t.Errorf("error %v", err)
	}
}

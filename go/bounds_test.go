package seafoam_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// These tests do not run in parallel with others, whose waits for a processor would excuse too much.
const (
	closeLimit        = time.Second
	cancellationLimit = time.Second
	// removalLimit is for a callback that is not running. It is shorter than callbackWait.
	removalLimit = 500 * time.Millisecond
)

// processorWaits returns how long each thread has waited for a processor, which is the second field
// of schedstat. All threads count, because a goroutine can run on any of them.
func processorWaits() map[string]time.Duration {
	waits := map[string]time.Duration{}
	files, _ := filepath.Glob("/proc/self/task/*/schedstat")
	for _, file := range files {
		text, _ := os.ReadFile(file) // empty if the thread has exited
		if fields := strings.Fields(string(text)); len(fields) > 1 {
			nanos, _ := strconv.ParseInt(fields[1], 10, 64)
			waits[file] = time.Duration(nanos)
		}
	}
	return waits
}

// ownTime returns how long a function takes, without the time spent waiting for a processor.
func ownTime(t *testing.T, what string, run func()) time.Duration {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("SKIP: only Linux reports the wait for a processor")
	}
	before, begin := processorWaits(), time.Now()
	finishes(t, what, run)
	took := time.Since(begin)
	for thread, wait := range processorWaits() {
		took -= wait - before[thread]
	}
	return took
}

func within(t *testing.T, limit time.Duration, what string, run func()) {
	t.Helper()
	if took := ownTime(t, what, run); took > limit {
		t.Errorf("%s took %v without the wait for a processor; the limit is %v", what, took, limit)
	}
}

// endlessWaits returns calls that end only with their context or their cluster.
func endlessWaits(t *testing.T, cluster *seafoam.Cluster) map[string]func(context.Context) error {
	t.Helper()
	events := subscribeTo(t, cluster, seafoam.KindMessage)
	return map[string]func(context.Context) error{
		"Ready": func(ctx context.Context) error { return cluster.Ready(ctx, 5) },
		"Next": func(ctx context.Context) error {
			for {
				if _, err := events.Next(ctx); err != nil {
					return err
				}
			}
		},
		"Lock": func(ctx context.Context) error {
			return cluster.Lock(ctx, "lock", seafoam.LockOptions{}, untilStopped[*seafoam.Lock])
		},
		"RunAsLeader": func(ctx context.Context) error {
			return cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: "job"}, untilStopped[*seafoam.Run])
		},
	}
}

func untilStopped[Hold any](ctx context.Context, _ Hold) error {
	<-ctx.Done()
	return ctx.Err()
}

// beginWait starts a call, gives it time to block, and returns a channel for its result.
func beginWait(ctx context.Context, t *testing.T, name string, wait func(context.Context) error) <-chan error {
	t.Helper()
	result := make(chan error, 1)
	go func() { result <- wait(ctx) }()
	select {
	case err := <-result:
		t.Fatalf("%s did not wait: %v", name, err)
	case <-time.After(50 * time.Millisecond):
	}
	return result
}

func TestOwnTimeCountsASleep(t *testing.T) {
	const sleep = 200 * time.Millisecond
	eventually(t, "a measurement of the sleep", func() bool {
		return ownTime(t, "the sleep", func() { time.Sleep(sleep) }) > sleep/2
	})
}

func TestCancellationIsFast(t *testing.T) {
	for name, wait := range endlessWaits(t, start(t, seafoam.WithArbiter("in-process"))) {
		ctx, cancel := context.WithCancel(soon(t))
		result := beginWait(ctx, t, name, wait)
		within(t, cancellationLimit, "the cancellation of "+name, func() {
			cancel()
			if err := <-result; err != nil && !errors.Is(err, context.Canceled) {
				t.Errorf("%s: %v", name, err)
			}
		})
	}
}

func TestCloseIsFastAndEndsWaitsPromptly(t *testing.T) {
	cluster := start(t, seafoam.WithArbiter("in-process"))
	results := map[string]<-chan error{}
	for name, wait := range endlessWaits(t, cluster) {
		results[name] = beginWait(context.Background(), t, name, wait)
	}
	within(t, closeLimit, "Close", func() { _ = cluster.Close() })
	for name, result := range results {
		within(t, cancellationLimit, name+" after Close", func() { <-result })
	}
}

func TestRemovalOfAnIdleCallbackIsFast(t *testing.T) {
	remove := must1(start(t).OnBroadcast(func(*seafoam.Node, []byte) {}))(t)
	within(t, removalLimit, "the removal", remove)
}

func TestRemovalAndCloseWaitOneSecondForCallbacksThatHang(t *testing.T) {
	a, b := startTwo(t)
	var begun sync.WaitGroup
	mayReturn := make(chan struct{})
	defer close(mayReturn)
	// Close waits for all callbacks together, not for each in turn.
	removals := make([]func(), 4)
	for i := range removals {
		begun.Add(1)
		removals[i] = must1(a.OnBroadcast(func(*seafoam.Node, []byte) {
			begun.Done()
			<-mayReturn
		}))(t)
	}
	must1(b.Broadcast([]byte("hang")))(t)
	finishes(t, "the start of the callbacks", begun.Wait)
	within(t, callbackWait+removalLimit, "the removal", removals[0])
	within(t, callbackWait+closeLimit, "Close", func() { _ = a.Close() })
}

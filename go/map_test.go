package seafoam_test

import (
	"context"
	"errors"
	"math"
	"runtime"
	"sync"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func readyMap(t *testing.T, cluster *seafoam.Cluster) *seafoam.Map {
	t.Helper()
	opened := must1(cluster.Map("m", seafoam.MapOptions{Timeout: patience}))(t)
	must(t, opened.Ready(soon(t)))
	return opened
}

func TestMapArgumentsDoNotChangeOnTheirWayToC(t *testing.T) {
	t.Parallel()
	cluster := start(t)
	shared := readyMap(t, cluster)
	_, withNUL := shared.Set(soon(t), "k\x00", nil, 0)
	_, negative := shared.Add(soon(t), "k", 1, -time.Second)
	_, shortLease := cluster.Map("other", seafoam.MapOptions{Lease: time.Nanosecond})
	for index, err := range []error{withNUL, negative, shortLease} {
		if !errors.Is(err, seafoam.ErrInvalidConfig) {
			t.Errorf("case %d: %v", index, err)
		}
	}
	if _, written, _ := shared.SetIf(soon(t), "k", nil, 0, math.MaxUint64); written {
		t.Error("the highest version has matched")
	}
	if entry, err := shared.Get(soon(t), "k"); !errors.Is(err, seafoam.ErrNotFound) {
		t.Errorf("found %v, %v", entry, err)
	}
}

func TestMapHandlesAreCollectedDuringTheirCalls(t *testing.T) {
	t.Parallel()
	cluster := start(t)
	var adders sync.WaitGroup
	for range 64 {
		shared := readyMap(t, cluster)
		adders.Go(func() {
			if _, err := shared.Add(soon(t), "k", 1, 0); err != nil {
				t.Error(err)
			}
		})
	}
	runtime.GC()
	adders.Wait()
	if entry := must1(readyMap(t, cluster).Get(soon(t), "k"))(t); string(entry.Value) != "64" {
		t.Errorf("the sum is %s", entry.Value)
	}
}

func TestMapWatchEndsWithItsContextOrCluster(t *testing.T) {
	t.Parallel()
	cluster := start(t)
	shared := readyMap(t, cluster)
	expectEnd := func(ctx context.Context, end func(), expected error) {
		var seen []error
		for _, err := range shared.Watch(ctx, "") {
			if seen = append(seen, err); err == nil {
				go end()
			}
		}
		if len(seen) != 2 || !errors.Is(seen[1], expected) {
			t.Errorf("saw %v, not one event and %v", seen, expected)
		}
	}
	ctx, cancel := context.WithCancel(soon(t))
	expectEnd(ctx, cancel, context.Canceled)
	expectEnd(soon(t), func() { _ = cluster.Close() }, seafoam.ErrClosed)
}

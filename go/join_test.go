package seafoam_test

import (
	"context"
	"errors"
	"net"
	"sync"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// silent returns the address of a listener that never responds.
func silent(t *testing.T) string {
	t.Helper()
	listener := must1(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	return listener.Addr().String()
}

// refusing returns an address that refuses connections. An open connection occupies its port, so
// that the node of another test cannot get it.
func refusing(t *testing.T) string {
	t.Helper()
	connection := must1(net.Dial("tcp", silent(t)))(t)
	t.Cleanup(func() { connection.Close() })
	return connection.LocalAddr().String()
}

func TestJoinFailsIfNobodyAnswers(t *testing.T) {
	t.Parallel()
	cluster, nobody, mute := start(t), refusing(t), silent(t)
	// Without a deadline, the result does not depend on how soon this process runs again.
	joined, err := cluster.Join(context.Background(), nobody, mute)
	failsWith(t, err, seafoam.ErrNotAvailable, nobody)
	if joined == nil || len(joined.Failures) != 2 {
		t.Fatalf("the result is %+v", joined)
	}
	for _, failure := range joined.Failures {
		if (failure.Reason == seafoam.JoinSilent) != (failure.Address == mute) {
			t.Errorf("the failure is %+v", failure)
		}
	}
	if joined, err := cluster.Join(soon(t)); err != nil || len(joined.Failures) != 0 {
		t.Errorf("without addresses: %+v, %v", joined, err)
	}
}

func TestADeadlineEndsAJoin(t *testing.T) {
	t.Parallel()
	cluster, mute := start(t), silent(t)
	// The second deadline is later than the default timeout, so a join that ignores it ends too early.
	for _, limit := range []time.Duration{100 * time.Millisecond, 5500 * time.Millisecond} {
		begin := time.Now()
		var err error
		finishes(t, "the join", func() { _, err = cluster.Join(expiring(t, limit), mute) })
		// If the engine's result is late, the call returns the context's error.
		if !errors.Is(err, seafoam.ErrNotAvailable) && !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the error is %v", err)
		}
		if took := time.Since(begin); took < limit-50*time.Millisecond {
			t.Errorf("a join with a deadline of %v ended after %v", limit, took)
		}
	}
}

func TestSingleTagsCanBeSetAndRemoved(t *testing.T) {
	cluster := start(t, seafoam.WithTags(map[string]string{"role": "db"}))
	must(t, cluster.SetTag("zone", "a"))
	if tags := must1(cluster.Get("tags"))(t); tags != "role=db,zone=a" {
		t.Errorf("tags are %s", tags)
	}
	must(t, cluster.RemoveTag("role"))
	if tags := must1(cluster.Get("tags"))(t); tags != "zone=a" {
		t.Errorf("tags are %s", tags)
	}
}

func TestJoinReturnsAfterItsCallbacks(t *testing.T) {
	t.Parallel()
	cluster := start(t)
	var seen sync.Map
	must1(cluster.OnStatus(func(node *seafoam.Node, _ seafoam.NodeStatus) {
		time.Sleep(20 * time.Millisecond) // a slow callback
		seen.Store(node.Name, true)
	}))(t)
	for range 4 {
		other := local(t, start(t))
		begin := time.Now()
		must1(cluster.Join(soon(t), other.Address))(t)
		if _, isSeen := seen.Load(other.Name); !isSeen && time.Since(begin) < callbackWait {
			t.Fatalf("Join returned before the callback for %s", other.Name)
		}
	}
}

func TestJoinOutlastsACallbackThatWaitsForItsCaller(t *testing.T) {
	t.Parallel()
	cluster, other, returned := start(t), local(t, start(t)), make(chan struct{})
	defer close(returned)
	must1(cluster.OnStatus(func(*seafoam.Node, seafoam.NodeStatus) { <-returned }))(t)
	finishes(t, "Join", func() { _, _ = cluster.Join(context.Background(), other.Address) })
}

// A fixture with three real nodes. Run it with `go test`.
package replicas

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func startNodes(ctx context.Context, t *testing.T) []*seafoam.Cluster {
	t.Helper()
	name := fmt.Sprint("test-", rand.Uint64())
	var nodes []*seafoam.Cluster
	for range 3 {
		node, err := seafoam.Start(ctx, seafoam.WithoutEnvironment(),
			seafoam.WithClusterName(name), seafoam.WithListenPort(0), seafoam.WithArbiter("in-process"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { node.Close() })
		nodes = append(nodes, node)
	}
	for _, node := range nodes {
		if err := node.Ready(ctx, 3); err != nil {
			t.Fatal(err)
		}
	}
	return nodes
}

func TestALockHasOneHolder(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	nodes := startNodes(ctx, t)
	lock, err := nodes[0].TryLock(ctx, "migrate", seafoam.LockOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, other := range nodes[1:] {
		if _, err := other.TryLock(ctx, "migrate", seafoam.LockOptions{}); !errors.Is(err, seafoam.ErrLockHeld) {
			t.Errorf("another node got %v", err)
		}
	}
	if err := lock.Release(); err != nil {
		t.Error(err)
	}
}

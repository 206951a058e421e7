// A fixture with three real nodes. Run it with `go test`.
package replicas

import (
	"context"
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
	for index, node := range startNodes(ctx, t) {
		lock, err := node.TryLock(ctx, "migrate", seafoam.LockOptions{})
		if err != nil {
			t.Fatal(err)
		}
		if lock.Acquired != (index == 0) {
			t.Errorf("node %d: Acquired is %v", index, lock.Acquired)
		}
	}
}

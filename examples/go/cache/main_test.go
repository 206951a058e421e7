package main

import (
	"context"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func TestAllProcessesHaveEveryValue(t *testing.T) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	caches, seed := []*cache{}, ""
	for _, name := range []string{"a", "b", "late"} {
		if name == "late" {
			if err := caches[0].group.Ready(ctx, 2); err != nil {
				t.Fatal(err)
			}
			if err := caches[0].put(ctx, "colour", "blue"); err != nil {
				t.Fatal(err)
			}
			if err := caches[1].put(ctx, "colour", "green"); err != nil {
				t.Fatal(err)
			}
		}
		cluster, err := seafoam.Start(ctx, seafoam.WithoutEnvironment(), seafoam.WithName(name),
			seafoam.WithClusterName(t.Name()), seafoam.WithListenPort(0), seafoam.WithArbiter("none"),
			seafoam.WithMulticastEnabled(false), seafoam.WithInitialHosts(seed))
		if err != nil {
			t.Fatal(err)
		}
		defer cluster.Close()
		node, err := cluster.LocalNode()
		if err != nil {
			t.Fatal(err)
		}
		seed = node.Address
		values, err := open(cluster)
		if err != nil {
			t.Fatal(err)
		}
		go values.serve(ctx)
		caches = append(caches, values)
	}
	if err := caches[2].group.Ready(ctx, 3); err != nil {
		t.Fatal(err)
	}
	for index, values := range caches {
		// A message is confirmed when the program has room for it, so it may still be on its way.
		for values.get("colour") != "green" {
			if ctx.Err() != nil {
				t.Fatalf("process %d has the colour %q", index, values.get("colour"))
			}
			time.Sleep(time.Millisecond)
		}
	}
}

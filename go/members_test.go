package seafoam_test

import (
	"context"
	"strconv"
	"testing"

	"seafoam.internal/seafoam"
)

func TestMembersFollowsTheTable(t *testing.T) {
	t.Parallel()
	cluster := start(t)
	cluster.Members()[0] = nil // the caller owns the slice
	if members := cluster.Members(); len(members) != 1 || members[0] == nil {
		t.Fatalf("alone: %v", members)
	}
	must(t, cluster.SetMeta([]byte("new")))
	if meta := cluster.Members()[0].Meta; string(meta) != "new" {
		t.Errorf("the metadata is %q", meta)
	}
	must1(cluster.Join(soon(t), local(t, start(t)).Address))(t)
	if count := cluster.NumMembers(); count != 2 {
		t.Errorf("%d members after Join", count)
	}
	cluster.Close()
	if members := cluster.Members(); members != nil {
		t.Errorf("after Close: %v", members)
	}
}

func TestTheCallerOwnsTheResultOfALookup(t *testing.T) {
	t.Parallel()
	cluster := startAll(t, "a")[0]
	must(t, cluster.SetTag("role", "api"))
	must(t, cluster.SetMeta([]byte("meta")))
	group := must1(cluster.Group("shop"))(t)
	for range 3 {
		for _, node := range []*seafoam.Node{must1(cluster.Node("a"))(t), must1(cluster.Owner("key", nil))(t), must1(group.Owner("key"))(t), must1(group.Members())(t)[0]} {
			if node.Name != "a" || node.Tags["role"] != "api" || string(node.Meta) != "meta" {
				t.Fatalf("%#v", node)
			}
			node.Name, node.Tags["role"], node.Meta[0] = "", "", 0
		}
	}
}

func TestTheMembersAndOwnersOfAGroupFollowTheTable(t *testing.T) {
	t.Parallel()
	a, b := startTwo(t)
	group := must1(a.Group("shop"))(t)
	must1(group.Members())(t)[0] = nil // the caller owns the slice
	for _, meta := range []string{"old", "new"} {
		must(t, a.SetMeta([]byte(meta)))
		for range 2 {
			for _, node := range []*seafoam.Node{must1(group.Members())(t)[0], must1(group.Owner("key"))(t), must1(a.Node("a"))(t)} {
				if string(node.Meta) != meta {
					t.Errorf("the metadata is %q, not %q", node.Meta, meta)
				}
			}
		}
	}
	defer must1(b.Group("shop"))(t).Leave()
	must(t, group.Ready(soon(t), 2))
	if members := must1(group.Members())(t); len(members) != 2 {
		t.Errorf("after a join: %v", members)
	}
	for key := range 100 {
		key := strconv.Itoa(key)
		if cached, read := must1(a.Owner(key, nil))(t), must1(a.Owners(key, 1, nil))(t)[0]; cached.Name != read.Name {
			t.Errorf("the owner of %s is %v and %v", key, cached, read)
		}
	}
	must(t, a.Close())
	failsWith(t, errorOf(group.Members()), seafoam.ErrClosed)
	failsWith(t, errorOf(a.Owner("key", nil)), seafoam.ErrClosed)
}

func BenchmarkThirtyMembers(b *testing.B) {
	cluster := start(b)
	for range 29 {
		must1(cluster.Join(context.Background(), local(b, start(b)).Address))(b)
	}
	for name, read := range map[string]func(){
		"HealthyNodes": func() { _, _ = cluster.HealthyNodes() },
		"Members":      func() { cluster.Members() },
		"NumMembers":   func() { cluster.NumMembers() },
	} {
		b.Run(name, func(b *testing.B) {
			b.ReportAllocs()
			for range b.N {
				read()
			}
		})
	}
}

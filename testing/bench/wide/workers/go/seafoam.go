package main

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"time"

	"seafoam.internal/seafoam"
)

var (
	cluster *seafoam.Cluster
	crowd   []*seafoam.Cluster
	groups  []*seafoam.Group
	shared  *seafoam.Map
)

func join(name string) *seafoam.Group {
	group := must(cluster.Group(name))
	go group.Serve(ctx, seafoam.Handlers{
		Message: func(*seafoam.Node, []byte) error { received.Add(1); return nil },
		Request: func(_ *seafoam.Node, request []byte) ([]byte, error) { return respond(request), nil },
	})
	groups = append(groups, group)
	return group
}

func lock(name string, work func()) {
	check(cluster.Lock(ctx, name, seafoam.LockOptions{}, func(context.Context, *seafoam.Lock) error {
		work()
		return nil
	}))
}

func init() {
	maps.Copy(operations, map[string]func(int){
		"ready": func(int) {
			if cluster == nil {
				cluster = must(seafoam.Start(ctx))
			}
			check(cluster.Ready(ctx, size))
		},
		"lead": func(int) {
			for !cluster.IsLeader() {
				time.Sleep(10 * time.Millisecond)
			}
		},
		"crowd": func(n int) {
			member := must(seafoam.Start(ctx, seafoam.WithName(fmt.Sprint("member-", n))))
			crowd = append(crowd, member)
			time.Sleep(10 * time.Millisecond)
		},
		"guest": func(n int) {
			cluster, groups = must(seafoam.Start(ctx, seafoam.WithName(nameOf(n)))), nil
			check(join("wide").Ready(ctx, size))
			must(groups[0].Publish(ctx, payload))
		},
		"leave": func(int) {
			check(cluster.Leave(ctx))
			check(cluster.Close())
		},
		"members": func(n int) {
			nodes := cluster.Members()
			expect(len(nodes) == size && nodes[n&1].Name != "")
		},
		"node":         func(int) { expect(must(cluster.Node("b")).Name != "") },
		"leader":       func(int) { expect(must(cluster.Leader()).Name != "") },
		"owner":        func(n int) { expect(must(cluster.Owner(keys[n%keyCount], nil)).Name != "") },
		"group.join":   func(int) { check(join("wide").Ready(ctx, size)) },
		"groups.join":  func(int) { join(fmt.Sprint("tenant-", len(groups))) },
		"groups.ready": func(n int) { check(groups[n%len(groups)].Ready(ctx, size)) },
		"groups.publish": func(n int) {
			expect(len(must(groups[n%len(groups)].Publish(ctx, payload)).Missing) == 0)
		},
		"request": func(int) { expect(bytes.Equal(must(groups[0].Request(ctx, "b", payload)), payload)) },
		"post": func(int) {
			sendBurst(
				func() error { return groups[0].Post(payload) },
				func() []byte { return must(groups[0].Request(ctx, "b", nil)) },
			)
		},
		"map.open": func(int) {
			shared = must(cluster.Map("wide", seafoam.MapOptions{}))
			check(shared.Ready(ctx))
		},
		"map.set": func(n int) { must(shared.Set(ctx, keys[n%mapKeys], payload, 0)) },
		"map.get": func(n int) { expect(bytes.Equal(must(shared.Get(ctx, keys[n%mapKeys])).Value, payload)) },
		"lock":    func(n int) { lock(nameOf(n), func() {}) },
		"contend": func(int) { lock("contended", exclusive) },
		"claim":   func(n int) { expect(must(cluster.Claim(ctx, nameOf(n), seafoam.RememberFor(time.Hour)))) },
		"task": func(n int) {
			work := func(context.Context, *seafoam.Run) error { return nil }
			expect(must(cluster.RunTask(ctx, keys[0], time.UnixMilli(int64(n)), seafoam.TaskOptions{}, work)))
		},
	})
}

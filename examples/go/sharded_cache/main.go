// One shard of a cache. Start several, and type `get KEY` or `invalidate KEY`.
package main

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strings"
	"sync"
	"syscall"
	"time"

	"seafoam.internal/seafoam"
)

var (
	shard   = map[string]string{"role": "cache"} // members without this tag own no keys
	entries = map[string]int64{}
	lock    sync.Mutex // also held during a load, so that no invalidation overtakes it
)

// load stands in for a database.
func load(key string) int64 {
	fmt.Println("loading", key)
	return time.Now().Unix()
}

func get(cluster *seafoam.Cluster, key string) error {
	// Ask for each request. A ring that the application does not copy cannot drift.
	owner, err := cluster.Owner(key, shard)
	if errors.Is(err, seafoam.ErrNotFound) {
		fmt.Println(key, "belongs to nobody")
		return nil
	} else if err != nil {
		return err
	}
	self, err := cluster.LocalNode()
	if err != nil {
		return err
	}
	if owner.Name != self.Name {
		fmt.Println(key, "belongs to", owner.Name)
		return nil
	}
	if _, found := entries[key]; !found {
		entries[key] = load(key)
	}
	fmt.Println(key, "=", entries[key])
	return nil
}

func execute(cluster *seafoam.Cluster, line string) error {
	lock.Lock()
	defer lock.Unlock()
	switch words := strings.Fields(line); {
	case len(words) == 2 && words[0] == "get":
		return get(cluster, words[1])
	case len(words) == 2 && words[0] == "invalidate":
		delete(entries, words[1]) // the sender does not receive its own broadcast
		// To all shards, because a former owner can get the key back.
		_, err := cluster.Broadcast([]byte(words[1]))
		return err
	}
	return errors.New("type `get KEY` or `invalidate KEY`")
}

func handle(event seafoam.Event) error {
	lock.Lock()
	defer lock.Unlock()
	switch event := event.(type) {
	case *seafoam.StatusEvent:
		fmt.Println(event.Node.Name, "is", event.Status)
	case *seafoam.BroadcastEvent:
		delete(entries, string(event.Bytes))
		fmt.Println("dropped", string(event.Bytes))
	case *seafoam.LaggedEvent: // invalidations were lost, so any entry can be stale
		clear(entries)
		fmt.Println("cleared")
	case *seafoam.ClosedEvent:
		return event.Error // such as a duplicate name
	}
	return nil
}

func serve(ctx context.Context) error {
	// It also reads SEAFOAM_...
	cluster, err := seafoam.Start(ctx, seafoam.WithTags(shard))
	if err != nil {
		return err
	}
	defer cluster.Close()
	defer cluster.Leave(context.WithoutCancel(ctx)) // the others see LEFT, not a crash
	events := cluster.Events(ctx, seafoam.Initial())
	if err := cluster.Settled(ctx); err != nil { // until then, no key has an owner
		return err
	}
	go func() {
		for input := bufio.NewScanner(os.Stdin); input.Scan(); {
			if err := execute(cluster, input.Text()); err != nil {
				log.Print(err)
			}
		}
	}()
	for event := range events {
		if err := handle(event); err != nil {
			return err
		}
	}
	return nil
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := serve(ctx); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

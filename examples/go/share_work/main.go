// Workers that share feeds: each feed is polled by one of them. docs/reference/work.md explains it.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	"seafoam.internal/seafoam"
)

func poll(feed, name string) { fmt.Println(name, "polls", feed) }

func run(ctx context.Context, feeds []string) error {
	tags := map[string]string{"role": "worker"}
	cluster, err := seafoam.Start(ctx, seafoam.WithTags(tags)) // and what SEAFOAM_... variables say
	if err != nil {
		return err
	}
	defer cluster.Close()
	self, err := cluster.LocalNode()
	if err != nil {
		return err
	}
	tenSeconds, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	// After a timeout, go on with the members that are there.
	if err := cluster.Ready(tenSeconds, 3); err != nil && !errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	for {
		for _, feed := range feeds {
			owner, err := cluster.Owner(feed, tags)
			if errors.Is(err, seafoam.ErrNotFound) {
				continue // this node has not found its cluster yet
			}
			if err != nil {
				return err
			}
			if owner.Name == self.Name {
				poll(feed, self.Name)
			}
		}
		time.Sleep(time.Second)
	}
}

func main() {
	var feeds []string
	for number := range 24 {
		feeds = append(feeds, fmt.Sprint("feed-", number))
	}
	log.Fatal(run(context.Background(), feeds))
}

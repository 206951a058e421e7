// Tries the Go module: `meet one` and `meet two` at the same time.
//
// They find each other and exchange a broadcast. Then `two` kills itself, and `one` notices.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"time"

	"seafoam.internal/seafoam"
)

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	name, port, hosts := os.Args[1], 9101, []string{}
	if name == "two" {
		port, hosts = 9102, []string{"127.0.0.1:9101"}
	}
	cluster, err := seafoam.Start(ctx, seafoam.WithName(name), seafoam.WithListenPort(port),
		seafoam.WithInitialHosts(hosts...), seafoam.WithMulticastEnabled(false))
	if err != nil {
		log.Fatal(err)
	}
	defer cluster.Close()
	if name == "two" {
		go func() {
			if err := cluster.Ready(ctx, 2); err != nil {
				log.Fatal(err)
			}
			if _, err := cluster.Broadcast([]byte("hello")); err != nil {
				log.Fatal(err)
			}
		}()
	}
	var heard time.Time
	for event := range cluster.Events(ctx) {
		switch event := event.(type) {
		case *seafoam.BroadcastEvent:
			fmt.Printf("%s heard %s from %s\n", name, event.Bytes, event.Origin.Name)
			if name == "two" {
				self, _ := os.FindProcess(os.Getpid())
				self.Kill()
			}
			heard = time.Now()
			if _, err := cluster.Broadcast([]byte("goodbye")); err != nil {
				log.Fatal(err)
			}
		case *seafoam.StatusEvent:
			if event.Status == seafoam.StatusDead {
				fmt.Printf("noticed the kill after %.1f s\n", time.Since(heard).Seconds())
				return
			}
		}
	}
	log.Fatal("no events")
}

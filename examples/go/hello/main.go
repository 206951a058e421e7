// Waits for another member, exchanges greetings with it, and leaves. Start it in two terminals.
package main

import (
	"context"
	"fmt"
	"log"
	"time"

	"seafoam.internal/seafoam"
)

func run(ctx context.Context) error {
	cluster, err := seafoam.Start(ctx) // configured by SEAFOAM_...
	if err != nil {
		return err
	}
	defer cluster.Close()
	defer cluster.Leave(context.WithoutCancel(ctx)) // the others see LEFT, not a crash
	events := cluster.Events(ctx)
	fmt.Println("waiting for another member")
	if err := cluster.Ready(ctx, 2); err != nil {
		return err
	}
	if _, err := cluster.Broadcast([]byte("hello")); err != nil {
		return err
	}
	for event := range events {
		switch event := event.(type) {
		case *seafoam.StatusEvent:
			fmt.Println(event.Node.Name, "is", event.Status)
		case *seafoam.BroadcastEvent:
			fmt.Printf("%s says %s\n", event.Origin.Name, event.Bytes)
			return nil
		case *seafoam.ClosedEvent:
			return event.Error
		}
	}
	return ctx.Err()
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	if err := run(ctx); err != nil {
		log.Fatal(err)
	}
}

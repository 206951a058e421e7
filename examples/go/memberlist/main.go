// Does what the delegates of memberlist do: reports members, sends messages and exchanges state.
// Start it in two terminals.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"os/signal"
	"syscall"

	"seafoam.internal/seafoam"
)

func run(ctx context.Context) error {
	// Create, Join, Label, NodeMeta
	cluster, err := seafoam.Start(ctx, seafoam.WithClusterName("delegates"), seafoam.WithMeta([]byte("api")))
	if err != nil {
		return err
	}
	defer cluster.Close()
	defer cluster.Leave(context.WithoutCancel(ctx))
	group, err := cluster.Group("app", seafoam.SharesState()) // State and Merge need this option
	if err != nil {
		return err
	}
	seen := map[int]bool{os.Getpid(): true} // needs no lock: these handlers run one at a time
	return group.Serve(ctx, seafoam.Handlers{
		Member: func(node *seafoam.Node, joined bool) error { // NotifyJoin, NotifyLeave
			if !joined {
				fmt.Println(node.Name, "is gone")
				return nil
			}
			fmt.Printf("%s has joined as %s\n", node.Name, node.Meta)
			return group.Post([]byte("hello")) // QueueBroadcast: greets all members again
		},
		Message: func(sender *seafoam.Node, payload []byte) error { // NotifyMsg
			fmt.Printf("%s says %s\n", sender.Name, payload)
			return nil
		},
		State: func() []byte { // LocalState
			state, _ := json.Marshal(seen) // cannot fail for this type
			return state
		},
		Merge: func(_ *seafoam.Node, state []byte) error { // MergeRemoteState
			err := json.Unmarshal(state, &seen) // adds to the map
			fmt.Println(len(seen), "processes so far")
			return err
		},
	})
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, os.Interrupt)
	defer stop()
	if err := run(ctx); err != nil && ctx.Err() == nil {
		log.Fatal(err)
	}
}

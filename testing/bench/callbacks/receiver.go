// The receiver in Go. The argument is the number of events. run.py builds it with the module of each tree.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"seafoam.internal/seafoam"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	count, seen, begun := must(strconv.Atoi(os.Args[1])), 0, time.Now()
	cluster := must(seafoam.Start(context.Background()))
	must(cluster.OnStatus(func(*seafoam.Node, seafoam.NodeStatus) {}))
	must(cluster.OnBroadcast(func(*seafoam.Node, []byte) {
		switch seen {
		case 0:
			fmt.Println("blocked")
			must(os.Stdin.Read(make([]byte, 1)))
			begun = time.Now()
		case count:
			fmt.Println("seconds", time.Since(begun).Seconds())
			seen = -1
		}
		seen++
	}))
	fmt.Println("ready")
	for range cluster.Events(context.Background(), seafoam.OnlyKinds(seafoam.KindClosed)) {
	}
}

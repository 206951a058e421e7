// The receiver in Go. run.py builds it with the module of each tree.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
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
	seen, begun := 0, time.Now()
	cluster := must(seafoam.Start(context.Background()))
	must(cluster.OnStatus(func(*seafoam.Node, seafoam.NodeStatus) {}))
	must(cluster.OnBroadcast(func(_ *seafoam.Node, payload []byte) {
		switch {
		case seen == 0:
			fmt.Println("blocked")
			must(os.Stdin.Read(make([]byte, 1)))
			begun = time.Now()
		case len(payload) == 1:
			fmt.Println("rate", float64(seen)/time.Since(begun).Seconds())
			seen = -1
		}
		seen++
	}))
	fmt.Println("ready")
	for range cluster.Events(context.Background(), seafoam.OnlyKinds(seafoam.KindClosed)) {
	}
}

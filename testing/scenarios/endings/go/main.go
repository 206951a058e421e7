// The holder in Go. README.md of testing/scenarios describes the arguments.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"seafoam.internal/seafoam"
)

var (
	kind, ending, cue = os.Args[1], os.Args[2], os.Args[3]
	scheduled         = time.UnixMilli(must(strconv.ParseInt(os.Args[4], 10, 64)))
	lease             = must(time.ParseDuration(os.Args[5] + "ms"))
	cluster           *seafoam.Cluster
	runs              atomic.Int32
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func awaitCue() {
	for _, err := os.Stat(cue); err != nil; _, err = os.Stat(cue) {
		time.Sleep(50 * time.Millisecond)
	}
}

func breakDown() error {
	switch ending {
	case "throw":
		panic("broken")
	case "exit":
		runtime.Goexit()
	}
	return errors.New("broken")
}

func work[Hold any](ctx context.Context, _ Hold) error {
	fmt.Println("begin")
	if runs.Add(1) == 1 {
		switch ending {
		case "return", "ignore":
			awaitCue()
		case "fail", "throw", "exit":
			awaitCue()
			fmt.Println("quit")
			return breakDown()
		case "heed":
			<-ctx.Done()
			fmt.Println("quit")
			return nil
		case "listen":
			for range cluster.Events(context.Background(), seafoam.OnlyKinds(seafoam.KindClosed)) {
			}
		case "hang":
			select {}
		}
	}
	fmt.Println("done")
	return nil
}

func call(ctx context.Context) {
	err := errors.New("the goroutine has ended")
	defer func() {
		if panicked := recover(); panicked != nil || err != nil {
			fmt.Println("raised", panicked, err)
		} else {
			fmt.Println("returned")
		}
	}()
	switch kind {
	case "task":
		_, err = cluster.RunTask(ctx, "work", scheduled, seafoam.TaskOptions{Retries: 2, Lease: lease}, work)
	case "lock":
		err = cluster.Lock(ctx, "work", seafoam.LockOptions{Lease: lease}, work)
	case "watched":
		err = cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: "work", ProgressTimeout: 2 * time.Second}, work)
	default:
		err = cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: "work"}, work)
	}
}

func main() {
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	cluster = must(seafoam.Start(context.Background()))
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var callers sync.WaitGroup
	start := func() {
		callers.Go(func() {
			call(ctx)
		})
	}
	start()
	if kind == "twins" {
		start()
	}
	if ending == "heed" {
		go func() {
			awaitCue()
			cancel()
		}()
	}
	<-terminated
	fmt.Println("leaving")
	if err := errors.Join(cluster.Leave(context.Background()), cluster.Close()); err != nil {
		log.Fatal(err)
	}
	fmt.Println("closed")
	if ending == "hang" {
		awaitCue()
	} else {
		callers.Wait()
	}
}

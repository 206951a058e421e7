// Nested holds in Go. README.md of testing/scenarios has the arguments.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"seafoam.internal/seafoam"
)

var (
	outer, inner, ending = os.Args[1], os.Args[2], os.Args[3]
	target, cue          = os.Args[5], os.Args[6]
	scheduled            = time.UnixMilli(must(strconv.ParseInt(os.Args[7], 10, 64)))
	outerLease           = must(time.ParseDuration(os.Args[8] + "ms"))
	innerLease           = must(time.ParseDuration(os.Args[9] + "ms"))
	cluster              *seafoam.Cluster
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func awaitFile(path string) {
	for _, err := os.Stat(path); err != nil; _, err = os.Stat(path) {
		time.Sleep(50 * time.Millisecond)
	}
}

// hold runs the function once under a hold.
func hold(ctx context.Context, name, kind string, lease time.Duration, function func(context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if name == target {
		go func() {
			awaitFile(cue + ".stop")
			fmt.Println("stopping")
			stop()
		}()
	}
	hasBegun := false
	work := func(ctx context.Context, _ *seafoam.Run) error {
		if hasBegun {
			fmt.Println(name + "-again")
			return nil
		}
		hasBegun = true
		if kind == "job" {
			defer stop()
		}
		fmt.Println(name + "-begin")
		defer fmt.Println(name + "-end")
		return function(ctx)
	}
	switch kind {
	case "task":
		_, err := cluster.RunTask(ctx, name, scheduled, seafoam.TaskOptions{Retries: 2, Lease: lease}, work)
		return err
	case "lock":
		block := func(ctx context.Context, _ *seafoam.Lock) error { return work(ctx, nil) }
		return cluster.Lock(ctx, name, seafoam.LockOptions{Lease: lease}, block)
	}
	return cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: name}, work)
}

func innerWork(ctx context.Context) error {
	awaitFile(cue)
	if ending == "check" && ctx.Err() != nil {
		return ctx.Err()
	}
	fmt.Println("commit")
	return nil
}

func outerWork(ctx context.Context) error {
	if ending == "complete" {
		return hold(context.WithoutCancel(ctx), "inner", inner, innerLease, innerWork)
	}
	if err := hold(ctx, "inner", inner, innerLease, innerWork); err != nil {
		fmt.Println("inner-raised", err)
	}
	var patience <-chan time.Time
	if target == "inner" {
		patience = time.After(2 * time.Second)
	}
	select {
	case <-ctx.Done():
		fmt.Println("told")
	case <-patience:
	}
	return nil
}

func main() {
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	cluster = must(seafoam.Start(context.Background()))
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		if err := hold(context.Background(), "outer", outer, outerLease, outerWork); err != nil {
			fmt.Println("raised", err)
		} else {
			fmt.Println("returned")
		}
	}()
	<-terminated
	if err := errors.Join(cluster.Leave(context.Background()), cluster.Close()); err != nil {
		log.Fatal(err)
	}
	fmt.Println("closed")
	<-ended
}

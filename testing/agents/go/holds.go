package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/signal"
	"strconv"
	"syscall"
	"time"

	"seafoam.internal/seafoam"
)

type hold struct {
	name, kind string
	lease      time.Duration
}

// parseHold takes the kind and the lease from the first two arguments.
func parseHold(name string, arguments []string) hold {
	return hold{name, arguments[0], must(time.ParseDuration(arguments[1] + "ms"))}
}

// application has the arguments, calls and shutdown of the roles holder and nested.
type application struct {
	ending, cue string
	scheduled   time.Time
	terminated  chan os.Signal
	cluster     *seafoam.Cluster
}

func startApplication(arguments []string) application {
	terminated := make(chan os.Signal, 1)
	signal.Notify(terminated, syscall.SIGTERM)
	scheduled := time.UnixMilli(must(strconv.ParseInt(arguments[2], 10, 64)))
	return application{arguments[0], arguments[1], scheduled, terminated, must(seafoam.Start(context.Background()))}
}

func (a *application) call(ctx context.Context, h hold, work func(context.Context) error) error {
	run := func(ctx context.Context, _ *seafoam.Run) error { return work(ctx) }
	switch h.kind {
	case "task":
		_, err := a.cluster.RunTask(ctx, h.name, a.scheduled, seafoam.TaskOptions{Retries: 2, Lease: h.lease}, run)
		return err
	case "lock":
		block := func(ctx context.Context, _ *seafoam.Lock) error { return work(ctx) }
		return a.cluster.Lock(ctx, h.name, seafoam.LockOptions{Lease: h.lease}, block)
	case "watched":
		return a.cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: h.name, ProgressTimeout: 2 * time.Second}, run)
	}
	return a.cluster.RunAsLeader(ctx, seafoam.LeaderOptions{Job: h.name}, run)
}

func (a *application) shutDownAtSigterm() {
	<-a.terminated
	fmt.Println("leaving")
	check(errors.Join(a.cluster.Leave(context.Background()), a.cluster.Close()))
	fmt.Println("closed")
}

func awaitFile(path string) {
	for _, err := os.Stat(path); err != nil; _, err = os.Stat(path) {
		time.Sleep(50 * time.Millisecond)
	}
}

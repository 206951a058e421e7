package main

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"

	"seafoam.internal/seafoam"
)

type holder struct {
	application
	hold hold
	runs atomic.Int32
}

func (h *holder) breakDown() error {
	switch h.ending {
	case "throw":
		panic("broken")
	case "exit":
		runtime.Goexit()
	}
	return errors.New("broken")
}

func (h *holder) work(ctx context.Context) error {
	fmt.Println("begin")
	if h.runs.Add(1) == 1 {
		switch h.ending {
		case "return", "ignore":
			awaitFile(h.cue)
		case "fail", "throw", "exit":
			awaitFile(h.cue)
			fmt.Println("quit")
			return h.breakDown()
		case "heed":
			<-ctx.Done()
			fmt.Println("quit")
			return nil
		case "listen":
			for range h.cluster.Events(context.Background(), seafoam.OnlyKinds(seafoam.KindClosed)) {
			}
		case "hang":
			select {}
		}
	}
	fmt.Println("done")
	return nil
}

func (h *holder) callAndReport(ctx context.Context) {
	err := errors.New("the goroutine has ended")
	defer func() {
		if panicked := recover(); panicked != nil || err != nil {
			fmt.Println("raised", panicked, err)
		} else {
			fmt.Println("returned")
		}
	}()
	err = h.call(ctx, h.hold, h.work)
}

func runHolder(arguments []string) {
	h := holder{application: startApplication(arguments), hold: parseHold("work", arguments[3:])}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var callers sync.WaitGroup
	call := func() { h.callAndReport(ctx) }
	callers.Go(call)
	if h.hold.kind == "twins" {
		callers.Go(call)
	}
	if h.ending == "heed" {
		go func() {
			awaitFile(h.cue)
			cancel()
		}()
	}
	h.shutDownAtSigterm()
	if h.ending == "hang" {
		awaitFile(h.cue)
	} else {
		callers.Wait()
	}
}

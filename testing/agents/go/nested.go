package main

import (
	"context"
	"fmt"
	"sync"
	"time"
)

type nested struct {
	application
	inner  hold
	target string
}

// runOnce runs the function once under a hold.
func (n *nested) runOnce(ctx context.Context, h hold, function func(context.Context) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	if h.name == n.target {
		go func() {
			awaitFile(n.cue + ".stop")
			fmt.Println("stopping")
			stop()
		}()
	}
	hasBegun := false
	return n.call(ctx, h, func(ctx context.Context) error {
		if hasBegun {
			fmt.Println(h.name + "-again")
			return nil
		}
		hasBegun = true
		if h.kind == "job" {
			defer stop()
		}
		fmt.Println(h.name + "-begin")
		defer fmt.Println(h.name + "-end")
		return function(ctx)
	})
}

func (n *nested) innerWork(ctx context.Context) error {
	awaitFile(n.cue)
	if n.ending == "check" && ctx.Err() != nil {
		return ctx.Err()
	}
	fmt.Println("commit")
	return nil
}

func (n *nested) outerWork(ctx context.Context) error {
	if n.ending == "complete" {
		return n.runOnce(context.WithoutCancel(ctx), n.inner, n.innerWork)
	}
	if err := n.runOnce(ctx, n.inner, n.innerWork); err != nil {
		fmt.Println("inner-raised", err)
	}
	var patience <-chan time.Time
	if n.target == "inner" {
		patience = time.After(2 * time.Second)
	}
	select {
	case <-ctx.Done():
		fmt.Println("told")
	case <-patience:
	}
	return nil
}

func runNested(arguments []string) {
	n := nested{startApplication(arguments), parseHold("inner", arguments[5:]), arguments[8]}
	var caller sync.WaitGroup
	caller.Go(func() {
		if err := n.runOnce(context.Background(), parseHold("outer", arguments[3:]), n.outerWork); err != nil {
			fmt.Println("raised", err)
		} else {
			fmt.Println("returned")
		}
	})
	n.shutDownAtSigterm()
	caller.Wait()
}

package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"time"
	_ "unsafe" // for go:linkname

	"seafoam.internal/seafoam"
)

const (
	sampleEvery = 5 * time.Millisecond
	gapNanos    = int64(time.Second)           // a longer gap between samples is a pause
	tickNanos   = int64(20 * time.Millisecond) // interval between writes, and between calls of Leader
)

// now reads the clock that the agents of all languages read; package time does not expose its value.
// The runtime promises to keep this name: go.dev/issue/67401.
//
//go:linkname now runtime.nanotime
func now() int64

type watch struct {
	cluster      *seafoam.Cluster
	name         string
	register     net.Conn // nil: none
	ticked, last int64
	term         uint64 // of the previous sample, as are valid and leader
	valid        bool
	leader       string // as JSON
}

type asked struct {
	before, after int64
	term          uint64
}

func (w *watch) ask() asked {
	asked := asked{before: now()}
	if w.cluster.IsLeader() {
		if lease, err := w.cluster.Lease(); err == nil && lease != nil {
			asked.term = lease.Term
		}
	}
	asked.after = now()
	return asked
}

func (w *watch) write(how string, term uint64) {
	if w.register == nil {
		return
	}
	if _, err := fmt.Fprintf(w.register, "%s %s %d\n", how, w.name, term); err != nil {
		fmt.Fprintln(os.Stderr, "register:", err)
	}
}

func (w *watch) sample() {
	found := w.ask()
	if found.after-w.last > gapNanos {
		if found.after-found.before > gapNanos {
			found = w.ask() // paused between two calls
		}
		say(`{"event":"woke","at":%d,"gap":%d,"leads":%t}`, found.after, found.after-w.last, found.term != 0)
		if w.term != 0 { // like a thread paused between check and write
			w.write("late", w.term)
		}
	}
	leader, valid := w.leader, w.cluster.IsValid()
	isTick := found.after-w.ticked > tickNanos || found.term != w.term
	if isTick {
		w.ticked, leader = found.after, "null"
		if node, err := w.cluster.Leader(); err == nil && node != nil {
			leader = fmt.Sprintf("%q", node.Name)
		}
	}
	if found.term != 0 || w.term != 0 || valid != w.valid || leader != w.leader {
		say(`{"event":"sample","before":%d,"at":%d,"term":%d,"valid":%t,"leader":%s}`,
			found.before, found.after, found.term, valid, leader)
	}
	if found.term != 0 && isTick {
		w.write("write", found.term)
	}
	w.last, w.term, w.valid, w.leader = found.after, found.term, valid, leader
}

// runMember runs a node that reports when it leads.
func runMember() {
	ctx, end := context.WithCancel(context.Background())
	defer end()
	cluster := must(seafoam.Start(ctx))
	defer cluster.Close()
	local := must(cluster.LocalNode())
	say(`{"event":"started","at":%d,"node":%q,"generation":%d}`, now(), local.Name, local.Generation)
	w := watch{cluster: cluster, name: local.Name, last: now()}
	if path := os.Getenv("LAB_REGISTER"); path != "" {
		w.register = must(net.Dial("unix", path))
	}
	load := &load{cluster: cluster}
	if os.Getenv("LAB_WORK") != "" {
		go load.read(ctx, must(cluster.Subscribe(seafoam.Initial())))
		go load.readSlowly(ctx, must(cluster.Subscribe(seafoam.Capacity(slowCapacity))))
	}
	go load.obey(ctx, end)
	ticks := time.NewTicker(sampleEvery)
	defer ticks.Stop()
	for {
		select {
		case <-ctx.Done():
			leaving, stop := context.WithTimeout(context.Background(), 3*time.Second)
			defer stop()
			check(cluster.Leave(leaving))
			return
		case <-ticks.C:
			w.sample()
		}
	}
}

package main

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"os"
	"strings"
	"time"
	_ "unsafe" // for go:linkname

	"seafoam.internal/seafoam"
)

const (
	sampleEvery = 5 * time.Millisecond
	gapNanos    = int64(time.Second) // a longer gap between samples is a pause
	reportNanos = int64(20 * time.Millisecond)
)

// now reads the clock that the agents of all languages read; package time does not expose its value.
// The runtime promises to keep this name: go.dev/issue/67401.
//
//go:linkname now runtime.nanotime
func now() int64

type watch struct {
	cluster       *seafoam.Cluster
	name          string
	register      net.Conn // nil: none
	term          uint64   // 0 while this node does not lead
	from, to      int64    // the sampled period of that term
	told, looked  int64
	last          int64
	valid, judged bool
	leader        string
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

func (w *watch) tell(ended bool) {
	say(`{"event":"lead","term":%d,"from":%d,"to":%d,"ended":%t}`, w.term, w.from, w.to, ended)
}

// sample takes a sample. A tenure begins after the first true result, and ends before the last.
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
	w.last = found.after
	if w.term != 0 && w.term != found.term {
		w.tell(true)
		w.term = 0
	}
	if found.term != 0 {
		if w.term == 0 {
			w.term, w.from, w.to = found.term, found.after, found.after
		}
		w.to = max(w.to, found.before)
		if found.after-w.told > reportNanos {
			w.tell(false)
			w.told = found.after
			w.write("write", found.term)
		}
	}
	w.look(found.after)
}

func (w *watch) look(at int64) {
	if valid := w.cluster.IsValid(); valid != w.valid || !w.judged {
		w.valid, w.judged = valid, true
		say(`{"event":"valid","at":%d,"valid":%t}`, at, valid)
	}
	if at-w.looked <= reportNanos {
		return
	}
	w.looked = at
	leader := "null"
	if node, err := w.cluster.Leader(); err == nil && node != nil {
		leader = fmt.Sprintf("%q", node.Name)
	}
	if leader != w.leader {
		w.leader = leader
		say(`{"event":"leader","at":%d,"leader":%s}`, at, leader)
	}
}

// obey runs commands until quit or the end of the input.
func obey(ctx context.Context, load *load, end context.CancelFunc) {
	defer end()
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() && lines.Text() != "quit" {
		command, argument, _ := strings.Cut(lines.Text(), " ")
		if load.obey(ctx, command, argument) {
			continue
		}
		at := now()
		var err error
		if command == "transfer" {
			err = load.cluster.TransferLeadership(ctx, argument)
		} else {
			err = load.cluster.Resign(ctx)
		}
		if err != nil {
			fmt.Fprintf(os.Stderr, "%s: %v\n", lines.Text(), err)
			continue
		}
		say(`{"event":"resigned","at":%d}`, at)
	}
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
	go obey(ctx, load, end)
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

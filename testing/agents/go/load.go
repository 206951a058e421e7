package main

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"runtime/debug"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"seafoam.internal/seafoam"
)

const (
	slowCapacity  = 64
	slowEvery     = 200 * time.Millisecond
	readyWithin   = 5 * time.Second
	receiptWithin = 3 * time.Second
	rotateWithin  = 20 * time.Second
)

// load is a fast reader and a slow one, and what commands ask for.
type load struct {
	cluster                           *seafoam.Cluster
	heard, got, lagged, taken, missed atomic.Uint64
}

func (l *load) read(ctx context.Context, events *seafoam.Subscription) {
	defer events.Close()
	for event := range events.All(ctx) {
		switch event := event.(type) {
		case *seafoam.BroadcastEvent:
			l.heard.Add(1)
		case *seafoam.MessageEvent:
			l.got.Add(1)
		case *seafoam.LaggedEvent:
			l.lagged.Add(event.Missed)
		case *seafoam.StatusEvent:
			tell(event.Node)
		case *seafoam.NodeEvent: // a new instance, or other tags
			tell(event.Node)
		}
	}
}

func tell(node *seafoam.Node) {
	say(`{"event":"status","at":%d,"node":%q,"generation":%d,"status":%q}`,
		now(), node.Name, node.Generation, node.Status.String())
}

func (l *load) readSlowly(ctx context.Context, events *seafoam.Subscription) {
	defer events.Close()
	for event := range events.All(ctx) {
		l.taken.Add(1)
		if lagged, is := event.(*seafoam.LaggedEvent); is {
			l.missed.Add(lagged.Missed)
		}
		time.Sleep(slowEvery)
	}
}

// obey runs commands until quit or the end of the input.
func (l *load) obey(ctx context.Context, end context.CancelFunc) {
	defer end()
	lines := bufio.NewScanner(os.Stdin)
	for lines.Scan() && lines.Text() != "quit" {
		command, argument, _ := strings.Cut(lines.Text(), " ")
		text, err := l.run(ctx, command, argument)
		if err != nil {
			text = err.Error()
		}
		say(`{"event":"did","what":%q,"ok":%t,"text":%q}`, command, err == nil, text)
	}
}

func (l *load) run(ctx context.Context, command, argument string) (text string, err error) {
	switch command {
	case "resign":
		err = l.cluster.Resign(ctx)
	case "transfer":
		err = l.cluster.TransferLeadership(ctx, argument)
	case "broadcast":
		err = repeat(argument, func() error {
			_, err := l.cluster.Broadcast([]byte("of the soak"))
			return err
		})
	case "receipt":
		var receipt *seafoam.Receipt
		receipt, err = l.cluster.BroadcastWithReceipt(ctx, []byte("with a receipt"), receiptWithin)
		if err == nil {
			text = fmt.Sprintf("%d %d", len(receipt.Confirmed), len(receipt.Missing))
		}
	case "send":
		err = l.cluster.Send(ctx, argument, []byte("hello"))
	case "tags":
		err = l.cluster.SetTags(map[string]string{"round": argument})
	case "install":
		text, err = l.cluster.Keyring().Install(argument)
	case "rotate":
		within, stop := context.WithTimeout(ctx, rotateWithin)
		_, err = l.cluster.Keyring().Rotate(within, argument)
		stop()
	case "use":
		err = l.cluster.Keyring().Use(argument)
	case "retire":
		err = l.cluster.Keyring().Retire(argument)
	case "cycle":
		err = repeat(argument, func() error { return cycle(ctx) })
	case "state":
		err = l.state()
	default:
		err = fmt.Errorf("%s is not a command", command)
	}
	return text, err
}

func repeat(count string, act func() error) error {
	times, err := strconv.Atoi(count)
	for number := 0; number < times && err == nil; number++ {
		err = act()
	}
	return err
}

// cycle starts a second cluster, reads one event, and closes it.
func cycle(ctx context.Context) error {
	within, stop := context.WithTimeout(ctx, readyWithin)
	defer stop()
	cluster, err := seafoam.Start(within, seafoam.WithClusterName("cycle"), seafoam.WithListenIP("127.0.0.1"),
		seafoam.WithListenPort(0), seafoam.With("name", ""), seafoam.With("lighthouses", ""),
		seafoam.WithIsLighthouse(false), seafoam.With("state_dir", ""))
	if err != nil {
		return err
	}
	defer cluster.Close()
	events, err := cluster.Subscribe(seafoam.Initial())
	if err != nil {
		return err
	}
	defer events.Close()
	if err := cluster.Ready(within, 1); err != nil {
		return err
	}
	if _, err := events.Next(within); err != nil {
		return err
	}
	return cluster.Close()
}

func (l *load) state() error {
	debug.FreeOSMemory() // so that samples show only live memory
	stats, err := l.cluster.Stats()
	if err != nil {
		return err
	}
	rows := map[string]uint64{}
	for row, value := range stats.All() {
		rows[row.Name] = value
	}
	text, err := json.Marshal(rows)
	if err == nil {
		say(`{"event":"state","at":%d,"heard":%d,"got":%d,"lagged":%d,"taken":%d,"missed":%d,"stats":%s}`,
			now(), l.heard.Load(), l.got.Load(), l.lagged.Load(), l.taken.Load(), l.missed.Load(), text)
	}
	return err
}

package seafoam_test

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func TestCallbacksAreCalled(t *testing.T) {
	a, b := startTwo(t)
	type change struct {
		name   string
		status seafoam.NodeStatus
	}
	changes, payloads, kinds := make(chan change, 100), make(chan string, 100), make(chan seafoam.EventKind, 100)
	must1(a.OnStatus(func(node *seafoam.Node, status seafoam.NodeStatus) {
		changes <- change{node.Name, status}
	}))(t)
	must1(a.OnBroadcast(func(origin *seafoam.Node, payload []byte) {
		payloads <- origin.Name + ": " + string(payload)
	}))(t)
	must1(a.OnEvent(func(event seafoam.Event) { kinds <- event.Kind() }))(t)
	must1(b.Broadcast([]byte("hello")))(t)
	if payload := receive(t, payloads, "the broadcast"); payload != "b: hello" {
		t.Errorf("heard %q", payload)
	}
	must(t, b.Leave(soon(t)))
	for receive(t, changes, "leaving") != (change{"b", seafoam.StatusLeft}) {
	}
	must(t, a.Close())
	close(kinds) // nothing is called after Close: a send would panic, and be seen below
	seen := map[seafoam.EventKind]int{}
	for kind := range kinds {
		seen[kind]++
	}
	if seen[seafoam.KindBroadcast] != 1 || seen[seafoam.KindStatus] == 0 || seen[seafoam.KindClosed] != 1 {
		t.Errorf("kinds were %v", seen)
	}
}

func TestACallbackRemovesItself(t *testing.T) {
	a, b := startTwo(t)
	var calls atomic.Int32
	installed := make(chan func(), 1)
	returned := make(chan struct{})
	remove := must1(a.OnBroadcast(func(*seafoam.Node, []byte) {
		calls.Add(1)
		self := <-installed
		self()
		close(returned)
	}))(t)
	installed <- remove
	reader := must1(a.Subscribe())(t)
	must1(b.Broadcast([]byte("one")))(t)
	receive(t, returned, "removal")
	label := must1(b.Broadcast([]byte("two")))(t)
	awaitBroadcast(t, reader, label)
	remove()
	if calls.Load() != 1 {
		t.Errorf("%d calls", calls.Load())
	}
}

func TestACallbackMakesCallsAndClosesItsCluster(t *testing.T) {
	a, b := startTwo(t)
	done := make(chan error, 1)
	must1(a.OnBroadcast(func(origin *seafoam.Node, _ []byte) {
		_, err := a.Broadcast([]byte("back"))
		if _, ping := a.PingNode(context.Background(), origin.Name); err == nil {
			err = ping
		}
		if _, again := a.OnStatus(func(*seafoam.Node, seafoam.NodeStatus) {}); err == nil {
			err = again
		}
		if closing := a.Close(); err == nil {
			err = closing
		}
		done <- err
	}))(t)
	must1(b.Broadcast([]byte("go")))(t)
	must(t, receive(t, done, "the call"))
}

func TestClosingInACallbackLetsTheOthersFinish(t *testing.T) {
	a, b := startTwo(t)
	var hasLeft atomic.Bool
	must1(a.OnStatus(func(_ *seafoam.Node, status seafoam.NodeStatus) {
		hasLeft.Store(status == seafoam.StatusLeft)
	}))(t)
	done := make(chan error, 1)
	must1(a.OnBroadcast(func(*seafoam.Node, []byte) {
		done <- errors.Join(a.Leave(context.Background()), a.Close())
	}))(t)
	must1(b.Broadcast([]byte("quit")))(t)
	must(t, receive(t, done, "the call"))
	if !hasLeft.Load() {
		t.Error("the other callback has not seen the node leave")
	}
}

func TestRemovalWaitsForARunningCall(t *testing.T) {
	a, b := startTwo(t)
	began, finish := make(chan struct{}), make(chan struct{})
	var finished atomic.Bool
	remove := must1(a.OnBroadcast(func(*seafoam.Node, []byte) {
		close(began)
		<-finish
		finished.Store(true)
	}))(t)
	must1(b.Broadcast([]byte("one")))(t)
	receive(t, began, "the call")
	time.AfterFunc(50*time.Millisecond, func() { close(finish) })
	begin := time.Now()
	remove()
	if !finished.Load() && time.Since(begin) < callbackWait {
		t.Error("removal returned while the call ran")
	}
}

func TestRemovalAndCloseOutlastACallbackThatHangs(t *testing.T) {
	a, b := startTwo(t)
	began, finish := make(chan struct{}, 2), make(chan struct{})
	defer close(finish)
	stuck := func(*seafoam.Node, []byte) {
		began <- struct{}{}
		<-finish
	}
	remove := must1(a.OnBroadcast(stuck))(t)
	must1(a.OnBroadcast(stuck))(t)
	must1(b.Broadcast([]byte("one")))(t)
	receive(t, began, "a call")
	receive(t, began, "the other call")
	finishes(t, "removal", remove)
	finishes(t, "closing", func() { must(t, a.Close()) })
}

func TestACallbackThatPanicsIsLoggedAndStays(t *testing.T) {
	lines := capture(t, seafoam.LevelError)
	a, b := startTwo(t)
	must(t, seafoam.SetLogLevel(seafoam.LevelError))
	heard := make(chan string, 2)
	must1(a.OnBroadcast(func(_ *seafoam.Node, payload []byte) {
		heard <- string(payload)
		panic("on purpose\x00")
	}))(t)
	for _, text := range []string{"one", "two"} {
		must1(b.Broadcast([]byte(text)))(t)
		receive(t, heard, text)
	}
	for {
		line := receive(t, lines, "the line of the log")
		if line.level == seafoam.LevelError && strings.Contains(line.text, "on purpose") {
			break
		}
	}
}

type lineWriter chan string

func (lines lineWriter) Write(line []byte) (int, error) {
	lines <- string(line)
	return len(line), nil
}

func TestAPanicReachesTheLoggerOfItsCluster(t *testing.T) {
	capture(t, seafoam.LevelError)
	lines := make(lineWriter, 100)
	cluster := start(t, seafoam.WithLogger(slog.New(slog.NewTextHandler(lines, nil))))
	must(t, seafoam.SetLogLevel(seafoam.LevelError))
	must1(cluster.OnEvent(func(seafoam.Event) { panic("on purpose") }, seafoam.KindNode))(t)
	must(t, cluster.SetTag("state", "draining"))
	for !strings.Contains(receive(t, lines, "the line of the log"), "on purpose") {
	}
}

func TestACallbackCanCallGoexit(t *testing.T) {
	a, b := startTwo(t)
	remove := must1(a.OnBroadcast(func(*seafoam.Node, []byte) {
		runtime.Goexit()
	}))(t)
	must1(b.Broadcast([]byte("one")))(t)
	subscriptions(t, a, 0)
	finishes(t, "removal", remove)
}

func TestAFullTableOfSubscriptionsIsBusy(t *testing.T) {
	cluster := start(t)
	var open []*seafoam.Subscription
	var err error
	for range seafoam.LimitSubscriptions + 1 {
		var events *seafoam.Subscription
		if events, err = cluster.Subscribe(); err != nil {
			break
		}
		open = append(open, events)
	}
	if !errors.Is(err, seafoam.ErrBusy) || len(open) != seafoam.LimitSubscriptions {
		t.Errorf("after %d: %v", len(open), err)
	}
	failsWith(t, errorOf(cluster.OnEvent(func(seafoam.Event) {})), seafoam.ErrBusy)
	for _, events := range open {
		events.Close()
	}
	subscriptions(t, cluster, 0)
}

func TestPanicsReachThePanicHandler(t *testing.T) {
	problems := make(chan any, 1)
	handler := func(*seafoam.Cluster, seafoam.Event) { panic("expected") }
	cluster := start(t, seafoam.WithPanicHandler(func(problem any) { problems <- problem }),
		seafoam.WithEventHandler(handler, seafoam.KindClosed))
	must(t, cluster.Close())
	if problem := receive(t, problems, "the report of the panic"); problem != "expected" {
		t.Errorf("the panic is %v", problem)
	}
}

package seafoam_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"sync"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func TestSlowFiftyClustersRunInOneProcess(t *testing.T) {
	skipUnlessSlow(t)
	const count = 50
	slow := seafoam.WithHeartbeatMillis(250)
	first := start(t, slow, seafoam.WithName("n0"))
	seed := seededBy(t, first)
	clusters := []*seafoam.Cluster{first}
	for number := 1; number < count; number++ {
		clusters = append(clusters, start(t, slow, seed, seafoam.WithName(fmt.Sprint("n", number))))
	}
	for _, cluster := range clusters {
		must(t, cluster.Ready(soon(t), count))
	}
	events := must1(first.Subscribe())(t)
	label := must1(clusters[count-1].Broadcast([]byte("to all")))(t)
	awaitBroadcast(t, events, label)
	finishes(t, "closing all at once", func() {
		var closing sync.WaitGroup
		for _, cluster := range clusters {
			closing.Go(func() {
				if err := cluster.Close(); err != nil {
					t.Error(err)
				}
			})
		}
		closing.Wait()
	})
}

// A reader on its way into the wait, one in it, and a callback: the process ends all the same.
const exits = "SEAFOAM_TEST_EXIT"

// slow says whether the slow tests run.
var slow = os.Getenv("SLOW_TESTS") == "1"

// The report of `make test` finds the reason of a skip by the prefix "SKIP: ".
func skipUnlessSlow(t *testing.T) {
	t.Helper()
	if !slow {
		t.Skip("SKIP: slow; runs with SLOW_TESTS=1")
	}
}

func TestMain(m *testing.M) {
	if os.Getenv(exits) != "" {
		os.Exit(exitWithAClusterThatRuns())
	}
	if seed := os.Getenv(joins); seed != "" {
		os.Exit(joinAndWait(seed))
	}
	// What the library has to say about clusters that tests break is noise here.
	if err := seafoam.SetLogLevel(seafoam.LevelOff); err != nil {
		panic(err)
	}
	store, err := os.MkdirTemp("", "seafoam-store-")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(store)
	if err := os.Setenv(storeVariable, store); err != nil {
		panic(err)
	}
	m.Run()
}

func exitWithAClusterThatRuns() int {
	ctx := context.Background()
	a, err := seafoam.Start(ctx, quiet("exit", seafoam.WithName("a"))...)
	if err != nil {
		return 3
	}
	node, err := a.LocalNode()
	if err != nil {
		return 4
	}
	b, err := seafoam.Start(ctx, quiet("exit", seafoam.WithName("b"), seafoam.WithInitialHosts(node.Address))...)
	if err != nil || b.Ready(ctx, 2) != nil {
		return 5
	}
	heard := make(chan struct{}, 1000)
	if _, err := a.OnEvent(func(seafoam.Event) {}); err != nil {
		return 6
	}
	for range 4 {
		events := a.Events(ctx)
		go func() {
			for range events {
				select {
				case heard <- struct{}{}:
				default:
				}
			}
		}()
	}
	go func() {
		for { // until the process is gone
			_, _ = b.Broadcast([]byte("busy"))
		}
	}()
	<-heard
	return 0
}

func TestAProcessCanExitWithRunningClusters(t *testing.T) {
	const atOnce = 8
	runs := 4
	if slow {
		runs = 100
	}
	program := must1(os.Executable())(t)
	places := make(chan struct{}, atOnce)
	var all sync.WaitGroup
	for run := range runs {
		places <- struct{}{}
		all.Go(func() {
			defer func() { <-places }()
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			command := exec.CommandContext(ctx, program)
			command.Env = append(os.Environ(), exits+"=1")
			if output, err := command.CombinedOutput(); err != nil || len(output) > 0 {
				t.Errorf("run %d: %v, %s", run, err, output)
			}
		})
	}
	all.Wait()
}

// What is kept of an event stays as it is, whatever comes afterwards and whoever writes to payloads.
func TestEventsThatAreKeptDoNotChange(t *testing.T) {
	clusters := startAll(t, "a", "b")
	events := subscribeTo(t, clusters[0], seafoam.KindBroadcast)
	const count = 300
	kept := map[string]*seafoam.BroadcastEvent{}
	go func() {
		for number := range count {
			for {
				if _, err := clusters[1].Broadcast([]byte(fmt.Sprintf("payload %03d", number))); err == nil {
					break
				}
				time.Sleep(time.Millisecond) // as many wait as may
			}
		}
	}()
	for event := range events.All(soon(t)) {
		heard, ok := event.(*seafoam.BroadcastEvent)
		if !ok {
			t.Fatalf("a strange event: %+v", event)
		}
		_ = append(heard.Bytes, "which must not reach what lies behind"...)
		kept[string(heard.Bytes)] = heard
		clear(heard.Bytes[:8])
		if len(kept) == count {
			break
		}
	}
	for text, event := range kept {
		if string(event.Bytes[8:]) != text[8:] || event.Origin.Name != "b" || event.Bytes[0] != 0 {
			t.Errorf("%q became %q of %v", text, event.Bytes, event.Origin)
		}
	}
	if len(kept) != count {
		t.Errorf("%d of %d came", len(kept), count)
	}
}

// A subscription that waits takes little: what batches are read into belongs to those who read.
func TestAnIdleSubscriptionUsesLittleMemory(t *testing.T) {
	const count, most = 500, 128 << 10
	cluster := start(t)
	before := resident(t)
	ctx, cancel := context.WithCancel(context.Background())
	var readers sync.WaitGroup
	for range count {
		events := must1(cluster.Subscribe(seafoam.Initial()))(t)
		readers.Go(func() {
			for range events.All(ctx) {
			}
		})
	}
	if each := (resident(t) - before) / count; each > most {
		t.Errorf("a subscription takes %d bytes, at most %d are fine", each, most)
	}
	cancel()
	readers.Wait()
}

package seafoam_test

import (
	"context"
	"testing"
	"time"

	engine "seafoam.internal/seafoam"
	"seafoam.internal/seafoam/classic"
)

// patience is how long a test waits for what must happen.
const patience = 20 * time.Second

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// must1 is must for a call with a result: must1(call())(t).
func must1[T any](value T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		must(t, err)
		return value
	}
}

func soon(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx
}

// await receives until a value fulfils a condition.
func await[T any](t *testing.T, values <-chan T, found func(T) bool) T {
	t.Helper()
	late := time.After(patience)
	var seen []T
	for {
		select {
		case value := <-values:
			if found(value) {
				return value
			}
			seen = append(seen, value)
		case <-late:
			t.Fatalf("it did not come, but %v", seen)
		}
	}
}

type change struct {
	node   *seafoam.Node
	status seafoam.NodeStatus
}

// changes is a listener that passes what it receives to a test.
type changes chan change

func (c changes) OnChange(node *seafoam.Node, status seafoam.NodeStatus) { c <- change{node, status} }

func (c changes) await(t *testing.T, node *seafoam.Node, status seafoam.NodeStatus) {
	t.Helper()
	await(t, c, func(each change) bool { return each == change{node, status} })
}

type broadcasts chan *seafoam.Broadcast

func (b broadcasts) OnBroadcast(broadcast *seafoam.Broadcast) { b <- broadcast }

// fresh makes a test begin, and end, in a process that has not used the package.
func fresh(t *testing.T) {
	t.Helper()
	seafoam.Reset()
	t.Cleanup(seafoam.Reset)
	seafoam.SetClusterName(t.Name())
	t.Setenv(seafoam.EnvVarListenPort, "0")
	seafoam.SetMulticastEnabled(false)
	seafoam.SetHeartbeatMillis(50)
	seafoam.SetMinPingTime(100)
	seafoam.SetLogThreshold(seafoam.LogOff)
}

// begin runs the node until the test ends. It returns the node itself.
func begin(t *testing.T) (*seafoam.Node, changes) {
	t.Helper()
	heard := make(changes, 1000)
	seafoam.AddStatusListener(heard)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		seafoam.Begin()
	}()
	self := await(t, heard, func(each change) bool { return each.status == seafoam.StatusAlive }).node
	t.Cleanup(func() {
		must(t, seafoam.Cluster().Close())
		<-ended
	})
	return self, heard
}

// peer starts another member, with today's package.
func peer(t *testing.T, more ...engine.Option) *engine.Cluster {
	t.Helper()
	options := append([]engine.Option{engine.WithoutEnvironment(), engine.WithClusterName(t.Name()),
		engine.WithListenPort(0), engine.WithMulticastEnabled(false), engine.WithHeartbeatMillis(50),
		engine.WithMinPingTimeMillis(100), engine.WithSuspicionFloorMillis(400)}, more...)
	cluster := must1(engine.Start(context.Background(), options...))(t)
	t.Cleanup(func() { must(t, cluster.Close()) })
	return cluster
}

func addressOf(t *testing.T, cluster *engine.Cluster) string {
	t.Helper()
	return must1(cluster.LocalNode())(t).Address
}

package seafoam_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// patience is how long a test waits for what must happen.
const patience = 20 * time.Second

// endlessMillis is for a lease or timeout that must not expire during a test.
const endlessMillis = 600_000

// storeVariable names the store_dir of all tests, and of the processes that they start.
const storeVariable = "TEST_STORE_DIR"

// callbackWait is how long a call waits for a running callback.
const callbackWait = seafoam.LimitCallbackWaitMillis * time.Millisecond

type named struct {
	Name, Doc, Kind, Shape string
	Number                 int
	Fields, Arguments      []named
}

// table reads one table of the manifest.
func table[T any](t *testing.T, name string) T {
	t.Helper()
	text := must1(os.ReadFile(filepath.Join("..", "include", "seafoam-api.json")))(t)
	var tables map[string]json.RawMessage
	must(t, json.Unmarshal(text, &tables))
	var rows T
	if err := json.Unmarshal(tables[name], &rows); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	return rows
}

func pascal(name string) string {
	made := ""
	for part := range strings.SplitSeq(strings.ToLower(name), "_") {
		if part == "ip" || part == "id" {
			made += strings.ToUpper(part)
		} else {
			made += strings.ToUpper(part[:1]) + part[1:]
		}
	}
	return made
}

// expiring returns a context that ends after this time, or with the test.
func expiring(t *testing.T, limit time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	t.Cleanup(cancel)
	return ctx
}

func soon(t *testing.T) context.Context { return expiring(t, patience) }

// quiet are the options of every test: no multicast, any free port, nothing from the environment.
func quiet(cluster string, more ...seafoam.Option) []seafoam.Option {
	return append([]seafoam.Option{
		seafoam.WithoutEnvironment(), seafoam.WithClusterName(cluster), seafoam.WithListenPort(0),
		seafoam.WithMulticastEnabled(false), seafoam.WithHeartbeatMillis(50),
		seafoam.WithMinPingTimeMillis(100), seafoam.WithSuspicionFloorMillis(400),
		seafoam.WithLogLevel(seafoam.LevelOff),
		seafoam.WithArbiter("none"), // in a container, groups and exclusive calls need the setting
		seafoam.WithStoreDir(os.Getenv(storeVariable)),
	}, more...)
}

// start begins a node that is closed when the test ends.
func start(t testing.TB, more ...seafoam.Option) *seafoam.Cluster {
	t.Helper()
	cluster := must1(seafoam.Start(context.Background(), quiet(t.Name(), more...)...))(t)
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Error(err)
		}
	})
	return cluster
}

// seededBy makes a new node join this one.
func seededBy(t *testing.T, cluster *seafoam.Cluster) seafoam.Option {
	t.Helper()
	return seafoam.WithInitialHosts(local(t, cluster).Address)
}

// startEach begins nodes of these names. The first is the seed of the others.
func startEach(t *testing.T, names []string, more ...seafoam.Option) []*seafoam.Cluster {
	t.Helper()
	var clusters []*seafoam.Cluster
	for _, name := range names {
		options := append([]seafoam.Option{seafoam.WithName(name)}, more...)
		if len(clusters) > 0 {
			options = append(options, seededBy(t, clusters[0]))
		}
		clusters = append(clusters, start(t, options...))
	}
	return clusters
}

// startAll begins nodes of these names that know each other.
func startAll(t *testing.T, names ...string) []*seafoam.Cluster {
	t.Helper()
	clusters := startEach(t, names)
	for _, cluster := range clusters {
		must(t, cluster.Ready(soon(t), len(names)))
	}
	return clusters
}

// startTwo begins the nodes a and b, which know each other.
func startTwo(t *testing.T) (a, b *seafoam.Cluster) {
	t.Helper()
	clusters := startAll(t, "a", "b")
	return clusters[0], clusters[1]
}

func local(t testing.TB, cluster *seafoam.Cluster) *seafoam.Node {
	t.Helper()
	return must1(cluster.LocalNode())(t)
}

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

// errorOf drops the result of a call.
func errorOf[T any](_ T, err error) error { return err }

// failsWith checks that err matches the wanted error, and that its text contains all parts.
func failsWith(t *testing.T, err, wanted error, parts ...string) {
	t.Helper()
	if !errors.Is(err, wanted) {
		t.Errorf("the error is %v, not %v", err, wanted)
		return
	}
	for _, part := range parts {
		if !contains(err.Error(), part) {
			t.Errorf("%q does not contain %q", err, part)
		}
	}
}

// eventually waits until a condition holds.
func eventually(t *testing.T, what string, holds func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("%s did not happen", what)
		}
	}
}

func subscribeTo(t *testing.T, cluster *seafoam.Cluster, kind seafoam.EventKind) *seafoam.Subscription {
	t.Helper()
	return must1(cluster.Subscribe(seafoam.OnlyKinds(kind)))(t)
}

// await reads until an event of this type fulfils a condition.
func await[E seafoam.Event](t *testing.T, events *seafoam.Subscription, found func(E) bool) E {
	t.Helper()
	var seen []seafoam.Event
	for event := range events.All(soon(t)) {
		if wanted, ok := event.(E); ok && found(wanted) {
			return wanted
		}
		seen = append(seen, event)
	}
	var none E
	t.Fatalf("no such %T came, but %v", none, seen)
	return none
}

func awaitStatus(t *testing.T, events *seafoam.Subscription, name string, status seafoam.NodeStatus) *seafoam.StatusEvent {
	t.Helper()
	return await(t, events, func(event *seafoam.StatusEvent) bool {
		return event.Node.Name == name && event.Status == status
	})
}

func awaitBroadcast(t *testing.T, events *seafoam.Subscription, label string) {
	t.Helper()
	await(t, events, func(event *seafoam.BroadcastEvent) bool { return event.Label() == label })
}

// receive waits for a value.
func receive[T any](t *testing.T, from <-chan T, what string) T {
	t.Helper()
	select {
	case value := <-from:
		return value
	case <-time.After(patience):
		var none T
		t.Fatalf("%s did not happen", what)
		return none
	}
}

// finishes fails if a function hangs.
func finishes(t *testing.T, what string, run func()) {
	t.Helper()
	done := make(chan struct{})
	go func() {
		defer close(done)
		run()
	}()
	receive(t, done, "the end of "+what)
}

func contains(text, part string) bool { return strings.Contains(text, part) }

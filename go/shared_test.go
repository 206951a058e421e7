package seafoam_test

import (
	"context"
	"errors"
	"net"
	"testing"

	"seafoam.internal/seafoam"
)

func TestAllCallersShareOneCluster(t *testing.T) {
	t.Cleanup(func() { must(t, seafoam.LeaveShared(context.Background())) })
	if _, err := seafoam.Shared(soon(t), quiet(t.Name(), seafoam.WithDatacenter(999))...); !errors.Is(err, seafoam.ErrInvalidConfig) {
		t.Fatalf("a wrong value: %v", err)
	}
	other := start(t)
	events := must1(other.Subscribe())(t)
	options := quiet(t.Name(), seafoam.WithName("shared"), seededBy(t, other))
	ctx, found := soon(t), make(chan *seafoam.Cluster)
	for range 8 {
		go func() {
			cluster, _ := seafoam.Shared(ctx, options...) // nil after an error
			found <- cluster
		}()
	}
	first := <-found
	for range 7 {
		if cluster := <-found; cluster == nil || cluster != first {
			t.Errorf("the clusters are %p and %p", first, cluster)
		}
	}
	var own *seafoam.Subscription
	if must1(seafoam.Shared(ctx, seafoam.WithDatacenter(255), seafoam.WithSubscription(&own, seafoam.Initial())))(t) != first {
		t.Error("a value that the cluster has gives another one")
	}
	awaitStatus(t, own, local(t, other).Name, seafoam.StatusAlive)
	failsWith(t, errorOf(seafoam.Shared(ctx, seafoam.WithName("second"))), seafoam.ErrInvalidConfig, `name = "shared", not "second"`)
	key := must1(seafoam.GenerateKey())(t)
	if _, err := seafoam.Shared(ctx, seafoam.With(seafoam.KeyKeys, key)); err == nil || contains(err.Error(), key) {
		t.Errorf("another key: %v", err)
	}

	awaitStatus(t, events, "shared", seafoam.StatusAlive)
	must(t, seafoam.LeaveShared(ctx))
	awaitStatus(t, events, "shared", seafoam.StatusLeft)
	second := must1(seafoam.Shared(ctx, quiet(t.Name())...))(t)
	must(t, second.Close())
	if third := must1(seafoam.Shared(ctx))(t); !first.IsClosed() || third == second || third.IsClosed() {
		t.Error("a closed cluster was not replaced")
	}
	must1(seafoam.Shared(ctx, quiet(t.Name())...))(t) // it has the earlier settings
}

func TestTheSharedClusterTakesAnotherPortBeyondLoopback(t *testing.T) {
	t.Cleanup(func() { must(t, seafoam.LeaveShared(context.Background())) })
	if holder, err := net.ListenPacket("udp", "127.0.0.1:9999"); err == nil { // otherwise another process has it
		defer holder.Close()
	}
	cluster := must1(seafoam.Shared(soon(t), seafoam.WithClusterName("go-shared-port"), seafoam.WithListenIP("0.0.0.0"),
		seafoam.WithAdvertiseAddress("127.0.0.1"), seafoam.WithInsecure(true), seafoam.WithMulticastEnabled(false)))(t)
	if port := local(t, cluster).Port; port == 9999 {
		t.Errorf("port %d", port)
	}
}

package seafoam_test

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

func TestEventsAndStatisticsHaveTheirFields(t *testing.T) {
	a := start(t, seafoam.WithName("a"))
	events := must1(a.Subscribe())(t)
	b := start(t, seafoam.WithName("b"), seededBy(t, a))
	joined := awaitStatus(t, events, "b", seafoam.StatusAlive)
	if joined.Source == "" || joined.Node.Generation == 0 {
		t.Errorf("the event is %+v of %+v", joined, joined.Node)
	}
	must(t, b.Ready(soon(t), 2))
	label := must1(b.Broadcast(nil))(t)
	awaitBroadcast(t, events, label)
	if took := must1(a.PingNode(soon(t), "b"))(t); took <= 0 || took > patience {
		t.Errorf("the round trip took %v", took)
	}
	must(t, b.Leave(soon(t)))
	if awaitStatus(t, events, "b", seafoam.StatusLeft).Node.IsHealthy() {
		t.Error("a node that has left is healthy")
	}
	if stats := must1(a.Stats())(t); stats.Members != 2 || stats.MembersLeft != 1 || stats.BroadcastsReceived != 1 {
		t.Errorf("the statistics are %+v", stats)
	}
}

func TestWhyHasAllFields(t *testing.T) {
	t.Parallel()
	clusters := startAll(t, "a", "b", "victim")
	events := subscribeTo(t, clusters[0], seafoam.KindStatus)
	must(t, clusters[2].Abort())
	awaitStatus(t, events, "victim", seafoam.StatusSuspected)
	awaitStatus(t, events, "victim", seafoam.StatusDead)
	why := must1(clusters[0].Why("victim"))(t)
	if why.Node.Status != seafoam.StatusDead || why.Source == "" || why.OwnHealth > 8 {
		t.Errorf("a strange reason: %+v", why)
	}
	if why.Accuser != "a" && why.Accuser != "b" || !slices.Contains(why.WitnessHints, seafoam.HintGone) {
		t.Errorf("a strange accusation: %+v", why)
	}
	if len(why.WitnessHints) != len(why.Witnesses) || len(why.WitnessMillis) != len(why.Witnesses) {
		t.Errorf("witnesses without hint or time: %+v", why)
	}
	if why.SuspectedMillis < why.SinceMillis || why.HeardMillis < why.SuspectedMillis {
		t.Errorf("strange times: %+v", why)
	}
	if helpers := append(why.HelpersFailed, why.HelpersSilent...); len(helpers) > 1 {
		t.Errorf("strange helpers: %+v", why)
	}
	if healthy := must1(clusters[0].HealthyNodes())(t); len(healthy) != 2 {
		t.Errorf("healthy are %v", healthy)
	}
	if all := must1(clusters[0].AllNodes())(t); len(all) != 3 || all[2].Name != "victim" {
		t.Errorf("all are %v", all)
	}
}

func TestAReceiptFailsWithACancelledContext(t *testing.T) {
	failsWith(t, errorOf(start(t).BroadcastWithReceipt(cancelled(), nil, patience)), context.Canceled)
}

func TestCallsAboutANodeReturnItAndRefuseClaims(t *testing.T) {
	a := startAll(t, "a", "b")[0]
	const address = "127.0.0.1:9"
	if added := must1(a.AddNode(address))(t); added.Status != seafoam.StatusUnknown || added.Name != address {
		t.Errorf("added %+v", added)
	}
	if removed := must1(a.RemoveNode(address))(t); removed.Name != address {
		t.Errorf("removed %+v", removed)
	}
	must(t, a.TouchNode("b"))
	for _, claim := range []seafoam.Claim{seafoam.ClaimRank(seafoam.RankLeader), seafoam.ClaimDatacenter(3)} {
		err := a.UpdateNodeStatus("b", seafoam.StatusAlive, claim)
		failsWith(t, err, seafoam.ErrInvalidConfig)
	}
}

func TestSettingsAreReadAndChanged(t *testing.T) {
	cluster := start(t, seafoam.WithDatacenter(7))
	if value := must1(cluster.Get(seafoam.KeyDatacenter))(t); value != "7" {
		t.Errorf("datacenter is %s", value)
	}
	must(t, cluster.SetHeartbeatMillis(75))
	if value := must1(cluster.Get(seafoam.KeyHeartbeatMillis))(t); value != "75" {
		t.Errorf("heartbeat_millis is %s", value)
	}
	must(t, cluster.Set(seafoam.KeyMaxBroadcastBytes, "3"))
	failsWith(t, errorOf(cluster.Broadcast([]byte("four"))), seafoam.ErrPayloadTooLarge)
	if node := local(t, cluster); node.Datacenter != 7 || !node.IP.IsLoopback() || node.Port == 0 || len(node.Tags) != 0 {
		t.Errorf("a strange node: %+v", node)
	}
}

func TestOptionsTakePrecedenceOverTheEnvironment(t *testing.T) {
	t.Setenv(seafoam.EnvDatacenter, "9")
	t.Setenv(seafoam.EnvName, "from-environment")
	ask := func(options ...seafoam.Option) *seafoam.Node {
		cluster := must1(seafoam.Start(context.Background(), options...))(t)
		defer cluster.Close()
		return local(t, cluster)
	}
	options := quiet(t.Name(), seafoam.WithName("from-program"))
	if node := ask(options[1:]...); node.Datacenter != 9 || node.Name != "from-program" {
		t.Errorf("with the environment: %+v", node)
	}
	if node := ask(options...); node.Datacenter != seafoam.DatacenterNone {
		t.Errorf("without the environment: %+v", node)
	}
}

func TestAbsentResultsAreErrNotFound(t *testing.T) {
	cluster := start(t)
	validity := must1(cluster.Validity())(t)
	if validity.State != seafoam.ValidityFallback || len(validity.Seen) != 0 || validity.Missing == nil {
		t.Errorf("validity is %+v", validity)
	}
	if cluster.IsValid() || cluster.IsLeader() {
		t.Error("valid or leader without a lighthouse")
	}
	if leader, err := cluster.Leader(); leader != nil || !errors.Is(err, seafoam.ErrNotFound) {
		t.Errorf("leader is %v, %v", leader, err)
	}
	if lease, err := cluster.Lease(); lease != nil || !errors.Is(err, seafoam.ErrNotFound) {
		t.Errorf("lease is %+v, %v", lease, err)
	}
	if node, err := cluster.Node("nobody"); node != nil || !errors.Is(err, seafoam.ErrNotFound) {
		t.Errorf("nobody is %v, %v", node, err)
	}
	before := time.Now().UnixMilli()
	if now := int64(seafoam.NowMillis()); now < before || now > time.Now().UnixMilli() {
		t.Errorf("now is %d, and was %d before", now, before)
	}
}

func TestMetadataIsThereFromTheFirstEvent(t *testing.T) {
	first := start(t)
	events := must1(first.Subscribe())(t)
	meta := []byte(" \x00\xff'")
	start(t, seafoam.WithName("b"), seafoam.WithMeta(meta), seededBy(t, first))
	if found := awaitStatus(t, events, "b", seafoam.StatusAlive).Node.Meta; !bytes.Equal(found, meta) {
		t.Errorf("the metadata is %q", found)
	}
	tooLong := seafoam.WithMeta(make([]byte, seafoam.LimitMetaBytes+1))
	failsWith(t, errorOf(seafoam.Start(soon(t), quiet(t.Name(), tooLong)...)), seafoam.ErrInvalidConfig)
}

func TestOnlyADeadNodeIsForgotten(t *testing.T) {
	t.Parallel()
	clusters := startAll(t, "a", "b")
	events := must1(clusters[0].Subscribe())(t)
	if node, err := clusters[0].Forget("b"); node != nil || !errors.Is(err, seafoam.ErrInvalidConfig) {
		t.Errorf("a healthy node: %v, %v", node, err)
	}
	must(t, clusters[1].Close())
	awaitStatus(t, events, "b", seafoam.StatusDead)
	if node := must1(clusters[0].Forget("b"))(t); node.Name != "b" || len(must1(clusters[0].AllNodes())(t)) != 1 {
		t.Errorf("%v was forgotten", node)
	}
}

package seafoam_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"seafoam.internal/seafoam"
)

func TestConfigurationErrorsNameKeyValueAndAcceptedValues(t *testing.T) {
	for _, row := range []struct {
		option seafoam.Option
		code   seafoam.ErrorCode
		words  []string
	}{
		{seafoam.WithHeartbeatMillis(3), seafoam.ErrInvalidConfig, []string{"heartbeat_millis", "3", "10 to 60000"}},
		{seafoam.WithListenPort(-1), seafoam.ErrInvalidConfig, []string{"listen_port", "-1"}},
		{seafoam.WithListenPort(1 << 40), seafoam.ErrInvalidConfig, []string{"listen_port", "1099511627776"}},
		{seafoam.WithClusterName(""), seafoam.ErrInvalidConfig, []string{"cluster_name"}},
		{seafoam.WithClusterName("a\x00b"), seafoam.ErrInvalidConfig, []string{"cluster_name", "NUL"}},
		{seafoam.WithClusterName("\xff"), seafoam.ErrInvalidConfig, []string{"UTF-8"}},
		{seafoam.WithName("two words"), seafoam.ErrInvalidConfig, []string{"name", "two words"}},
		{seafoam.WithLogLevel(99), seafoam.ErrInvalidConfig, []string{"log_level", "LogLevel(99)"}},
		{seafoam.WithPreferDatacenters(1, 300), seafoam.ErrInvalidConfig, []string{"prefer_datacenters", "1,300"}},
		{seafoam.With("no_such_key", "1"), seafoam.ErrInvalidConfig, []string{"no_such_key"}},
		{seafoam.With("a\x00b", "1"), seafoam.ErrInvalidConfig, []string{"key", "NUL"}},
		{seafoam.WithTags(map[string]string{"a": "1,b=2"}), seafoam.ErrInvalidConfig, []string{"tags", `"a"`, "comma"}},
		{seafoam.WithTags(map[string]string{"": "1"}), seafoam.ErrInvalidConfig, []string{"tags"}},
		{seafoam.WithListenIP("0.0.0.0"), seafoam.ErrKeyRequired, []string{"insecure"}},
		{seafoam.WithListenIP("192.0.2.1"), seafoam.ErrKeyRequired, []string{"insecure"}},
	} {
		cluster, err := seafoam.Start(context.Background(), quiet(t.Name(), row.option)...)
		if cluster != nil || !errors.Is(err, row.code) {
			t.Errorf("%v: %v, not %v", row.words, err, row.code)
			continue
		}
		for _, word := range row.words {
			if !strings.Contains(err.Error(), word) {
				t.Errorf("%q does not tell %q", err, word)
			}
		}
	}
}

func TestAnErrorMatchesOnlyItsCode(t *testing.T) {
	_, err := seafoam.Start(context.Background(), seafoam.WithHeartbeatMillis(3))
	var failure *seafoam.Error
	if !errors.As(err, &failure) || failure.Code != seafoam.ErrInvalidConfig || failure.Message == "" {
		t.Fatalf("a strange error: %#v", err)
	}
	for code := seafoam.ErrInvalidConfig; code <= seafoam.ErrInternal; code++ {
		if errors.Is(err, code) != (code == seafoam.ErrInvalidConfig) {
			t.Errorf("it is %v: %v", code, errors.Is(err, code))
		}
	}
	if text := fmt.Sprint(err); !strings.HasPrefix(text, "seafoam: ") || !strings.HasSuffix(text, "(invalid_config)") {
		t.Errorf("it reads %q", text)
	}
}

func TestAnAddressInUse(t *testing.T) {
	port := int(local(t, start(t)).Port)
	failsWith(t, errorOf(seafoam.Start(context.Background(), quiet(t.Name(), seafoam.WithListenPort(port))...)), seafoam.ErrAddressInUse)
}

func TestBadArguments(t *testing.T) {
	cluster := start(t)
	ctx := soon(t)
	refused := map[string]struct {
		err  error
		code seafoam.ErrorCode
	}{
		"PingNode":           {errorOf(cluster.PingNode(ctx, "nobody")), seafoam.ErrUnknownNode},
		"PingNode, NUL":      {errorOf(cluster.PingNode(ctx, "no\x00body")), seafoam.ErrInvalidConfig},
		"Why":                {errorOf(cluster.Why("nobody")), seafoam.ErrUnknownNode},
		"RemoveNode":         {errorOf(cluster.RemoveNode("nobody")), seafoam.ErrUnknownNode},
		"RemoveNode, self":   {errorOf(cluster.RemoveNode(local(t, cluster).Name)), seafoam.ErrInvalidAddress},
		"AddNode":            {errorOf(cluster.AddNode("not an address")), seafoam.ErrInvalidAddress},
		"TouchNode":          {cluster.TouchNode("nobody"), seafoam.ErrUnknownNode},
		"UpdateNodeStatus":   {cluster.UpdateNodeStatus("nobody", seafoam.StatusDead), seafoam.ErrUnknownNode},
		"UpdateNodeStatus 9": {cluster.UpdateNodeStatus("nobody", 9), seafoam.ErrInvalidConfig},
		"Owners":             {errorOf(cluster.Owners("key", -1, nil)), seafoam.ErrInvalidConfig},
		"Owner, NUL":         {errorOf(cluster.Owner("key", map[string]string{"a\x00": "b"})), seafoam.ErrInvalidConfig},
		"Broadcast":          {errorOf(cluster.Broadcast(make([]byte, seafoam.LimitBroadcastBytes+1))), seafoam.ErrPayloadTooLarge},
		"Receipt":            {errorOf(cluster.BroadcastWithReceipt(ctx, make([]byte, seafoam.LimitBroadcastBytes+1), patience)), seafoam.ErrPayloadTooLarge},
		"Receipt, negative":  {errorOf(cluster.BroadcastWithReceipt(ctx, nil, -1)), seafoam.ErrInvalidConfig},
		"Get":                {errorOf(cluster.Get("no_such_key")), seafoam.ErrInvalidConfig},
		"Set, fixed":         {cluster.Set(seafoam.KeyName, "other"), seafoam.ErrInvalidConfig},
		"SetHeartbeatMillis": {cluster.SetHeartbeatMillis(1), seafoam.ErrInvalidConfig},
		"SetTags":            {cluster.SetTags(map[string]string{"a": "b,c"}), seafoam.ErrInvalidConfig},
		"SetTag":             {cluster.SetTag("a", "b,c"), seafoam.ErrInvalidConfig},
		"SetMeta":            {cluster.SetMeta(make([]byte, seafoam.LimitMetaBytes+1)), seafoam.ErrPayloadTooLarge},
		"SetTag, NUL":        {cluster.SetTag("a", "\x00"), seafoam.ErrInvalidConfig},
		"RemoveTag":          {cluster.RemoveTag("a,b"), seafoam.ErrInvalidConfig},
		"Join":               {errorOf(cluster.Join(ctx, "no address")), seafoam.ErrInvalidAddress},
		"Send":               {cluster.Send(ctx, "nobody", []byte("x")), seafoam.ErrUnknownNode},
		"Resign":             {cluster.Resign(ctx), seafoam.ErrNotLeader},
		"TransferLeadership": {cluster.TransferLeadership(ctx, "nobody"), seafoam.ErrNotLeader},
		"Ready":              {cluster.Ready(ctx, -1), seafoam.ErrInvalidConfig},
		"ReadyValid":         {cluster.ReadyValid(ctx, 1), seafoam.ErrNotValid},
		"capacity 0":         {errorOf(cluster.Subscribe(seafoam.Capacity(0))), seafoam.ErrInvalidConfig},
		"capacity too large": {errorOf(cluster.Subscribe(seafoam.Capacity(seafoam.LimitEventCapacityMaximum + 1))), seafoam.ErrInvalidConfig},
		"kind 99":            {errorOf(cluster.Subscribe(seafoam.OnlyKinds(99))), seafoam.ErrInvalidConfig},
		"OnEvent":            {errorOf(cluster.OnEvent(nil)), seafoam.ErrInvalidConfig},
		"OnStatus":           {errorOf(cluster.OnStatus(nil)), seafoam.ErrInvalidConfig},
		"OnBroadcast":        {errorOf(cluster.OnBroadcast(nil)), seafoam.ErrInvalidConfig},
	}
	for name, result := range refused {
		if !errors.Is(result.err, result.code) {
			t.Errorf("%s: %v, not %v", name, result.err, result.code)
		}
	}
}

// onClosed are all calls that answer ErrClosed once the cluster is closed.
func onClosed(cluster *seafoam.Cluster) map[string]error {
	ctx := context.Background()
	remove, onEvent := cluster.OnEvent(func(seafoam.Event) {})
	remove() // nothing to remove, and harmless
	return map[string]error{
		"LocalNode":            errorOf(cluster.LocalNode()),
		"AllNodes":             errorOf(cluster.AllNodes()),
		"HealthyNodes":         errorOf(cluster.HealthyNodes()),
		"Node":                 errorOf(cluster.Node("a")),
		"AddNode":              errorOf(cluster.AddNode("127.0.0.1:1")),
		"RemoveNode":           errorOf(cluster.RemoveNode("a")),
		"PingNode":             errorOf(cluster.PingNode(ctx, "a")),
		"Why":                  errorOf(cluster.Why("a")),
		"Broadcast":            errorOf(cluster.Broadcast(nil)),
		"BroadcastWithReceipt": errorOf(cluster.BroadcastWithReceipt(ctx, nil, patience)),
		"Leader":               errorOf(cluster.Leader()),
		"Lease":                errorOf(cluster.Lease()),
		"Validity":             errorOf(cluster.Validity()),
		"Owner":                errorOf(cluster.Owner("a", nil)),
		"Owners":               errorOf(cluster.Owners("a", 1, nil)),
		"Stats":                errorOf(cluster.Stats()),
		"Get":                  errorOf(cluster.Get("name")),
		"Subscribe":            errorOf(cluster.Subscribe()),
		"OnEvent":              onEvent,
		"Set":                  cluster.Set("name", "a"),
		"SetTags":              cluster.SetTags(nil),
		"SetTag":               cluster.SetTag("a", "b"),
		"RemoveTag":            cluster.RemoveTag("a"),
		"SetMeta":              cluster.SetMeta(nil),
		"Join":                 errorOf(cluster.Join(ctx)),
		"Send":                 cluster.Send(ctx, "a", nil),
		"Ready":                cluster.Ready(ctx, 1),
		"Leave":                cluster.Leave(ctx),
		"Resign":               cluster.Resign(ctx),
		"TransferLeadership":   cluster.TransferLeadership(ctx, "a"),
		"TouchNode":            cluster.TouchNode("a"),
		"UpdateNodeStatus":     cluster.UpdateNodeStatus("a", seafoam.StatusDead),
	}
}

func TestClosedAndZeroClustersReturnErrClosed(t *testing.T) {
	cluster := start(t)
	must(t, cluster.Close())
	must(t, cluster.Close())
	for _, closed := range []*seafoam.Cluster{cluster, {}} { // and one that was never started
		for name, err := range onClosed(closed) {
			if !errors.Is(err, seafoam.ErrClosed) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if !closed.IsClosed() || closed.IsLeader() || closed.IsValid() || closed.Close() != nil {
			t.Error("it is not quite closed")
		}
		for event := range closed.Events(context.Background()) {
			ended, ok := event.(*seafoam.ClosedEvent)
			if !ok || !errors.Is(ended.Error, seafoam.ErrClosed) {
				t.Errorf("an event of a closed cluster: %+v", event)
			}
		}
	}
}

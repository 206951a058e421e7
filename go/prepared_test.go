package seafoam_test

import (
	"context"
	"errors"
	"testing"

	"seafoam.internal/seafoam"
)

// greet sends a message to each node as soon as it is seen, which may be before its Start returned.
func greet(t *testing.T, cluster *seafoam.Cluster) {
	t.Helper()
	must1(cluster.OnStatus(func(node *seafoam.Node, status seafoam.NodeStatus) {
		if status == seafoam.StatusAlive {
			go func() { _ = cluster.Send(context.Background(), node.Name, []byte("welcome")) }()
		}
	}))(t)
}

// Safety test: never retried.
func TestSubscriptionsOfStartMissNothing(t *testing.T) {
	first := start(t, seafoam.WithName("first"))
	greet(t, first)
	var events *seafoam.Subscription
	heard := make(chan string, 1)
	start(t, seafoam.WithName("second"), seededBy(t, first),
		seafoam.WithSubscription(&events, seafoam.OnlyKinds(seafoam.KindMessage)),
		seafoam.WithEventHandler(func(cluster *seafoam.Cluster, event seafoam.Event) {
			heard <- local(t, cluster).Name + " heard " + string(event.(*seafoam.MessageEvent).Bytes)
		}, seafoam.KindMessage))
	for event := range events.All(soon(t)) {
		if message, ok := event.(*seafoam.MessageEvent); !ok || string(message.Bytes) != "welcome" {
			t.Errorf("the first event is %v", event)
		}
		break
	}
	if text := receive(t, heard, "the message"); text != "second heard welcome" {
		t.Error(text)
	}
}

func TestSubscriptionsOfAFailedStart(t *testing.T) {
	var events *seafoam.Subscription
	for _, option := range []seafoam.Option{
		seafoam.WithSubscription(nil), seafoam.WithEventHandler(nil),
		seafoam.WithSubscription(&events, seafoam.Capacity(0)),
	} {
		failsWith(t, errorOf(seafoam.Start(soon(t), quiet(t.Name(), option)...)), seafoam.ErrInvalidConfig)
	}
	taken := local(t, start(t)).Port
	port := seafoam.WithListenPort(int(taken))
	_, err := seafoam.Start(soon(t), quiet(t.Name(), port, seafoam.WithSubscription(&events))...)
	if !errors.Is(err, seafoam.ErrAddressInUse) || events != nil {
		t.Errorf("Start answered %v, events are %v", err, events)
	}
}

func TestTagsKeepTheirQuotesAndSpaces(t *testing.T) {
	tags := map[string]string{"a": ` b `, "c": `"d"`, "e": "f\ng=h", "i": "it's"}
	node := local(t, start(t, seafoam.WithTags(tags)))
	for name, value := range tags {
		if node.Tags[name] != value {
			t.Errorf("%s is %q and not %q", name, node.Tags[name], value)
		}
	}
}

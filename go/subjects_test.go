package seafoam_test

import (
	"context"
	"fmt"
	"runtime"
	"testing"

	"seafoam.internal/seafoam"
)

// subscribed returns a sender, and a member that has subscribed to all subjects.
func subscribed(t *testing.T) (sender, subscriber *seafoam.Group) {
	t.Helper()
	sender, subscriber, _ = pair(t, "chat")
	must(t, subscriber.Subscribe(soon(t), ">"))
	return sender, subscriber
}

func TestServeCallsTheHandlersOfSubjectsAndPresence(t *testing.T) {
	t.Parallel()
	client, server := subscribed(t)
	must(t, server.WatchPresence(">"))
	seen, release := make(chan string, 3), make(chan struct{})
	handlers := seafoam.Handlers{
		StopOnError: true,
		SubjectMessage: func(sender *seafoam.Node, subject string, payload []byte) error {
			seen <- fmt.Sprintf("%s %s %s", sender.Name, subject, payload)
			<-release
			return nil
		},
		SubjectRequest: func(_ *seafoam.Node, subject string, payload []byte) ([]byte, error) {
			return append([]byte(subject), payload[0]), nil
		},
		Presence: func(entry seafoam.PresenceEntry, joined bool) error {
			seen <- entryOf(entry) + joinedOrGone[joined]
			return nil
		},
	}
	serve(context.Background(), server, handlers)
	expect := func(line string) {
		if got := receive(t, seen, line); got != line {
			t.Errorf("%q instead of %q", got, line)
		}
	}
	failsWith(t, errorOf(client.RequestSubject(soon(t), "room.2", nil)), seafoam.ErrNotAvailable, "panic")
	must(t, client.PostSubject("room.1", []byte("hello")))
	expect("a room.1 hello")
	if got := must1(client.RequestSubject(soon(t), "room.2", []byte("?")))(t); string(got) != "room.2?" {
		t.Errorf("the response beside a blocked handler is %q", got)
	}
	close(release)
	must(t, client.Announce(soon(t), "room.1", "zoë", nil))
	expect("zoë room.1 a - joined")
}

func TestARequestToASubjectNeedsItsOwnHandler(t *testing.T) {
	t.Parallel()
	client, server := subscribed(t)
	echo := func(_ *seafoam.Node, payload []byte) ([]byte, error) { return payload, nil }
	serve(context.Background(), server, seafoam.Handlers{Request: echo})
	failsWith(t, errorOf(client.RequestSubject(soon(t), "room", nil)), seafoam.ErrNotAvailable)
}

func TestSubjectsAndKeysWithANulByteAreRejected(t *testing.T) {
	t.Parallel()
	group := join(t, startAll(t, "a"), "chat")[0]
	for _, err := range []error{
		group.PostSubject("room\x00.1", nil), group.Withdraw("room\x00", "ann"), group.Withdraw("room", "ann\x00"),
	} {
		failsWith(t, err, seafoam.ErrInvalidConfig)
	}
	must(t, group.PostSubject("room", nil))
}

func TestAPresenceEntryOutlivesTheHandleOfItsGroup(t *testing.T) {
	cluster := start(t)
	group, err := cluster.Group("directory")
	must(t, err)
	must(t, group.Announce(soon(t), "services", "api", nil))
	// The second join succeeds when the finalizer has released the first handle.
	ctx := soon(t)
	for group = nil; group == nil && ctx.Err() == nil; group, _ = cluster.Group("directory") {
		runtime.GC()
	}
	must(t, ctx.Err())
	entries, err := group.Presence(ctx, "services")
	must(t, err)
	if len(entries) != 1 || entries[0].Key != "api" {
		t.Fatalf("the entries are %v", entries)
	}
}

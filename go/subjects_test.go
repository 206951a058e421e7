package seafoam_test

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"seafoam.internal/seafoam"
)

// subscribed returns a sender, and a member that has subscribed to all subjects.
func subscribed(t *testing.T) (sender, subscriber *seafoam.Group) {
	t.Helper()
	groups := join(t, startAll(t, "a", "b"), "chat")
	for _, group := range groups {
		must(t, group.Ready(soon(t), 2))
	}
	must(t, groups[1].Subscribe(soon(t), ">"))
	return groups[0], groups[1]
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
	go func() { _ = server.Serve(context.Background(), handlers) }()
	expect := func(line string) {
		within(t, patience, line, func() {
			if got := <-seen; got != line {
				t.Errorf("%q instead of %q", got, line)
			}
		})
	}
	_, err := client.RequestSubject(soon(t), "room.2", nil)
	if !errors.Is(err, seafoam.ErrNotAvailable) || !contains(err.Error(), "panic") {
		t.Errorf("a handler that panics: %v", err)
	}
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
	go func() { _ = server.Serve(context.Background(), seafoam.Handlers{Request: echo}) }()
	if _, err := client.RequestSubject(soon(t), "room", nil); !errors.Is(err, seafoam.ErrNotAvailable) {
		t.Errorf("error %v", err)
	}
}

func TestSubjectsAndKeysWithANulByteAreRejected(t *testing.T) {
	t.Parallel()
	group := join(t, startAll(t, "a"), "chat")[0]
	for _, err := range []error{
		group.PostSubject("room\x00.1", nil), group.Withdraw("room\x00", "ann"), group.Withdraw("room", "ann\x00"),
	} {
		if !errors.Is(err, seafoam.ErrInvalidConfig) {
			t.Errorf("error %v", err)
		}
	}
	must(t, group.PostSubject("room", nil))
}

package seafoam_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"

	"seafoam.internal/seafoam"
)

// join makes each cluster a member of a group, and waits until all of them know each other.
func join(t *testing.T, clusters []*seafoam.Cluster, name string, options ...seafoam.GroupOption) []*seafoam.Group {
	t.Helper()
	groups := make([]*seafoam.Group, len(clusters))
	for index, cluster := range clusters {
		groups[index] = must1(cluster.Group(name, options...))(t)
		t.Cleanup(groups[index].Leave)
	}
	return groups
}

func TestServeAnswersRequests(t *testing.T) {
	t.Parallel()
	groups := join(t, startAll(t, "a", "b", "c"), "jobs")
	var served sync.WaitGroup
	serve := func(group *seafoam.Group, request func(*seafoam.Node, []byte) ([]byte, error)) {
		served.Go(func() {
			if err := group.Serve(context.Background(), seafoam.Handlers{Request: request}); err != nil {
				t.Error(err)
			}
		})
	}
	serve(groups[1], func(_ *seafoam.Node, payload []byte) ([]byte, error) { return append(payload, '!'), nil })
	serve(groups[2], func(*seafoam.Node, []byte) ([]byte, error) { return nil, errors.New("out of order") })
	must(t, groups[0].Ready(soon(t), 3))
	if answer := must1(groups[0].Request(soon(t), "b", []byte("x")))(t); string(answer) != "x!" {
		t.Errorf("answer %q", answer)
	}
	failsWith(t, errorOf(groups[0].Request(soon(t), "c", nil)), seafoam.ErrNotAvailable, "out of order")
	answers := map[string]string{}
	for answer := range must1(groups[0].Ask(soon(t), []byte("y")))(t) {
		answers[answer.Node.Name] = fmt.Sprintf("%s %v", answer.Bytes, answer.Error != nil)
	}
	if answers["b"] != "y! false" || answers["c"] != " true" || len(answers) != 2 {
		t.Errorf("answers %v", answers)
	}
	groups[1].Leave()
	groups[2].Leave()
	finishes(t, "Serve", served.Wait)
	failsWith(t, errorOf(groups[1].Publish(soon(t), nil)), seafoam.ErrClosed)
}

// Safety test: never retried.
func TestGroupsShareStateAndWork(t *testing.T) {
	t.Parallel()
	groups := join(t, startAll(t, "a", "b"), "cache", seafoam.SharesState())
	states := [][]byte{[]byte("state"), nil}
	type moved struct {
		member int
		added  []string
	}
	work := make(chan moved, 2)
	for index, group := range groups {
		handlers := seafoam.Handlers{
			State: func() []byte { return states[index] },
			Merge: func(_ *seafoam.Node, state []byte) error {
				if len(state) > len(states[index]) {
					states[index] = state
				}
				return nil
			},
			Work: func(added, _ []string) error {
				work <- moved{index, added}
				return nil
			},
		}
		serve(context.Background(), group, handlers)
	}
	must(t, groups[1].Ready(soon(t), 2))
	keys := make([]string, 50)
	for index := range keys {
		keys[index] = fmt.Sprintf("feed %02d", index)
	}
	for _, group := range groups {
		must(t, group.Share(keys, 1))
	}
	first, second := <-work, <-work
	all := append(first.added, second.added...)
	slices.Sort(all)
	if first.member == second.member || !slices.Equal(all, keys) {
		t.Errorf("%v and %v", first, second)
	}
	failsWith(t, groups[0].Share(keys, 101), seafoam.ErrInvalidConfig)
}

func TestServeReportsWhyTheClusterClosedItself(t *testing.T) {
	t.Parallel()
	one := start(t, seafoam.WithName("taken"))
	other := start(t, seafoam.WithName("taken"), seededBy(t, one))
	group := must1(other.Group("jobs"))(t)
	if err := group.Serve(soon(t), seafoam.Handlers{}); err == nil || !contains(err.Error(), "conflict") {
		t.Errorf("error %v", err)
	}
}

func TestArgumentsOfCallsForAPartOfAGroup(t *testing.T) {
	t.Parallel()
	clusters := startAll(t, "a", "b", "c")
	groups := join(t, clusters[1:], "chat")
	failsWith(t, errorOf(clusters[0].Group("chat", seafoam.OnlySends(), seafoam.SharesState())), seafoam.ErrInvalidConfig)
	sender := join(t, clusters[:1], "chat", seafoam.OnlySends())[0]
	must(t, sender.Ready(soon(t), 3))
	for _, ctx := range []context.Context{context.Background(), soon(t)} {
		receipt := must1(sender.PublishTo(ctx, []string{"c", "nobody"}, nil))(t)
		if names := namesOf(receipt.Confirmed); !slices.Equal(names, []string{"c"}) {
			t.Errorf("%v have confirmed", names)
		}
		if receipt := must1(sender.PublishTo(ctx, nil, []byte("x")))(t); len(receipt.Confirmed) > 0 {
			t.Errorf("%v have confirmed a message to nobody", receipt.Confirmed)
		}
	}
	failsWith(t, groups[0].PostTo([]string{"c\x00"}, nil), seafoam.ErrInvalidConfig)
}

func TestSlowCancelledRequestsFreeTheirPlaces(t *testing.T) {
	skipUnlessSlow(t)
	group := join(t, startAll(t, "a"), "jobs")[0]
	for range 17_000 { // more than the limit
		ctx, cancel := context.WithCancel(context.Background())
		go func() {
			_, _ = group.Next(ctx) // the request has arrived
			cancel()
		}()
		if _, err := group.Request(ctx, "a", nil); !errors.Is(err, context.Canceled) {
			t.Fatal(err)
		}
	}
}

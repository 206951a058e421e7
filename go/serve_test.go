package seafoam_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// seen collects texts from several goroutines.
type seen struct {
	lock  sync.Mutex
	texts []string
}

func (s *seen) add(text string) {
	s.lock.Lock()
	defer s.lock.Unlock()
	s.texts = append(s.texts, text)
}

func (s *seen) all() []string {
	s.lock.Lock()
	defer s.lock.Unlock()
	return slices.Clone(s.texts)
}

// expect waits until these texts have come.
func (s *seen) expect(t *testing.T, texts ...string) {
	t.Helper()
	for ctx := soon(t); len(s.all()) < len(texts) && ctx.Err() == nil; {
		time.Sleep(time.Millisecond)
	}
	if all := s.all(); !slices.Equal(all, texts) {
		t.Fatalf("%v came, not %v", all, texts)
	}
}

// Write collects the lines of a logger.
func (s *seen) Write(line []byte) (int, error) {
	s.add(string(line))
	return len(line), nil
}

// serve calls Serve on a goroutine, and returns its result.
func serve(ctx context.Context, group *seafoam.Group, handlers seafoam.Handlers) <-chan error {
	result := make(chan error, 1)
	go func() { result <- group.Serve(ctx, handlers) }()
	return result
}

func pair(t *testing.T, name string) (a, b *seafoam.Group, clusters []*seafoam.Cluster) {
	t.Helper()
	clusters = startAll(t, "a", "b")
	groups := join(t, clusters, name)
	for _, group := range groups {
		must(t, group.Ready(soon(t), 2))
	}
	return groups[0], groups[1], clusters
}

// Safety test: never retried.
func TestAFailedHandlerLosesOnlyItsEvent(t *testing.T) {
	a, b, clusters := pair(t, "chat")
	var got seen
	result := serve(context.Background(), b, seafoam.Handlers{
		Message: func(_ *seafoam.Node, payload []byte) error {
			got.add(string(payload))
			switch string(payload) {
			case "bad":
				return errors.New("not a message")
			case "worse":
				panic("no message at all")
			}
			return nil
		},
		Request: func(*seafoam.Node, []byte) ([]byte, error) { panic("no answer") },
	})
	for _, text := range []string{"bad", "worse", "good"} {
		must1(a.Publish(soon(t), []byte(text)))(t)
	}
	got.expect(t, "bad", "worse", "good")
	failsWith(t, errorOf(a.Request(soon(t), "b", nil)), seafoam.ErrNotAvailable)
	if failures := must1(clusters[1].Stats())(t).GroupFailures; failures != 3 {
		t.Errorf("%d failures", failures)
	}
	b.Leave()
	must(t, receive(t, result, "the end of Serve"))
}

func TestStopOnErrorEndsServeAndLeaves(t *testing.T) {
	a, b, _ := pair(t, "chat")
	problem := errors.New("not a message")
	fail := func(*seafoam.Node, []byte) error { return problem }
	result := serve(context.Background(), b, seafoam.Handlers{Message: fail, StopOnError: true})
	must1(a.Publish(soon(t), nil))(t)
	failsWith(t, receive(t, result, "the end of Serve"), problem)
	eventually(t, "the departure of b", func() bool { return len(must1(a.Members())(t)) <= 1 })
}

// Safety test: never retried.
func TestServeWaitsUntilTheWorkOnExclusiveKeysHasStopped(t *testing.T) {
	for _, ending := range []error{context.Canceled, errors.New("no disk")} {
		group := must1(startPatient(t).Group("feeds"))(t)
		ctx, cancel := context.WithCancel(soon(t))
		var got seen
		work := func(added, _ []string) error {
			isCancelled := errors.Is(ending, context.Canceled)
			switch {
			case len(added) > 0 && isCancelled:
				cancel()
			case len(added) > 0:
				return ending
			case isCancelled:
				time.Sleep(11 * time.Second) // other functions have 10 s
				fallthrough
			default:
				got.add("stopped")
			}
			return nil
		}
		must(t, group.ShareExclusively([]string{"feed"}, 1))
		failsWith(t, group.Serve(ctx, seafoam.Handlers{Work: work, StopOnError: true}), ending)
		cancel()
		if all := got.all(); !slices.Equal(all, []string{"stopped"}) {
			t.Errorf("after %v, Serve has returned with %v", ending, all)
		}
	}
}

func TestRequestsAreAnsweredWhileAFunctionRuns(t *testing.T) {
	a, b, _ := pair(t, "order")
	var got seen
	release := make(chan struct{})
	result := serve(context.Background(), b, seafoam.Handlers{
		Message: func(_ *seafoam.Node, payload []byte) error {
			if string(payload) == "wait" {
				<-release
			}
			got.add(string(payload))
			return nil
		},
		Request: func(*seafoam.Node, []byte) ([]byte, error) { return []byte(strings.Join(got.all(), " ")), nil },
	})
	ask := func(expected string) {
		t.Helper()
		if answer := must1(a.Request(soon(t), "b", nil))(t); string(answer) != expected {
			t.Fatalf("answer %q, not %q", answer, expected)
		}
	}
	var all []string
	for range 5 {
		before := strings.Join(all, " ")
		for _, text := range []string{"wait", "x", "y"} {
			must1(a.Publish(soon(t), []byte(text)))(t)
			all = append(all, text)
		}
		ask(before)
		release <- struct{}{}
		got.expect(t, all...)
		must1(a.Publish(soon(t), []byte("z")))(t)
		all = append(all, "z")
		ask(strings.Join(all, " "))
	}
	b.Leave()
	must(t, receive(t, result, "the end of Serve"))
}

func TestADoneContextLetsServeFinish(t *testing.T) {
	a, b, _ := pair(t, "end")
	ctx, cancel := context.WithCancel(context.Background())
	var got seen
	begun, release := make(chan struct{}), make(chan struct{})
	result := serve(ctx, b, seafoam.Handlers{
		Message: func(_ *seafoam.Node, payload []byte) error {
			<-release
			got.add(string(payload))
			return nil
		},
		Request: func(_ *seafoam.Node, payload []byte) ([]byte, error) {
			close(begun)
			<-release
			return payload, nil
		},
	})
	answer := make(chan string, 1)
	go func() {
		bytes, err := a.Request(context.Background(), "b", []byte("question"))
		if err != nil {
			bytes = []byte(err.Error())
		}
		answer <- string(bytes)
	}()
	<-begun
	must1(a.Publish(soon(t), []byte("1")))(t)
	must1(a.Publish(soon(t), []byte("2")))(t)
	cancel()
	close(release)
	failsWith(t, receive(t, result, "the end of Serve"), context.Canceled)
	got.expect(t, "1", "2")
	if text := <-answer; text != "question" {
		t.Errorf("answer %q", text)
	}
}

func TestPostReturnsAtOnce(t *testing.T) {
	a, b, _ := pair(t, "posts")
	var got seen
	result := serve(context.Background(), b, seafoam.Handlers{Message: func(_ *seafoam.Node, payload []byte) error {
		got.add(string(payload))
		return nil
	}})
	must(t, a.Post([]byte("1")))
	must(t, a.Send(context.Background(), "b", []byte("2")))
	must(t, a.Send(soon(t), "b", []byte("3")))
	must1(a.Publish(context.Background(), []byte("4")))(t)
	got.expect(t, "1", "2", "3", "4")
	b.Leave()
	must(t, receive(t, result, "the end of Serve"))
}

func TestTheErrorOfAHandlerGoesToTheLoggerOfItsCluster(t *testing.T) {
	var lines seen
	cluster := start(t, seafoam.WithLogger(slog.New(slog.NewTextHandler(&lines, nil))))
	must(t, seafoam.SetLogLevel(seafoam.LevelError))
	defer seafoam.SetLogLevel(seafoam.LevelOff)
	group := must1(cluster.Group("prices"))(t)
	serve(soon(t), group, seafoam.Handlers{
		Request: func(*seafoam.Node, []byte) ([]byte, error) { return nil, errors.New("no such price") },
	})
	failsWith(t, errorOf(group.Request(soon(t), local(t, cluster).Name, nil)), seafoam.ErrNotAvailable)
	eventually(t, "the line", func() bool { return contains(strings.Join(lines.all(), ""), "no such price") })
}

package seafoam_test

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"seafoam.internal/seafoam"
)

// serveUntilStopped serves with a handler that sends one part if the payload asks for it, and then waits for its stop.
func serveUntilStopped(ctx context.Context, group *seafoam.Group) (began, stopped <-chan string) {
	begins, stops := make(chan string, 10), make(chan string, 10)
	serve(ctx, group, seafoam.Handlers{AnyRequest: func(ctx context.Context, request *seafoam.Request) ([]byte, error) {
		if string(request.Bytes) == "part" {
			_ = request.SendPart(request.Bytes)
		}
		begins <- request.Subject
		<-ctx.Done()
		stops <- request.Subject
		return nil, ctx.Err()
	}})
	return begins, stops
}

func TestEachEndOfAStreamsLoopStopsTheHandlerWithoutAFailure(t *testing.T) {
	t.Parallel()
	a, b, clusters := pair(t, "chat")
	_, stopped := serveUntilStopped(context.Background(), b)
	for _, err := range a.Stream(context.Background(), "b", []byte("part")) {
		must(t, err)
		break
	}
	receive(t, stopped, "the stop after break")

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var last error
	for _, last = range a.Stream(ctx, "b", []byte("part")) {
		if last == nil {
			cancel()
			receive(t, stopped, "the stop while the body runs")
		}
	}
	failsWith(t, last, context.Canceled)

	ctx, cancel = context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	for _, last = range a.Stream(ctx, "b", []byte("part")) {
	}
	failsWith(t, last, context.DeadlineExceeded)
	failsWith(t, last, seafoam.ErrTimeout)
	receive(t, stopped, "the stop at the deadline")
	eventually(t, "the end of the handlers", func() bool { return must1(clusters[1].Stats())(t).RequestsOpen == 0 })
	if failures := must1(clusters[1].Stats())(t).GroupFailures; failures != 0 {
		t.Errorf("%d failures", failures)
	}
}

func TestACancelledRequestToASubjectStopsItsHandler(t *testing.T) {
	t.Parallel()
	a, b, _ := pair(t, "chat")
	must(t, b.Subscribe(soon(t), "room.*"))
	began, stopped := serveUntilStopped(context.Background(), b)
	ctx, cancel := context.WithCancel(context.Background())
	go func() {
		<-began
		cancel()
	}()
	failsWith(t, errorOf(a.RequestSubject(ctx, "room.42", nil)), context.Canceled)
	if subject := receive(t, stopped, "the stop"); subject != "room.42" {
		t.Errorf("the subject is %q", subject)
	}
}

func TestClosingTheClusterStopsHandlersAndBreaksStreams(t *testing.T) {
	t.Parallel()
	for closed := range 2 {
		a, b, clusters := pair(t, "chat")
		_, stopped := serveUntilStopped(context.Background(), b)
		var last error
		for _, last = range a.Stream(soon(t), "b", []byte("part")) {
			if last == nil {
				must(t, clusters[closed].Close())
			}
		}
		if last == nil {
			t.Error("the stream looks complete")
		}
		receive(t, stopped, "the stop")
		for _, cluster := range clusters {
			_ = cluster.Close()
		}
	}
}

func TestAHandlerThatPanicsBreaksItsStreamAfterTheParts(t *testing.T) {
	t.Parallel()
	a, b, _ := pair(t, "chat")
	type key struct{}
	serve(context.WithValue(context.Background(), key{}, "of Serve"), b, seafoam.Handlers{
		AnyRequest: func(ctx context.Context, request *seafoam.Request) ([]byte, error) {
			panic(request.SendPart([]byte(ctx.Value(key{}).(string))))
		},
	})
	var got seen
	for part, err := range a.Stream(soon(t), "b", nil) {
		got.add(string(part) + codeOf(err))
	}
	got.expect(t, "of Serve", "not_available")
	for _, err := range a.Stream(soon(t), "nobody", nil) {
		if !errors.Is(err, seafoam.ErrUnknownNode) {
			t.Errorf("without a member: %v", err)
		}
	}
}

func TestGoroutinesThatShareAStreamAllWaitForItsReader(t *testing.T) {
	t.Parallel()
	a, b, _ := pair(t, "chat")
	const senders, parts, size = 8, 4, 1 << 20
	serve(context.Background(), b, seafoam.Handlers{AnyRequest: func(_ context.Context, request *seafoam.Request) ([]byte, error) {
		var all sync.WaitGroup
		var failures [senders]error
		for sender := range senders {
			all.Go(func() {
				for range parts {
					failures[sender] = cmp.Or(failures[sender], request.SendPart(make([]byte, size)))
				}
			})
		}
		all.Wait()
		return nil, cmp.Or(failures[:]...)
	}})
	received := 0
	for part, err := range a.Stream(soon(t), "b", nil) {
		must(t, err)
		received += len(part)
	}
	if received != senders*parts*size {
		t.Errorf("%d bytes have arrived", received)
	}
}

func TestAskEndsWithTheErrorOfTheCall(t *testing.T) {
	t.Parallel()
	stranded := start(t, seafoam.WithInitialHosts("file:/no/such/file"))
	group := must1(stranded.Group("workers"))(t)
	answers := slices.Collect(must1(group.Ask(expiring(t, 100*time.Millisecond), nil))(t))
	if len(answers) != 1 || answers[0].Node.Name != local(t, stranded).Name {
		t.Fatalf("%v", answers)
	}
	failsWith(t, answers[0].Error, seafoam.ErrTimeout)
}

func TestCancellingAskStopsTheHandlers(t *testing.T) {
	t.Parallel()
	a, b, _ := pair(t, "chat")
	began, stopped := serveUntilStopped(context.Background(), b)
	ctx, cancel := context.WithCancel(expiring(t, time.Hour))
	answers := must1(a.Ask(ctx, nil))(t)
	receive(t, began, "the request")
	cancel()
	failsWith(t, slices.Collect(answers)[0].Error, context.Canceled)
	receive(t, stopped, "the stop")
}

func TestABubbleCanCallAClusterFromOutside(t *testing.T) {
	a, b, _ := pair(t, "chat")
	serve(context.Background(), b, seafoam.Handlers{Request: func(_ *seafoam.Node, payload []byte) ([]byte, error) {
		return payload, nil
	}})
	synctest.Test(t, func(t *testing.T) {
		for range 20 {
			must1(a.Request(t.Context(), "b", nil))(t)
		}
	})
}

func TestBubblesWithClustersOfTheirOwnCanOverlap(t *testing.T) {
	var begun, done atomic.Int32
	meet := func(count *atomic.Int32) {
		for count.Add(1); count.Load() < 2; {
			runtime.Gosched() // a bubble can wait for no channel of another one
		}
	}
	var bubbles sync.WaitGroup
	for range 2 {
		bubbles.Go(func() {
			t.Run("bubble", func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					cluster := start(t)
					meet(&begun)
					err := cluster.Settled(t.Context())
					meet(&done)
					must(t, err)
				})
			})
		})
	}
	bubbles.Wait()
}

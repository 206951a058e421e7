//go:build cgo && !windows && !race

// The other ways to call C allocate by themselves, and the race detector makes a sync.Pool drop items.

package seafoam_test

import (
	"context"
	"testing"

	"seafoam.internal/seafoam"
)

func TestPostingAllocatesNothing(t *testing.T) {
	group := join(t, startAll(t, "a"), "chat")[0]
	payload := make([]byte, 100)
	for name, post := range map[string]func() error{
		"Post":        func() error { return group.Post(payload) },
		"PostTo":      func() error { return group.PostTo([]string{"b", "c"}, payload) },
		"PostSubject": func() error { return group.PostSubject("room.1", payload) },
	} {
		if count := testing.AllocsPerRun(1000, func() { must(t, post()) }); count > 0 {
			t.Errorf("%s allocates %v times", name, count)
		}
	}
}

func TestMembersAllocatesOnlyItsSlice(t *testing.T) {
	cluster := startAll(t, "a", "b", "c")[0]
	if count := testing.AllocsPerRun(1000, func() { cluster.Members(); cluster.NumMembers() }); count > 1 {
		t.Errorf("%v allocations", count)
	}
}

func TestALookupAllocatesOnlyItsNode(t *testing.T) {
	a, b := startTwo(t)
	group := join(t, []*seafoam.Cluster{a, b}, "chat")[0]
	for name, lookUp := range map[string]func() (*seafoam.Node, error){
		"Node":        func() (*seafoam.Node, error) { return a.Node("b") },
		"Owner":       func() (*seafoam.Node, error) { return a.Owner("key", nil) },
		"Group.Owner": func() (*seafoam.Node, error) { return group.Owner("key") },
	} {
		if count := testing.AllocsPerRun(1000, func() { must(t, errorOf(lookUp())) }); count > 1 {
			t.Errorf("%s allocates %v times", name, count)
		}
	}
}

func TestSendingAPartAllocatesNothing(t *testing.T) {
	a, b, _ := pair(t, "chat")
	reading, counted := make(chan struct{}), make(chan float64, 1)
	serve(t.Context(), b, seafoam.Handlers{AnyRequest: func(_ context.Context, request *seafoam.Request) ([]byte, error) {
		err := request.SendPart(request.Bytes)
		<-reading
		counted <- testing.AllocsPerRun(1000, func() { err = request.SendPart(request.Bytes) })
		return nil, err
	}})
	parts := 0
	for _, err := range a.Stream(soon(t), "b", []byte("part")) {
		must(t, err)
		if parts++; parts == 1 { // the reader pauses, because its allocations would count too
			close(reading)
			if count := receive(t, counted, "the count"); count > 0 {
				t.Errorf("%v allocations", count)
			}
		}
	}
}

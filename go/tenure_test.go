// Safety tests: never retried.

package seafoam_test

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// voters starts count voters, which are all candidates, with the default lease of 3 s.
func voters(t *testing.T, count int) []*seafoam.Cluster {
	t.Helper()
	list := []string{"a=127.0.0.1:1", "b=127.0.0.1:2", "c=127.0.0.1:3"}[:count]
	names := []string{"a", "b", "c"}[:count]
	return startEach(t, names, seafoam.WithLighthouses(list...), seafoam.WithLeaderLeaseMillis(3000))
}

// ended waits for the end of a tenure's context, and checks its cause.
func ended(t *testing.T, tenure *seafoam.Tenure) {
	t.Helper()
	receive(t, tenure.Context().Done(), "the end of the context")
	cause := context.Cause(tenure.Context())
	if !errors.Is(cause, seafoam.ErrLeadershipLost) || !errors.Is(cause, seafoam.ErrNotLeader) {
		t.Errorf("the cause is %v", cause)
	}
	if tenure.IsHeld() {
		t.Error("it is held after its end")
	}
}

func TestEachIterationHoldsATenureAndResigns(t *testing.T) {
	t.Parallel()
	cluster := voters(t, 1)[0]
	var terms []uint64
	for tenure, err := range cluster.Leadership(soon(t)) {
		must(t, err)
		terms = append(terms, tenure.Term)
		if !cluster.IsLeader() || !tenure.IsHeld() || tenure.TermQuality != seafoam.TermDurable {
			t.Errorf("it does not lead in its turn: %+v", tenure)
		}
		if len(terms) == 2 {
			// Of the lost tenure nothing goes on, and giving it up again touches no other.
			resigned := make(chan error, 1)
			go func() { resigned <- cluster.Resign(soon(t)) }() // it waits for this work
			ended(t, tenure)
			must(t, tenure.Resign(soon(t)))
			must(t, <-resigned)
		}
		if len(terms) == 3 {
			break
		}
	}
	if cluster.IsLeader() || len(terms) != 3 || terms[0] >= terms[1] || terms[1] >= terms[2] {
		t.Errorf("it leads after its turns, or its terms do not rise: %v", terms)
	}
	for tenure, err := range cluster.Leadership(soon(t)) {
		must(t, err)
		tenure.Keep()
		break
	}
	if !cluster.IsLeader() {
		t.Error("it gave up what was to be kept")
	}
}

func TestATenureEndsByTransferByCloseAndByItsContext(t *testing.T) {
	t.Parallel()
	clusters := voters(t, 3)
	leader := clusters[leads(t, clusters)]
	heir := clusters[0]
	if heir == leader {
		heir = clusters[1]
	}
	name, transferred := local(t, heir).Name, make(chan error, 1)
	for tenure, err := range leader.Leadership(soon(t)) {
		must(t, err)
		go func() { transferred <- leader.TransferLeadership(soon(t), name) }() // it waits for this work
		ended(t, tenure)
		break
	}
	must(t, <-transferred)
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	for tenure, err := range heir.Leadership(ctx) {
		must(t, err)
		tenure.Keep()
		cancel()
		<-tenure.Context().Done()
		if cause := context.Cause(tenure.Context()); !errors.Is(cause, context.Canceled) {
			t.Errorf("the cause is %v", cause)
		}
	}
	turns := 0
	for tenure, err := range heir.Leadership(soon(t)) {
		must(t, err)
		turns++
		must(t, heir.Close())
		ended(t, tenure)
	}
	for range heir.Leadership(soon(t)) {
		turns++
	}
	if turns != 1 {
		t.Errorf("%d turns of a cluster that was closed in the first", turns)
	}
}

func TestATenureEndsWithItsLeaseIfNoLighthouseAnswers(t *testing.T) {
	t.Parallel()
	clusters := voters(t, 3)
	leader := leads(t, clusters)
	for tenure, err := range clusters[leader].Leadership(soon(t)) {
		must(t, err)
		for number, cluster := range clusters {
			if number != leader {
				must(t, cluster.Close())
			}
		}
		// Every successful renewal began before now, so no lease outlasts this sleep.
		time.Sleep(3 * time.Second)
		if tenure.IsHeld() {
			t.Error("the tenure has outlasted its lease")
		}
		ended(t, tenure)
		break
	}
	if clusters[leader].IsLeader() {
		t.Error("it leads without lighthouses")
	}
}

func TestTwoTenuresNeverOverlap(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(soon(t))
	var inside, turns atomic.Int32
	ends := make(chan struct{})
	clusters := voters(t, 3)
	for _, cluster := range clusters {
		go func() {
			defer func() { ends <- struct{}{} }()
			for tenure, err := range cluster.Leadership(ctx) {
				if err != nil || inside.Add(1) != 1 {
					t.Errorf("two are inside, or %v", err)
				}
				select {
				case <-tenure.Context().Done():
				case <-time.After(50 * time.Millisecond):
				}
				inside.Add(-1)
				if turns.Add(1) == 4 {
					cancel()
				}
			}
		}()
	}
	for range clusters {
		receive(t, ends, "the end of a range")
	}
	cancel()
	if turns.Load() < 4 {
		t.Errorf("%d turns", turns.Load())
	}
}

func TestLeadershipFailsAtOnceIfTheNodeCanNeverLead(t *testing.T) {
	t.Parallel()
	turns := 0
	for tenure, err := range start(t, seafoam.WithFallback(true)).Leadership(soon(t)) {
		turns++
		if tenure != nil || !errors.Is(err, seafoam.ErrNotValid) {
			t.Errorf("%v, %v", tenure, err)
		}
	}
	if turns != 1 {
		t.Errorf("%d turns", turns)
	}
	for range start(t).Leadership(cancelled()) {
		t.Error("a turn after the end of the context")
	}
}

// leads waits until one of them leads.
func leads(t *testing.T, clusters []*seafoam.Cluster) int {
	t.Helper()
	leader := -1
	eventually(t, "an election", func() bool {
		leader = slices.IndexFunc(clusters, (*seafoam.Cluster).IsLeader)
		return leader >= 0
	})
	return leader
}

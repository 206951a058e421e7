package seafoam

import (
	"bytes"
	"context"
	"runtime"
	"sync"
	"time"
)

// maxDumpBytes limits the list of all goroutines. If it is longer, every goroutine counts as running.
const maxDumpBytes = 16 << 20

// runningWork has the tenures, functions and exclusive groups of a cluster. The library makes Leave wait for
// their work. This type tells it which work cannot stop meanwhile.
type runningWork struct {
	lock sync.Mutex
	// The goroutine of each loop body that runs.
	tenures map[*Tenure]string
	// The goroutine of each function of a task, a leader or a lock.
	functions map[*Run]string
	groups    map[*Group]struct{}
}

// reader is the goroutine that handles the work events of a group.
type reader struct {
	goroutine string
	// Whether it runs Serve, which does not see the work that the application's functions have started.
	serves bool
}

func (w *runningWork) begin(tenure *Tenure) {
	w.lock.Lock()
	defer w.lock.Unlock()
	if w.tenures == nil {
		w.tenures = map[*Tenure]string{}
	}
	w.tenures[tenure] = goroutine()
}

// end notes that the application does no work in a tenure, or no longer.
func (w *runningWork) end(tenure *Tenure) {
	w.lock.Lock()
	defer w.lock.Unlock()
	delete(w.tenures, tenure)
	for other := range w.tenures {
		if other.job == tenure.job && other.Term == tenure.Term {
			return
		}
	}
	// This fails only if the cluster is closed.
	_ = tenure.cluster.callWithText(seafoamFlatWorkReturned, "job", tenure.job, uintptr(tenure.Term))
}

// beginFunction notes that the calling goroutine works in a run, until it calls the result.
func (w *runningWork) beginFunction(run *Run) (end func()) {
	w.lock.Lock()
	defer w.lock.Unlock()
	if w.functions == nil {
		w.functions = map[*Run]string{}
	}
	w.functions[run] = goroutine()
	return func() {
		w.lock.Lock()
		defer w.lock.Unlock()
		delete(w.functions, run)
	}
}

// addGroup notes a group with exclusive keys, and forgets those that the application has left.
func (w *runningWork) addGroup(group *Group) {
	w.lock.Lock()
	defer w.lock.Unlock()
	if w.groups == nil {
		w.groups = map[*Group]struct{}{}
	}
	for other := range w.groups {
		if other.hasLeft.Load() {
			delete(w.groups, other)
		}
	}
	w.groups[group] = struct{}{}
}

// forgetGroups lets the garbage collector free the groups of a closed cluster.
func (w *runningWork) forgetGroups() {
	w.lock.Lock()
	defer w.lock.Unlock()
	w.groups = nil
}

// skipOwn declares that the goroutine that calls Leave cannot stop any work. It returns the groups that
// other goroutines read.
func (w *runningWork) skipOwn() (others []*Group) {
	self := goroutine()
	var own []*Tenure
	sharesLead := false
	w.lock.Lock()
	for tenure, worker := range w.tenures {
		if worker == self {
			own = append(own, tenure)
		} else if tenure.job == "" {
			sharesLead = true
		}
	}
	for run, worker := range w.functions {
		if worker == self {
			run.noteIdle(sharesLead)
		}
	}
	for group := range w.groups {
		if reader := group.reader.Load(); reader != nil && reader.goroutine == self {
			group.leaveUnconfirmed(!reader.serves)
		} else if reader != nil && !reader.serves {
			others = append(others, group)
		}
	}
	w.lock.Unlock()
	for _, tenure := range own {
		w.end(tenure)
	}
	return others
}

// skipExited ends the wait for each group whose reader exits, until ctx is done. Listing all goroutines
// stops the world, so the pauses between two checks grow.
func skipExited(ctx context.Context, groups []*Group) {
	for pause := 20 * time.Millisecond; len(groups) > 0; pause = min(2*pause, time.Second) {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
		dump := allGoroutines()
		for _, group := range groups {
			header := []byte("goroutine " + group.reader.Load().goroutine + " ")
			if dump != nil && !bytes.Contains(dump, header) {
				group.leaveUnconfirmed(true)
			}
		}
	}
}

// allGoroutines returns the stacks of all goroutines, or nil if they are too long.
func allGoroutines() []byte {
	for size := 256 << 10; size <= maxDumpBytes; size *= 4 {
		dump := make([]byte, size)
		if length := runtime.Stack(dump, true); length < size {
			return dump[:length]
		}
	}
	return nil
}

// noteReader remembers the goroutine that receives a work event.
func (g *Group) noteReader(event Event) {
	if _, ok := event.(*WorkEvent); ok {
		g.reader.Store(&reader{goroutine: goroutine()})
	}
}

// leaveUnconfirmed leaves a group whose events nothing can read. With hasStopped, its exclusive keys move
// immediately, and otherwise when the permit expires.
func (g *Group) leaveUnconfirmed(hasStopped bool) {
	if g.acquire() {
		defer g.release()
		seafoamFlatLeaveUnconfirmed.call(g.raw, truth(hasStopped))
	}
}

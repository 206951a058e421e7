package seafoam

import (
	"runtime"
	"sync"
	"time"
)

// retireInterval is the time between two checks whether the events of a group that was left have ended.
const retireInterval = 500 * time.Millisecond

// watch takes charge of the subscription of a group, which the program cannot close. Its file
// descriptors are freed by Close of the cluster, or soon after the returned function is called.
func (c *Cluster) watch(events *Subscription) (left func()) {
	runtime.SetFinalizer(events, nil)
	c.groupEvents.Store(events, nil)
	var check func()
	check = func() {
		if events.retire() {
			c.groupEvents.Delete(events)
		} else {
			time.AfterFunc(retireInterval, check)
		}
	}
	return sync.OnceFunc(func() { time.AfterFunc(retireInterval, check) })
}

// retire moves the waiting events into Go's memory, where readers still find them. If no more can
// follow, it frees the handle with its file descriptors and returns true.
func (s *Subscription) retire() bool {
	s.turn <- struct{}{} // a waiting reader gives it up at the end of the events at the latest
	defer func() { <-s.turn }()
	for s.raw != 0 {
		pulled, err := pull(s.raw, &s.last)
		switch {
		case err != nil:
			s.free(s.raw)
		case pulled == nil:
			return false
		default:
			s.rest = append(s.rest, pulled)
		}
	}
	return true
}

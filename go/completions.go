package seafoam

import (
	"context"
	"sync"
	"unsafe"
)

// completions is the completion queue of the process. One goroutine reads it and wakes the callers, so a waiting
// call needs no thread. It exists only while a cluster is open or a call waits.
var completions completionQueue

type completionQueue struct {
	// life guards users, raw and ended.
	life  sync.Mutex
	users int
	raw   uintptr
	ended chan struct{}

	// lock guards lastTag and waiting.
	lock    sync.Mutex
	lastTag uint64
	waiting map[uint64]chan<- struct{}
}

// acquire returns the C handle, which is valid until release.
func (q *completionQueue) acquire() uintptr {
	q.life.Lock()
	defer q.life.Unlock()
	if q.users++; q.users == 1 {
		q.raw, q.ended = seafoamCompletionsNew.call(), make(chan struct{})
		poller, _ := newPoller(seafoamCompletionsFd, q.raw) // nil without a descriptor
		go q.read(q.raw, poller, q.ended)
	}
	return q.raw
}

func (q *completionQueue) release() {
	q.life.Lock()
	defer q.life.Unlock()
	if q.users--; q.users == 0 {
		seafoamCompletionsClose.call(q.raw)
		<-q.ended
		seafoamCompletionsFree.call(q.raw)
	}
}

// read wakes callers until the queue is closed. Without a poller, it blocks one thread.
func (q *completionQueue) read(raw uintptr, poller waiter, ended chan<- struct{}) {
	defer close(ended)
	var tag uint64
	drain := func(timeout int64) (isClosed bool) {
		for {
			code := seafoamCompletionsNext.callWithMemory(raw, uintptr(timeout), uintptr(unsafe.Pointer(&tag)), 0)
			if int32(code) != 0 {
				return ErrorCode(int32(code)) != ErrTimeout
			}
			q.lock.Lock()
			select {
			case q.waiting[tag] <- struct{}{}:
			default: // the caller has given up
			}
			q.lock.Unlock()
		}
	}
	if poller != nil {
		_ = poller.wait(context.Background(), func() bool { return drain(0) })
		poller.close()
	}
	drain(millis(forever))
}

// watch returns a channel that receives a value when the call should be polled.
func (q *completionQueue) watch(call uintptr) (woken <-chan struct{}, stop func(), err error) {
	raw, wake := q.acquire(), make(chan struct{}, 1)
	q.lock.Lock()
	if q.waiting == nil {
		q.waiting = map[uint64]chan<- struct{}{}
	}
	q.lastTag++
	tag := q.lastTag
	q.waiting[tag] = wake
	q.lock.Unlock()
	stop = func() {
		q.lock.Lock()
		delete(q.waiting, tag)
		q.lock.Unlock()
		q.release()
	}
	return wake, stop, seafoamCallNotify.try(call, raw, uintptr(tag))
}

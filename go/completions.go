package seafoam

import (
	"context"
	"sync"
	"time"
	"unsafe"
)

// completions is the completion queue of the process. One goroutine reads it and wakes the callers, so a waiting
// call needs no thread. It exists only while a cluster is open or a call waits.
var completions completionQueue

// callersQueue returns the queue of the process, or a new one in a bubble of testing/synctest. The process would
// crash if a reader outside of the bubble used the caller's channel.
func callersQueue() *completionQueue {
	if isInBubble() {
		return &completionQueue{}
	}
	return &completions
}

// isInBubble relies on the fake clock of a bubble, whose times have no monotonic reading for Round to strip.
func isInBubble() bool {
	now := time.Now()
	return now == now.Round(0)
}

type completionQueue struct {
	// life guards users, raw, ended and made.
	life  sync.Mutex
	users int
	raw   uintptr
	ended chan struct{}
	// made gives new channels that belong to no bubble.
	made chan chan struct{}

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
		q.made = make(chan chan struct{})
		go q.read(q.raw, poller, q.ended)
		go makeChannels(q.made, q.ended)
	}
	return q.raw
}

func makeChannels(made chan<- chan struct{}, ended <-chan struct{}) {
	for {
		select {
		case made <- make(chan struct{}, 1):
		case <-ended:
			return
		}
	}
}

// newChannel returns a channel for one value, which a cluster outside of the caller's bubble can use.
func (q *completionQueue) newChannel() chan struct{} {
	q.life.Lock()
	defer q.life.Unlock()
	if q.users == 0 {
		return make(chan struct{}, 1)
	}
	return <-q.made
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

package seafoam

import (
	"context"
	"errors"
	"fmt"
	"runtime/debug"
	"sync"
	"unsafe"
)

// runner owns a seafoam_run.
type runner struct {
	// guard keeps the handle from being freed during a call.
	guard   sync.RWMutex
	raw     uintptr
	cluster *Cluster
}

// with calls a function with the handle, unless that was freed.
func (r *runner) with(call func(raw uintptr)) {
	r.guard.RLock()
	defer r.guard.RUnlock()
	if r.raw != 0 {
		call(r.raw)
	}
}

func (r *runner) free() {
	r.end("the function has panicked") // this also ends the waits for the loss of a run
	r.guard.Lock()
	defer r.guard.Unlock()
	seafoamRunFree.call(r.raw)
	r.raw = 0
}

func (r *runner) end(failure string) {
	r.with(func(raw uintptr) {
		// It fails only after a fork.
		_ = wait(context.Background(), "end", func(call uintptr) error {
			return seafoamRunEndAsync.try(raw, uintptr(unsafe.Pointer(printable(failure))), call)
		})
	})
}

// Run is one call of the function of a task or a leader.
type Run struct {
	// Token is the fencing token, which is higher than those of all earlier runs. For a leader, it is
	// the term.
	Token uint64
	// Attempt is 1 for the first attempt, and higher for retries.
	Attempt int

	runner *runner
}

func (r *runner) last() *Run {
	return &Run{uint64(seafoamRunToken.call(r.raw)), int(uint32(seafoamRunAttempt.call(r.raw))), r}
}

// with calls a function with the handle, unless a later run has started.
func (r *Run) with(call func(raw uintptr)) {
	r.runner.with(func(raw uintptr) {
		if uint64(seafoamRunToken.call(raw)) == r.Token {
			call(raw)
		}
	})
}

// IsHeld reports whether this run still excludes all others. Each call reads the clock.
func (r *Run) IsHeld() (held bool) {
	r.with(func(raw uintptr) { held = isTrue(seafoamRunIsHeld.call(raw)) })
	return held
}

// Progress reports progress, which restarts the ProgressTimeout of [LeaderOptions].
func (r *Run) Progress() {
	r.with(func(raw uintptr) { seafoamRunProgress.call(raw) })
}

// mark lets Leave recognise a context as that of this run.
func (r *Run) mark(ctx context.Context) context.Context {
	return withHold(ctx, r.runner.cluster, func() {
		r.with(func(raw uintptr) { seafoamFlatRunNoteIdle.call(raw) })
	})
}

// watch returns a context that ends when the run is no longer held, and a channel that is closed then.
func (r *Run) watch(ctx context.Context, cause error) (context.Context, <-chan struct{}) {
	return watchHold(r.mark(ctx), fmt.Sprintf("the run with the token %d has ended", r.Token), cause, func() {
		r.with(func(raw uintptr) {
			_ = wait(context.Background(), "run", func(call uintptr) error { return seafoamFlatRunWatchAsync.try(raw, call) })
		})
	})
}

// noteStop reports to the library if a function that has returned could see that it must stop. It can watch the
// caller's context directly, but the loss of its run only through its own.
func (r *Run) noteStop(callers context.Context, own *observedContext) {
	if callers.Err() != nil || (own.isUsed.Load() && own.Context.Err() != nil) {
		r.with(func(raw uintptr) { seafoamFlatRunNoteStop.call(raw) })
	}
}

// drive calls the function for each run, and frees the handle. It returns whether there was a run, the
// error of the last one, and that of the library.
func (r *runner) drive(ctx context.Context, function func(context.Context, *Run) error) (ran bool, last, err error) {
	defer r.free()
	defer context.AfterFunc(ctx, r.stop)()
	for ctx.Err() == nil {
		if started, err := r.next(); err != nil || !started {
			return ran, last, withStopCause(ctx, err)
		}
		run := r.last()
		inside, over := run.watch(ctx, ErrLeadershipLost)
		observed := &observedContext{Context: inside}
		ran, last = true, r.call(observed, run, function)
		run.noteStop(ctx, observed)
		if last == nil {
			r.end("")
		} else {
			r.end("error: " + last.Error())
		}
		<-over
	}
	if ran {
		// No run follows, but the library reports here whether the last one was stopped early.
		r.stop()
		if _, err := r.next(); errors.Is(err, ErrNotLeader) {
			return ran, last, withStopCause(ctx, err)
		}
	}
	return ran, last, nil
}

// next waits until a run starts, and reports false if none follows.
func (r *runner) next() (bool, error) {
	start := func(call uintptr) error { return seafoamRunNextAsync.try(r.raw, call) }
	return await(context.Background(), "run", start, finishBool)
}

func (r *runner) stop() {
	r.with(func(raw uintptr) { seafoamFlatRunStop.call(raw) })
}

// withStopCause adds the error of a context to that of a run which it has stopped.
func withStopCause(ctx context.Context, err error) error {
	if failure, ok := errors.AsType[*Error](err); ok && failure.Code == ErrNotLeader {
		failure.cause = ctx.Err()
	}
	return err
}

// call calls the function. If the library retries after a panic, it returns that as an error.
func (r *runner) call(ctx context.Context, run *Run, function func(context.Context, *Run) error) error {
	if !isTrue(seafoamRunRetriesAfterPanic.call(r.raw)) {
		return function(ctx, run)
	}
	result := make(chan error, 1)
	go func() { // runtime.Goexit cannot be recovered, so it must end another goroutine
		err := errors.New("the function has called runtime.Goexit")
		defer func() {
			if value := recover(); value != nil {
				err = fmt.Errorf("panic: %v\n%s", value, debug.Stack())
			}
			result <- err
		}()
		err = function(ctx, run)
	}()
	return <-result
}

package seafoam

import (
	"context"
	"errors"
	"math"
	"runtime"
	"time"
	"unsafe"
)

// forever is the timeout of a call without a deadline.
const forever time.Duration = -1

// grace is how long await waits for the engine's own error after a deadline, because its message
// contains more details. Only tests change it.
var grace = 250 * time.Millisecond

// clockTolerance covers the difference between the clocks of the engine and of the Go runtime.
const clockTolerance = 10 * time.Millisecond

// millis converts a timeout to milliseconds for the C functions, rounded up. A negative timeout
// means no limit.
func millis(timeout time.Duration) int64 {
	if timeout < 0 {
		return -1
	}
	return int64(math.Ceil(float64(timeout) / float64(time.Millisecond)))
}

// remaining returns the time until the context's deadline, or fallback if it has none.
func remaining(ctx context.Context, fallback time.Duration) time.Duration {
	deadline, ok := ctx.Deadline()
	if !ok {
		return fallback
	}
	return max(0, time.Until(deadline))
}

// timeoutOf returns the same time as an argument of a C function.
func timeoutOf(ctx context.Context, fallback time.Duration) uintptr {
	return uintptr(millis(remaining(ctx, fallback)))
}

// starter calls a C function with the suffix _async, and passes it the place for the handle of the call.
type starter func(call uintptr) error

//go:uintptrescapes
func (start starter) at(place uintptr) error { return start(place) }

// await starts a call, and parks the goroutine until finish can take its result. If the context is done before
// that, the call is cancelled.
func await[T any](ctx context.Context, name string, start starter, finish func(call uintptr) (T, error)) (T, error) {
	return awaitWithGrace(ctx, name, grace, start, finish)
}

// wait is await for a call without a result.
func wait(ctx context.Context, name string, start starter) error {
	_, err := await(ctx, name, start, finishNothing)
	return err
}

func awaitWithGrace[T any](
	ctx context.Context, name string, grace time.Duration, start starter, finish func(call uintptr) (T, error),
) (none T, err error) {
	if ctx.Err() != nil {
		return none, contextError(ctx, name)
	}
	var call uintptr
	if err := start.at(uintptr(unsafe.Pointer(&call))); err != nil {
		return none, err
	}
	defer seafoamCallFree.call(call)
	defer runtime.KeepAlive(start) // a group that is collected leaves
	woken, stop, err := callersQueue().watch(call)
	defer stop()
	if err != nil {
		return none, err
	}
	var late <-chan time.Time
	for done := ctx.Done(); !isTrue(seafoamCallPoll.call(call, 0)); {
		select {
		case <-woken:
		case <-late:
			return none, contextError(ctx, name)
		case <-done:
			if !errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return none, contextError(ctx, name)
			}
			done, late = nil, time.After(grace)
		}
	}
	value, err := finish(call)
	return value, withCause(ctx, err)
}

func finishNothing(call uintptr) (struct{}, error) { return struct{}{}, seafoamCallFinish.try(call) }

func finishBool(call uintptr) (value bool, err error) {
	err = seafoamCallFinishBool.try(call, uintptr(unsafe.Pointer(&value)))
	return value, err
}

func finishDuration(call uintptr) (time.Duration, error) {
	var millis float64
	if err := seafoamCallFinishDouble.try(call, uintptr(unsafe.Pointer(&millis))); err != nil {
		return 0, err
	}
	return time.Duration(millis * float64(time.Millisecond)), nil
}

// finishHandle returns a function that gets a C object, and converts it with take.
func finishHandle[T any](finish *function, take func(raw uintptr) T) func(call uintptr) (T, error) {
	return func(call uintptr) (none T, err error) {
		var raw uintptr
		if err := finish.try(call, uintptr(unsafe.Pointer(&raw))); err != nil {
			return none, err
		}
		return take(raw), nil
	}
}

// withCause adds the context's error to a timeout that the context's deadline has caused.
func withCause(ctx context.Context, err error) error {
	failure, ok := errors.AsType[*Error](err)
	if ok && failure.Code == ErrTimeout && !failure.IsMemberGone && remaining(ctx, time.Hour) <= clockTolerance {
		failure.cause = context.DeadlineExceeded
	}
	return err
}

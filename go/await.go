package seafoam

import (
	"context"
	"errors"
	"math"
	"sync/atomic"
	"time"
)

const (
	// forever is the timeout of a call without a deadline.
	forever time.Duration = -1
	// grace is how long await waits for the engine's own error after a deadline, because its message
	// contains more details.
	grace = 250 * time.Millisecond
	// slice is how long an abandoned wait without a deadline can continue.
	slice = time.Second
)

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

type outcome[T any] struct {
	value T
	err   error
}

// await runs a call that waits in the engine, and returns as soon as the context is done. The call
// then continues in the background, and abandon receives the value if it succeeds.
func await[T any](ctx context.Context, name string, call func() (T, error), abandon func(T)) (T, error) {
	var none T
	if ctx.Err() != nil {
		return none, contextError(ctx, name)
	}
	if ctx.Done() == nil {
		return call()
	}
	results := make(chan outcome[T], 1)
	var taken atomic.Bool
	go func() {
		value, err := call()
		if taken.CompareAndSwap(false, true) {
			results <- outcome[T]{value, err}
		} else if err == nil {
			abandon(value)
		}
	}()
	var late <-chan time.Time
	done := ctx.Done()
	for {
		select {
		case result := <-results:
			return result.value, withCause(ctx, result.err)
		case <-done:
			done = nil
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				timer := time.NewTimer(grace)
				defer timer.Stop()
				late = timer.C
				continue
			}
		case <-late:
		}
		if taken.CompareAndSwap(false, true) {
			return none, contextError(ctx, name)
		}
		result := <-results
		return result.value, result.err
	}
}

// awaitCondition is await for a call that waits for a condition, with a timeout in milliseconds. With a
// deadline it makes one call, so that the engine's error names the whole time. Without one, it waits
// in slices, so that an abandoned wait ends.
func awaitCondition(ctx context.Context, name string, call func(timeout uintptr) error) error {
	_, hasDeadline := ctx.Deadline()
	_, err := await(ctx, name, func() (none struct{}, err error) {
		for {
			err = call(uintptr(millis(remaining(ctx, slice))))
			if hasDeadline || !errors.Is(err, ErrTimeout) {
				return none, err
			}
			if ctx.Err() != nil {
				return none, contextError(ctx, name)
			}
		}
	}, func(struct{}) {})
	return err
}

// withCause adds the context's error to a timeout that the context's deadline has caused.
func withCause(ctx context.Context, err error) error {
	var failure *Error
	if _, ok := ctx.Deadline(); ok && errors.As(err, &failure) && failure.Code == ErrTimeout {
		failure.cause = context.DeadlineExceeded
	}
	return err
}

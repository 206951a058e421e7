package seafoam

import "context"

// queued waits for events through the completion queue, for systems where the poller of the Go runtime does not
// watch the descriptors of other libraries.
type queued struct{ events uintptr }

func (w queued) wait(ctx context.Context, pull func() bool) error {
	start := func(call uintptr) error { return seafoamFlatReadableAsync.try(w.events, call) }
	for !pull() {
		if _, err := awaitWithGrace(ctx, "next", 0, start, finishNothing); err != nil {
			return err
		}
	}
	return nil
}

func (queued) close() {}

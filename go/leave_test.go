package seafoam_test

import (
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// cancelled is what signal.NotifyContext gives once the signal came.
func cancelled() context.Context {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	return ctx
}

func late(t *testing.T) context.Context {
	ctx, cancel := context.WithDeadline(context.Background(), time.Unix(1, 0))
	t.Cleanup(cancel)
	return ctx
}

func TestLeaveWithACancelledContextIsReportedAsLeft(t *testing.T) {
	for name, ctx := range map[string]context.Context{"cancelled": cancelled(), "late": late(t)} {
		t.Run(name, func(t *testing.T) {
			clusters := startAll(t, "a", "b", "c")
			events := subscribeTo(t, clusters[0], seafoam.KindStatus)
			// At a deadline the engine's own answer is waited for, which may come in time.
			if err := clusters[1].Leave(ctx); !errors.Is(err, ctx.Err()) && (err != nil || name != "late") {
				t.Errorf("leaving: %v", err)
			}
			must(t, clusters[1].Close())
			seen := await(t, events, func(event *seafoam.StatusEvent) bool { return event.Node.Name == "b" })
			if seen.Status != seafoam.StatusLeft {
				t.Errorf("the others see that it is %v", seen.Status)
			}
		})
	}
}

// A member in another process, which can be stopped.
const joins = "SEAFOAM_TEST_JOIN"

func joinAndWait(seed string) int {
	ctx := context.Background()
	cluster, err := seafoam.Start(ctx, quiet(os.Getenv("SEAFOAM_TEST_CLUSTER"), seafoam.WithInitialHosts(seed))...)
	if err != nil || cluster.Ready(ctx, 2) != nil {
		return 3
	}
	_, _ = io.Copy(io.Discard, os.Stdin)
	return 0
}

func TestANodeWithoutItsClusterIsNotReadyAndCloseReportsItsMessages(t *testing.T) {
	cluster, err := seafoam.Start(context.Background(), quiet("unreached", seafoam.WithInitialHosts("127.0.0.1:1"))...)
	must(t, err)
	ctx, cancel := context.WithTimeout(context.Background(), 200*time.Millisecond)
	defer cancel()
	if err := cluster.Ready(ctx, 1); err == nil {
		t.Error("it is ready")
	}
	_, err = cluster.Broadcast([]byte("lost"))
	must(t, err)
	if err := cluster.Close(); !errors.Is(err, seafoam.ErrTimeout) {
		t.Errorf("closing: %v", err)
	}
	must(t, cluster.Close())
}

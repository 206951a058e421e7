//go:build unix

package seafoam_test

import (
	"context"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"

	"seafoam.internal/seafoam"
)

// stopped is a member that is there and does not answer.
func stopped(t *testing.T, cluster *seafoam.Cluster) {
	t.Helper()
	command := exec.Command(must1(os.Executable())(t))
	command.Env = append(os.Environ(), joins+"="+local(t, cluster).Address, "SEAFOAM_TEST_CLUSTER="+t.Name())
	must1(command.StdinPipe())(t)
	must(t, command.Start())
	t.Cleanup(func() {
		_ = command.Process.Kill()
		_ = command.Wait()
	})
	must(t, cluster.Ready(soon(t), 2))
	must(t, command.Process.Signal(syscall.SIGSTOP))
	var status syscall.WaitStatus
	if must1(syscall.Wait4(command.Process.Pid, &status, syscall.WUNTRACED, nil))(t); !status.Stopped() {
		t.Fatalf("it ended instead: %v", status)
	}
}

func TestCloseEndsACancelledLeave(t *testing.T) {
	// Neither the death of the member nor a timeout ends the leave.
	cluster := start(t, seafoam.WithSuspicionFloorMillis(endlessMillis), seafoam.WithHungPatienceMillis(endlessMillis))
	stopped(t, cluster)
	ctx, cancel := context.WithTimeout(context.Background(), endlessMillis*time.Millisecond)
	defer cancel()
	must1(cluster.OnStatus(func(_ *seafoam.Node, status seafoam.NodeStatus) {
		if status == seafoam.StatusLeft {
			cancel() // leaving has begun, and nobody answers
		}
	}))(t)
	failsWith(t, cluster.Leave(ctx), context.Canceled)
	finishes(t, "closing", func() { must(t, cluster.Close()) })
}

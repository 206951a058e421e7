//go:build unix

package seafoam_test

import (
	"slices"
	"syscall"
	"testing"

	engine "seafoam.internal/seafoam"
	"seafoam.internal/seafoam/classic"
)

func TestAHungMemberIsNotHealthy(t *testing.T) {
	fresh(t)
	t.Setenv(engine.EnvHungPatienceMillis, "600000")
	self, heard := begin(t)
	member := startProcess(t, "SEAFOAM_INITIAL_HOSTS="+self.Address())
	node := must1(seafoam.CreateNodeByAddress(member.address))(t)
	heard.await(t, node, seafoam.StatusAlive)
	must(t, member.command.Process.Signal(syscall.SIGSTOP))
	heard.await(t, node, seafoam.StatusSuspected)
	if healthy := seafoam.HealthyNodes(); !slices.Equal(healthy, []*seafoam.Node{self}) {
		t.Errorf("%d nodes are healthy, and the hung one is %v", len(healthy), node.Status())
	}
	must(t, member.command.Process.Signal(syscall.SIGCONT))
	heard.await(t, node, seafoam.StatusAlive)
	if healthy := seafoam.HealthyNodes(); !slices.Contains(healthy, node) {
		t.Errorf("the member runs again, but is %v", node.Status())
	}
}

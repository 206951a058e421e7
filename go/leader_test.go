// Safety tests: never retried.

package seafoam_test

import (
	"testing"

	"seafoam.internal/seafoam"
)

func TestALeaseHasAllFields(t *testing.T) {
	t.Parallel()
	cluster := start(t, seafoam.WithName("a"), seafoam.WithLighthouses("a=127.0.0.1:1"), seafoam.WithLeaderLeaseMillis(3000))
	events := must1(cluster.Subscribe(seafoam.OnlyKinds(seafoam.KindLeader), seafoam.Initial()))(t)
	elected := await(t, events, func(event *seafoam.LeaderEvent) bool { return event.Leader != nil })
	lease := must1(cluster.Lease())(t)
	if lease.Term != elected.Term || lease.RemainingMillis >= 3000 || lease.TermQuality != seafoam.TermDurable {
		t.Errorf("the lease is %+v after %+v", lease, elected)
	}
	if !local(t, cluster).IsLighthouse {
		t.Error("the node is no lighthouse")
	}
}

package seafoam_test

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"

	engine "seafoam.internal/seafoam"
	"seafoam.internal/seafoam/classic"
)

func TestNodesCanBeAddedBeforeTheStart(t *testing.T) {
	fresh(t)
	if found := seafoam.AllNodes(); len(found) != 0 {
		t.Fatalf("there are %v", found)
	}
	node := must1(seafoam.CreateNodeByAddress("127.0.0.1:7001"))(t)
	if node.Status() != seafoam.StatusUnknown || node.PingMillis() != seafoam.PingNoData || node.Rank() != seafoam.RankNormal {
		t.Errorf("a new node is %v, %v, %v", node.Status(), node.PingMillis(), node.Rank())
	}
	if node.Address() != "127.0.0.1:7001" || string(node.IP()) != string(net.ParseIP("127.0.0.1")) || node.Port() != 7001 {
		t.Errorf("it is at %v, %v, %v", node.Address(), node.IP(), node.Port())
	}
	for range 2 {
		if added := must1(seafoam.AddNode(node))(t); added != node {
			t.Errorf("AddNode returned %v", added)
		}
	}
	if found := seafoam.AllNodes(); !slices.Equal(found, []*seafoam.Node{node}) {
		t.Errorf("there are %v", found)
	}
	if found := seafoam.HealthyNodes(); len(found) != 0 {
		t.Errorf("%v are healthy", found)
	}
	source := must1(seafoam.CreateNodeByIP(net.IPv4(127, 0, 0, 1), 7002))(t)
	seafoam.UpdateNodeStatus(node, seafoam.StatusAlive, source, seafoam.RankLighthouse, 3)
	if node.Status() != seafoam.StatusAlive || node.StatusSource() != source ||
		node.Rank() != seafoam.RankLighthouse || node.Datacenter() != 3 {
		t.Errorf("it is %v by %v, %v in %v", node.Status(), node.StatusSource(), node.Rank(), node.Datacenter())
	}
	if found := seafoam.HealthyNodes(); !slices.Equal(found, []*seafoam.Node{node}) {
		t.Errorf("%v are healthy", found)
	}
	if removed := must1(seafoam.RemoveNode(node))(t); removed != node || len(seafoam.AllNodes()) != 0 {
		t.Errorf("RemoveNode returned %v and left %v", removed, seafoam.AllNodes())
	}
	if again := must1(seafoam.RemoveNode(node))(t); again != node {
		t.Errorf("the second RemoveNode returned %v", again)
	}
}

func TestCallsThatNeedTheNodeFailBeforeTheStart(t *testing.T) {
	fresh(t)
	node := must1(seafoam.CreateNodeByAddress("127.0.0.1:7001"))(t)
	if seafoam.PingNode(node) == nil || seafoam.BroadcastString("hello") == nil || seafoam.BroadcastBytes(nil) == nil {
		t.Error("something was sent")
	}
}

func TestInvalidNodesCauseErrorsInsteadOfPanics(t *testing.T) {
	fresh(t)
	for _, node := range []*seafoam.Node{nil, {}} {
		_, addError := seafoam.AddNode(node)
		_, removeError := seafoam.RemoveNode(node)
		if addError == nil || removeError == nil || seafoam.PingNode(node) == nil {
			t.Errorf("%v was accepted", node)
		}
		seafoam.UpdateNodeStatus(node, seafoam.StatusAlive, nil, seafoam.RankNormal, 0)
		node.Touch()
		if node.Status() != seafoam.StatusUnknown || node.Address() != "" || node.IP() != nil ||
			node.PingMillis() != seafoam.PingNoData || node.StatusSource() != nil {
			t.Errorf("%v says something", node)
		}
	}
}

func TestAddresses(t *testing.T) {
	fresh(t)
	seafoam.SetListenPort(7005)
	for text, wanted := range map[string]string{
		"10.1.2.3:7": "10.1.2.3:7", " 10.1.2.3 ": "10.1.2.3:7005", "[::1]:7": "[::1]:7", "::1": "[::1]:7005",
		"[::1]": "[::1]:7005", "[::ffff:10.1.2.3]:7": "10.1.2.3:7", "localhost:7": "127.0.0.1:7", "localhost": "127.0.0.1:7005",
		"10.1.2.3:": "10.1.2.3:7005", "[::1]:": "[::1]:7005",
	} {
		if found := must1(seafoam.CreateNodeByAddress(text))(t).Address(); found != wanted {
			t.Errorf("%q became %s", text, found)
		}
	}
	for _, text := range []string{"", ":", "10.1.2.3:0", "10.1.2.3:x", "10.1.2.3:70000", "a:b:c", ":7"} {
		if node, err := seafoam.CreateNodeByAddress(text); err == nil {
			t.Errorf("%q became %s", text, node.Address())
		}
	}
	if node, err := seafoam.CreateNodeByIP(nil, 7); err == nil {
		t.Errorf("no address became %s", node.Address())
	}
}

func TestDefaultsAndTheEnvironment(t *testing.T) {
	seafoam.Reset()
	t.Cleanup(seafoam.Reset)
	check := func(what string, found, wanted any) {
		t.Helper()
		if found != wanted {
			t.Errorf("%s is %v instead of %v", what, found, wanted)
		}
	}
	check("cluster name", seafoam.GetClusterName(), "seafoam")
	check("heartbeat", seafoam.GetHeartbeatMillis(), 500)
	check("initial hosts", len(seafoam.GetInitialHosts()), 0)
	check("port", seafoam.GetListenPort(), 9999)
	check("ip", seafoam.GetListenIP().String(), "127.0.0.1")
	check("broadcast bytes", seafoam.GetMaxBroadcastBytes(), 256)
	check("multicast", seafoam.GetMulticastEnabled(), true)
	check("group", seafoam.GetMulticastAddress(), "224.0.0.0")
	check("multicast port", seafoam.GetMulticastPort(), 9998)
	check("interval", seafoam.GetMulticastAnnounceIntervalSeconds(), 0)
	check("frontload", seafoam.GetPingHistoryFrontload(), 200)
	check("ping time", seafoam.GetMinPingTime(), 150)
	check("datacenter", seafoam.GetDatacenter(), uint8(255))
	check("lighthouse", seafoam.GetIsLighthouse(), false)

	t.Setenv(seafoam.EnvVarClusterName, " 'shop' ")
	t.Setenv(seafoam.EnvVarInitialHosts, "10.0.0.1:7, 10.0.0.2")
	t.Setenv(seafoam.EnvVarListenIP, "::1")
	t.Setenv(seafoam.EnvVarListenPort, "7001-7009")
	t.Setenv(seafoam.EnvVarMaxBroadcastBytes, "4000")
	t.Setenv(seafoam.EnvVarMulticastEnabled, "False")
	t.Setenv(seafoam.EnvVarDatacenter, "7")
	t.Setenv(seafoam.EnvVarIsLighthouse, "1")
	t.Setenv(seafoam.EnvVarMinPingTime, "soon")
	check("cluster name", seafoam.GetClusterName(), "shop")
	check("initial hosts", strings.Join(seafoam.GetInitialHosts(), " "), "10.0.0.1:7 10.0.0.2")
	check("port", seafoam.GetListenPort(), 7001)
	check("group", seafoam.GetMulticastAddress(), "ff02::1")
	check("broadcast bytes", seafoam.GetMaxBroadcastBytes(), 1024)
	check("multicast", seafoam.GetMulticastEnabled(), false)
	check("datacenter", seafoam.GetDatacenter(), uint8(7))
	check("lighthouse", seafoam.GetIsLighthouse(), true)
	check("ping time", seafoam.GetMinPingTime(), 150)

	seafoam.SetClusterName("bar")
	seafoam.SetPingHistoryFrontload(5)
	check("cluster name", seafoam.GetClusterName(), "bar")
	check("frontload", seafoam.GetPingHistoryFrontload(), 5)
	seafoam.SetPingHistoryFrontload(0)
	check("frontload", seafoam.GetPingHistoryFrontload(), 200)
	seafoam.SetHeartbeatMillis(1)
	check("heartbeat", seafoam.GetHeartbeatMillis(), 10)
}

func TestTheBoundsAreThoseOfTheEngine(t *testing.T) {
	bounds := seafoam.Bounds()
	if len(bounds) != 5 {
		t.Errorf("%d keys have bounds", len(bounds))
	}
	for _, key := range engine.ConfigKeys() {
		pair, ok := bounds[key.Name]
		if wanted := fmt.Sprintf("a whole number from %d to %d", pair[0], pair[1]); ok && key.Accepts != wanted {
			t.Errorf("%s takes %s, not %s", key.Name, key.Accepts, wanted)
		}
	}
}

func TestWords(t *testing.T) {
	found := fmt.Sprintf("%v %v %v %v %v %v %v", seafoam.StatusAlive, seafoam.StatusForwardTo, seafoam.NodeStatus(9),
		seafoam.RankLeader, seafoam.LogWarn, seafoam.LogOff, seafoam.LogLevel(9))
	if found != "ALIVE FORWARD_TO UNDEFINED LEADER Warn Off Unknown" {
		t.Error(found)
	}
}

func TestThePackageForgetsNodesThatAreNoMembers(t *testing.T) {
	fresh(t)
	defer seafoam.LimitNodes(seafoam.LimitNodes(8))
	self, _ := begin(t)
	first := must1(seafoam.CreateNodeByIP(net.IPv4(127, 0, 0, 9), 7000))(t)
	for port := range uint16(20) {
		must1(seafoam.CreateNodeByIP(net.IPv4(127, 0, 0, 9), 7001+port))(t)
	}
	if again := must1(seafoam.CreateNodeByIP(net.IPv4(127, 0, 0, 9), 7000))(t); again == first {
		t.Error("a node that is no member was remembered")
	}
	if found := must1(seafoam.CreateNodeByAddress(self.Address()))(t); found != self {
		t.Error("a member was forgotten")
	}
}

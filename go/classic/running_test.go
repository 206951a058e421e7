package seafoam_test

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	engine "seafoam.internal/seafoam"
	"seafoam.internal/seafoam/classic"
)

func TestAMemberIsOnePointer(t *testing.T) {
	fresh(t)
	other := peer(t)
	added := must1(seafoam.CreateNodeByAddress(addressOf(t, other)))(t)
	must1(seafoam.AddNode(added))(t)
	self, heard := begin(t)
	heard.await(t, added, seafoam.StatusAlive)
	if self.Port() == 0 || int(self.Port()) != seafoam.GetListenPort() {
		t.Errorf("this node has the port %d, and GetListenPort returns %d", self.Port(), seafoam.GetListenPort())
	}
	for _, list := range [][]*seafoam.Node{seafoam.AllNodes(), seafoam.HealthyNodes()} {
		if len(list) != 2 || !slices.Contains(list, self) || !slices.Contains(list, added) {
			t.Errorf("the nodes are %v", list)
		}
	}
	if again := must1(seafoam.CreateNodeByIP(added.IP(), added.Port()))(t); again != added {
		t.Error("the address gives another pointer")
	}
	if again := must1(seafoam.AddNode(added))(t); again != added || added.Status() != seafoam.StatusAlive {
		t.Error("AddNode gives another pointer")
	}

	// A process that returns at the same address is the same node, also under another name.
	must(t, other.Close())
	heard.await(t, added, seafoam.StatusDead)
	if healthy := seafoam.HealthyNodes(); !slices.Equal(healthy, []*seafoam.Node{self}) || len(seafoam.AllNodes()) != 2 {
		t.Errorf("%v are healthy of %v", healthy, seafoam.AllNodes())
	}
	peer(t, engine.WithName("successor"), engine.WithListenPort(int(added.Port())), engine.WithInitialHosts(self.Address()))
	heard.await(t, added, seafoam.StatusAlive)
	if all := seafoam.AllNodes(); len(all) != 2 || !slices.Contains(all, added) || added.Status() != seafoam.StatusAlive {
		t.Errorf("the nodes are %v, and that one is %v", all, added.Status())
	}
}

// meet starts a peer, and waits until this node sees it alive.
func meet(t *testing.T, self *seafoam.Node, heard changes) (*engine.Cluster, *seafoam.Node) {
	t.Helper()
	other := peer(t, engine.WithInitialHosts(self.Address()))
	node := must1(seafoam.CreateNodeByAddress(addressOf(t, other)))(t)
	heard.await(t, node, seafoam.StatusAlive)
	return other, node
}

func TestANodeThatLeavesIsDead(t *testing.T) {
	fresh(t)
	self, heard := begin(t)
	other, node := meet(t, self, heard)
	must(t, other.Leave(soon(t)))
	must(t, other.Close())
	heard.await(t, node, seafoam.StatusDead)
	if node.Status() != seafoam.StatusDead || node.StatusSource() != node {
		t.Errorf("it is %v by %v", node.Status(), node.StatusSource())
	}
}

func TestListenersGetOneNodeForEachAddress(t *testing.T) {
	fresh(t)
	heard := make(changes, 10)
	seafoam.AddStatusListener(heard)
	for _, each := range []struct {
		name             string
		previous, status engine.NodeStatus
	}{
		{"old", engine.StatusUnknown, engine.StatusAlive},
		{"new", engine.StatusUnknown, engine.StatusAlive},
		{"old", engine.StatusAlive, engine.StatusDead}, // not the one that runs
		{"new", engine.StatusAlive, engine.StatusDead},
		{"new", engine.StatusDead, engine.StatusLeft}, // still dead
		{"old", engine.StatusDead, engine.StatusAlive},
	} {
		node := &engine.Node{Name: each.name, Address: "127.0.0.1:7001", Status: each.status}
		seafoam.Report(&engine.StatusEvent{Node: node, Previous: each.previous, Status: each.status})
	}
	node := must1(seafoam.CreateNodeByAddress("127.0.0.1:7001"))(t)
	for _, status := range []seafoam.NodeStatus{seafoam.StatusAlive, seafoam.StatusAlive, seafoam.StatusDead, seafoam.StatusAlive} {
		if first := <-heard; first != (change{node, status}) {
			t.Errorf("the listener heard %v instead of %v", first.status, status)
		}
	}
}

// reportProcess passes a change of the status to the listeners, and returns the Node at the address.
func reportProcess(t *testing.T, name string, generation uint64, address string, previous, status engine.NodeStatus) *seafoam.Node {
	node := &engine.Node{Name: name, Generation: generation, Address: address, Status: status}
	seafoam.Report(&engine.StatusEvent{Node: node, Previous: previous, Status: status})
	return must1(seafoam.CreateNodeByAddress(address))(t)
}

func TestTheDeathOfAPredecessorIsNotReportedForItsSuccessor(t *testing.T) {
	fresh(t)
	heard := make(changes, 10)
	seafoam.AddStatusListener(heard)
	const address = "127.0.0.1:7001"
	node := reportProcess(t, "old", 1, address, engine.StatusUnknown, engine.StatusAlive)
	reportProcess(t, "new", 2, address, engine.StatusUnknown, engine.StatusAlive)
	reportProcess(t, "old", 1, address, engine.StatusAlive, engine.StatusSuspected)
	reportProcess(t, "old", 1, address, engine.StatusSuspected, engine.StatusDead)
	if len(heard) != 2 || node.Status() != seafoam.StatusAlive {
		t.Errorf("after %d calls of the listener, the node is %v", len(heard), node.Status())
	}
}

func TestAMemberThatReturnsElsewhereDoesNotTakeTheNodeOfItsSuccessor(t *testing.T) {
	fresh(t)
	const first, second = "127.0.0.1:7001", "127.0.0.1:7002"
	reportProcess(t, "a", 1, first, engine.StatusAlive, engine.StatusLeft)
	b := reportProcess(t, "b", 2, first, engine.StatusUnknown, engine.StatusAlive)
	a := reportProcess(t, "a", 3, second, engine.StatusLeft, engine.StatusAlive)
	if a == b || a.Address() != second || b.Address() != first {
		t.Errorf("a is at %v, and b at %v", a.Address(), b.Address())
	}
}

func TestALateEventDoesNotMoveAMemberBack(t *testing.T) {
	fresh(t)
	node := reportProcess(t, "a", 2, "127.0.0.1:7002", engine.StatusUnknown, engine.StatusAlive)
	other := reportProcess(t, "a", 1, "127.0.0.1:7001", engine.StatusAlive, engine.StatusDead)
	if other == node || node.Address() != "127.0.0.1:7002" {
		t.Errorf("it is at %v", node.Address())
	}
}

func TestANodeThatMovesStaysTheSame(t *testing.T) {
	fresh(t)
	before := must1(seafoam.CreateNodeByAddress("127.0.0.1:7001"))(t)
	moved := &engine.Node{Name: before.Address(), Address: "127.0.0.1:7002", Status: engine.StatusAlive}
	seafoam.Report(&engine.NodeEvent{Node: moved})
	if now := must1(seafoam.CreateNodeByAddress(moved.Address))(t); now != before || now.Address() != moved.Address {
		t.Errorf("it is now %v at %v", now, now.Address())
	}
	if other := must1(seafoam.CreateNodeByAddress("127.0.0.1:7001"))(t); other == before {
		t.Error("another node at the old address is the same")
	}
}

func TestAProgramCanReportTheStatusOfAMember(t *testing.T) {
	fresh(t)
	self, heard := begin(t)
	_, node := meet(t, self, heard)

	// The member proves that it runs, and keeps its rank and its datacenter.
	seafoam.UpdateNodeStatus(node, seafoam.StatusDead, self, seafoam.RankLeader, 3)
	heard.await(t, node, seafoam.StatusSuspected)
	heard.await(t, node, seafoam.StatusAlive)
	if node.Rank() != seafoam.RankNormal || node.Datacenter() != seafoam.DefaultDatacenter {
		t.Errorf("it is %v in %v", node.Rank(), node.Datacenter())
	}
	must(t, seafoam.PingNode(node))
	if took := node.PingMillis(); took < 0 || took > 2000 {
		t.Errorf("the ping took %d ms", took)
	}
	before := node.Timestamp()
	node.Touch()
	if now := seafoam.GetNowInMillis(); now-node.Timestamp() > 10_000 || int32(node.Timestamp()-before) < 0 {
		t.Errorf("the timestamp went from %d to %d, and it is %d", before, node.Timestamp(), now)
	}
	if node.Age() > 10_000 || node.EmitCounter() < 0 {
		t.Errorf("the age is %d, the counter %d", node.Age(), node.EmitCounter())
	}

	if removed := must1(seafoam.RemoveNode(node))(t); removed != node {
		t.Errorf("RemoveNode returned %v", removed)
	}
	heard.await(t, node, seafoam.StatusAlive) // it still runs
	if _, err := seafoam.RemoveNode(self); err == nil {
		t.Error("this node was removed")
	}
	silent := must1(seafoam.CreateNodeByAddress("127.0.0.1:1"))(t)
	if removed := must1(seafoam.RemoveNode(silent))(t); removed != silent {
		t.Errorf("RemoveNode returned %v for an unknown node", removed)
	}
	if seafoam.PingNode(silent) == nil || silent.PingMillis() != seafoam.PingTimedOut {
		t.Errorf("the ping of nobody took %d ms", silent.PingMillis())
	}
}

func TestBroadcasts(t *testing.T) {
	fresh(t)
	heardBroadcasts := make(broadcasts, 10)
	seafoam.AddBroadcastListener(heardBroadcasts)
	self, heard := begin(t)
	other, node := meet(t, self, heard)
	events := must1(other.Subscribe(engine.OnlyKinds(engine.KindBroadcast)))(t)
	must(t, other.Ready(soon(t), 2))

	label := must1(other.Broadcast([]byte("hello")))(t)
	broadcast := await(t, heardBroadcasts, func(*seafoam.Broadcast) bool { return true })
	if broadcast.Origin() != node || broadcast.Label() != label || string(broadcast.Bytes()) != "hello" ||
		label != fmt.Sprintf("%s:%d", node.Address(), broadcast.Index()) {
		t.Errorf("%v is %q of %v, not %s", broadcast.Label(), broadcast.Bytes(), broadcast.Origin(), label)
	}
	clear(broadcast.Bytes())
	if string(broadcast.Bytes()) != "hello" {
		t.Error("the payload was changed")
	}

	long := bytes.Repeat([]byte("x"), 257)
	if err := seafoam.BroadcastBytes(long); !strings.HasPrefix(fmt.Sprint(err), "broadcast payload length exceeds 256 bytes") {
		t.Errorf("257 bytes: %v", err)
	}
	must(t, seafoam.BroadcastBytes(long[:256]))
	seafoam.SetMaxBroadcastBytes(257)
	must(t, seafoam.BroadcastBytes(long))
	for _, length := range []int{256, 257} {
		event := must1(events.Next(soon(t)))(t).(*engine.BroadcastEvent)
		if len(event.Bytes) != length {
			t.Errorf("%d bytes came instead of %d", len(event.Bytes), length)
		}
	}
}

func TestOnlySomeSettingsChangeWhileTheNodeRuns(t *testing.T) {
	fresh(t)
	self, _ := begin(t)
	seafoam.SetHeartbeatMillis(77)
	seafoam.SetListenPort(1)
	seafoam.SetClusterName("other")
	if seafoam.GetHeartbeatMillis() != 77 || seafoam.GetListenPort() != int(self.Port()) || seafoam.GetClusterName() != t.Name() {
		t.Errorf("they are %v, %v, %v", seafoam.GetHeartbeatMillis(), seafoam.GetListenPort(), seafoam.GetClusterName())
	}
}

func TestALighthouseHasItsRank(t *testing.T) {
	fresh(t)
	seafoam.SetIsLighthouse(true)
	seafoam.SetDatacenter(7)
	self, _ := begin(t)
	if !seafoam.GetIsLighthouse() || self.Rank() != seafoam.RankLighthouse {
		t.Errorf("it is %v", self.Rank())
	}
	if seafoam.GetDatacenter() != 7 || self.Datacenter() != 7 {
		t.Errorf("it is in %v", self.Datacenter())
	}
}

func TestTheLeaderHasItsRank(t *testing.T) {
	store := t.TempDir() // first, so that the node has stopped before its removal
	fresh(t)
	t.Setenv(engine.EnvName, "voter")
	t.Setenv(engine.EnvStoreDir, store)
	t.Setenv(engine.EnvLighthouses, "voter=127.0.0.1")
	t.Setenv(engine.EnvLeaderLeaseMillis, "3000")
	self, _ := begin(t)
	for event := range seafoam.Cluster().Events(soon(t), engine.Initial(), engine.OnlyKinds(engine.KindLeader)) {
		if event, ok := event.(*engine.LeaderEvent); ok && event.Leader != nil {
			if self.Rank() != seafoam.RankLeader {
				t.Errorf("the leader is %v", self.Rank())
			}
			return
		}
	}
	t.Error("nobody leads")
}

// lines is a logger that keeps what it receives.
type lines struct {
	seafoam.DefaultLogger
	lock  sync.Mutex
	found []string
}

func (l *lines) Log(level seafoam.LogLevel, a ...any) (int, error) {
	l.lock.Lock()
	defer l.lock.Unlock()
	l.found = append(l.found, level.String()+" "+fmt.Sprint(a...))
	return 0, nil
}

func (l *lines) has(part string) bool {
	engine.FlushLog(patience)
	l.lock.Lock()
	defer l.lock.Unlock()
	return slices.ContainsFunc(l.found, func(line string) bool { return strings.Contains(line, part) })
}

func TestAStartThatFailsIsLoggedAndCanBeRepeated(t *testing.T) {
	fresh(t)
	logger := &lines{}
	seafoam.SetLogger(logger)
	defer seafoam.SetLogger(nil)
	seafoam.SetLogThreshold(seafoam.LogWarn)
	taken := must1(peer(t).Get(engine.KeyListenPort))(t)
	t.Setenv(seafoam.EnvVarListenPort, taken)
	seafoam.Reset()
	seafoam.SetMulticastEnabled(false)
	seafoam.Begin()
	if !logger.has("Fatal the node did not start") || !logger.has(taken) {
		t.Errorf("the log has %q", logger.found)
	}

	t.Setenv(seafoam.EnvVarListenPort, "0")
	begin(t)
	within := time.AfterFunc(patience, func() { panic("the second Begin blocks") })
	defer within.Stop()
	seafoam.Begin()
	if !logger.has("running already") {
		t.Errorf("the log has %q", logger.found)
	}
	if logger.has("Info") {
		t.Errorf("the log has %q below the threshold", logger.found)
	}
}

func TestBeyondLoopbackTheNodeNeedsAKey(t *testing.T) {
	fresh(t)
	logger := &lines{}
	seafoam.SetLogger(logger)
	defer seafoam.SetLogger(nil)
	seafoam.SetLogThreshold(seafoam.LogFatal)
	seafoam.SetListenIP(net.IPv4(192, 0, 2, 1)) // reserved for documentation: no machine has it
	seafoam.Begin()
	if !logger.has("SEAFOAM_KEYS_FILE") || !logger.has("SEAFOAM_INSECURE=true") {
		t.Errorf("the log has %q", logger.found)
	}
}

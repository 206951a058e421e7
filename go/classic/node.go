package seafoam

import (
	"math"
	"net"
	"sync/atomic"

	engine "seafoam.internal/seafoam"
)

// Node is a node of the cluster. There is one Node for each member, so programs can compare pointers
// and use them as keys of a map. Its methods return the present state, or the last known one after
// the node was removed.
type Node struct {
	// A copy of a Node stays the same node.
	entry *entry
}

// entry is what this package knows about a node.
type entry struct {
	// The address in the registry, whose lock guards it.
	address string
	// The last state. The engine has a newer one while the node is in its table.
	last atomic.Pointer[engine.Node]
	// The result of the last PingNode, for a node that is no member.
	pingMillis atomic.Int64
}

func newNode(state *engine.Node) *Node {
	node := &Node{&entry{}}
	node.entry.last.Store(state)
	node.entry.pingMillis.Store(int64(PingNoData))
	return node
}

// unknown is the state of a Node that comes from no function of this package.
var unknown = engine.Node{PingMillis: float64(PingNoData), Datacenter: DefaultDatacenter}

// state returns the present state, which must not be changed.
func (n *Node) state() *engine.Node {
	if n == nil || n.entry == nil {
		return &unknown
	}
	if state := n.member(); state != nil {
		return state
	}
	return n.entry.last.Load()
}

// member returns the state in the table of members, or nil if the node is not there.
func (n *Node) member() *engine.Node {
	cluster := local.cluster.Load()
	if cluster == nil {
		return nil
	}
	last := n.entry.last.Load()
	state, err := cluster.Node(last.Name) // a dead member can have the same address
	if err != nil || state == nil {
		return nil
	}
	n.entry.last.CompareAndSwap(last, state)
	return state
}

// change changes the state of a node that the engine does not have.
func (n *Node) change(how func(state *engine.Node)) {
	for {
		last := n.entry.last.Load()
		state := *last
		how(&state)
		if n.entry.last.CompareAndSwap(last, &state) {
			return
		}
	}
}

// Address returns the address that identifies the node: "ip:port", or "[ip]:port" for IPv6.
func (n *Node) Address() string { return n.state().Address }

// Age returns the time since anything came from the node, in milliseconds. It is 0 for this node. For
// a node that is not a member, it is the time since its Timestamp.
func (n *Node) Age() uint32 {
	if n == nil || n.entry == nil {
		return 0
	}
	if state := n.member(); state != nil {
		return uint32(min(state.AgeMillis, math.MaxUint32))
	}
	return GetNowInMillis() - n.Timestamp()
}

// Datacenter returns the datacenter of the node, or DefaultDatacenter.
func (n *Node) Datacenter() uint8 { return n.state().Datacenter }

// EmitCounter returns how many more times this node will pass on the status of the node.
func (n *Node) EmitCounter() int8 { return int8(min(n.state().EmitCounter, math.MaxInt8)) }

// IP returns the address of the node without the port. It has 16 bytes, like the result of net.ParseIP.
func (n *Node) IP() net.IP { return net.IP(n.state().IP.AsSlice()).To16() }

// PingMillis returns the round-trip time of the last ping in milliseconds, or PingNoData or
// PingTimedOut.
func (n *Node) PingMillis() int {
	millis := n.state().PingMillis
	if millis == float64(PingNoData) && n != nil && n.entry != nil {
		return int(n.entry.pingMillis.Load())
	}
	return int(math.Round(millis))
}

// Port returns the port of the node.
func (n *Node) Port() uint16 { return n.state().Port }

// Rank returns the role of the node. It can change without a call of the listeners.
func (n *Node) Rank() NodeRank { return NodeRank(n.state().Rank) }

// Status returns what this node believes about the node. It can be ahead of the listeners.
func (n *Node) Status() NodeStatus { return statusOf(n.state().Status) }

// StatusSource returns the node that first reported the status, or nil if nobody did or if it was
// removed.
func (n *Node) StatusSource() *Node { return nodes.named(n.state().StatusSource) }

// Timestamp returns when the node was last pinged or changed its status: the low 32 bits of the
// milliseconds since the epoch.
func (n *Node) Timestamp() uint32 { return uint32(n.state().TimestampMillis) }

// Touch sets the timestamp to the present time.
func (n *Node) Touch() {
	if n == nil || n.entry == nil {
		return
	}
	if cluster := running(); cluster != nil && cluster.TouchNode(n.state().Name) == nil {
		return
	}
	n.change(func(state *engine.Node) { state.TimestampMillis = engine.NowMillis() })
}

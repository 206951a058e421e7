package seafoam

import (
	"context"
	"errors"
	"slices"
	"time"

	engine "seafoam.internal/seafoam"
)

var errNoNode = errors.New("seafoam: this Node comes from no function of the package")

// running returns the cluster of this node, or nil if the node does not run. It waits for a start.
func running() *engine.Cluster {
	local.lock.Lock()
	defer local.lock.Unlock()
	return local.cluster.Load()
}

// AllNodes returns the nodes that this one knows, itself included. Dead nodes stay until they are
// removed; SEAFOAM_FORGET_DEAD_AFTER sets a number of seconds for that. Before Begin, these are the
// nodes that were added.
func AllNodes() []*Node {
	if cluster := running(); cluster != nil {
		states, _ := cluster.AllNodes() // fails only if the cluster is closed, and has no members then
		return nodes.all(states)
	}
	return added()
}

// HealthyNodes returns the nodes with StatusAlive, this one included.
func HealthyNodes() []*Node {
	if cluster := running(); cluster != nil {
		states, _ := cluster.HealthyNodes() // with the suspected ones
		return nodes.all(slices.DeleteFunc(states, func(state *engine.Node) bool {
			return state.Status != engine.StatusAlive
		}))
	}
	return slices.DeleteFunc(added(), func(node *Node) bool { return node.Status() != StatusAlive })
}

func added() []*Node {
	local.lock.Lock()
	defer local.lock.Unlock()
	return slices.Clone(local.added)
}

// AddNode adds a node to those that this one knows, and sets its timestamp. This is one way to join a
// cluster: add one of its members. The node stays StatusUnknown until it answers, and is tried until
// then. AddNode does not wait for that.
//
// If a node with the same address is known, AddNode returns that one.
func AddNode(node *Node) (*Node, error) {
	if node == nil || node.entry == nil {
		return nil, errNoNode
	}
	node = nodes.keep(node)
	local.lock.Lock()
	cluster := local.cluster.Load()
	if cluster == nil && !slices.Contains(local.added, node) {
		local.added = append(local.added, node)
	}
	local.lock.Unlock()
	if cluster != nil {
		state, err := cluster.AddNode(node.Address())
		if err != nil {
			return nil, err
		}
		node = nodes.of(state)
	}
	node.Touch()
	return node, nil
}

// RemoveNode removes a node from those that this one knows, sets its timestamp, and returns it. A node
// that still runs comes back with its next packet. For a node that is not known, RemoveNode changes
// nothing. It fails for this node.
func RemoveNode(node *Node) (*Node, error) {
	if node == nil || node.entry == nil {
		return nil, errNoNode
	}
	local.lock.Lock()
	cluster := local.cluster.Load()
	index := slices.Index(local.added, node)
	if index >= 0 {
		local.added = slices.Delete(local.added, index, index+1)
	}
	local.lock.Unlock()
	if cluster != nil {
		state, err := cluster.RemoveNode(node.state().Name)
		if errors.Is(err, engine.ErrUnknownNode) {
			return node, nil
		}
		if err != nil {
			return nil, err
		}
		node = nodes.of(state)
	} else if index < 0 {
		return node, nil
	}
	node.Touch()
	return node, nil
}

// PingNode pings a node, which need not be a member, and waits up to 2 s for the answer. PingMillis
// then returns the result. PingNode fails if no answer comes, and before Begin.
func PingNode(node *Node) error {
	if node == nil || node.entry == nil {
		return errNoNode
	}
	cluster := running()
	if cluster == nil {
		return errNotRunning
	}
	took, err := cluster.PingNode(context.Background(), node.state().Name)
	switch {
	case err == nil:
		node.entry.pingMillis.Store(took.Round(time.Millisecond).Milliseconds())
	case errors.Is(err, engine.ErrTimeout):
		node.entry.pingMillis.Store(int64(PingTimedOut))
	}
	if err != nil {
		warn("the ping failed", err)
	}
	return err
}

// UpdateNodeStatus tells the cluster what this program knows about another member. StatusSuspected and
// StatusDead start a suspicion: the member leaves HealthyNodes at once, and is dead to all unless it
// proves soon that it runs.
// StatusAlive makes this node probe it. Other statuses are refused, which is logged.
//
// The last three arguments have no effect on a member: the source is this node, and only the member
// itself sets its rank and its datacenter. For a node that is not a member, or before Begin, the
// call just changes what the methods of the Node return.
func UpdateNodeStatus(node *Node, status NodeStatus, statusSource *Node, rank NodeRank, datacenter uint8) {
	if node == nil || node.entry == nil {
		warn("the status was not changed", errNoNode)
		return
	}
	if cluster := running(); cluster != nil {
		err := cluster.UpdateNodeStatus(node.state().Name, engine.NodeStatus(status))
		if err != nil && !errors.Is(err, engine.ErrUnknownNode) {
			warn("the status was not changed", err)
		}
		if !errors.Is(err, engine.ErrUnknownNode) {
			return
		}
	}
	node.change(func(state *engine.Node) {
		state.Status, state.Rank, state.Datacenter = engine.NodeStatus(status), engine.NodeRank(rank), datacenter
		state.StatusSource, state.TimestampMillis = statusSource.Address(), engine.NowMillis()
	})
}

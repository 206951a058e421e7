package seafoam

import (
	"cmp"
	"maps"
	"sync"

	engine "seafoam.internal/seafoam"
)

// registry has the one Node of each member. Like the first Seafoam, it takes all processes that run at
// an address, one after the other, for the same node. The name finds a member that has moved.
type registry struct {
	lock      sync.Mutex
	byAddress map[string]*Node
	byName    map[string]*Node
	// With this number of addresses, the registry forgets nodes that are no members.
	limit int
}

// The table of members has 16,384 nodes at most (max_members).
var nodes = newRegistry(32_768)

func newRegistry(limit int) *registry {
	return &registry{byAddress: map[string]*Node{}, byName: map[string]*Node{}, limit: limit}
}

// of returns the Node of a member, or nil if there is no member.
func (r *registry) of(state *engine.Node) *Node {
	if state == nil {
		return nil
	}
	r.lock.Lock()
	defer r.lock.Unlock()
	node := r.byAddress[state.Address]
	if named := r.byName[state.Name]; named != nil && named != node {
		// A member that has moved keeps its Node, unless that belongs to its successor by now.
		if last := named.entry.last.Load(); last.Name == state.Name {
			if state.Generation < last.Generation {
				return named // a late event must not move it back
			}
			node = cmp.Or(node, named)
		}
	}
	if node == nil {
		node = newNode(state)
	}
	if replaces(state, node.entry.last.Load()) {
		node.entry.last.Store(state)
	}
	r.put(state, node)
	return node
}

// replaces reports whether a Node that shows the member last must show the member state instead. The
// member table has a killed process as healthy for a while, even if its successor already has its address.
func replaces(state, last *engine.Node) bool {
	switch {
	case state.Name == last.Name:
		return true
	case state.IsHealthy() != last.IsHealthy():
		return state.IsHealthy()
	default:
		return state.Generation >= last.Generation || state.Status == engine.StatusUnknown
	}
}

// all returns the Nodes of members, each once.
func (r *registry) all(states []*engine.Node) []*Node {
	found, seen := make([]*Node, 0, len(states)), make(map[*Node]bool, len(states))
	for _, state := range states {
		if node := r.of(state); !seen[node] {
			seen[node] = true
			found = append(found, node)
		}
	}
	return found
}

// keep returns the Node with the address of this one. It is this one if there was none.
func (r *registry) keep(node *Node) *Node {
	r.lock.Lock()
	defer r.lock.Unlock()
	state := node.entry.last.Load()
	if known := r.byAddress[state.Address]; known != nil {
		return known
	}
	r.put(state, node)
	return node
}

// named returns the Node of the member with this name, or nil if there is none.
func (r *registry) named(name string) *Node {
	r.lock.Lock()
	defer r.lock.Unlock()
	return r.byName[name]
}

// put needs the lock.
func (r *registry) put(state *engine.Node, node *Node) {
	if len(r.byAddress) >= r.limit {
		r.forget()
	}
	if before := node.entry.address; before != state.Address {
		delete(r.byAddress, before) // from now on, another node may run there
		node.entry.address = state.Address
	}
	r.byAddress[state.Address], r.byName[state.Name] = node, node
}

// forget needs the lock.
func (r *registry) forget() {
	members := map[*Node]bool{}
	if cluster := local.cluster.Load(); cluster != nil {
		all, _ := cluster.AllNodes() // fails only if the cluster is closed, and has no members then
		for _, state := range all {
			members[r.byAddress[state.Address]] = true
		}
	}
	isForgotten := func(_ string, node *Node) bool { return !members[node] }
	maps.DeleteFunc(r.byAddress, isForgotten)
	maps.DeleteFunc(r.byName, isForgotten)
}

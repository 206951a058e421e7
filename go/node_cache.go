package seafoam

import (
	"bytes"
	"maps"
	"sync/atomic"
)

// memberList contains decoded nodes, and what they were read at.
type memberList struct {
	// The revision of the member table, and for a group a digest of which nodes are its members.
	revision, digest uintptr
	nodes            []*Node
}

// listCache keeps the last result of a call that returns nodes.
type listCache struct{ last atomic.Pointer[memberList] }

// get returns a list that all callers share. The caller reads revision and digest before read runs, so that
// a change in between makes the next call read again. The revision is 0 after Close.
func (c *listCache) get(revision, digest uintptr, read func() ([]*Node, error)) ([]*Node, error) {
	if last := c.last.Load(); last != nil && last.revision == revision && last.digest == digest {
		return last.nodes, nil
	}
	nodes, err := read()
	if err == nil && revision != 0 {
		c.last.Store(&memberList{revision, digest, nodes})
	}
	return nodes, err
}

// nodeSlots is the number of nodes that a cluster keeps. Those of a larger table share slots.
const nodeSlots = 4096

// knownNode is a decoded node. The library gives a node a new id when anything but its age changes.
type knownNode struct {
	id   uintptr
	node Node
}

// revision returns a number that increases with each change of the member table, or 0 after Close.
func (c *Cluster) revision() uintptr { return c.number(seafoamFlatTableRevision) }

// lookUp returns a node that the caller may modify, or nil. The C function identify
// gets its id and age. The function fetch takes the same arguments and gets the whole node, for when the id
// is already out of date.
func (c *Cluster) lookUp(of *handle, identify, fetch *function, key func() *arguments) (*Node, error) {
	id, ageMillis, err := of.getTwo(identify, key())
	if err != nil || id == 0 {
		return nil, err
	}
	slot := &c.knownNodes()[id%nodeSlots]
	known := slot.Load()
	if known == nil || known.id != id {
		raw, _ := c.get(seafoamFlatNodeWithId, pass().word(id)) // fetch has the same errors
		node := takeNode(raw)
		if node == nil {
			raw, err := of.get(fetch, key())
			return takeNode(raw), err
		}
		known = &knownNode{id, *node}
		slot.Store(known)
	}
	node := known.node.clone()
	node.AgeMillis = uint64(ageMillis)
	return node, nil
}

// clone returns a copy that the application may modify.
func (n *Node) clone() *Node {
	own := *n
	own.Tags, own.Meta = maps.Clone(n.Tags), bytes.Clone(n.Meta)
	return &own
}

// knownNodes returns the slots, which are allocated at the first lookup.
func (c *Cluster) knownNodes() *[nodeSlots]atomic.Pointer[knownNode] {
	if c.known.Load() == nil {
		c.known.CompareAndSwap(nil, new([nodeSlots]atomic.Pointer[knownNode]))
	}
	return c.known.Load()
}

package seafoam

import (
	"net/netip"
	"time"
	"unsafe"
)

// Node is a snapshot of one node in the table of members. It never changes.
type Node struct {
	// Name is the name of the node, unique in the cluster.
	Name string
	// Address is the address that other members use: "ip:port" or "[v6]:port". For a node that was
	// added with AddNode and has not answered yet, it is the address that was given.
	Address string
	// IP is the IP address of the node. It is the zero Addr until a host name that was given to
	// AddNode is resolved.
	IP netip.Addr
	// Port is the UDP and TCP port.
	Port uint16
	// Status is the status of the node, as this node sees it.
	Status NodeStatus
	// Rank is the role of the node.
	Rank NodeRank
	// IsLighthouse reports whether the node is a voter. It stays true while the node
	// leads.
	IsLighthouse bool
	// Datacenter is the datacenter of the node, or DatacenterNone.
	Datacenter uint8
	// Generation distinguishes processes that use the same name one after the other. It is the start
	// time of the process in milliseconds since the epoch, or higher. It is 0 for unknown nodes.
	Generation uint64
	// Incarnation is the version of the node's status, within one generation.
	Incarnation uint32
	// PingMillis is the last round-trip time in milliseconds, or PingNoData or PingTimedOut.
	PingMillis float64
	// AgeMillis is the time since the last packet from the node, in milliseconds. It is 0 for the
	// local node.
	AgeMillis uint64
	// TimestampMillis is the wall-clock time of the last ping or status change, in milliseconds since
	// the epoch.
	TimestampMillis uint64
	// EmitCounter is the number of times that this node will still gossip the current status.
	EmitCounter uint16
	// StatusSource is the name of the node that first reported the status. It is the node's own name
	// if it reported the status itself.
	StatusSource string
	// Tags are the tags that the node publishes, or nil if it has none.
	Tags map[string]string
	// Meta is the metadata that the node publishes, or nil if it has none.
	Meta []byte
	// TLSIdentity is the identity in the certificate of the connection that has carried a group's
	// message, request or response. It is empty for the nodes of other events and of the member table,
	// and unless this node has a certificate and no key.
	TLSIdentity string
}

// IsHealthy reports whether the node is alive or suspected.
func (n *Node) IsHealthy() bool {
	return n.Status == StatusAlive || n.Status == StatusSuspected
}

// Timestamp returns TimestampMillis as a time.Time.
func (n *Node) Timestamp() time.Time { return time.UnixMilli(int64(n.TimestampMillis)) }

// String returns the name and the status, for logs.
func (n *Node) String() string { return n.Name + " (" + n.Status.String() + ")" }

// noNode is a node that shares no text with any other.
var noNode Node

// readNode copies a C node. It returns nil for NULL.
func readNode(raw uintptr) *Node {
	if raw == 0 {
		return nil
	}
	nodes := readFlat(seafoamFlatReadNode, raw)
	if len(nodes) == 0 {
		return nil
	}
	return nodes[0]
}

// takeNode copies a C node that the caller owns, and frees the original. It returns nil for NULL.
func takeNode(raw uintptr) *Node {
	if raw == 0 {
		return nil
	}
	defer seafoamNodeFree.call(raw)
	return readNode(raw)
}

// takeNodes copies a C list that the caller owns, and frees the original. It returns nil for NULL.
func takeNodes(raw uintptr) []*Node {
	if raw == 0 {
		return nil
	}
	defer seafoamNodesFree.call(raw)
	return readFlat(seafoamFlatReadNodes, raw)
}

// readFlat copies the nodes that a C function writes as a flat batch.
func readFlat(write *function, raw uintptr) []*Node {
	buffer, _ := buffers.Get().(*flatBuffer)
	defer buffers.Put(buffer)
	all := buffer.bytes
	for {
		needed := int(write.callWithMemory(raw, uintptr(unsafe.Pointer(unsafe.SliceData(all))), uintptr(len(all))))
		if needed == 0 { // after a defect in the library
			return nil
		}
		if needed <= len(all) {
			break
		}
		all = make([]byte, needed)
	}
	read := flat{head: (*flatBatch)(unsafe.Pointer(&all[0])), all: all}
	nodes := make([]*Node, read.head.nodes)
	for index := range nodes {
		nodes[index] = read.nodeLike(read.node(uint32(index)), &noNode)
	}
	return nodes
}

package main

// Runs memberlist through the scenario `events` of seafoam's simulator, in virtual time.

import (
	"errors"
	"flag"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/memberlist"
)

var (
	clusterSize  = flag.Int("nodes", 100, "size of the cluster")
	wantedEvents = flag.String("only", "", "run only the events whose names contain this text")
	compresses   = flag.Bool("compress", false, "compress packets, as memberlist does by default")
)

// The same values as in sim/src/scenario/events.rs and sim/src/host.rs.
const (
	resolution      = 50 * time.Millisecond
	agreementLimit  = 200 * time.Second
	aftermath       = 5 * time.Second
	settling        = 20 * time.Second
	pauseTime       = 20 * time.Second
	cutTime         = 30 * time.Second
	absenceTime     = 10 * time.Minute
	seedCount       = 3
	socketDatagrams = 277
	headerBytes     = 28
)

const latency = 500 * time.Microsecond

// A virtualNode is one member. It is the transport and the delegates of its memberlist.
type virtualNode struct {
	cluster   *virtualCluster
	address   *net.UDPAddr
	list      *memberlist.Memberlist
	datagrams chan *memberlist.Packet
	streams   chan net.Conn

	part, resumesAt, members, accepted atomic.Int64
	hasTag, hasExited                  atomic.Bool
}

type virtualCluster struct {
	nodes          []*virtualNode
	byAddress      sync.Map
	bytes, updates atomic.Int64
	began          time.Time
	hasTimedOut    bool
}

func (n *virtualNode) remainingPause() time.Duration {
	return max(0, time.Until(time.Unix(0, n.resumesAt.Load())))
}

// route waits for the end of a pause, and returns the node at an address and whether it is reachable.
func (n *virtualNode) route(address string) (*virtualNode, bool) {
	time.Sleep(n.remainingPause())
	found, _ := n.cluster.byAddress.Load(address)
	peer := found.(*virtualNode)
	return peer, peer.part.Load() == n.part.Load()
}

func (n *virtualNode) WriteTo(payload []byte, address string) (time.Time, error) {
	peer, isReachable := n.route(address)
	n.cluster.bytes.Add(int64(len(payload) + headerBytes))
	if isReachable && !peer.hasExited.Load() {
		packet := &memberlist.Packet{Buf: append([]byte{}, payload...), From: n.address}
		time.AfterFunc(latency+peer.remainingPause(), func() {
			packet.Timestamp = time.Now()
			select {
			case peer.datagrams <- packet:
			default: // the buffer of the socket is full
			}
		})
	}
	return time.Now(), nil
}

func (n *virtualNode) DialTimeout(address string, timeout time.Duration) (net.Conn, error) {
	peer, isReachable := n.route(address)
	if !isReachable {
		time.Sleep(timeout)
		return nil, os.ErrDeadlineExceeded
	}
	time.Sleep(2 * latency)
	if peer.hasExited.Load() {
		return nil, errors.New("connection refused")
	}
	peer.accepted.Add(1)
	client, server := net.Pipe()
	time.AfterFunc(peer.remainingPause(), func() {
		select {
		case peer.streams <- meteredConn{server, &n.cluster.bytes}:
		case <-time.After(timeout): // it has exited meanwhile
		}
	})
	return meteredConn{client, &n.cluster.bytes}, nil
}

func (n *virtualNode) FinalAdvertiseAddr(string, int) (net.IP, int, error) {
	return n.address.IP, n.address.Port, nil
}

func (n *virtualNode) NodeMeta(int) []byte {
	if n.hasTag.Load() {
		return []byte("v=123")
	}
	return nil
}

func (n *virtualNode) PacketCh() <-chan *memberlist.Packet { return n.datagrams }
func (n *virtualNode) StreamCh() <-chan net.Conn           { return n.streams }
func (n *virtualNode) Shutdown() error                     { n.hasExited.Store(true); return nil }
func (n *virtualNode) NotifyJoin(*memberlist.Node)         { n.members.Add(1) }
func (n *virtualNode) NotifyLeave(*memberlist.Node)        { n.members.Add(-1) }
func (n *virtualNode) NotifyUpdate(*memberlist.Node)       { n.cluster.updates.Add(1) }
func (n *virtualNode) NotifyMsg([]byte)                    {}
func (n *virtualNode) GetBroadcasts(int, int) [][]byte     { return nil }
func (n *virtualNode) LocalState(bool) []byte              { return nil }
func (n *virtualNode) MergeRemoteState([]byte, bool)       {}

type meteredConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c meteredConn) Write(payload []byte) (int, error) {
	written, err := c.Conn.Write(payload)
	c.bytes.Add(int64(written))
	return written, err
}

func (c *virtualCluster) startNodes(count int) {
	first := len(c.nodes)
	for number := first; number < first+count; number++ {
		node := &virtualNode{
			cluster:   c,
			address:   &net.UDPAddr{IP: net.IP{10, 0, byte(number >> 8), byte(number)}, Port: 7000},
			datagrams: make(chan *memberlist.Packet, socketDatagrams),
			streams:   make(chan net.Conn),
		}
		c.nodes = append(c.nodes, node)
		c.byAddress.Store(node.address.String(), node)
		config := memberlist.DefaultLANConfig()
		config.Name = fmt.Sprintf("shop-5d9f7c6b5-%05d", number)
		config.Transport, config.Events, config.Delegate = node, node, node
		config.LogOutput = io.Discard
		config.EnableCompression = *compresses
		var err error
		if node.list, err = memberlist.Create(config); err != nil {
			panic(err)
		}
	}
	var seeds []string
	for _, seed := range c.nodes[:seedCount] {
		seeds = append(seeds, seed.address.String())
	}
	for place, node := range c.nodes[first:] {
		// memberlist serves only 128 joins concurrently, and does not retry the others.
		time.AfterFunc(time.Duration(place)*time.Millisecond, func() { _, _ = node.list.Join(seeds) })
	}
	c.waitUntil(c.isWhole)
}

func (c *virtualCluster) running() (nodes []*virtualNode) {
	for _, node := range c.nodes {
		if !node.hasExited.Load() {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

// listsBetween reports whether each running node lists this many members. Suspected ones count.
func (c *virtualCluster) listsBetween(least, most int) bool {
	for _, node := range c.running() {
		if count := int(node.members.Load()); count < least || count > most {
			return false
		}
	}
	return true
}

func (c *virtualCluster) isWhole() bool {
	count := len(c.running())
	return c.listsBetween(count, count)
}

func (c *virtualCluster) waitUntil(isDone func() bool) {
	for end := time.Now().Add(agreementLimit); !isDone() && time.Now().Before(end); {
		time.Sleep(resolution)
	}
	c.hasTimedOut = c.hasTimedOut || !isDone()
}

// begin discards what was measured so far.
func (c *virtualCluster) begin() {
	c.began, c.hasTimedOut = time.Now(), false
	c.bytes.Store(0)
	c.updates.Store(0)
	for _, node := range c.nodes {
		node.accepted.Store(0)
	}
}

func (c *virtualCluster) pause(count int) {
	for _, node := range c.nodes[seedCount : seedCount+count] {
		node.resumesAt.Store(time.Now().Add(pauseTime).UnixNano())
	}
	time.Sleep(pauseTime)
	c.began = time.Now()
	c.waitUntil(c.isWhole)
}

func (c *virtualCluster) healAfter(span time.Duration) {
	time.Sleep(span)
	c.begin()
	for _, node := range c.nodes {
		node.part.Store(0)
	}
	c.waitUntil(c.isWhole)
}

func (c *virtualCluster) returnAfterAbsence(count int) {
	for _, node := range c.nodes[seedCount : seedCount+count] {
		node.part.Store(1)
	}
	c.healAfter(absenceTime)
}

func (c *virtualCluster) splitHalves() {
	for number, node := range c.nodes {
		node.part.Store(int64(number % 2))
	}
}

func (c *virtualCluster) cutHalves() {
	c.splitHalves()
	c.waitUntil(func() bool { return c.listsBetween(0, (len(c.nodes)+1)/2) })
}

func (c *virtualCluster) changeTags() {
	for _, node := range c.nodes {
		node.hasTag.Store(true)
		go func() { _ = node.list.UpdateNode(time.Second) }()
	}
	c.waitUntil(func() bool { return int(c.updates.Load()) >= len(c.nodes)*len(c.nodes) })
}

func (c *virtualCluster) deploy() {
	old := c.nodes[seedCount:]
	for quarter := (len(old) + 3) / 4; len(old) > 0; {
		leaving := old[:min(quarter, len(old))]
		old = old[len(leaving):]
		c.startNodes(len(leaving))
		var leaves sync.WaitGroup
		for _, node := range leaving {
			leaves.Go(func() { _, _ = node.list.Leave(10*time.Second), node.list.Shutdown() })
		}
		leaves.Wait()
		c.waitUntil(c.isWhole)
	}
}

// measure causes an event, and prints its row.
func (c *virtualCluster) measure(event string, cause func()) {
	c.begin()
	cause()
	seconds := fmt.Sprintf("%.2f", time.Since(c.began).Seconds())
	if c.hasTimedOut {
		seconds = "never"
	}
	time.Sleep(aftermath)
	var connections int64
	for _, node := range c.nodes {
		connections = max(connections, node.accepted.Load())
	}
	fmt.Printf("| %s | %d | %.2f | %d | %s |\n", event, *clusterSize, float64(c.bytes.Load())/1e6, connections, seconds)
}

// Each event has a new cluster, because memberlist does not recover from all of them.
func TestEvents(t *testing.T) {
	size := *clusterSize
	events := []struct {
		name  string
		cause func(*virtualCluster)
	}{
		{"all start", func(c *virtualCluster) { c.startNodes(size) }},
		{"one joins", func(c *virtualCluster) { c.startNodes(1) }},
		{"one pauses", func(c *virtualCluster) { c.pause(1) }},
		{"one returns", func(c *virtualCluster) { c.returnAfterAbsence(1) }},
		{"five return", func(c *virtualCluster) { c.returnAfterAbsence(5) }},
		{"a tenth pause", func(c *virtualCluster) { c.pause(size / 10) }},
		{"each changes a tag", (*virtualCluster).changeTags},
		{"halves are cut", (*virtualCluster).cutHalves},
		{"the cut heals", func(c *virtualCluster) { c.splitHalves(); c.healAfter(cutTime) }},
		{"deployment", (*virtualCluster).deploy},
	}
	fmt.Println("| event | nodes | MB | connections | seconds |")
	for place, event := range events {
		if !strings.Contains(event.name, *wantedEvents) {
			continue
		}
		synctest.Test(t, func(*testing.T) {
			cluster := &virtualCluster{}
			if place > 0 {
				cluster.startNodes(size)
				time.Sleep(aftermath + settling)
			}
			cluster.measure(event.name, func() { event.cause(cluster) })
			for _, node := range cluster.running() {
				_ = node.list.Shutdown()
			}
			time.Sleep(agreementLimit) // until the last exchanges and timers have ended
		})
	}
}

// Command memberlist runs hashicorp/memberlist with DefaultLANConfig; each node forwards a broadcast once, through the
// library's queue.
package main

import (
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"peers/board"
)

const firstPort = 20000

type message struct{ payload []byte }

func (m message) Invalidates(memberlist.Broadcast) bool { return false }
func (m message) Message() []byte                       { return m.payload }
func (m message) Finished()                             {}
func (m message) UniqueBroadcast()                      {}

// listener is the delegate of one node.
type listener struct {
	node  int
	board *board.Board
	queue memberlist.TransmitLimitedQueue
	size  atomic.Int64
	lock  sync.Mutex
	known map[byte]bool
}

func (e *listener) NodeMeta(int) []byte { return nil }

func (e *listener) NotifyMsg(payload []byte) {
	e.lock.Lock()
	old := e.known[payload[0]]
	e.known[payload[0]] = true
	e.lock.Unlock()
	if !old {
		e.board.Heard(e.node)
		e.queue.QueueBroadcast(message{append([]byte(nil), payload...)})
	}
}

func (e *listener) GetBroadcasts(overhead, limit int) [][]byte {
	return e.queue.GetBroadcasts(overhead, limit)
}
func (e *listener) LocalState(bool) []byte        { return nil }
func (e *listener) MergeRemoteState([]byte, bool) {}
func (e *listener) NotifyUpdate(*memberlist.Node) {}
func (e *listener) NotifyJoin(node *memberlist.Node) {
	e.size.Add(1)
	if number(node) != e.node {
		e.board.Up(e.node)
	}
}

func (e *listener) NotifyLeave(node *memberlist.Node) {
	e.size.Add(-1)
	e.board.Down(e.node, number(node))
}

func number(node *memberlist.Node) int {
	value, _ := strconv.Atoi(strings.TrimPrefix(node.Name, "n")) // this program has made all names
	return value
}

type swarm struct {
	fast      bool
	lists     []*memberlist.Memberlist
	listeners []*listener
	sent      byte
}

func (s *swarm) Start(node, nodes int, seen *board.Board) (int, error) {
	own := &listener{node: node, board: seen, known: map[byte]bool{}}
	own.queue.RetransmitMult = 4
	own.queue.NumNodes = func() int { return int(own.size.Load()) }
	config := memberlist.DefaultLANConfig()
	if s.fast {
		config.ProbeInterval = 300 * time.Millisecond
		config.ProbeTimeout = 150 * time.Millisecond
	}
	config.Name = fmt.Sprintf("n%d", node)
	config.BindAddr, config.BindPort = "127.0.0.1", firstPort+node
	config.AdvertisePort = config.BindPort
	config.Delegate, config.Events = own, own
	config.LogOutput = io.Discard
	list, err := memberlist.Create(config)
	if err != nil {
		return 0, err
	}
	if node > 0 {
		if _, err := list.Join([]string{fmt.Sprintf("127.0.0.1:%d", firstPort)}); err != nil {
			return 0, err
		}
	}
	s.lists, s.listeners = append(s.lists, list), append(s.listeners, own)
	return config.BindPort, nil
}

func (s *swarm) Broadcast(payload []byte) error {
	s.sent++
	payload[0] = s.sent
	own := s.listeners[0]
	own.lock.Lock()
	own.known[s.sent] = true
	own.lock.Unlock()
	own.queue.QueueBroadcast(message{payload})
	return nil
}

func (s *swarm) Kill() error {
	last := len(s.lists) - 1
	victim := s.lists[last]
	s.lists, s.listeners = s.lists[:last], s.listeners[:last]
	go func() { _ = victim.Shutdown() }() // it waits for its tasks, which must not delay the measurement
	return nil
}

func main() {
	if len(os.Args) > 1 && os.Args[1] == "agent" {
		agent()
	}
	board.Serve(&swarm{fast: len(os.Args) > 1 && os.Args[1] == "fast"})
}

// Command serf runs hashicorp/serf with its default configuration.
package main

import (
	"fmt"
	"io"
	"strconv"
	"strings"

	"github.com/hashicorp/memberlist"
	"github.com/hashicorp/serf/serf"

	"peers/board"
)

const firstPort = 21000

type swarm struct{ agents []*serf.Serf }

// report passes the events of one node on to the board.
func report(node int, events <-chan serf.Event, seen *board.Board) {
	for event := range events {
		switch event := event.(type) {
		case serf.UserEvent:
			if node > 0 { // the first node sends them all
				seen.Heard(node)
			}
		case serf.MemberEvent:
			for _, member := range event.Members {
				other, _ := strconv.Atoi(strings.TrimPrefix(member.Name, "n")) // this program has made all names
				switch {
				case other == node:
				case event.Type == serf.EventMemberJoin:
					seen.Up(node)
				case event.Type == serf.EventMemberFailed:
					seen.Down(node, other)
				}
			}
		}
	}
}

func (s *swarm) Start(node, _ int, seen *board.Board) (int, error) {
	events := make(chan serf.Event, 1024)
	go report(node, events, seen)
	config := serf.DefaultConfig()
	config.Init()
	config.NodeName = fmt.Sprintf("n%d", node)
	config.EventCh = events
	config.LogOutput = io.Discard
	config.MemberlistConfig = memberlist.DefaultLANConfig()
	config.MemberlistConfig.BindAddr = "127.0.0.1"
	config.MemberlistConfig.BindPort = firstPort + node
	config.MemberlistConfig.AdvertisePort = firstPort + node
	config.MemberlistConfig.LogOutput = io.Discard
	agent, err := serf.Create(config)
	if err != nil {
		return 0, err
	}
	if node > 0 {
		if _, err := agent.Join([]string{fmt.Sprintf("127.0.0.1:%d", firstPort)}, true); err != nil {
			return 0, err
		}
	}
	s.agents = append(s.agents, agent)
	return firstPort + node, nil
}

func (s *swarm) Broadcast(payload []byte) error {
	return s.agents[0].UserEvent("news", payload, false)
}

func (s *swarm) Kill() error {
	last := len(s.agents) - 1
	victim := s.agents[last]
	s.agents = s.agents[:last]
	go func() { _ = victim.Shutdown() }() // it waits for its tasks, which must not delay the measurement
	return nil
}

func main() {
	board.Serve(&swarm{})
}

package main

import (
	"encoding/base64"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/hashicorp/memberlist"
)

// agent runs one node, with the variables and the log lines of `seafoam agent`.
func agent() {
	events := make(chan memberlist.NodeEvent, 1024)
	config := memberlist.DefaultLANConfig()
	config.Name, config.BindAddr = os.Getenv("SEAFOAM_NAME"), os.Getenv("SEAFOAM_LISTEN_IP")
	config.SecretKey, _ = base64.StdEncoding.DecodeString(os.Getenv("SEAFOAM_KEYS")) // the driver has encoded it
	config.Events = &memberlist.ChannelEventDelegate{Ch: events}
	config.LogOutput = io.Discard
	list, err := memberlist.Create(config)
	if err != nil {
		log.Fatal(err)
	}
	// Gossip misses some of many concurrent joins, and the library repairs that only after minutes.
	for size := 0; size < 2 || size < list.NumMembers(); time.Sleep(3 * time.Second) {
		size = list.NumMembers()
		_, _ = list.Join([]string{os.Getenv("SEAFOAM_INITIAL_HOSTS")}) // the seed may not listen yet
	}
	for event := range events {
		status := "alive"
		if event.Event == memberlist.NodeLeave {
			status = "dead"
		}
		fmt.Printf("%s: %s is %s, %d members\n", config.Name, event.Node.Name, status, list.NumMembers())
	}
}

package main

import (
	"fmt"
	"time"

	"seafoam.internal/seafoam"
)

func withSeafoam(role string) {
	cluster := must(seafoam.Start(background))
	group := must(cluster.Group("bench"))
	switch role {
	case "server":
		fmt.Println("ready", must(cluster.LocalNode()).Address)
		check(group.Serve(background, handlers()))
	case "client":
		check(group.Ready(background, 2))
		call(streamOf(group), func(payload []byte) ([]byte, error) {
			return group.Request(background, "server", payload)
		})
	default:
		go func() { check(group.Serve(background, seafoam.Handlers{})) }()
		lookUp(func(members int) func(string) string {
			for len(must(group.Members())) != members { // an earlier worker may still be in the group
				time.Sleep(100 * time.Millisecond)
			}
			return func(key string) string { return must(group.Owner(key)).Name }
		})
	}
}

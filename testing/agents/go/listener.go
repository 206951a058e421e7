package main

import (
	"cmp"
	"context"
	"fmt"
	"os"

	"seafoam.internal/seafoam"
)

func blockIfAsked(word string) {
	if word == "block" {
		fmt.Println("blocked")
		must(os.Stdin.Read(make([]byte, 1)))
	}
}

func onBroadcast(cluster *seafoam.Cluster, text string) {
	blockIfAsked(text)
	fmt.Println("broadcast", text)
	if text == "report" {
		line := "healthy"
		for _, node := range must(cluster.HealthyNodes()) {
			line += " " + node.Name + "=" + node.Tags["state"]
		}
		fmt.Println(line)
	}
}

func onEvent(cluster *seafoam.Cluster, event seafoam.Event) {
	switch event := event.(type) {
	case *seafoam.StatusEvent:
		side := "out"
		if event.Node.IsHealthy() {
			side = "in"
		}
		fmt.Println(side, event.Node.Name, cmp.Or(event.Node.Tags["state"], "-"))
	case *seafoam.NodeEvent:
		blockIfAsked(event.Node.Tags["state"])
		fmt.Println("changed", event.Node.Name, event.Node.Tags["state"])
	case *seafoam.BroadcastEvent:
		onBroadcast(cluster, string(event.Bytes))
	case *seafoam.LaggedEvent:
		fmt.Println("lagged")
	}
}

func runListener(way string) {
	ctx := context.Background()
	statuses := seafoam.OnlyKinds(seafoam.KindStatus)
	var options []seafoam.Option
	if way == "early" {
		options = append(options, seafoam.WithCallback(onEvent, statuses, seafoam.Initial()))
		for _, kind := range []seafoam.EventKind{seafoam.KindBroadcast, seafoam.KindNode, seafoam.KindLagged} {
			options = append(options, seafoam.WithEventHandler(onEvent, kind))
		}
	}
	cluster := must(seafoam.Start(ctx, options...))
	handle := func(event seafoam.Event) { onEvent(cluster, event) }
	if way == "filtered" || way == "callbacks" || way == "unheard" {
		must(cluster.OnBroadcast(func(_ *seafoam.Node, payload []byte) { onBroadcast(cluster, string(payload)) }))
	}
	kinds := []seafoam.EventKind{seafoam.KindClosed}
	switch way {
	case "stream":
		kinds = nil
	case "filtered":
		kinds = []seafoam.EventKind{seafoam.KindStatus, seafoam.KindNode, seafoam.KindLagged}
	case "single":
		must(cluster.OnEventWith(handle, seafoam.Initial()))
	case "callbacks", "unheard":
		must(cluster.OnEventWith(handle, statuses, seafoam.Initial()))
		must(cluster.OnEvent(handle, seafoam.KindNode))
	}
	if way == "callbacks" {
		must(cluster.OnEvent(handle, seafoam.KindLagged))
	}
	for event := range cluster.Events(ctx, seafoam.OnlyKinds(kinds...), seafoam.Initial()) {
		handle(event)
	}
}

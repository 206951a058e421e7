//go:build !streams

package main

import "seafoam.internal/seafoam"

// A baseline only responds to short requests, so that it can be a version without streams.
func handlers() seafoam.Handlers {
	return seafoam.Handlers{Request: func(_ *seafoam.Node, payload []byte) ([]byte, error) { return payload, nil }}
}

func streamOf(*seafoam.Group) streamCall { return nil }

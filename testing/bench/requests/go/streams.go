//go:build streams

package main

import (
	"context"
	"iter"

	"seafoam.internal/seafoam"
)

func handlers() seafoam.Handlers {
	return seafoam.Handlers{AnyRequest: func(_ context.Context, request *seafoam.Request) ([]byte, error) {
		if request.Bytes[0] == 0 {
			return request.Bytes, nil
		}
		return nil, sendParts(request.Bytes, request.SendPart)
	}}
}

func streamOf(group *seafoam.Group) streamCall {
	return func(payload []byte) iter.Seq2[[]byte, error] { return group.Stream(background, "server", payload) }
}

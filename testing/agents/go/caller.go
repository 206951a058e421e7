package main

import (
	"context"
	"errors"
	"time"

	"seafoam.internal/seafoam"
)

func runCaller(name, call string, payload []byte) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Hour)
	defer cancel()
	group := must(must(seafoam.Start(ctx)).Group(name))
	check(group.Ready(ctx, 2))
	var err error
	switch call {
	case "request":
		_, err = group.Request(ctx, "callee", payload)
	case "stream":
		for _, err = range group.Stream(ctx, "callee", payload) {
			if err == nil {
				say("part")
			}
		}
	default:
		for answer := range must(group.Ask(ctx, payload)) {
			err = errors.Join(err, answer.Error)
		}
	}
	if failure, ok := errors.AsType[*seafoam.Error](err); ok && !errors.Is(err, context.DeadlineExceeded) {
		say("end %s %d", failure.Code.String(), map[bool]int{true: 1}[failure.IsMemberGone])
		return
	}
	check(err)
	say("end ok")
}

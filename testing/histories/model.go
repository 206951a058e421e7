package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// Tolerances for the map's clock, in microseconds. A failover sets it back by the delay of a packet.
const (
	earlyMicros = 10_000
	lateMicros  = 1_000_000
)

// A call is one line of a history. Times are microseconds of one clock, and all values are integers.
type call struct {
	Process string
	// Kind is get, set, delete or add. It is loss for a period in which the map may start empty once.
	Kind, Key  string
	Begin, End int64
	// Argument is the value of a set, or the amount of an add.
	Argument  int64
	TTL       int64
	IfVersion *int64 `json:"if_version"`
	// Failed means that the outcome is unknown. End is then at least the time of the call's timeout.
	Failed bool
	// Value and Version are the entry that was read, written or removed. Version is 0 if there is none.
	Value, Version int64
	// ForgetsVersions marks a loss that may include the map's record, so that versions can fall.
	ForgetsVersions bool `json:"forgets_versions"`
}

func (c call) String() string {
	text := fmt.Sprintf("%d..%d %s: %s %d, ttl %d", c.Begin, c.End, c.Process, c.Kind, c.Argument, c.TTL)
	if c.IfVersion != nil {
		text += fmt.Sprintf(", if version %d", *c.IfVersion)
	}
	if c.Failed {
		return text + " -> failed"
	}
	return fmt.Sprintf("%s -> %d, version %d", text, c.Value, c.Version)
}

// lastEffect returns the latest time at which the call can take effect.
func (c call) lastEffect() int64 {
	if c.Failed {
		return c.End + lateMicros
	}
	return c.End
}

// An entry is a possible state of one key.
type entry struct {
	exists bool
	value  int64
	// version is the highest one that a call has returned. After a failed write, the entry isNewer than that.
	version int64
	isNewer bool
	// The entry expires between these times, or never if they are 0.
	earliest, latest int64
}

func (e entry) removed() entry {
	return entry{version: e.version}
}

func (e entry) mayHave(version int64) bool {
	switch {
	case !e.exists:
		return version == 0
	case e.isNewer:
		return version > e.version
	default:
		return version == e.version
	}
}

// execute returns the state after a call whose condition holds, and whether the call's result fits.
func (e entry) execute(c call) (entry, bool) {
	next := e
	next.version, next.isNewer = max(e.version, c.Version), c.Failed
	if c.Kind == "get" || c.Kind == "delete" {
		if c.Kind == "delete" {
			next = next.removed()
		}
		return next, c.Failed || e.mayHave(c.Version) && e.value == c.Value
	}
	if c.Kind == "set" || !e.exists {
		next.exists, next.value, next.earliest, next.latest = true, 0, 0, 0
		if c.TTL > 0 {
			next.earliest, next.latest = c.Begin+c.TTL-earlyMicros, c.lastEffect()+c.TTL+lateMicros
		}
	}
	next.value += c.Argument
	return next, c.Failed || c.Version > e.version && next.value == c.Value
}

// successors returns the states that can follow a call. There are none if its result is wrong.
func (e entry) successors(c call) (states []any) {
	if c.ForgetsVersions {
		return []any{e, entry{}}
	}
	if c.Kind == "loss" {
		return []any{e, e.removed()}
	}
	if e.latest > 0 && c.lastEffect() >= e.earliest {
		states = e.removed().successors(c)
		if c.Begin > e.latest {
			return states
		}
	}
	mayHold := c.IfVersion == nil || e.mayHave(*c.IfVersion)
	if next, fits := e.execute(c); mayHold && fits {
		states = append(states, next)
	}
	mayBeRejected := !mayHold || c.IfVersion != nil && e.isNewer
	if c.Failed || mayBeRejected && c.Version == 0 {
		states = append(states, e)
	}
	return states
}

var keyModel = porcupine.NondeterministicModel{
	Init: func() []any { return []any{entry{}} },
	Step: func(state, input, _ any) []any { return state.(entry).successors(input.(call)) },
}

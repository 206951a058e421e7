package seafoam

import engine "seafoam.internal/seafoam"

// Cluster returns the engine's view of the running node.
func Cluster() *engine.Cluster { return running() }

// Report passes an event to the listeners.
var Report = report

// Reset brings back the state of a process that has not called anything. The node must not run.
func Reset() {
	nodes = newRegistry(nodes.limit)
	given.values = map[string]string{}
	listeners.statuses, listeners.broadcasts = nil, nil
	local.added = nil
}

// LimitNodes changes how many nodes the package remembers.
func LimitNodes(limit int) (before int) {
	before, nodes.limit = nodes.limit, limit
	return before
}

// Bounds returns the numbers that each key accepts.
func Bounds() map[string][2]int {
	bounds := map[string][2]int{}
	for _, each := range settings {
		if low, high, ok := each.bounds(); ok {
			bounds[each.name] = [2]int{low, high}
		}
	}
	return bounds
}

// ForgetSetting undoes the calls that have set a key.
func ForgetSetting(name string) { delete(given.values, name) }

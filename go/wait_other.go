//go:build !unix

package seafoam

// newPoller returns no poller on this system.
var newPoller = func(*function, uintptr) (waiter, error) { return nil, nil }

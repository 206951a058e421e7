package seafoam

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	engine "seafoam.internal/seafoam"
)

var (
	errNotRunning = errors.New("seafoam: the node is not running: call Begin first")
	errRunning    = errors.New("seafoam: it is running already")
)

// local is the node of this process.
var local struct {
	// Held while the node starts, so that a call finds it either started or not. Never held while
	// code of the program runs.
	lock sync.Mutex
	// Nil unless the node runs.
	cluster atomic.Pointer[engine.Cluster]
	// The nodes that were added before the start, in this order.
	added []*Node
	// The listen IP while the node runs, if it is no address of this machine.
	outerIP atomic.Pointer[net.IP]
}

// Begin starts the node of this process and reports events to the listeners, which it calls one at a
// time. It blocks for as long as the node runs, so most programs call it on a goroutine of its own.
//
// Nothing stops a node but the end of its process, which the other members report as StatusDead.
//
// If the node cannot start or go on, Begin logs the reason with LogFatal. On the goroutine of main, it
// then ends the process with the exit code 1, because main would end with success. On other goroutines
// it returns. One reason is a listen IP beyond loopback without a key for encryption in SEAFOAM_KEYS or
// SEAFOAM_KEYS_FILE: SEAFOAM_INSECURE=true allows traffic without one.
//
// Begin reads all variables of today's configuration, not only those that this package names.
func Begin() {
	err := run()
	if err == nil {
		return
	}
	logf(LogFatal, "%v", err)
	engine.FlushLog(time.Second) // the program may exit next
	if !errors.Is(err, errRunning) && isMainGoroutine() {
		os.Exit(1)
	}
}

// run runs the node, and returns why it has failed.
func run() error {
	cluster, events, err := start()
	if err != nil {
		return fmt.Errorf("the node did not start: %w", err)
	}
	defer stop(cluster)
	defer events.Close()
	if self, err := cluster.LocalNode(); err == nil {
		reportStatus(nodes.of(self), StatusAlive)
	}
	for event := range events.All(context.Background()) {
		if closed, ok := event.(*engine.ClosedEvent); ok && closed.Error != nil {
			return fmt.Errorf("the node has stopped: %w", closed.Error)
		}
		report(event)
	}
	return nil
}

// isMainGoroutine reports whether the caller runs on the goroutine of the program's main function.
func isMainGoroutine() bool {
	for depth := 1; ; depth++ {
		counter, _, _, ok := runtime.Caller(depth)
		if !ok {
			return false
		}
		if runtime.FuncForPC(counter).Name() == "runtime.main" {
			return true
		}
	}
}

func start() (*engine.Cluster, *engine.Subscription, error) {
	ip := GetListenIP()
	local.lock.Lock()
	defer local.lock.Unlock()
	if local.cluster.Load() != nil {
		return nil, nil, errRunning
	}
	var events *engine.Subscription
	all := append(options(), engine.WithSubscription(&events,
		engine.OnlyKinds(engine.KindStatus, engine.KindBroadcast, engine.KindNode)))
	// Only a running node can tell how long a broadcast may be: that depends on its keys, its name and the
	// size of its datagrams. So it starts with 0, which always fits.
	wanted := maxBroadcastBytes.wanted()
	if _, err := strconv.Atoi(wanted); err == nil {
		all = append(all, engine.WithMaxBroadcastBytes(0))
	}
	cluster, err := engine.Start(context.Background(), all...)
	if errors.Is(err, engine.ErrInvalidAddress) && isForeign(ip) {
		cluster, err = startBehind(ip, all)
	}
	if errors.Is(err, engine.ErrKeyRequired) {
		err = fmt.Errorf("%w. Set %s or %s, or %s=true", err, engine.EnvKeysFile, engine.EnvKeys, engine.EnvInsecure)
	}
	if err != nil {
		return nil, nil, err
	}
	accepted, err := maxBroadcastBytes.setNearest(cluster, wanted)
	if err != nil {
		return nil, nil, errors.Join(err, cluster.Close())
	}
	maxBroadcastBytes.warnIfReplaced(wanted, accepted)
	for _, node := range local.added {
		if _, err := cluster.AddNode(node.Address()); err != nil {
			warn("the node "+node.Address()+" was not added", err)
		}
	}
	local.added = nil
	local.cluster.Store(cluster)
	return cluster, events, nil
}

// isForeign reports whether this machine cannot listen on an address.
func isForeign(ip net.IP) bool {
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: ip})
	if err == nil {
		_ = socket.Close() // it has sent nothing
	}
	return err != nil && ip.IsGlobalUnicast()
}

// startBehind starts a node that the others reach at the address of a router. The first Seafoam
// listened on all addresses, and only announced the listen IP.
func startBehind(outer net.IP, options []engine.Option) (*engine.Cluster, error) {
	all, announced := net.IPv4zero.String(), outer.String()
	if outer.To4() == nil {
		all, announced = net.IPv6zero.String(), "["+announced+"]"
	}
	announced = cmp.Or(os.Getenv(engine.EnvAdvertiseAddress), announced)
	options = append(options, engine.WithListenIP(all), engine.WithAdvertiseAddress(announced))
	cluster, err := engine.Start(context.Background(), options...)
	if err == nil {
		local.outerIP.Store(&outer)
		logf(LogWarn, "%v is no address of this machine, so the node listens on %s and announces %s", outer, all, announced)
	}
	return cluster, err
}

func stop(cluster *engine.Cluster) {
	local.lock.Lock()
	defer local.lock.Unlock()
	local.cluster.Store(nil)
	local.outerIP.Store(nil)
	if err := cluster.Close(); err != nil {
		warn("the node did not close", err)
	}
}

func report(event engine.Event) {
	switch event := event.(type) {
	case *engine.StatusEvent:
		node, status := nodes.of(event.Node), statusOf(event.Status)
		isHidden := node.entry.last.Load().Name != event.Node.Name // by the one that runs at its address now
		if !isHidden && status != statusOf(event.Previous) {
			reportStatus(node, status)
		}
	case *engine.BroadcastEvent:
		reportBroadcast(&Broadcast{nodes.of(event.Origin), event.Index, event.Label(), event.Bytes})
	case *engine.NodeEvent:
		nodes.of(event.Node) // the node may have another address now
	case *engine.LaggedEvent:
		if event.Missed == 0 {
			logf(LogWarn, "broadcasts may be missing, because this node or their sender was cut off")
		} else {
			logf(LogWarn, "%d broadcasts were dropped: the listeners are too slow, or the network lost them", event.Missed)
		}
	}
}

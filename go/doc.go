// Package seafoam provides cluster membership: it detects which members of a cluster are running,
// sends short broadcasts and messages to them, and elects a leader.
//
//	cluster, err := seafoam.Start(ctx, seafoam.WithListenPort(0), seafoam.WithInitialHosts("10.0.0.1:9999"))
//	if err != nil {
//		return err
//	}
//	defer cluster.Close()
//	for event := range cluster.Events(ctx) {
//		switch event := event.(type) {
//		case *seafoam.StatusEvent:
//			log.Println(event.Node.Name, "is", event.Status)
//		case *seafoam.BroadcastEvent:
//			log.Printf("%s says %q", event.Origin.Name, event.Bytes)
//		}
//	}
//
// # Names
//
// Every item has the same name as in the other languages, in Pascal case. The configuration key
// listen_port becomes WithListenPort, KeyListenPort, EnvListenPort and DefaultListenPort, and the
// call healthy_nodes becomes HealthyNodes. Calls that take a node accept its name or its address.
// For a [Node], pass its Name.
//
// # Units
//
// Values whose names end in Millis are in milliseconds; those with Timestamp in their names count
// from the epoch. PingNode returns a [time.Duration].
//
// # Errors
//
// Calls fail with an [*Error]. Compare its code with errors.Is(err, seafoam.ErrTimeout). If a
// context was cancelled, calls fail with the context's error instead.
//
// # Contexts
//
// The deadline of a context is the timeout of the call. After it, the call returns an error that
// matches both [ErrTimeout] and context.DeadlineExceeded. Cancelling the context ends the wait at
// once.
//
// A call that waits for other members parks its goroutine, and needs no thread of the operating
// system. Start and Close block a thread. Waiting for events does so only on Windows.
//
// # Threads
//
// Every function and method can be called from any goroutine and from callbacks. Snapshots and
// events are copies in Go memory and stay valid indefinitely. The library keeps no pointers to Go
// memory. Do not modify snapshots and events that several goroutines use.
//
// # Library
//
// The first call loads the engine, a shared library that released modules contain. The environment
// variable SEAFOAM_LIBRARY can name another one. If there is none, Start returns an error that says what
// to do.
//
// # Lifetime
//
// A [Cluster] stays a member until Close, even if no variable refers to it. Without an earlier
// Leave, the other members regard a closed node as crashed. Call Leave first, with a context that is
// not done yet (context.WithoutCancel).
//
// The garbage collector closes a [Subscription], and leaves a [Group] without presence entries, but
// never while one of their calls or loops is in progress.
package seafoam

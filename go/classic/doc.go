// Package seafoam has the interface of the first Seafoam, a Go package that began as a fork of
// Smudge, on today's engine. A program that used it changes one import line:
//
//	import "seafoam.internal/seafoam/classic"
//
// The process is one node. Functions configure it, and [Begin] runs it:
//
//	seafoam.SetListenPort(9999)
//	seafoam.AddStatusListener(listener)
//	seafoam.Begin() // runs until the process ends
//
// Every function and method can be called from any goroutine, from listeners, and before Begin.
//
// New programs use the parent package, which can also leave a cluster, wait for members and lead.
// Both can be used in one process. docs/from-smudge.md lists what differs from the first Seafoam.
package seafoam

package seafoam

import (
	"bytes"
	"fmt"
)

// Broadcast is a short message of one member to all others.
type Broadcast struct {
	origin  *Node
	index   uint32
	label   string
	payload []byte
}

// Bytes returns a copy of the payload.
func (b *Broadcast) Bytes() []byte { return bytes.Clone(b.payload) }

// Index returns the number of the broadcast. Each member counts its own, from its start.
func (b *Broadcast) Index() uint32 { return b.index }

// Label returns "ip:port:index", which names the broadcast until its sender restarts.
func (b *Broadcast) Label() string { return b.label }

// Origin returns the member that sent the broadcast.
func (b *Broadcast) Origin() *Node { return b.origin }

// BroadcastBytes sends a payload to all healthy members that this node knows now, except itself. Each
// receives it at most once. BroadcastBytes does not wait for the network, and copies the payload.
//
// It fails, and sends nothing, if the payload is longer than GetMaxBroadcastBytes, if too many
// broadcasts are waiting, or before Begin.
func BroadcastBytes(bytes []byte) error {
	if most := GetMaxBroadcastBytes(); len(bytes) > most {
		// There is no error value to compare, so programs look for the first Seafoam's words.
		return fmt.Errorf("broadcast payload length exceeds %d bytes: it has %d", most, len(bytes))
	}
	cluster := running()
	if cluster == nil {
		return errNotRunning
	}
	_, err := cluster.Broadcast(bytes)
	return err
}

// BroadcastString sends a text in the same way as BroadcastBytes.
func BroadcastString(str string) error { return BroadcastBytes([]byte(str)) }

package seafoam

import (
	"context"
	"unsafe"
)

// PresenceEntry is what a member has announced with [Group.Announce].
type PresenceEntry struct {
	// Node is the member that has announced the entry.
	Node *Node
	// Subject is the subject, such as that of a room.
	Subject string
	// Key is the key, such as the id of a user. Several members can announce the same one.
	Key string
	// Value is what the member has announced with the key: up to 1024 bytes.
	Value []byte
}

// Announce adds a presence entry of this node under a subject, or replaces its value.
//
// The entry vanishes when this node leaves the group or dies. If it has vanished because of a
// network partition, it returns when the partition heals. The call waits for the other members as
// [Group.Subscribe] does.
//
// Note: If ctx ends during the wait, the entry stays.
//
// Errors: ErrInvalidConfig for an invalid subject, or for a key that is empty, contains control
// characters or is longer than 255 bytes; ErrPayloadTooLarge for a value of more than 1024 bytes;
// ErrBusy if this node would have more than 100,000 entries; ErrClosed, the context's error.
func (g *Group) Announce(ctx context.Context, subject, key string, value []byte) error {
	_, err := awaitWithGrace(ctx, "announce", 0, func(call uintptr) error {
		return g.callWith(seafoamGroupAnnounceAsync, passSubject(subject).text("key", key).bytes(value).word(call))
	}, finishNothing)
	return err
}

// Withdraw removes a presence entry of this node, if it exists.
//
// Errors: ErrInvalidConfig for an invalid subject or key; ErrClosed.
func (g *Group) Withdraw(subject, key string) error {
	return g.callWith(seafoamGroupWithdraw, passSubject(subject).text("key", key))
}

// Presence returns the presence entries of all members under a subject, which can have wildcards.
//
// The result includes this node's own entries, and is sorted by subject, key and node name. The
// call has to wait only if the entries of a new member are still arriving.
//
// Errors: ErrInvalidConfig for an invalid subject; ErrClosed, the context's error.
func (g *Group) Presence(ctx context.Context, subject string) ([]PresenceEntry, error) {
	return awaitWithGrace(ctx, "presence", 0, func(call uintptr) error {
		return g.callWith(seafoamGroupPresenceAsync, passSubject(subject).word(call))
	}, finishHandle(seafoamCallFinishPresence, takePresence))
}

// WatchPresence reports the presence entries under a subject, which can have wildcards, as events.
//
// The application first receives a PresenceEvent for each existing entry that it was not already
// watching. After that, it receives such events when entries change. If an entry changes several
// times in quick succession, the changes can arrive as one event.
//
// Errors: ErrInvalidConfig for an invalid subject; ErrConflict if this application has joined the
// group only to send; ErrBusy if the watches would exceed the limits that [Group.Subscribe] has for
// subscriptions; ErrClosed.
func (g *Group) WatchPresence(subject string) error {
	return g.callWith(seafoamGroupWatchPresence, passSubject(subject))
}

// UnwatchPresence removes the watch that was made with exactly this subject, if there is one.
//
// Errors: ErrInvalidConfig for an invalid subject; ErrClosed.
func (g *Group) UnwatchPresence(subject string) error {
	return g.callWith(seafoamGroupUnwatchPresence, passSubject(subject))
}

// takePresence copies a C list that the caller owns, and frees the original.
func takePresence(list uintptr) []PresenceEntry {
	defer seafoamPresenceFree.call(list)
	entries, nodes := make([]PresenceEntry, seafoamPresenceLength.call(list)), map[uintptr]*Node{}
	var length uintptr
	for index := range uintptr(len(entries)) {
		node := seafoamPresenceNode.call(list, index)
		if nodes[node] == nil {
			nodes[node] = readNode(node)
		}
		value := seafoamPresenceValue.callWithMemory(list, index, uintptr(unsafe.Pointer(&length)))
		entries[index] = PresenceEntry{
			Node:    nodes[node],
			Subject: readText(seafoamPresenceSubject.call(list, index)),
			Key:     readText(seafoamPresenceKey.call(list, index)),
			Value:   readBytes(value, length),
		}
	}
	return entries
}

package seafoam

import "context"

// Owner returns the group's member that owns a key.
//
// Each member owns keys in proportion to its weight (see [Group.SetWeight]). If members share keys,
// the owner is the worker that [Group.Share] chooses, even if this node shares nothing. A key that
// no worker lists also gets one of the workers. Otherwise the owner is one of the members that
// read. The time of a lookup does not grow with the group.
//
// Errors: ErrConflict if a member of the group shares keys exclusively; ErrNotFound if no member
// reads with a weight above 0, if all workers hang, or if this node waits for its name or has not
// found its cluster yet; ErrClosed.
func (g *Group) Owner(key string) (*Node, error) {
	owner, err := g.cluster.lookUp(&g.handle, seafoamFlatGroupOwnerId, seafoamGroupOwner, func() *arguments { return pass().key(key) })
	return orNotFound(owner, err, "no member of the group reads")
}

// PublishTo sends a message as [Group.Publish] does, but only to some members.
//
// Specify the members by name or address. The call skips this node, and any name that does not
// belong to a member of the group. With an empty list, it sends nothing.
//
// Errors: the same as [Group.Publish].
func (g *Group) PublishTo(ctx context.Context, members []string, payload []byte) (*Receipt, error) {
	return g.publish(ctx, someMembers(members), payload)
}

// PostTo sends a message as [Group.PublishTo] does, without waiting.
//
// Errors: the same as [Group.Publish].
func (g *Group) PostTo(members []string, payload []byte) error {
	return g.post(someMembers(members), payload)
}

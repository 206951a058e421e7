package seafoam

import "context"

// Owner returns the group's member that owns a key, skipping those that do not read events.
//
// The owner is chosen as in [Cluster.Owner].
//
// Errors: ErrNotFound if the group has no member that reads messages; ErrClosed.
func (g *Group) Owner(key string) (*Node, error) {
	owner, err := g.get(seafoamGroupOwner, pass().key(key))
	return orNotFound(takeNode(owner), err, "no member of the group reads")
}

// PublishTo sends a message as [Group.Publish] does, but only to some members.
//
// Specify the members by name or address. The call skips this node, and any name that does not
// belong to a member of the group. With an empty list, it sends nothing.
//
// Errors: the same as [Group.Publish].
func (g *Group) PublishTo(ctx context.Context, members []string, payload []byte) (*Receipt, error) {
	return await(ctx, "publish", func(call uintptr) error {
		message := pass().texts("members", members).bytes(payload)
		return g.startSending(ctx, seafoamGroupPublishToAsync, seafoamGroupPublishToWithinAsync, message, call)
	}, finishReceipt)
}

// PostTo sends a message as [Group.PublishTo] does, without waiting.
//
// Errors: the same as [Group.Publish].
func (g *Group) PostTo(members []string, payload []byte) error {
	return g.callWith(seafoamGroupPostTo, pass().texts("members", members).bytes(payload))
}

package seafoam

import "context"

// Owner returns the member that owns a key, among those of the group that read.
//
// The owner is chosen as in [Cluster.Owner].
//
// Errors: ErrNotFound if no member reads; ErrClosed.
func (g *Group) Owner(key string) (*Node, error) {
	owner, err := g.get(seafoamGroupOwner, pass().key(key))
	return orNotFound(takeNode(owner), err, "no member of the group reads")
}

// PublishTo sends a message as [Group.Publish] does, but only to some members.
//
// They are given by name or address. This node and names that are not those of members are skipped,
// so an empty list sends nothing.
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

package seafoam

import (
	"context"
	"unsafe"
)

// Owner returns the member that owns a key, among those of the group that read.
//
// The owner is chosen as in [Cluster.Owner].
//
// Errors: ErrNotFound if no member reads; ErrClosed.
func (g *Group) Owner(key string) (*Node, error) {
	var owner uintptr
	err := g.call(seafoamGroupOwner, uintptr(unsafe.Pointer(unsafe.StringData(key))), uintptr(len(key)),
		uintptr(unsafe.Pointer(&owner)))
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
		if _, ok := ctx.Deadline(); ok {
			return g.callTo(seafoamGroupPublishToWithinAsync, members, payload, timeoutOf(ctx, forever), call)
		}
		return g.callTo(seafoamGroupPublishToAsync, members, payload, call)
	}, finishReceipt)
}

// PostTo sends a message as [Group.PublishTo] does, without waiting.
//
// Errors: the same as [Group.Publish].
func (g *Group) PostTo(members []string, payload []byte) error {
	return g.callTo(seafoamGroupPostTo, members, payload)
}

// callTo calls a C function whose arguments after the handle are a list of names and a payload.
func (g *Group) callTo(f *function, members []string, payload []byte, more ...uintptr) error {
	names, unpin, err := pinTexts("members", members)
	if err != nil {
		return err
	}
	defer unpin()
	return g.callBefore(more, f, uintptr(unsafe.Pointer(unsafe.SliceData(names))), uintptr(len(names)),
		uintptr(unsafe.Pointer(unsafe.SliceData(payload))), uintptr(len(payload)))
}

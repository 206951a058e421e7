package seafoam

import (
	"context"
	"runtime"
	"slices"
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
	members, payload = slices.Clone(members), slices.Clone(payload) // the call can continue after ctx is done
	limit := millis(remaining(ctx, forever))
	return await(ctx, "publish", func() (*Receipt, error) {
		var receipt uintptr
		var err error
		if limit < 0 {
			err = g.callTo(seafoamGroupPublishTo, members, payload, uintptr(unsafe.Pointer(&receipt)))
		} else {
			err = g.callTo(seafoamGroupPublishToWithin, members, payload, uintptr(limit), uintptr(unsafe.Pointer(&receipt)))
		}
		if err != nil {
			return nil, err
		}
		return takeReceipt(receipt), nil
	}, func(*Receipt) {})
}

// PostTo sends a message as [Group.PublishTo] does, without waiting.
//
// Errors: the same as [Group.Publish].
func (g *Group) PostTo(members []string, payload []byte) error {
	return g.callTo(seafoamGroupPostTo, members, payload)
}

// callTo calls a C function whose arguments after the handle are a list of names and a payload.
//
//go:uintptrescapes
func (g *Group) callTo(f *function, members []string, payload []byte, more ...uintptr) error {
	names, unpin, err := pinTexts("members", members)
	if err != nil {
		return err
	}
	defer unpin()
	var pinner runtime.Pinner // keeps both in their place while only their addresses are used
	defer pinner.Unpin()
	list, bytes := unsafe.SliceData(names), unsafe.SliceData(payload)
	pinner.Pin(list)
	pinner.Pin(bytes)
	first := []uintptr{uintptr(unsafe.Pointer(list)), uintptr(len(names)), uintptr(unsafe.Pointer(bytes)), uintptr(len(payload))}
	return g.call(f, append(first, more...)...)
}

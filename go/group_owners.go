package seafoam

import "fmt"

// SameWeight is the weight for [Group.Share] and [Group.ShareExclusively] with which this node keeps
// its weight in the group.
const SameWeight uint8 = 255

// Owners returns the first count owners of a key, spread over datacenters.
//
// The first is the member that [Group.Owner] returns. Each further one is from a datacenter that
// has the fewest so far. The list is shorter if there are not enough members, and empty if the key
// has no owner.
//
// With nearestFirst, the same members are sorted for reading a copy: this node, then its
// datacenter, then the others. Suspected members come last.
//
// Errors: ErrConflict if a member of the group shares keys exclusively; ErrClosed.
func (g *Group) Owners(key string, count int, nearestFirst bool) ([]*Node, error) {
	if count < 0 {
		return nil, badArgument("count", fmt.Sprintf("= %d is negative", count))
	}
	owners, err := g.get(seafoamGroupOwners, pass().key(key).word(uintptr(count), truth(nearestFirst)))
	return takeNodes(owners), err
}

// SetWeight changes the weight of this node in the group.
//
// The weight is a number from 0 to 100, and is 1 by default. The node gets keys in proportion to
// it, from [Group.Owner], [Group.Owners], [Group.Share] and [Group.ShareExclusively] alike. With 0,
// it still sends and receives, but owns nothing, as a gateway or a worker that drains. Only keys
// that this node gains or loses move.
//
// Errors: ErrInvalidConfig for a weight above 100; ErrConflict if this node has joined the group
// only to send; ErrClosed.
func (g *Group) SetWeight(weight uint8) error {
	return g.call(seafoamGroupSetWeight, uintptr(weight))
}

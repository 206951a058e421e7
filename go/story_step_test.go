package seafoam_test

import (
	"context"
	"errors"
	"fmt"
	"time"

	"seafoam.internal/seafoam"
)

// The steps whose fields choose between several calls.

// gathering is a cluster or a group.
type gathering interface {
	Ready(ctx context.Context, minMembers int) error
	Settled(ctx context.Context) error
}

// patient has a deadline but never ends, so a call returns the engine's own error, even if a busy
// machine delays it.
type patient struct {
	context.Context
	deadline time.Time
}

func (p patient) Deadline() (time.Time, bool) { return p.deadline, true }

func (s step) ready(ctx context.Context, members gathering) error {
	if deadline, ok := ctx.Deadline(); ok && len(s.Says) > 0 {
		ctx = patient{context.Background(), deadline}
	}
	if s.Members == nil {
		return members.Settled(ctx)
	}
	return members.Ready(ctx, *s.Members)
}

func (s step) groupOptions() (options []seafoam.GroupOption) {
	if s.SharesState {
		options = append(options, seafoam.SharesState())
	}
	if s.Reads != nil && !*s.Reads {
		options = append(options, seafoam.OnlySends())
	}
	return options
}

func (s step) publish(ctx context.Context, group *seafoam.Group) (*seafoam.Receipt, error) {
	if s.To != nil {
		return group.PublishTo(ctx, *s.To, s.payload())
	}
	return group.Publish(ctx, s.payload())
}

func (s step) post(group *seafoam.Group) error {
	if s.To != nil {
		return group.PostTo(*s.To, s.payload())
	}
	return group.Post(s.payload())
}

func (s step) owner(group *seafoam.Group) (wrong, err error) {
	owner, err := group.Owner(s.Key)
	if errors.Is(err, seafoam.ErrNotFound) {
		owner, err = &seafoam.Node{}, nil
	}
	if err == nil && owner.Name != s.Target {
		wrong = fmt.Errorf("the owner of %q is %q, not %q", s.Key, owner.Name, s.Target)
	}
	return wrong, err
}
